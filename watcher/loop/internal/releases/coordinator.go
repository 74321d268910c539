// Package releases finds the parts of a release, and takes them back as one of them has decided. Package authority says
// what may be done. All that is left to do follows from the lanes, so a restart finishes it.
package releases

import (
	"context"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
)

// SurveyorFinder is optional for the loop's runner.
type SurveyorFinder interface {
	FindSurveyor(rules.RollbackSpec, actions.RollbackSubject) (release.Surveyor, time.Duration)
}

// Config is what a Coordinator works with.
type Config struct {
	Loop     *tasks.Loop
	Lanes    *lanes.Table
	Runner   SurveyorFinder // may be nil
	Apply    lanes.ApplyFunc
	ApplyAll func(context.Context, []lanes.Input) []error
	// Complete returns an input as Apply would pass it to the lane.
	Complete func(*lanes.State, watcher.LaneInput) watcher.LaneInput
	// Conditions returns the time, guards and people on call for a lane with this plan.
	Conditions func(watcher.Lane, *rules.Plan, release.Reach) watcher.LaneInput

	PlanForDeployment  func(rules.Deployment) *rules.Plan
	PlansInEnvironment func(string) []rules.Plan
}

// Coordinator is for the loop's goroutine, unless a method says otherwise.
type Coordinator struct {
	Config

	surveys     map[rules.LaneID]*survey
	surveySlots chan struct{}
	failed      failedReleases
	lastTickAt  time.Time
}

// New returns a coordinator that has surveyed nothing.
func New(c Config) *Coordinator {
	return &Coordinator{Config: c, surveys: map[rules.LaneID]*survey{}, surveySlots: make(chan struct{}, maxConcurrentSurveys)}
}

// planOf returns the plan of the open watch, or else today's. It may be nil.
func (c *Coordinator) planOf(l *watcher.Lane) *rules.Plan {
	switch {
	case l.OpenWatch != nil:
		return l.OpenWatch.Plan
	case l.Ledger.Ended != nil:
		return c.PlanForDeployment(l.Ledger.Ended.Deployment)
	}
	return c.PlanForDeployment(rules.Deployment{Service: l.ID.Service, Environment: l.ID.Environment})
}

// journaled returns what the lane's last ruling has said about the release of its last watched version, or nil.
func journaled(l *watcher.Lane) *release.Whole {
	if w := l.OpenWatch; w != nil && w.Ruling.Release != nil {
		return w.Ruling.Release
	}
	if d := l.Ledger.Release; d != nil && d.Own.From == l.LastPart().From {
		return &d.Whole
	}
	return nil
}
