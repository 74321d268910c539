package dashboard

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/report"
)

// laneProblem is something that people should know now, although no one is asked.
type laneProblem struct {
	headline
	Path        string
	NeedsPerson bool
}

// listLaneProblems returns those that need a person first.
func (d *Dashboard) listLaneProblems(lanes []watcher.LaneView, now time.Time) []laneProblem {
	var failed, others []laneProblem
	for _, lane := range lanes {
		if problem, found := d.findProblemLeftByLastWatch(lane, now); found {
			failed = append(failed, problem)
		}
		if lane.Hold.Service == lane.Lane.Service { // once, however many services it holds
			others = append(others, laneProblem{headline{lane.Lane.Service + ", " + formatLanePlace(lane.Lane) + ":", lane.Hold.String()}, lanePath(lane.Lane), false})
		}
		if text := joinSentences(lane.SuspendedReason, lane.DamageReason, lane.LiveMismatch.Text); text != "" {
			others = append(others, laneProblem{headline{lane.Lane.Service + ", " + formatLanePlace(lane.Lane) + ":", text}, lanePath(lane.Lane), false})
		}
	}
	slices.SortStableFunc(failed, func(a, b laneProblem) int { return compareTrueFirst(a.NeedsPerson, b.NeedsPerson) })
	return slices.Concat(failed, listDisarmings(lanes), others)
}

// findProblemLeftByLastWatch finds a service that may still be broken, while Bakewatch does nothing more. It counts
// for a day, or until the next deployment.
func (d *Dashboard) findProblemLeftByLastWatch(lane watcher.LaneView, now time.Time) (p laneProblem, found bool) {
	if lane.OpenWatch != nil || len(lane.PastWatches) == 0 {
		return p, false
	}
	last := lane.PastWatches[len(lane.PastWatches)-1]
	if last.Outcome == watcher.OutcomePassed || last.IsFalseAlarm || now.Sub(last.ClosedAt) > recentPeriod {
		return p, false
	}
	w := newShownWatch(last.ToView(lane.Lane), now)
	switch release := d.History.FindRelease(last.WatchSeq); {
	case w.needsManualRollback():
		p.Support, p.NeedsPerson = w.NextStep(), true
	case last.Outcome == watcher.OutcomeBreachedButLeftLive:
		p.Support = w.NextStep()
	case release.Outcome == watcher.OutcomeRolledBack && release.Remedy == report.RemedyRollback && release.RecoveredAt.IsZero() && !last.IsFollowedUp:
		p.Support, p.NeedsPerson = joinSentences("Bakewatch didn’t see it recover. Check the service.", w.DescribeDoubtOfBlame()), true
	default:
		return p, false
	}
	p.Sentence, p.Path = w.Headline().Sentence+" ("+w.Place()+").", fmt.Sprint(".", WatchPathPrefix, w.WatchSeq)
	return p, true
}

// listDisarmings returns one line for each order, however many services it is for.
func listDisarmings(lanes []watcher.LaneView) (problems []laneProblem) {
	servicesByReason := map[string][]string{}
	for _, lane := range lanes {
		if lane.DisarmedReason != "" {
			servicesByReason[lane.DisarmedReason] = append(servicesByReason[lane.DisarmedReason], lane.Lane.Service)
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(servicesByReason)) {
		services := slices.Compact(slices.Sorted(slices.Values(servicesByReason[reason])))
		switch {
		case slices.Contains(services, watcher.AllServicesWildcard):
			services = []string{"all services"}
		case len(services) > 3:
			services = []string{formatCount(len(services)) + " services"}
		}
		problems = append(problems, laneProblem{headline{"Rollbacks of " + rules.JoinAnd(services) + " are disarmed:", reason}, "services", false})
	}
	return problems
}
