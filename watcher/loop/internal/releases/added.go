package releases

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/rounds"
)

// failedRelease is a lane's last deployment, which had to go back.
type failedRelease struct {
	watchSeq   uint64
	deployment rules.Deployment
	name       string             // empty: no tool has named it
	added      []release.Workload // as its tool has said
}

// listFailedReleases forgets a release once its failing part has a newer one.
func (c *Coordinator) listFailedReleases() (all []failedRelease) {
	for l := range c.Lanes.Published {
		if !hadToGoBack(l) {
			continue
		}
		last := l.LastWatched()
		if last == nil { // it was never announced
			continue
		}
		failed := failedRelease{watchSeq: last.WatchSeq, deployment: last.Deployment}
		if decision := l.Ledger.Release; decision != nil && decision.Own.From == last.Deployment.Version {
			added := slices.Concat(c.reachOf(l).Added, decision.Added) // the tool may have gone on after the decision's survey
			failed.name, failed.added = decision.Name, c.assignLanes(added, l.ID.Environment)
		}
		all = append(all, failed)
	}
	slices.SortFunc(all, func(a, b failedRelease) int { return cmp.Compare(a.watchSeq, b.watchSeq) })
	return all
}

// hadToGoBack is about the lane's last version. It is also true while a pull request waits, or people are asked about the rest.
func hadToGoBack(l *watcher.Lane) bool {
	if decision := l.Ledger.Release; decision != nil && decision.Own.From == l.LastPart().From {
		return true
	}
	if w := l.OpenWatch; w != nil {
		return w.RollbackDecision != nil
	}
	ended := l.Ledger.Ended
	return ended != nil && slices.Contains(l.Ledger.QuarantinedVersions, ended.Deployment.Version)
}

// hasAdded goes by the tool's list or, since not every executor has one, by what the cluster has announced.
func (f failedRelease) hasAdded(lane rules.LaneID, d rules.Deployment) bool {
	for _, w := range f.added {
		if (release.Part{Workload: w}).Lane() == lane && namesVersion(w.From, d.Version) {
			return true
		}
	}
	isNewWorkload := d.Image != "" && d.PreviousVersion == "" // only a cluster names the image, and it knows what ran before
	cameTogether := d.Environment == f.deployment.Environment && d.OccurredAt.Sub(f.deployment.OccurredAt).Abs() <= maxToolSpan
	if !isNewWorkload || !cameTogether {
		return false
	}
	hasItsName := d.Release != "" && d.Release == f.deployment.Release
	return hasItsName || release.NewImageOf(d).Key() == release.NewImageOf(f.deployment).Key()
}

// BarAddedPart is the stage that keeps a workload from passing if a failed release has added it. It has no past to
// compare with, so its rules may miss the fault.
func (c *Coordinator) BarAddedPart(_ context.Context, r rounds.Round) []rounds.Wait {
	for _, f := range c.failed {
		if f.hasAdded(r.Lane.ID, r.Lane.OpenWatch.Deployment) {
			r.WhyNoPass = fmt.Sprintf("It can't pass, because %s added it together with %s %s, which had to go back (watch %d).",
				cmp.Or(f.name, "a release"), f.deployment.Service, f.deployment.Version, f.watchSeq)
			break
		}
	}
	return nil
}
