package compare

import (
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// recoveredFactor times the baseline's null counts as recovered, because the last evaluations still show some of the trouble.
const recoveredFactor = 2

// verificationEvidence holds the target of a rollback to a plain limit: the plan's, or one from the service's history.
type verificationEvidence struct {
	historyLoader
	deployment rules.Deployment
	hasStarted bool
	// The target may start cold too. It has recovered if it keeps the limit either from its start or after its warm-up.
	sinceStart, sinceWarmUp rules.Evidence // nil: there is no limit
}

// NewVerificationEvidence implements rules.RuleWithOwnRollbackVerification.
func (r *Rule) NewVerificationEvidence(d rules.Deployment) rules.Evidence {
	c := &r.config
	if c.NoVerificationReason != "" {
		return threshold.NewInapplicableEvidence(c.Settings.Name, c.NoVerificationReason)
	}
	v := &verificationEvidence{historyLoader: newHistoryLoader(c, d), deployment: d}
	if c.PlainLimitRule != nil || c.Limit != nil && !c.learnsCutoff() {
		v.nextPart = historyComplete
	}
	if c.Distribution != nil && c.learnsCutoff() {
		return v.withRoutes(newPinnedVerification(v))
	}
	return v.withRoutes(v)
}

// AddQueryResultsAndEvaluate implements rules.Evidence. It ignores the results of controls.
func (v *verificationEvidence) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	if !v.hasStarted {
		v.hasStarted = true
		v.startLimitEvidence()
	}
	got = got[:min(len(got), len(v.config.evaluationQueries(promql.DeployedVersionArm(v.deployment))))]
	if v.sinceWarmUp == nil {
		return v.evaluateWithoutLimit(at, got)
	}
	result := v.sinceWarmUp.AddQueryResultsAndEvaluate(at, got)
	if v.sinceStart != nil {
		if early := v.sinceStart.AddQueryResultsAndEvaluate(at, got); early.Verdict == rules.VerdictHealthy && result.Verdict != rules.VerdictBreached {
			return early
		}
	}
	return result
}

func (v *verificationEvidence) startLimitEvidence() {
	if v.config.PlainLimitRule != nil {
		v.sinceWarmUp = v.config.PlainLimitRule.NewVerificationEvidence(v.deployment)
		return
	}
	c := TestOrLimitConfig{Config: *v.config, FixedCutoff: v.cutoff}
	c.Settings.MinBreachDuration, c.Settings.EvaluationMethod = 0, "threshold"
	switch baseline, hasHistory := v.estimateBaselineAndFreeRows(); {
	case c.Limit != nil:
	case c.Rate != nil: // without a minimum of its own, it would wait until one event is within the limit
		c.Limit, c.MinRequests = new(max(recoveredFactor*baseline.NullShare, c.Rate.LargeRegressionRate)), 1
	case hasHistory:
		c.Limit = new(recoveredFactor * baseline.NullShare)
	}
	if rule, err := c.newPlainLimitRule(); err == nil {
		v.sinceWarmUp = rule.NewEvidence(v.deployment)
	}
	c.Settings.WarmUpDuration = 0
	if rule, err := c.newPlainLimitRule(); err == nil && c.testsForHigherBadShare() {
		v.sinceStart = rule.NewEvidence(v.deployment)
	}
}

// evaluateWithoutLimit says healthy only once the target has served requests, which shows that it is live.
func (v *verificationEvidence) evaluateWithoutLimit(at time.Time, got []rules.QueryResult) rules.Evaluation {
	result := rules.Evaluation{
		RuleName: v.config.Settings.Name, EvaluatedInstant: at, MaxPower: rules.PowerAuto, Verdict: rules.VerdictLowTraffic,
		Reason: "There is no limit to check. " + v.missingReason,
	}
	if v.isCutoffUnknown() {
		return result
	}
	switch counts, err := v.reader.readCounts(v.config, got, v.cutoff); {
	case err != nil:
		result.Verdict, result.Reason = rules.VerdictForError(err), rules.DescribeQueryError(err)
	case counts.Total > 0:
		result.Verdict, result.BadEvents, result.TotalEvents = rules.VerdictHealthy, counts.Bad, counts.Total
	}
	return result
}
