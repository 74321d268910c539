// Package cause gathers the facts around a breach from Prometheus and other lanes. It excuses nothing: the guards weigh them.
//
// Start reading at its stages, Finder.CountInstances, Finder.Attribute and Finder.LookAtCallers.
package cause

import (
	"maps"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/query"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/rounds"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
)

// Config is what a Finder works with.
type Config struct {
	Loop               *tasks.Loop
	Lanes              *lanes.Table
	Queries            query.Runner
	Rounds             *rounds.Pipeline
	Apply              lanes.ApplyFunc
	PlansInEnvironment func(environment string) []rules.Plan
}

// Finder is for the loop's goroutine.
type Finder struct {
	Config
	dueInstances map[evaluate.Batch]*query.Request // until the next tick
	limiters     map[string]*rate.Limiter          // of those queries, by Prometheus
	surveys      map[string]*survey                // by environment
	instants     []*instant
	inquiries    lanes.Slots[[]inquiry] // by rule

	samples, dependencies map[topic]*reading

	callerSearches lanes.Slots[*callerSearch]
	callerSlot     chan struct{}
	directories    map[string]datedDirectory // by environment
}

// New returns a finder that has nothing under way.
func New(c Config) *Finder {
	return &Finder{
		Config: c, dueInstances: map[evaluate.Batch]*query.Request{}, limiters: map[string]*rate.Limiter{},
		surveys: map[string]*survey{}, samples: map[topic]*reading{}, dependencies: map[topic]*reading{},
		callerSlot: make(chan struct{}, 1), directories: map[string]datedDirectory{},
	}
}

// DropOldFacts keeps a survey longer if there are many lanes, because each 1,000 take some milliseconds. Call it at every tick.
func (f *Finder) DropOldFacts(now time.Time) {
	lifetime := tasks.TickInterval * time.Duration(1+f.Lanes.Len()/1000)
	maps.DeleteFunc(f.surveys, func(_ string, s *survey) bool { return now.Sub(s.takenAt).Abs() >= lifetime })
	maps.DeleteFunc(f.directories, func(_ string, d datedDirectory) bool { return now.Sub(d.takenAt).Abs() >= directoryLifetime })
	isOld := func(s schedule, at time.Time) bool { return now.Sub(at.Add(s.delay)).Abs() > keptIntervals*s.interval }
	f.instants = slices.DeleteFunc(f.instants, func(in *instant) bool { return isOld(in.schedule, in.at) })
	for _, readings := range []map[topic]*reading{f.samples, f.dependencies} {
		maps.DeleteFunc(readings, func(t topic, r *reading) bool { return !r.isRunning && isOld(t.schedule, r.triedAt) })
	}
}
