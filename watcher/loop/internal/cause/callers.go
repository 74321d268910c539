package cause

import (
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/callers"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/rounds"
)

const (
	// directoryLifetime is how long a changed depends_on may go unnoticed. Listing all plans for each watch would cost more than its queries.
	directoryLifetime = time.Minute
	// ownReleaseTime is how near to its trouble a caller's own release explains that.
	ownReleaseTime = 5 * time.Minute
)

// callerSearch is about one watch.
type callerSearch struct {
	look      *callerLook // nil before the first. It belongs to the query's goroutine while that runs
	release   callers.Release
	dueAt     time.Time
	isRunning bool
}

type datedDirectory struct {
	*directory
	takenAt time.Time
}

// LookAtCallers is a stage. It starts a look that is due, and never waits for one, so it changes no verdict and no time.
func (f *Finder) LookAtCallers(_ context.Context, r rounds.Round) []rounds.Wait {
	w := r.Lane.OpenWatch
	if w.Plan.IgnoresCallers || r.VerifiesRollback || w.RollbackDecision != nil || serving.IsInShadow(w.Plan) {
		return nil
	}
	d := f.findDirectory(r.Lane.ID.Environment, r.Now)
	if len(d.callers[r.Lane.ID.Service]) == 0 {
		return nil
	}
	s, at := f.callerSearchOf(r.Lane), r.Lane.Evaluator.Latest(r.Now)
	if s.isRunning || r.Now.Before(s.dueAt) {
		return nil
	}
	s.dueAt = r.Now.Add(s.release.Minute)
	s.release.Follow(w.Rollout(), r.Lane.Evaluator.FindFirstStart(), at)
	if s.release.IsLookDue(at) || slices.ContainsFunc(w.Callers, func(c callers.Finding) bool { return c.EndedAt.IsZero() }) {
		f.startLook(r.Lane, s, d, at)
	}
	return nil
}

// OnEntry frees the search of a watch that has ended. It may be called for several lanes concurrently.
func (f *Finder) OnEntry(h *lanes.State) {
	if h.OpenWatch == nil {
		f.callerSearches.Forget(h)
	}
}

func (f *Finder) findDirectory(environment string, now time.Time) *directory {
	d := f.directories[environment]
	if d.directory == nil {
		d = datedDirectory{f.listPlans(environment), now}
		f.directories[environment] = d
	}
	return d.directory
}

func (f *Finder) callerSearchOf(h *lanes.State) *callerSearch {
	s := f.callerSearches.OfEvaluator(h)
	if *s == nil {
		*s = &callerSearch{release: callers.Release{Release: course.ReleaseOf(h.OpenWatch.Plan, h.OpenWatch.Deployment)}}
	}
	return *s
}

func (f *Finder) startLook(h *lanes.State, s *callerSearch, d *directory, at time.Time) {
	w, lane := h.OpenWatch, h.ID
	if s.look == nil {
		s.look = &callerLook{finder: f, directory: d, plan: w.Plan, release: &s.release, periods: h.Periods()}
		s.look.schedule = schedule{lane.Environment, h.Evaluator.Interval, h.Evaluator.Delay}
	}
	s.isRunning = true
	f.Loop.Go(func() {
		rises, ended, err := s.look.run(w.Callers, at)
		f.Loop.Send(func(ctx context.Context) {
			s.isRunning = false
			if err != nil {
				f.Loop.Log.Info("reading the service's callers failed", "lane", lane.String(), "err", err)
			}
			if found := append(ended, f.weighRises(w, s, rises, at)...); len(found) > 0 {
				_ = f.Apply(ctx, lane, watcher.LaneInput{Findings: &watcher.Findings{WatchSeq: w.Seq, Callers: found}}) // the next look finds them again
			}
		})
	})
}

// weighRises adds what only the loop knows: the deployments of other services.
func (f *Finder) weighRises(w *watcher.Watch, s *callerSearch, rises []callerRise, at time.Time) (found []callers.Finding) {
	if len(rises) == 0 {
		return nil
	}
	all, minute := f.survey(w.Deployment.Environment), s.release.Minute
	for _, rise := range rises {
		isNear := func(d deployment) bool {
			return d.At.Sub(rise.Since).Abs() <= ownReleaseTime || d.cameWith(w.Deployment)
		}
		if all.cameWithRelease(rise.Neighbor, minute) || slices.ContainsFunc(all.deployments[rise.Name], isNear) {
			continue
		}
		around := rise.around
		around.Neighbors = slices.Clone(around.Neighbors)
		for i := range around.Neighbors {
			n := &around.Neighbors[i]
			n.HasBadRelease = all.cameWithRelease(*n, minute)
		}
		around.Deployments = all.listOtherDeployments(s.look.directory.plans[rise.Name].DependsOn, w.Deployment.Service)
		if finding, isFound := s.release.Weigh(rise.Neighbor, around, at); isFound {
			found = append(found, finding)
		}
	}
	return found
}

func (s *survey) listOtherDeployments(services []string, own string) (some []guard.Deployment) {
	for _, service := range services {
		for _, d := range s.deployments[service] {
			if service != own {
				some = append(some, d.Deployment)
			}
		}
	}
	return some
}
