package loop

import (
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// ownEvaluation is an evaluation as its rule gave it. To save memory, it shares the copy in the watch's round. That copy
// has another test and a longer reason, from rules.CombineTestsAndMarkBreaches.
type ownEvaluation struct {
	shared       *rules.Evaluation
	test         *rules.SequentialTest
	reasonLength int
	isInRound    bool
}

// unusedEvaluations has the memory of evaluations that have moved into a round.
var unusedEvaluations = sync.Pool{New: func() any { return new(rules.Evaluation) }}

func newOwnEvaluation(e rules.Evaluation) ownEvaluation {
	stored, _ := unusedEvaluations.Get().(*rules.Evaluation)
	*stored = e
	return ownEvaluation{shared: stored, test: e.SequentialTest, reasonLength: len(e.Reason)}
}

func (o *ownEvaluation) moveInto(marked *rules.Evaluation) {
	if !o.isInRound {
		unusedEvaluations.Put(o.shared)
	}
	o.shared, o.isInRound = marked, true
}

func (o *ownEvaluation) unmarked() rules.Evaluation {
	e := *o.shared
	e.SequentialTest, e.Reason = o.test, e.Reason[:o.reasonLength]
	return e
}

// evaluationsWithMarkedBreaches returns the evaluation of every rule. The tests of all rules together decide
// which of them are breached.
func (s *watchEvaluator) evaluationsWithMarkedBreaches(last time.Time) []rules.Evaluation {
	evaluations := make([]rules.Evaluation, len(s.ruleStates))
	for i, f := range s.ruleStates {
		evaluations[i] = f.lastEvaluationUnlessBehind(last)
	}
	s.combineTestsAndMarkBreaches(evaluations)
	for i, f := range s.ruleStates {
		if f.noVerdictYetReason(last) == "" && evaluations[i].Verdict != rules.VerdictBreached { // the loop adds a cause to a breach
			f.lastEvaluation.moveInto(&evaluations[i])
		}
	}
	return evaluations
}

// lastEvaluationUnlessBehind returns the rule's last evaluation, or an inconclusive one while it catches up.
func (f *ruleState) lastEvaluationUnlessBehind(last time.Time) rules.Evaluation {
	a, behind := f.lastEvaluation.unmarked(), f.noVerdictYetReason(last)
	if behind != "" {
		a = rules.Evaluation{RuleName: f.ruleName, Verdict: rules.VerdictInconclusive, MaxPower: rules.PowerNone, EvaluatedInstant: a.EvaluatedInstant, Reason: behind}
	}
	if f.usesSequentialTest {
		a.SequentialTest = f.sequentialTestToCombine(a, behind)
	}
	return a
}

// noVerdictYetReason says why the rule has no verdict yet although its queries succeed; empty: it has
// one.
func (f *ruleState) noVerdictYetReason(last time.Time) string {
	switch {
	case f.lastEvaluationError != nil && !f.waitsForItsTurn:
	case f.pendingBaseline != nil:
		return "Reading the baseline."
	case last.Sub(f.nextInstantToEvaluate) >= f.evaluationInterval:
		return "Catching up with missed evaluations."
	}
	return ""
}

// sequentialTestToCombine returns the state of the rule's test. A test that is behind is held back.
func (f *ruleState) sequentialTestToCombine(a rules.Evaluation, behind string) *rules.SequentialTest {
	test := a.SequentialTestToCombine(f.lastEValue)
	if behind != "" {
		test.OnHoldReason = behind
	}
	f.lastEValue = test.EValue
	return &test
}

// combineTestsAndMarkBreaches marks the rules whose tests together prove a breach. Shadow rules are a group of
// their own, so that they don't use up the false alarm rate of the others.
func (s *watchEvaluator) combineTestsAndMarkBreaches(evaluations []rules.Evaluation) {
	if !slices.ContainsFunc(s.ruleStates, func(f *ruleState) bool { return f.usesSequentialTest }) {
		return
	}
	if !slices.ContainsFunc(s.ruleStates, func(f *ruleState) bool { return f.isShadow }) {
		rules.CombineTestsAndMarkBreaches(evaluations, s.planFalseAlarmRate)
		return
	}
	for _, shadow := range []bool{false, true} {
		var group []rules.Evaluation
		var of []int
		for i, f := range s.ruleStates {
			if f.isShadow == shadow {
				group, of = append(group, evaluations[i]), append(of, i)
			}
		}
		rules.CombineTestsAndMarkBreaches(group, s.planFalseAlarmRate)
		for j, i := range of {
			evaluations[i] = group[j]
		}
	}
}
