// Package versions tells lanes which versions really run: what the executor calls live (live.go), which label is the watched
// version (match.go), what was never announced (discovery.go), what served before (targets.go), and what serves after a
// watch (followup.go). It decides nothing.
package versions

import (
	"context"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/query"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/served"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
)

// Config is what a Follower works with. The last three are those of loop.Config.
type Config struct {
	Loop                 *tasks.Loop
	Lanes                *lanes.Table
	Queries              query.Runner
	Apply                lanes.ApplyFunc
	QueryLiveVersion     func(context.Context, rules.RollbackSpec, actions.RollbackSubject) (string, error)
	PlanForDeployment    func(rules.Deployment) *rules.Plan
	PlansAndEnvironments func() ([]rules.Plan, []string)
	DiscoveryInterval    time.Duration
}

// Follower is for the loop's goroutine. What it finds is journaled, the rest is in memory.
type Follower struct {
	Config
	discovery discoveryState

	trackers                            lanes.Slots[*liveVersionTracker]
	watchedLiveQueries, idleLiveQueries liveQueryQueue
	nextNewLanesAt                      time.Time // of the machine's monotonic clock

	nextMatchAt lanes.Slots[time.Time]               // evaluate.Never: a match is running, or none is needed
	dueMatches  map[versionMatchBatch][]versionMatch // of this tick

	sightings       map[rules.LaneID]served.Sightings
	searches        lanes.Slots[targetSearch]
	searchRetries   lanes.Slots[evaluate.SecondTry]
	runningSearches int

	followUps     lanes.Slots[followUp]
	isFollowingUp bool
}

// New returns a follower that has seen nothing.
func New(c Config) *Follower {
	return &Follower{Config: c, dueMatches: map[versionMatchBatch][]versionMatch{}, sightings: map[rules.LaneID]served.Sightings{}}
}

// Visit finds what is due for a lane at a tick. A quiet lane has no urgent query of its live version.
func (f *Follower) Visit(h *lanes.State, now time.Time) (isQuiet bool) {
	t := f.currentTracker(h, now)
	f.queueLiveQueryIfDue(h, t, now)
	f.searchIfDue(h, now)
	return !t.check.LooksForUndo && !t.hasSurprisingAnswer(h)
}

// SendQueries ends a tick.
func (f *Follower) SendQueries(now time.Time) {
	f.startVersionMatches(now)
	f.startQueuedLiveQueries()
	f.startDiscoveryIfDue(now)
	f.pollNewLanesIfDue()
}

// OnEntry is called after each entry of a lane, for several lanes concurrently.
func (f *Follower) OnEntry(h *lanes.State, e watcher.Entry) {
	if e.ClockStep != 0 {
		f.OnClockStep(h)
	}
	if e.IsCompanionEvent || e.RenamedFrom != "" {
		f.nextMatchAt.Forget(h)
	}
}

// OnClockStep drops a query that is due by the old clock.
func (f *Follower) OnClockStep(h *lanes.State) { f.trackers.Forget(h) }

// Forget is for a lane that has gone to another partition.
func (f *Follower) Forget(h *lanes.State) {
	f.trackers.Forget(h)
	f.searches.Forget(h)
}
