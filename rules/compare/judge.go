package compare

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/routes"
)

// judge joins all tests of one rule: of the sum at one or two cutoffs, of the middle and the mean, and of each route.
type judge struct {
	subject         // of the last evaluation
	atPlanCutoff    *evidence
	atLearnedCutoff *evidence // nil: there is none

	shift     *shiftTest // nil: the events have no durations
	fleet     *fleet     // nil: starts aren't followed
	splits    []*routes.Split
	loneProbe string // see guard.Demand
	loneLabel string
	callers   unattributed
	rollout   rules.Rollout

	hasWrittenMargin, suspectsPartAboveMax bool
}

func (r *Rule) newJudge(d rules.Deployment) *judge {
	main, learned := &r.config, r.learnedCutoffConfig
	if main.Distribution != nil { // pinning changes them
		main = new(*main)
		if learned != nil {
			learned = new(*learned)
		}
	}
	e := &judge{atPlanCutoff: r.newSingleCutoffEvidence(main, d), rollout: rules.RolloutOf(d), hasWrittenMargin: r.hasWrittenMargin}
	e.evidence = e.atPlanCutoff
	if learned != nil {
		e.atLearnedCutoff = r.newSingleCutoffEvidence(learned, d)
	}
	return e
}

// tests returns those of the sum, the main one first.
func (e *judge) tests() []*evidence {
	if e.atLearnedCutoff == nil {
		return []*evidence{e.atPlanCutoff}
	}
	return []*evidence{e.atPlanCutoff, e.atLearnedCutoff}
}

// Learn implements adapter.Judge.
func (e *judge) Learn(past *picture.Past) {
	for _, t := range e.tests() {
		for i, control := range t.controls {
			t.controls[i].isBad = control.kind == rules.ControlPreviousVersion && past.Incident.Of(e.Settings.Name).IsOpen() && e.comparesWithPast()
		}
	}
	e.learnDistribution(past)
	for _, t := range e.tests() {
		t.history.learnPast(past, nil)
		for _, s := range t.referenceServices {
			s.learnPast(past.Related[picture.Relation{Service: s.name}])
		}
	}
	e.learnParts(past)
	e.callers.learn(past)
}

// learnParts comes after the histories of the sum, because starts and routes are measured at their cutoffs.
func (e *judge) learnParts(past *picture.Past) {
	if e.atLearnedCutoff != nil && e.atLearnedCutoff.history.isCutoffUnknown() {
		e.atLearnedCutoff = nil
	}
	for _, t := range e.tests() {
		t.startJudge()
	}
	e.learnStarts(past)
	e.learnRoutes(past)
}

// Judge implements adapter.Judge.
func (e *judge) Judge(step *picture.Step) guard.Finding {
	return e.evaluate(step, e.atPlanCutoff.armsOf(step))
}

// evaluate counts the sum by the arms' events, and all else by the step.
func (e *judge) evaluate(step *picture.Step, arms []events) guard.Finding {
	isNew := step.At.After(e.atPlanCutoff.lastResultAt)
	if isNew {
		e.followStarts(step)
		e.followPace(step)
		for _, s := range e.splits {
			s.Read(step)
		}
	}
	result := e.evaluateSum(step.At, arms)
	if isNew {
		e.addToShift(step, result)
		e.addToLayouts(step)
		e.addToRoutes(step.At)
		e.callers.add(e.Config, step, e.deployedAt())
	}
	result = e.withShift(result)
	result.Reason += e.describeStarts()
	e.holdToMax(&result)
	e.addRoutes(&result)
	if !e.isMaxSoleTrigger() || e.callers.recent.BadShare() > e.atPlanCutoff.max.Share {
		e.callers.addTo(e.Config, &result)
	}
	e.atPlanCutoff.max.remarkOnEstimate(&result)
	e.requireMinRequests(&result)
	return result
}

// FollowControl says that Bakewatch has started an old instance, and whether that is without the present trouble.
func (e *judge) FollowControl(isFine bool) {
	for _, t := range e.tests() {
		t.hadControlStarted, t.hasFineControl = true, isFine
	}
}

// Onset returns when the trouble of the last evaluation began.
func (e *judge) Onset() (time.Time, bool) {
	switch {
	case e.leader != nil:
		return e.leader.Onset()
	case e.isShiftShown:
		gauge := e.shift.Leader()
		return e.deployedAt().Add(max(0, gauge.Onset().Sub(e.deployedAt()))), gauge.IsSlow
	}
	return e.evidence.Onset()
}

// Focus implements adapter.Judge. No instance stands out by being unchanged, so an improvement compares none.
func (e *judge) Focus() picture.Focus {
	switch {
	case e.leader != nil:
		return e.leader.Focus()
	case e.isShiftShown:
		return e.shift.Focus()
	}
	f := e.focusAt(e.history.cutoff)
	f.ComparesInstances = !e.history.isCutoffUnknown() && !e.requiresImprovement()
	return f
}

func (c *Config) focusAt(cutoff float64) picture.Focus {
	if cutoff == 0 && c.Routes != nil {
		cutoff = c.Routes.FixedCutoff
	}
	return picture.Focus{Measure: c.measure(), Edge: cutoff, ComparesInstances: true}
}
