package compare

import (
	"errors"
	"fmt"
	"math"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/eprocess"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// markColdStart says first that a young version is far worse than usual, if only the warm-up keeps that from being a breach.
func (e *evidence) markColdStart(result *guard.Finding, f eprocess.Finding) {
	counts, usual := e.windowCountsOfArm(versionArmIndex), e.judge.Config().History.SampleCounts.BadShare()
	if e.mix != nil {
		counts.Bad = max(0, counts.Bad-e.mix.ExcusedShare()*counts.Total)
	}
	isTolerated := (e.warmUp.ToleranceAt(e.warmUpAge()).Share > 0 || e.warmUpAge() < e.starts.habit.Duration) && f.EValue < e.requiredEValue() && !f.IsOnHold && !result.BeganBefore
	if !isTolerated || !e.isUnusual(counts) || result.Verdict != rules.VerdictInconclusive {
		return
	}
	symptom := "Far more " + e.CountedEventsNoun + " than usual"
	if times := counts.BadShare() / usual; times < 1000 {
		symptom = fmt.Sprintf("%s times the usual %s", quantity.FormatNumber(math.Round(times)), e.CountedEventsNoun)
	}
	until := e.lastResultAt.Add(e.warmUp.Duration - e.warmUpAge()).UTC().Format("15:04 UTC")
	result.Sign, result.Reason = rules.SignColdStart, fmt.Sprintf("%s. Tolerated as a cold start until %s. %s", symptom, until, result.Reason)
}

// noteSeries remembers that the version had series, whether or not they could be counted.
func (e *evidence) noteSeries(err error) {
	failed, isKnown := errors.AsType[*rules.QueryError](err)
	e.hadSeries = e.hadSeries || !isKnown || failed.Reason != rules.QueryResultEmpty
}

func (e *evidence) hasNeverHadData() bool {
	return !e.hadSeries && !e.history.hadSeries && e.history.missingReason == noHistoryReason
}

// statusWithoutCutoff names missing series rather than the history that they cause to be missing.
func (e *evidence) statusWithoutCutoff(version events) counting.InstantStatus {
	_, err := version.observe(e.Config, 0)
	if version.err != nil {
		return counting.NewFailedInstantStatus(version.err)
	}
	if e.noteSeries(err); e.hasNeverHadData() {
		return counting.InstantStatus{Verdict: rules.VerdictNoData, Reason: "The histogram has no buckets, neither now nor in the last day."}
	}
	return counting.InstantStatus{Verdict: rules.VerdictNoData, Reason: "It is unknown what counts as slow. " + e.history.missingReason}
}
