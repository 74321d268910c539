package compare

import (
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// Sensitivity says which regressions a rule can prove within the bake.
type Sensitivity struct {
	// UsualShare is that of the history, without its outages.
	UsualShare float64
	// VisibleShare is the share closest to UsualShare that is proven in about half of the deployments. It is only
	// set if CanSeeRegression.
	VisibleShare     float64
	CanSeeRegression bool
}

const (
	maxSimulatedEvaluations = 480
	sensitivityBisections   = 9 // narrow 1 in a million down to 3%
	smallestSimulatedShare  = 1e-6
)

// EstimateSensitivity runs the rule's own judge on simulated deployments. Each has the mean traffic of the history, all
// of it, and a steady share of bad events. The history stands in for all controls. planTests is how many tests
// share the plan's false alarms. ok is false if the history has too few events, or the rule requires an improvement.
func (r *Rule) EstimateSensitivity(history []eprocess.Counts, rowDuration time.Duration, planTests int) (s Sensitivity, ok bool) {
	c := r.config
	c.Settings.EvaluationInterval = max(rules.Duration(c.stepDuration()), c.Settings.BakeDuration/maxSimulatedEvaluations)
	if c.Settings.ControlGroups == nil || len(c.Settings.ControlGroups) > 0 {
		c.Settings.ControlGroups = []rules.ControlGroupKind{rules.ControlBeforeDeployment}
	}
	if c.Settings.MaxDecides && !r.hasWrittenMargin {
		c.Settings.ControlGroups = []rules.ControlGroupKind{}
	}
	start := (&Rule{config: c}).newSingleCutoffEvidence(&c, rules.Deployment{})
	start.history.rows, start.history.fixedRowDuration = slices.Clone(history), rowDuration
	if start.startJudge(); !start.judge.Config().HasHistory || c.requiresImprovement() {
		return Sensitivity{}, false
	}
	known := slices.DeleteFunc(slices.Clone(history), func(row eprocess.Counts) bool { return !row.IsKnown() })
	events := eprocess.Sum(known).Total / float64(len(known)) * c.evaluationInterval().Seconds() / rowDuration.Seconds()
	isProven := func(share float64) bool { return start.provesSteadyShare(events, share, planTests) }

	s.UsualShare = start.judge.Config().History.SampleCounts.BadShare()
	missed, seen := max(s.UsualShare, smallestSimulatedShare), 1.0
	if c.FewerIsWorse {
		seen = s.UsualShare / 1000
	}
	if !isProven(seen) {
		return s, true
	}
	for range sensitivityBisections {
		if middle := math.Sqrt(missed * seen); isProven(middle) {
			seen = middle
		} else {
			missed = middle
		}
	}
	s.VisibleShare, s.CanSeeRegression = seen, true
	return s, true
}

// provesSteadyShare continues a copy of evidence that has counted nothing yet. Events are whole, as real ones are.
func (e *evidence) provesSteadyShare(eventsPerEvaluation, share float64, planTests int) bool {
	trial := *e
	trial.judge = eprocess.NewJudge(*e.judge.Config())
	var sum eprocess.Counts
	for i := 1; time.Duration(i)*e.evaluationInterval() <= time.Duration(e.Settings.BakeDuration); i++ {
		total := math.Round(float64(i) * eventsPerEvaluation)
		step := eprocess.Counts{Total: total - sum.Total, Bad: math.Round(total*share) - sum.Bad}
		sum = sum.Plus(step)
		trial.lastResultAt = e.deployedAt().Add(time.Duration(i) * e.evaluationInterval())
		counts := evaluationCounts{at: trial.lastResultAt, byArm: []eprocess.Counts{step}}
		trial.addToSums(counts)
		trial.addToJudge(counts)
		if trial.judge.Finding().EValue >= e.requiredEValue()*float64(planTests) {
			return true
		}
	}
	return false
}
