package compare

import (
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

const (
	// shiftWeight is the share of the rule's false alarms that the middle gets, and the mean too. Their evidence grows fast.
	shiftWeight = 0.025
	// slowBlocksToRollBack are minutes after the warm-up. A clear slowdown may have had maxColdBlocks of them in it.
	slowBlocksToRollBack, maxColdBlocks = 5, 3
)

// combine returns the evaluation of the tail or that of the middle and the mean, with the weighted mean of all e-values.
func (e *judge) combine(tail rules.Evaluation) rules.Evaluation {
	e.shift.isShown = false
	if !e.shift.isCounted {
		if e.shift.HasPast() && tail.Sign == rules.SignNeverHadData {
			tail.Sign, tail.Reason = "", "There is no series of durations."
		}
		return tail
	}
	bet, ofTail := e.shift.Leader(), 1.0
	if tail.SequentialTest != nil {
		ofTail = tail.SequentialTest.EValue
	}
	ofShift := shiftWeight * (e.shift.Mean.EValue + e.shift.Middle.EValue)
	isUncompared := e.versionReader.isLowerBound && e.atPlanCutoff.Limit == nil
	result := tail
	switch {
	case bet.IsSlow && bet.IsSuspicious():
		result, ofTail, ofShift = e.chooseGraver(tail, ofTail, ofShift)
	case tail.SequentialTest == nil && e.atPlanCutoff.Limit == nil && e.shift.CanJudgeMean() && tail.Verdict != rules.VerdictBreached:
		result, e.shift.isShown = e.evaluateShift(tail), true
	case tail.SequentialTest == nil:
		return tail
	}
	result.SequentialTest = &rules.SequentialTest{EValue: (1-2*shiftWeight)*ofTail + ofShift}
	if result.IsProvenHealthy && (bet.EValue > 1 || isUncompared) {
		result.Verdict, result.IsProvenHealthy = rules.VerdictInconclusive, false
	}
	if bet.IsSuspicious() {
		result.BakeEndVerdictIfInconclusive = rules.VerdictInconclusive
	}
	return result
}

// chooseGraver also returns the e-values that count. That of a test with less power must not prove the breach of one with more.
func (e *judge) chooseGraver(tail rules.Evaluation, ofTail, ofShift float64) (_ rules.Evaluation, countedOfTail, countedOfShift float64) {
	const roomForOtherRules = 8
	shifted, required := e.evaluateShift(tail), e.requiredEValue()
	isTailProven := tail.Verdict == rules.VerdictBreached || ofTail >= roomForOtherRules*required
	switch {
	case ofShift >= required && !isTailProven && ofShift > ofTail,
		ofShift >= roomForOtherRules*required && shifted.MaxPower > tail.MaxPower,
		!isTailProven && ofShift > ofTail && tail.Sign != rules.SignColdStart:
		e.shift.isShown = true
		return shifted, min(ofTail, 1), ofShift
	}
	tail.Reason += " " + e.shift.DescribeTimes()
	return tail, ofTail, min(ofShift, 1)
}

func (e *judge) evaluateShift(tail rules.Evaluation) rules.Evaluation {
	result := e.newEvaluation(rules.VerdictInconclusive, "")
	result.Limit, result.Startup, result.Attribution = nil, tail.Startup, tail.Attribution
	e.shift.Describe(&result, e.shift.control, e.controlName(e.shift.control))
	switch {
	case tail.Sign == rules.SignNeverHadData:
		result.Reason += " There are no buckets, so only the mean is judged."
	case tail.SequentialTest == nil:
		result.Reason += " " + tail.Reason
	case e.versionReader.isLowerBound:
		result.Reason += " " + e.versionReader.note
	}
	result.BakeEndVerdictIfInconclusive = rules.VerdictLowTraffic
	if e.shift.HasEnoughTraffic() {
		result.BakeEndVerdictIfInconclusive = rules.VerdictHealthy
	}
	if e.shift.Leader().IsSettled() {
		result.Verdict, result.IsProvenHealthy = rules.VerdictHealthy, true
	}
	e.limitPowerOfShift(&result)
	return result
}

func (e *judge) limitPowerOfShift(result *rules.Evaluation) {
	bet := e.shift.Leader()
	blocks := bet.ConfirmedBlocks
	if e.Settings.IsRaised {
		blocks = bet.WarmBlocks
	}
	if bet.WarmBlocks > 0 {
		blocks = max(blocks, min(e.shift.ClearBlocks, bet.WarmBlocks+maxColdBlocks))
	}
	switch {
	case e.Settings.DistributionMode < rules.ModeEnforce:
		result.LimitPower(e.Settings.DistributionMode.MaxPower(), "The daemon's new_rules holds back the middle and the mean of durations.")
	case e.shift.IsMixUnknown():
		result.LimitPower(rules.PowerAsk, "The routes are new or too many to tell apart, so slow ones may only be called more.")
	case !bet.HasControl && !e.Settings.IsRaised && e.shift.ClearBlocks == 0:
		result.LimitPower(rules.PowerAsk, "Other requests than usual could make this difference, and no older version is running to compare with.")
	case blocks < slowBlocksToRollBack:
		if result.MaxPower = rules.PowerAsk; blocks > 0 {
			result.AutoRollbackExpectedAt = e.shift.ForecastBlocks(slowBlocksToRollBack - blocks).Truncate(time.Second)
		}
	}
}
