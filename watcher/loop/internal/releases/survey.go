package releases

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/rounds"
)

const (
	// maxConcurrentSurveys spares the tool when all parts of a large release fail at once.
	maxConcurrentSurveys = 8
	// maxSurveyAge spares it during a long breach. The executor checks the step again before it acts.
	maxSurveyAge = 30 * time.Second
	// freshSurveyAge applies during the tool's rollout, when users may begin to suffer.
	freshSurveyAge = 3 * time.Second
)

// survey is a lane's last question to its executor.
type survey struct {
	eventID string
	live    string
	part    release.Workload
	reach   release.Reach // after a failure, the one that was known before
	endedAt time.Time     // zero: it runs
	done    chan struct{}

	err          error
	failingSince time.Time // the end of the first in a row of failed surveys
}

func (s *survey) isAbout(l *watcher.Lane) bool {
	last := l.LastWatched()
	return s != nil && last != nil && s.eventID == last.Deployment.EventID && s.part == l.LastPart().Workload
}

// AwaitSurvey is the stage that holds a ruling back until the executor has said what a rollback would move.
func (c *Coordinator) AwaitSurvey(_ context.Context, r rounds.Round) []rounds.Wait {
	if !needsRuling(r.Lane.OpenWatch, r.EvaluationRound) {
		return nil
	}
	maxAge := maxSurveyAge
	if r.Now.Before(c.reachOf(r.Lane.Lane).LeftToToolUntil) {
		maxAge = freshSurveyAge
	}
	running := c.surveyIfOlder(r.Lane.Lane, maxAge)
	if running == nil {
		return nil
	}
	return []rounds.Wait{{For: "the parts of the release", IsOver: func() bool { return !running.endedAt.IsZero() }}}
}

func needsRuling(w *watcher.Watch, round *watcher.EvaluationRound) bool {
	if w == nil || round == nil || w.RollbackDecision != nil {
		return false
	}
	return w.Ruling.PersonRollbackRequest != nil || round.RulesWantingControl != nil || slices.ContainsFunc(round.Evaluations, func(e rules.Evaluation) bool {
		if e.Verdict != rules.VerdictNoData {
			return e.Verdict == rules.VerdictBreached
		}
		spec, _ := w.Plan.FindRule(e.RuleName)
		return spec.OnNoData.MaxPower() >= rules.PowerAsk
	})
}

// surveyIfOlder returns the survey to wait for, or nil.
func (c *Coordinator) surveyIfOlder(l *watcher.Lane, maxAge time.Duration) *survey {
	switch s := c.surveys[l.ID]; {
	case !s.isAbout(l):
	case s.endedAt.IsZero():
		return s
	case c.Loop.Now().Sub(s.endedAt).Abs() < maxAge && s.live == l.Ledger.History().Expected().Version:
		return nil
	}
	surveyor, timeout := c.findSurveyor(l)
	if surveyor == nil {
		return nil
	}
	s := &survey{eventID: l.LastWatched().Deployment.EventID, part: l.LastPart().Workload, live: l.Ledger.History().Expected().Version, reach: c.reachOf(l), done: make(chan struct{})}
	var failingSince time.Time
	if last := c.surveys[l.ID]; last.isAbout(l) {
		failingSince = last.failingSince
	}
	c.surveys[l.ID] = s
	c.Loop.Go(func() {
		reach, err := c.ask(surveyor, timeout)
		c.Loop.Send(func(context.Context) {
			if err != nil {
				c.Loop.Log.Warn("can't tell what was released together", "lane", l.ID.String(), "err", err)
				reach = s.reach
				reach.LeftToToolUntil = time.Time{} // users may suffer by now
				s.err, s.failingSince = err, cmp.Or(failingSince, c.Loop.Now())
			}
			s.reach, s.endedAt = reach, c.Loop.Now()
			close(s.done)
		})
	})
	return s
}

func (c *Coordinator) findSurveyor(l *watcher.Lane) (release.Surveyor, time.Duration) {
	last, plan := l.LastWatched(), c.planOf(l)
	if c.Runner == nil || last == nil || plan == nil || last.RollbackTarget.Version == "" || l.ID.FeatureFlag != "" {
		return nil, 0
	}
	rollback, _ := plan.RollbackForStrategy(last.Deployment.Strategy)
	return c.Runner.FindSurveyor(rollback, l.RollbackSubjectOf(last))
}

// ask returns by the timeout, even if the executor doesn't.
func (c *Coordinator) ask(surveyor release.Surveyor, timeout time.Duration) (release.Reach, error) {
	ctx, cancel := context.WithTimeout(c.Loop.Ctx, timeout)
	defer cancel()
	select {
	case c.surveySlots <- struct{}{}:
		defer func() { <-c.surveySlots }()
	case <-ctx.Done():
		return release.Reach{}, ctx.Err()
	}
	var reach release.Reach
	ended := make(chan error, 1)
	go func() {
		var err error
		defer func() { ended <- err }()
		defer panics.Into(&err)
		reach, err = surveyor.SurveyRelease(ctx)
	}()
	select {
	case err := <-ended:
		return reach, err
	case <-ctx.Done():
		return release.Reach{}, ctx.Err()
	}
}

// reachOf returns the last survey or, after a restart, the one in the journal.
func (c *Coordinator) reachOf(l *watcher.Lane) release.Reach {
	if s := c.surveys[l.ID]; s.isAbout(l) {
		return s.reach
	}
	if whole := journaled(l); whole != nil && whole.Lead.WatchSeq == 0 {
		return whole.Surveyed()
	}
	return release.Reach{}
}
