package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// Rule takes the verdict of the worst report.
type Rule struct {
	Settings rules.RuleSettings
	Reads    func(rules.Report) bool
	// Judge returns healthy, breached or no-data. With a MaxPowerReason, a breach asks at most.
	Judge   func(own rules.Report, previous []rules.Report, at time.Time) rules.Evaluation
	Missing string // a sentence
}

// Queries implements rules.Rule.
func (Rule) Queries(rules.Deployment) []rules.Query { return nil }

// NewEvidence implements rules.Rule.
func (r Rule) NewEvidence(d rules.Deployment) rules.Evidence {
	return &evidence{Rule: r, deployedAt: d.OccurredAt, rollout: rules.RolloutOf(d)}
}

// NewVerificationEvidence implements rules.RuleWithOwnRollbackVerification. No pipeline tests the target of a rollback.
func (r Rule) NewVerificationEvidence(rules.Deployment) rules.Evidence {
	return &evidence{Rule: r, verifiesRollback: true}
}

type evidence struct {
	Rule
	deployedAt       time.Time
	verifiesRollback bool
	rollout          rules.Rollout
	reports          rules.Reports
	failedAt         time.Time // zero: no report fails
}

func (e *evidence) FollowRollout(r rules.Rollout) { e.rollout = r }

func (e *evidence) FollowReports(r rules.Reports) { e.reports = r }

// Onset implements rules.OnsetDetector.
func (e *evidence) Onset() (time.Time, bool) { return e.failedAt, !e.failedAt.IsZero() }

// AddQueryResultsAndEvaluate also counts reports that came after the instant: a known failure must not pass.
func (e *evidence) AddQueryResultsAndEvaluate(at time.Time, _ []rules.QueryResult) rules.Evaluation {
	if e.verifiesRollback {
		return rules.Evaluation{Verdict: rules.VerdictLowTraffic, Sign: rules.SignNotJudged, Reason: "No report is expected after a rollback."}
	}
	var all []rules.Evaluation
	e.failedAt = time.Time{}
	for _, r := range e.reports.Own {
		if e.Reads(r) {
			all = append(all, e.evaluateReport(r, at))
		}
	}
	if len(all) == 0 {
		return e.evaluateMissing(at)
	}
	order := []rules.Verdict{rules.VerdictHealthy, rules.VerdictNoData, rules.VerdictInconclusive, rules.VerdictBreached}
	worst := slices.MaxFunc(all, func(a, b rules.Evaluation) int {
		return cmp.Or(slices.Index(order, a.Verdict)-slices.Index(order, b.Verdict), cmp.Compare(a.MaxPower, b.MaxPower))
	})
	for _, one := range all {
		worst.Control = cmp.Or(worst.Control, one.Control)
	}
	return worst
}

func (e *evidence) evaluateReport(r rules.Report, at time.Time) rules.Evaluation {
	found := e.Judge(r, e.reports.Previous, at)
	if found.MaxPower = rules.PowerAuto; found.Verdict != rules.VerdictBreached {
		return found
	}
	if found.MaxPowerReason != "" {
		found.MaxPower = rules.PowerAsk
	}
	since := later(r.At, e.deployedAt)
	if e.failedAt.IsZero() || since.Before(e.failedAt) {
		e.failedAt = since
	}
	due := later(since, e.deployedAt.Add(time.Duration(e.Settings.WarmUpDuration))).Add(time.Duration(e.Settings.MinBreachDuration))
	if due.After(later(since, at)) {
		found.Verdict, found.Sign, found.Attribution = rules.VerdictInconclusive, rules.SignDoubt, rules.BreachAttribution{}
		found.Reason += fmt.Sprintf(" This is a breach at %s, unless a pass is reported.", due.UTC().Format("15:04:05 UTC"))
	}
	return found
}

// evaluateMissing gives the tests half the bake before on_no_data applies.
func (e *evidence) evaluateMissing(at time.Time) rules.Evaluation {
	found := rules.Evaluation{MaxPower: rules.PowerAuto, Reason: e.Missing}
	if e.rollout.HasEndedBy(at.Add(-time.Duration(e.Settings.BakeDuration) / 2)) {
		found.Verdict = rules.VerdictNoData
	}
	if i := slices.IndexFunc(e.reports.Own, func(r rules.Report) bool { return r.IsAfterDeployment }); i >= 0 {
		found.Reason += fmt.Sprintf(" There is a %s result named %q.", e.reports.Own[i].Kind, e.reports.Own[i].Name)
	}
	found.Reason = strings.TrimSpace(found.Reason+" "+e.reports.Ignored) + " Report it with bakewatch evidence."
	return found
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
