package compare

import (
	"cmp"
	"fmt"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
	"github.com/bakewatch/bakewatch/rules/internal/routes"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// This file joins a test with its maxWindow.

// addToMax follows the test's own step, which may have ended the warm-up.
func (e *evidence) addToMax(at evaluationCounts, version events) {
	counts := at.byArm[versionArmIndex]
	if e.max == nil || !counts.IsKnown() {
		return
	}
	e.max.add(at.at, picture.Level{Sum: counts.Bad, Count: counts.Total}, version.counts.Durations.Buckets, e.isWarm())
	e.hasExceededMax = e.hasExceededMax || e.max.isWarmPartExceeded()
}

// addProofToMax follows the test's SetLimitKept.
func (e *evidence) addProofToMax() {
	if e.max != nil && e.max.isExceeded() && e.judge.Finding().LimitEValue >= e.requiredEValue() {
		e.max.stretch.isProven = true
	}
}

// isLimitKept says that the limit's evidence doesn't count now.
func (e *evidence) isLimitKept() bool {
	if e.max != nil && e.Settings.MaxDecides {
		return !e.max.isExceeded()
	}
	return e.Settings.IsLimitOverWindow && !e.isWindowOverLimit()
}

// isMaxSoleTrigger is false if the plan also says how much worse than before is too much, or if the limit can't be measured.
func (e *judge) isMaxSoleTrigger() bool {
	sum := e.atPlanCutoff
	return sum.max != nil && e.Settings.MaxDecides && !e.hasWrittenMargin && sum.max.isMeasured(sum.lastResultAt)
}

// BreachOfMax implements guard.MaxClaimant.
func (e *judge) BreachOfMax(last rules.Evaluation) (guard.Breach, bool) {
	return e.atPlanCutoff.max.breach(last)
}

// atMax is about the test that the last evaluation rests on. The guards' book knows where a route stands.
func (e *judge) atMax() (at course.AtMax) {
	sum := e.atPlanCutoff
	if sum.max == nil {
		return at
	}
	at.Max = sum.max.Max
	if e.evidence == sum && !e.isShiftShown && e.leader == nil {
		at = sum.max.atMax()
		at.MayPartBeWorse = e.suspectsPartAboveMax
	}
	at.IsSoleTrigger = e.isMaxSoleTrigger()
	switch {
	case !at.IsSoleTrigger:
	case e.leader == nil:
		at.Standing = sum.max.standing()
	case !e.isAboveMax(*e.leader):
		at.Standing = course.Kept
	}
	return at
}

// isAboveMax is false for a part that is counted at a lower edge than the limit's.
func (e *judge) isAboveMax(part routes.Finding) bool {
	limit, counts, edge := e.atPlanCutoff.max, part.Narrow(rules.Evaluation{}), part.Focus().Edge
	isAtLimit := edge >= limit.Edge || picture.IsSameEdge(edge, limit.Edge)
	return isAtLimit && counts.BadEvents > limit.Share*counts.TotalEvents
}

func (e *judge) isSuspectAboveMax(part routes.Finding) bool {
	isSuspect := part.IsInDoubt || part.EValue > 1
	return isSuspect && e.atPlanCutoff.max != nil && e.isAboveMax(part)
}

// holdsPassBack is for a part that may be worse, without proof.
func (e *judge) holdsPassBack(part routes.Finding) bool {
	return part.IsInDoubt && (!e.isMaxSoleTrigger() || e.isAboveMax(part))
}

// holdToMax lets a version pass that has kept the limit, whatever the comparison suspects. The guards weigh what that has proven.
func (e *judge) holdToMax(result *guard.Finding) {
	sum := e.atPlanCutoff
	if !e.isMaxSoleTrigger() || result.SequentialTest == nil || !sum.lastStatus.IsCounted {
		return
	}
	switch {
	case result.BakeEndVerdictIfInconclusive != rules.VerdictInconclusive, sum.hasExceededMax:
	case sum.max.isAbove():
		result.Sign = cmp.Or(result.Sign, rules.SignDoubt)
	default:
		result.BakeEndVerdictIfInconclusive = verdictByTraffic(sum.judge.Finding())
		if result.Sign == rules.SignDoubt {
			result.Sign = ""
		}
	}
}

func verdictByTraffic(f eprocess.Finding) rules.Verdict {
	if f.HasEnoughTraffic {
		return rules.VerdictHealthy
	}
	return rules.VerdictLowTraffic
}

// requireMinRequests takes the verdict from a test whose window has fewer than the plan demands.
func (e *judge) requireMinRequests(result *guard.Finding) {
	limit := e.atPlanCutoff.max
	if limit == nil || result.SequentialTest == nil || limit.requests >= limit.MinRequests || !limit.isMeasured(e.atPlanCutoff.lastResultAt) {
		return
	}
	reason := fmt.Sprintf("%s in %s, %s are needed.", quantity.FormatCountWithNoun(limit.requests, e.TotalEventsNoun), e.Settings.Window, quantity.FormatNumber(limit.MinRequests))
	test := rules.SequentialTest{EValue: result.SequentialTest.EValue, OnHoldReason: reason}
	*result = e.atPlanCutoff.newEvaluation(rules.VerdictLowTraffic, reason)
	result.SequentialTest = &test
	e.atPlanCutoff.fillInWindowCounts(result)
}
