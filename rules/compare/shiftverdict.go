package compare

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
)

// combine returns the evaluation of the tail or that of the middle and the mean.
func (e *judge) combine(tail guard.Finding) guard.Finding {
	e.isShiftShown = false
	if !e.shift.isCounted {
		if e.shift.HasPast() && tail.Sign == rules.SignNeverHadData {
			tail.Sign, tail.Reason = "", "There is no series of durations."
		}
		return tail
	}
	gauge, result := e.shift.Leader(), tail
	switch {
	case gauge.IsSlow:
		return e.withSlowShift(tail)
	case tail.SequentialTest == nil && e.atPlanCutoff.Limit == nil && e.shift.CanJudgeMean() && tail.Verdict != rules.VerdictBreached:
		result, e.isShiftShown = e.evaluateShift(tail), true
	case tail.SequentialTest == nil:
		return tail
	case e.shift.Slight.IsSlow && e.isTailWitness(tail):
		return e.askByBoth(tail)
	case gauge.IsSuspicious():
		result.Reason += " " + e.shift.DescribeTimes()
	}
	isUncompared := e.versionReader.isLowerBound && e.atPlanCutoff.Limit == nil
	if result.IsProvenHealthy && (gauge.IsRising() || isUncompared) {
		result.Verdict, result.IsProvenHealthy = rules.VerdictInconclusive, false
	}
	if gauge.IsSuspicious() {
		result.BakeEndVerdictIfInconclusive = rules.VerdictInconclusive
	}
	return result
}

// isTailWitness reports whether far more requests are slow than usual, although their own test hasn't proven it yet.
func (e *judge) isTailWitness(tail guard.Finding) bool {
	// A slower host doubles a tail, and a few requests in a hundred are slow in any quiet minute.
	const factor, leastRise, leastRequests = 3, 0.02, 15
	if e.yardstick == nil || tail.BadEvents < leastRequests {
		return false
	}
	usual := max(e.yardstick.Usual, e.judge.Config().History.UsualShare)
	isFarMore := tail.BadEvents/tail.TotalEvents >= max(factor*usual, usual+leastRise, e.addRegressionMargin(usual))
	return isFarMore && !e.proofOf(tail).IsSure()
}

func (e *judge) askByBoth(tail guard.Finding) guard.Finding {
	withholdPass(&tail)
	tail.Verdict = rules.VerdictBreached
	tail.Reason += " " + e.shift.DescribeTimes()
	tail.Note(guard.WeakSign, "Neither the slow requests nor the mean prove it alone.")
	return tail
}

// withSlowShift is for a middle or a mean that is a breach by itself.
func (e *judge) withSlowShift(tail guard.Finding) guard.Finding {
	result := e.evaluateShift(tail)
	result.Verdict = rules.VerdictBreached
	e.isShiftShown = e.proofOf(result).Outweighs(e.proofOf(tail))
	if !e.isShiftShown {
		result = tail
		result.Reason += " " + e.shift.DescribeTimes()
	}
	withholdPass(&result)
	return result
}

func (e *judge) evaluateShift(tail guard.Finding) guard.Finding {
	result := e.newEvaluation(rules.VerdictInconclusive, "")
	result.Limit, result.Startup, result.BeganBefore = nil, tail.Startup, tail.BeganBefore
	result.SequentialTest = &rules.SequentialTest{EValue: 1} // the routes add their evidence to it
	e.shift.Describe(&result.Evaluation, e.shift.control, e.controlName(e.shift.control))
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
	e.noteDoubtsOfShift(&result)
	return result
}

func (e *judge) noteDoubtsOfShift(result *guard.Finding) {
	gauge := e.shift.Leader()
	slow := guard.Slowdown{Warm: gauge.WarmBlocks, Confirmed: gauge.ConfirmedBlocks, Clear: e.shift.ClearBlocks}
	if e.Settings.IsRaised {
		slow.Confirmed = slow.Warm
	}
	result.Wait = guard.WaitFor(guard.Run{Slowdown: &slow})
	if hasBegun := result.Wait.Steps < guard.SlowBlocks; hasBegun {
		result.WaitEndsAt = e.shift.ForecastBlocks(result.Wait.Steps).Truncate(time.Second)
	}
	switch {
	case e.shift.IsMixUnknown():
		result.Note(guard.UnknownMix, "The routes are new or too many to tell apart, so slow ones may only be called more.")
	case !gauge.HasControl && !e.Settings.IsRaised && e.shift.ClearBlocks == 0:
		result.Note(guard.NoControl, "Other requests than usual could make this difference, and no older version is running to compare with.")
	}
}
