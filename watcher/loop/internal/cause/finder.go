// Package cause finds what is behind a breach. It gathers the facts from Prometheus and other lanes, and package suspect
// weighs them. Its stages are Finder.CountInstances, Finder.Attribute and Finder.CheckOtherServices.
package cause

import (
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
	PlansInEnvironment func(environment string) []rules.Plan
}

// Finder is for the loop's goroutine.
type Finder struct {
	Config
	dueInstances map[evaluate.Batch]*query.Request // until the next tick
	limiters     map[string]*rate.Limiter          // of those queries, by Prometheus
	surveys      map[string]*environmentSurvey     // by environment
	checks       []*environmentCheck
	awaited      lanes.Slots[[]awaitedCheck] // by rule
}

// New returns a finder that has nothing under way.
func New(c Config) *Finder {
	return &Finder{Config: c, dueInstances: map[evaluate.Batch]*query.Request{}, limiters: map[string]*rate.Limiter{}, surveys: map[string]*environmentSurvey{}}
}
