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

// failedRelease is a lane's last deployment, which had to go back or may yet.
type failedRelease struct {
	watchSeq   uint64
	deployment rules.Deployment
	isDecided  bool
	name       string // empty: no tool has named it
}

// failedReleases are those of one tick.
type failedReleases struct {
	all   []*failedRelease
	added map[rules.LaneID][]addedPart // as their tools have said
}

type addedPart struct {
	version string
	by      *failedRelease
}

// listFailedReleases forgets a release once its failing part has a newer one.
func (c *Coordinator) listFailedReleases() failedReleases {
	found := failedReleases{added: map[rules.LaneID][]addedPart{}}
	for l := range c.Lanes.Published {
		isDecided := hadToGoBack(l)
		if !isDecided && !mayYetGoBack(l.OpenWatch) {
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
		failed := &failedRelease{watchSeq: last.WatchSeq, deployment: last.Deployment, isDecided: isDecided, name: reach.Name}
		found.all = append(found.all, failed)
		for _, w := range c.assignLanes(reach.Added, l.ID.Environment) {
			lane := release.Part{Workload: w}.Lane()
			found.added[lane] = append(found.added[lane], addedPart{w.From, failed})
		}
	}
	return found
}

func mayYetGoBack(w *watcher.Watch) bool {
	if w == nil {
		return false
	}
	return w.Question != nil || w.IsBreached() && w.KeptByVoteAt.IsZero()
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

// thatAdded goes by the tools' lists and, since not every executor has one, by what the cluster has announced. The oldest is first.
func (f failedReleases) thatAdded(lane rules.LaneID, d rules.Deployment) (found []*failedRelease) {
	for _, part := range f.added[lane] {
		if namesVersion(part.version, d.Version) {
			found = append(found, part.by)
		}
	}
	isNewWorkload := d.Image != "" && d.PreviousVersion == "" // only a cluster names the image, and it knows what ran before
	if isNewWorkload {
		for _, failed := range f.all {
			if cameTogether(d, failed.deployment) {
				found = append(found, failed)
			}
		}
	}
	slices.SortFunc(found, func(a, b *failedRelease) int { return cmp.Compare(a.watchSeq, b.watchSeq) })
	return found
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
// compare with, so its rules may miss the fault. While that release may yet go back, its pass waits.
func (c *Coordinator) BarAddedPart(_ context.Context, r rounds.Round) []rounds.Wait {
	w := r.Lane.OpenWatch
	for _, f := range c.failed.thatAdded(r.Lane.ID, w.Deployment) {
		switch {
		case f.watchSeq == w.Seq:
		case !f.isDecided:
			r.IsReleaseInQuestion = true
		case r.WhyNoPass == "":
			r.WhyNoPass = fmt.Sprintf("It can't pass, because %s added it together with %s %s, which had to be rolled back (watch %d).",
				cmp.Or(f.name, "a release"), f.deployment.Service, f.deployment.Version, f.watchSeq)
		}
	}
	return nil
}
