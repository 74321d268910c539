package compare

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

func (e *evidence) newEvaluation(verdict rules.Verdict, reason string) guard.Finding {
	return guard.Found(rules.Evaluation{
		RuleName: e.Settings.Name, Verdict: verdict, Reason: reason, MaxPower: rules.PowerAuto, EvaluatedInstant: e.lastResultAt,
		Unit: string(e.unit()), Limit: e.Limit, ShownQueryNumber: 1 + e.versionReader.shownQueryIndex,
	})
}

// evaluateFinding leaves it to rules.CombineTestsAndMarkBreaches to say whether the evidence is enough for a breach.
func (e *evidence) evaluateFinding(f eprocess.Finding) guard.Finding {
	result := e.newEvaluation(rules.VerdictInconclusive, "")
	e.fillInWindowCounts(&result)
	result.Comparisons, result.ReferenceObservations = e.listComparisons(f), e.listReferenceObservations(f)
	switch {
	case e.FewerIsWorse && e.doesAnyPartExceedTotal():
		result.Verdict = rules.VerdictNoData
		result.Reason = fmt.Sprintf(`There are more %s than %s, so a statistical test does not work. Set judge = "threshold".`, e.CountedEventsNoun, e.TotalEventsNoun)
		return result
	case !e.hasBaselineOrControl(f) && e.Limit == nil:
		e.evaluateUncompared(&result, f)
		return result
	}
	isExtendedByBlip := e.versionAge() > time.Duration(e.Settings.BakeDuration) && e.isUnusual(e.countsSinceWarmUp)
	e.retrial.isDue = e.retrial.isDue || f.BaselineEValue >= e.requiredEValue() || isExtendedByBlip
	result.SequentialTest = &rules.SequentialTest{EValue: f.EValue}
	result.BakeEndVerdictIfInconclusive = e.verdictAtBakeEnd(f)
	if f.IsProvenHealthy && result.BakeEndVerdictIfInconclusive != rules.VerdictInconclusive {
		result.Verdict, result.IsProvenHealthy = rules.VerdictHealthy, true
	}
	result.Wait.Steps = f.BadStepsUntilRollback
	if f.EValue >= e.requiredEValue() {
		e.announceWait(&result, f)
	}
	if e.versionReader.isMissingCountTakenAsZero {
		result.Note(guard.UnsoundData, "")
	}
	if e.hasOnlyReportedLoadTest(f) {
		result.Note(guard.NoPast, "")
	}
	result.BeganBefore = e.didTroubleBeginBeforeDeployment(f)
	result.Startup, result.Reason = e.startupRecord, e.buildReason(result, f)
	result.ValueSinceOnset = e.findShareSinceOnset(result)
	e.markColdStart(&result, f)
	e.allowForSpike(&result)
	e.remarkOnBetterDays(&result)
	return result
}

func (e *evidence) fillInWindowCounts(result *guard.Finding) {
	counts := e.windowCountsOfArm(versionArmIndex)
	result.Window = rules.Duration(e.windowDuration())
	result.BadEvents, result.TotalEvents = counts.Bad, counts.Total
	if e.FewerIsWorse {
		result.BadEvents, result.GoodEvents = 0, counts.Bad
	}
	if counts.Total > 0 {
		result.MeasuredValue = new(counts.BadShare())
	}
}

func (e *evidence) doesAnyPartExceedTotal() bool {
	return e.versionReader.doesPartExceedTotal() || e.history.reader.doesPartExceedTotal() ||
		slices.ContainsFunc(e.controls, func(c queriedControl) bool { return c.reader.doesPartExceedTotal() })
}

func (e *evidence) hasBaselineOrControl(f eprocess.Finding) bool {
	return len(e.judge.Config().Baselines) > 0 || !f.HasNoUsableControl
}

// verdictAtBakeEnd is healthy only if there is no doubt. That nothing was proven isn't enough.
func (e *evidence) verdictAtBakeEnd(f eprocess.Finding) rules.Verdict {
	wasFarWorse := !f.UsesReferenceServices && e.isUnusual(e.countsSinceWarmUp)
	isStillCold := e.isWarmingUpLate() && e.isUnusual(e.windowCountsOfArm(versionArmIndex))
	hasNothingToBeat := e.requiresImprovement() && !e.hasBaselineOrControl(f)
	switch {
	case f.IsSuspicious(e.requiredEValue()), e.isLimitBrokenOnAverage(), wasFarWorse, isStillCold, hasNothingToBeat:
		return rules.VerdictInconclusive
	case !f.HasEnoughTraffic:
		return rules.VerdictLowTraffic
	case f.MissesImprovement:
		return rules.VerdictInconclusive
	}
	return rules.VerdictHealthy
}

// isUnusual reports whether the counts have many times the usual bad events.
func (e *evidence) isUnusual(c eprocess.Counts) bool {
	config := e.judge.Config()
	canTell := config.HasHistory && !e.FewerIsWorse && !e.requiresImprovement()
	return canTell && config.History.IsUnusual(c) && c.BadShare() > max(2*e.meanDailyShare(), e.mostAllowedShare())
}

// didTroubleBeginBeforeDeployment is false if the old version has recovered and the new one is proven to be worse.
func (e *evidence) didTroubleBeginBeforeDeployment(f eprocess.Finding) bool {
	for i, c := range f.Controls {
		if c.IsUsable && !c.IsAffected && c.EValue >= e.requiredEValue() && !e.judge.Config().IsControlFromThePast[i] {
			return false
		}
	}
	if !e.testsForHigherBadShare() {
		return e.earlierTrouble.WasBreached
	}
	return e.earlierTrouble.ExplainsShare(e.windowCountsOfArm(versionArmIndex).BadShare())
}

// announceWait says when the guards' wait for a test will end, or why it won't.
func (e *evidence) announceWait(result *guard.Finding, f eprocess.Finding) {
	result.Wait = guard.Wait{Steps: f.BadStepsUntilRollback, OnlyAskReason: f.OnlyAskReason}
	if f.OnlyAskReason == "" {
		result.WaitEndsAt = e.forecastRollback(f)
	}
}

// forecastRollback returns when the evidence allows a rollback without a question, if the trouble goes on.
func (e *evidence) forecastRollback(f eprocess.Finding) time.Time {
	lastStepEnd := e.warmUpAge() - time.Duration(e.unfinishedStep.evaluations)*e.evaluationInterval()
	age := lastStepEnd + time.Duration(f.BadStepsUntilRollback)*e.stepDuration()
	if f.RollbackWaitsForWarmUp && e.warmUp.ToleranceAt(lastStepEnd-e.stepDuration()).Share > 0 {
		age = max(age, e.warmUp.Duration+2*min(e.stepDuration(), minStepDuration))
	}
	return e.deployedAt().Add(e.versionAge() - e.warmUpAge() + age)
}

// IsHeldByControl reports whether the version is proven worse than usual, and only an affected control keeps that from being a breach.
func (e *evidence) IsHeldByControl() bool {
	if !e.lastStatus.IsCounted || !e.testsForHigherBadShare() {
		return false
	}
	f := e.judge.Finding()
	return f.IsOnHold && slices.ContainsFunc(f.Controls, eprocess.ControlFinding.SharesTrouble)
}
