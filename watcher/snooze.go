package watcher

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
)

const defaultSnoozeDurationAfterKeep = 30 * time.Minute

// SnoozeDurationAfterKeep returns how long after a vote to keep the same breach isn't asked about again.
func SnoozeDurationAfterKeep(q *authority.Question) time.Duration {
	if q == nil || q.MatchedAuthority.SnoozeDurationAfterKeep <= 0 {
		return defaultSnoozeDurationAfterKeep
	}
	return time.Duration(q.MatchedAuthority.SnoozeDurationAfterKeep)
}

// isRulingSnoozedByKeepVote reports whether people voted to keep the version recently and the ruling brings nothing
// new: no other rule is breached, and the breach isn't clearly worse.
func (w *Watch) isRulingSnoozedByKeepVote(ruling authority.Ruling, now time.Time) bool {
	kept := !w.hasOpenOrPausedQuestion() && !w.KeptByVoteAt.IsZero() && now.Before(w.KeptByVoteAt.Add(w.SnoozeDurationAfterKeep))
	switch {
	case !kept:
		return false
	case ruling.DecidingRuleName == "":
		return true
	}
	return slices.Contains(w.Ruling.BreachedRuleNames, ruling.DecidingRuleName) && !w.isClearlyWorseThanWhenKept(ruling)
}

const worseningFactorToAskAgain = serving.WorseningFactor

// isClearlyWorseThanWhenKept compares the deciding rule's evaluation with the one that people voted on.
func (w *Watch) isClearlyWorseThanWhenKept(ruling authority.Ruling) bool {
	kept, found := evaluationOfRule(ruling.DecidingRuleName, w.EvaluationsWhenVersionKept), ruling.DecidingEvaluation()
	if found.TotalEvents == 0 && found.Acceptable.HasGrownFrom(kept.Acceptable, worseningFactorToAskAgain) { // its value may be another figure
		return true
	}
	before, known := badnessOfRule(ruling.DecidingRuleName, w.EvaluationsWhenVersionKept)
	now, seen := badnessOfRule(ruling.DecidingRuleName, ruling.Evaluations)
	return known && seen && now.isClearlyWorseThan(before)
}

// isCoveredByVote reports whether people have voted to keep the version, and have seen about as much as any rule finds now.
func (w *Watch) isCoveredByVote(evaluations []rules.Evaluation) bool {
	return !w.KeptByVoteAt.IsZero() && !slices.ContainsFunc(evaluations, func(e rules.Evaluation) bool {
		return stopsPass(w.Plan, e) && !guard.HasEnded(e.Reasoning) && w.isClearlyWorseThanWhenKept(authority.Ruling{DecidingRuleName: e.RuleName, Evaluations: evaluations})
	})
}

// listKept returns the ceilings of what people saw when they kept the version, by rule.
func (w *Watch) listKept() map[string]ceiling.List {
	kept := map[string]ceiling.List{}
	for _, e := range w.EvaluationsWhenVersionKept {
		if len(e.Acceptable) > 0 {
			kept[e.RuleName] = e.Acceptable
		}
	}
	if len(kept) == 0 {
		return nil
	}
	return kept
}

// badness is what a rule measured, for comparison with an earlier evaluation.
type badness struct {
	value        float64 // a ratio of events, or a metric's value
	lowerIsWorse bool
}

func (b badness) isClearlyWorseThan(other badness) bool {
	if b.lowerIsWorse {
		return b.value*worseningFactorToAskAgain < other.value
	}
	return other.value > 0 && b.value > worseningFactorToAskAgain*other.value
}

// badnessOfRule returns what the rule measured. Without bad events the rule counts wanted ones, and
// fewer are worse. The same holds for a value below its limit.
func badnessOfRule(rule string, evaluations []rules.Evaluation) (badness, bool) {
	for _, e := range evaluations {
		switch {
		case e.RuleName != rule:
		case e.ValueSinceOnset != nil: // the share of a window grows while it fills with the same trouble
			return badness{value: *e.ValueSinceOnset}, true
		case e.TotalEvents > 0 && e.BadEvents > 0:
			return badness{value: e.BadEvents / e.TotalEvents}, true
		case e.TotalEvents > 0:
			return badness{e.GoodEvents / e.TotalEvents, true}, true
		case e.MeasuredValue != nil:
			return badness{*e.MeasuredValue, e.Limit != nil && *e.MeasuredValue < *e.Limit}, true
		}
	}
	return badness{}, false
}
