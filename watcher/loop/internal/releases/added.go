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

// failedRelease is a lane's last deployment, which had to go back or is asked about.
type failedRelease struct {
	watchSeq   uint64
	deployment *rules.Deployment
	isDecided  bool
	name       string             // empty: no tool has named it
	added      []release.Workload // as its tool has said
}

// listFailedReleases forgets a release once its failing part has a newer one.
func (c *Coordinator) listFailedReleases() (all []failedRelease) {
	for l := range c.Lanes.Published {
		isDecided, isAsked := hadToGoBack(l), l.OpenWatch != nil && l.OpenWatch.Question != nil
		if !isDecided && !isAsked {
			continue
		}
		last := l.LastWatched()
		if last == nil { // it was never announced
			continue
		}
		reach := c.reachOf(l)
		if whole := journaled(l); whole != nil { // the tool may have gone on after the ruling's survey
			reach.Name, reach.Added = whole.Name, slices.Concat(reach.Added, whole.Added)
		}
		all = append(all, failedRelease{
			watchSeq: last.WatchSeq, deployment: &last.Deployment, isDecided: isDecided,
			name: reach.Name, added: c.assignLanes(reach.Added, l.ID.Environment),
		})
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
func (f failedRelease) hasAdded(lane rules.LaneID, d *rules.Deployment) bool {
	for _, w := range f.added {
		if (release.Part{Workload: w}).Lane() == lane && namesVersion(w.From, d.Version) {
			return true
		}
	}
	isNewWorkload := d.Image != "" && d.PreviousVersion == "" // only a cluster names the image, and it knows what ran before
	return isNewWorkload && cameTogether(*d, *f.deployment)
}

func cameTogether(a, b rules.Deployment) bool {
	if a.Environment != b.Environment || a.OccurredAt.Sub(b.OccurredAt).Abs() > maxToolSpan {
		return false
	}
	image := release.NewImageOf(a).Key()
	haveOneImage := image != "" && image == release.NewImageOf(b).Key()
	haveOneName := a.Release != "" && a.Release == b.Release
	return haveOneImage || haveOneName
}

// BarAddedPart is the stage that keeps a workload from passing if a failed release has added it. It has no past to
// compare with, so its rules may miss the fault. While people are asked about that release, its pass waits.
func (c *Coordinator) BarAddedPart(_ context.Context, r rounds.Round) []rounds.Wait {
	w := r.Lane.OpenWatch
	for _, f := range c.failed {
		switch {
		case f.watchSeq == w.Seq, !f.hasAdded(r.Lane.ID, &w.Deployment):
		case !f.isDecided:
			r.IsReleaseInQuestion = true
		case r.WhyNoPass == "":
			r.WhyNoPass = fmt.Sprintf("It can't pass, because %s added it together with %s %s, which had to go back (watch %d).",
				cmp.Or(f.name, "a release"), f.deployment.Service, f.deployment.Version, f.watchSeq)
		}
	}
	return nil
}
