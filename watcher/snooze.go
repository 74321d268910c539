package watcher

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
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

const worseningFactorToAskAgain = target.WorseningFactor

// isClearlyWorseThanWhenKept compares the deciding rule's evaluation with the one that people voted on.
func (w *Watch) isClearlyWorseThanWhenKept(ruling authority.Ruling) bool {
	before, known := badnessOfRule(ruling.DecidingRuleName, w.EvaluationsWhenVersionKept)
	now, seen := badnessOfRule(ruling.DecidingRuleName, ruling.Evaluations)
	if !known || !seen {
		return false
	}
	if now.lowerIsWorse {
		return now.value*worseningFactorToAskAgain < before.value
	}
	return before.value > 0 && now.value > worseningFactorToAskAgain*before.value
}

// badness is what a rule measured, for comparison with an earlier evaluation.
type badness struct {
	value        float64 // a ratio of events, or a metric's value
	lowerIsWorse bool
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
