package backtest

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// Deployment is a deployment that really happened.
type Deployment struct {
	// Event is the first one. Its step is rolled-back if the deployment went back to an earlier version.
	Event       rules.Deployment
	LaterEvents []rules.Deployment // stages, and the end of the rollout
	// MarkedBad overrides what rollbacks suggest; nil: nobody has said.
	MarkedBad *bool
	// LastPassedVersion is the rollback target if this is the lane's first deployment in the replay; empty: none.
	LastPassedVersion string
	// Doubt is a sentence if the deployment can't be replayed as it happened.
	Doubt string

	replacedAt, rolledBackAt time.Time // zero: it wasn't
}

func (d Deployment) isRollback() bool { return d.Event.Step == rules.DeploymentRolledBackToVersion }

func (d Deployment) isBad() bool {
	if d.MarkedBad != nil {
		return *d.MarkedBad
	}
	return !d.rolledBackAt.IsZero()
}

// A rollback makes a deployment bad within these times. Later ones usually have other reasons.
const (
	maxTimeToRollbackWhileLive    = 7 * 24 * time.Hour
	maxTimeToRollbackOnceReplaced = 24 * time.Hour
)

// sortAndMarkRollbacks returns the deployments in the order of time, each with an ID, its predecessor and its end.
func sortAndMarkRollbacks(unsorted []Deployment) []Deployment {
	all := slices.Clone(unsorted)
	slices.SortStableFunc(all, func(a, b Deployment) int { return a.Event.OccurredAt.Compare(b.Event.OccurredAt) })
	lanes := map[rules.LaneID]*laneHistory{}
	type release struct {
		lane    rules.LaneID
		version string
	}
	seen := map[release]bool{} // spares new versions the search
	for i := range all {
		d := &all[i]
		d.Event.EventID = fmt.Sprint("replay-", i)
		if lanes[d.Event.LaneID()] == nil {
			lanes[d.Event.LaneID()] = &laneHistory{{Event: rules.Deployment{Version: d.Event.PreviousVersion}}}
			seen[release{d.Event.LaneID(), d.Event.PreviousVersion}] = true
		}
		r := release{d.Event.LaneID(), d.Event.Version}
		lanes[r.lane].add(d, seen[r])
		seen[r] = true
	}
	return all
}

// keepPeriod takes sorted deployments. What was live when the period began counts as passed.
func keepPeriod(all []Deployment, period rules.TimeRange) (kept []Deployment) {
	liveAtStart := map[rules.LaneID]string{}
	for _, d := range all {
		if period.Contains(d.Event.OccurredAt) {
			d.LastPassedVersion = cmp.Or(d.LastPassedVersion, liveAtStart[d.Event.LaneID()])
			kept = append(kept, d)
		} else {
			liveAtStart[d.Event.LaneID()] = d.Event.Version
		}
	}
	return kept
}

// laneHistory has the deployments that weren't undone, the live one last.
type laneHistory []*Deployment

func (h *laneHistory) add(d *Deployment, isKnownVersion bool) {
	live := (*h)[len(*h)-1]
	live.replacedAt = d.Event.OccurredAt
	d.Event.PreviousVersion = cmp.Or(d.Event.PreviousVersion, live.Event.Version)
	kept := 0
	if isKnownVersion {
		kept = len(*h)
	}
	for kept > 0 && (*h)[kept-1].Event.Version != d.Event.Version {
		kept--
	}
	switch {
	case kept == len(*h):
		d.Event.ShouldWatchAgain = true
	case kept > 0 && d.Event.FeatureFlag == "": // flags are switched on and off as a matter of course
		d.Event.Step, d.LaterEvents = rules.DeploymentRolledBackToVersion, nil
		h.undoAllAfter(kept, d.Event.OccurredAt)
	case d.isRollback():
		h.undoAllAfter(len(*h)-1, d.Event.OccurredAt)
	}
	*h = append(*h, d)
}

func (h *laneHistory) undoAllAfter(kept int, at time.Time) {
	maxAge := maxTimeToRollbackWhileLive
	for _, d := range slices.Backward((*h)[kept:]) {
		if at.Sub(d.Event.OccurredAt) <= maxAge {
			d.rolledBackAt = at
		}
		maxAge = maxTimeToRollbackOnceReplaced
	}
	*h = (*h)[:kept]
}

// ApplyMarks marks the deployments with the service and version of a mark as bad, unless the mark says otherwise. It returns
// a sentence for each mark that matches none.
func ApplyMarks(deployments, marks []Deployment) (notes []string) {
	indexes := map[[2]string][]int{}
	for i, d := range deployments {
		key := [2]string{d.Event.Service, d.Event.Version}
		indexes[key] = append(indexes[key], i)
	}
	for _, mark := range marks {
		isUsed := false
		for _, i := range indexes[[2]string{mark.Event.Service, mark.Event.Version}] {
			if d := &deployments[i]; cmp.Or(mark.Event.Environment, d.Event.Environment) == d.Event.Environment {
				deployments[i].MarkedBad, isUsed = cmp.Or(mark.MarkedBad, new(true)), true
			}
		}
		if !isUsed && (mark.MarkedBad == nil || *mark.MarkedBad) {
			notes = append(notes, fmt.Sprintf("%s %s is listed as bad, but no such deployment was found.", mark.Event.Service, mark.Event.Version))
		}
	}
	return notes
}
