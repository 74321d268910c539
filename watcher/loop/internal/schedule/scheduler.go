// Package schedule decides when rules are queried, so that thousands of watches overload neither Prometheus nor the loop.
// It feeds the results to the evaluator, and starts a round. Start reading at Scheduler.Tick.
//
// Watches with the same interval and settle are evaluated at the same instants, so that their queries can be merged.
// A tick is missed if a rule is still behind when the next begins. That rule decides nothing until it has caught up.
package schedule

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/internal/pastcache"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/query"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/rounds"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
)

// Config is what a Scheduler works with.
type Config struct {
	Loop       *tasks.Loop
	Lanes      *lanes.Table
	Queries    query.Runner
	Rounds     *rounds.Pipeline
	BuildRules func(rules.Plan) ([]rules.Rule, error)
	Apply      lanes.ApplyFunc
	Costs      CostRecorder // optional
	// Guard keeps a panic in do from harming other lanes.
	Guard func(ctx context.Context, h *lanes.State, do func() error) error
	// MatchVersion is called for a watch that is evaluated, and returns when to call it again at the latest.
	MatchVersion       func(h *lanes.State, now time.Time) time.Time
	AreEventsQueuingUp func(now time.Time) bool
}

// Scheduler is for the loop's goroutine.
type Scheduler struct {
	Config
	Baselines            evaluate.Baselines
	past                 *pastcache.Cache
	turns                lanes.Slots[turn]
	waitingCatchUps      map[string][]*evaluate.Progress      // by Prometheus
	rangeQuerySlotsByKey map[rangeQuerySlotsKey]chan struct{} // limit concurrent range queries
	learningSlots        chan struct{}                        // limits how many rules learn at once
	missedTicks          atomic.Pointer[MissedTicks]
	lastOpenWatchCount   int
	lastQuestionCount    int
	tickCount            int
	areEvaluatorsMissing bool // the last tick had no time to build all
}

// turn is a lane as of the last tick that looked at it.
type turn struct{ isQuiet, hasQuestion bool }

// Report is what a tick found.
type Report struct {
	OpenWatches  int
	Missed       int // 1 if any rule is late for a new instant
	HasQueried   bool
	IsUnfinished bool // the next tick should follow at once
}

// New returns a scheduler that has nothing under way.
func New(c Config) *Scheduler {
	return &Scheduler{
		Config: c, past: pastcache.For(c.Queries.Sampler),
		waitingCatchUps: map[string][]*evaluate.Progress{}, rangeQuerySlotsByKey: map[rangeQuerySlotsKey]chan struct{}{}, learningSlots: make(chan struct{}, 2),
	}
}
