package judge

import (
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// judged is a rule with its evaluation of one instant.
type judged struct {
	rule *Rule
	*rules.Evaluation
}

// signs are the rules that may inform each other.
type signs []judged

// share lets each rule know what the others saw.
func (s signs) share() {
	s.shareLeak()
	s.doubtFallenCounters()
	s.keepVerdictsWhileIdle()
	s.excuseRulesWithoutData()
	s.excuseUnknownPods()
	s.denyPassBySideRules()
	for _, j := range s {
		s.limitByPlanAndData(j)
	}
}

var formerLimit = guard.Doubt{Name: guard.FormerLimit, Reason: "This rule couldn't roll back by itself in the plan from before Bakewatch's upgrade."}

// limitByPlanAndData holds for every claim of a rule.
func (s signs) limitByPlanAndData(j judged) {
	if j.Verdict == rules.VerdictBreached && j.rule.JudgesRequests() && s.has(rules.SignCountersFell) {
		guard.Doubt{Name: guard.UnsoundData, Reason: "A counter fell without a known restart, so the counts may be wrong."}.Limit(j.Evaluation)
	}
	if j.Verdict == rules.VerdictBreached && j.rule.wasDeniedRollbacks {
		formerLimit.Limit(j.Evaluation)
	}
	j.rule.hasUnsoundCounts = s.has(rules.SignCountersFell) || s.has(rules.SignSeveralProcesses)
	j.rule.allowForPastGap(j.Evaluation)
}

func (s signs) has(sign rules.Sign) bool {
	return slices.ContainsFunc(s, func(j judged) bool { return j.Sign == sign })
}

// JudgesRequests is true for errors and latency.
func (r *Rule) JudgesRequests() bool { return rules.RuleSpec{Kind: r.Kind}.JudgesRequests() }

// excuseIdleSlot withdraws what only smoke tests show. A scrape may lag behind the event of the switch.
func (s signs) excuseIdleSlot(release course.Release) {
	for _, j := range s {
		g := j.rule.Group
		if j.Verdict != rules.VerdictBreached || !j.rule.JudgesRequests() || g == nil || !g.turnover.IsIdleSlot() {
			continue
		}
		if release.Rollout.Stage == "" && !release.Rollout.HasEndedBy(j.EvaluatedInstant.Add(-picture.LongestScrape)) {
			j.Verdict, j.Sign = rules.VerdictInconclusive, rules.SignDoubt
			j.Reason += " Its slot has no users yet."
		}
	}
}

// doubtFallenCounters is needed because a counter that falls counts with its whole value, which is only right after a restart.
func (s signs) doubtFallenCounters() {
	for _, j := range s {
		switch {
		case !j.rule.JudgesRequests() || j.Verdict == rules.VerdictBlind:
		case guard.SeveralProcesses.Applies(s.has(rules.SignSeveralProcesses)):
			j.Verdict, j.MeasuredValue = rules.VerdictNoData, nil
			j.Reason = "The requests of an instance go up and down without a sign of a restart. If several processes answer at its address, let them share their counters, or scrape each one."
		case s.has(rules.SignCrashLoop) && j.Verdict == rules.VerdictNoData && j.Sign == "":
			j.Reason = "Requests can't be counted during the crash loop."
		}
	}
}

// keepVerdictsWhileIdle judges a service that rests by what it did serve.
func (s signs) keepVerdictsWhileIdle() {
	if !s.has(rules.SignIdle) || s.has(rules.SignSeveralProcesses) {
		return
	}
	for _, j := range s {
		wasHealthy := j.rule.healthyReason != ""
		if guard.IdleService.Applies(wasHealthy && isUnmeasured(j.Evaluation)) {
			j.Verdict, j.Reason = rules.VerdictHealthy, "The service is idle. Before that: "+j.rule.healthyReason
		}
	}
}

func isUnmeasured(e *rules.Evaluation) bool {
	return e.Verdict == rules.VerdictNoData || e.Verdict == rules.VerdictLowTraffic && e.BadEvents == 0
}

// rememberIfHealthy keeps the reason of the last measurement, if the version could have passed by it.
func (r *Rule) rememberIfHealthy(e *rules.Evaluation) {
	switch {
	case !r.JudgesRequests() && r.Kind != rules.KindInstances, isUnmeasured(e):
	case e.Verdict == rules.VerdictHealthy, e.Verdict == rules.VerdictInconclusive && e.BakeEndVerdictIfInconclusive == rules.VerdictHealthy:
		r.healthyReason = e.Reason
	default:
		r.healthyReason = ""
	}
}

// IsSideRule is that of rules.RuleSpec.
func (r *Rule) IsSideRule() bool { return rules.RuleSpec{Kind: r.Kind}.IsSideRule() }

// denyPassBySideRules is for a plan that enforces no other rule. A version that does nothing needs no CPU and fires no alert.
func (s signs) denyPassBySideRules() {
	if slices.ContainsFunc(s, func(j judged) bool { return j.rule.IsShadow || !j.rule.IsSideRule() }) {
		return
	}
	for _, j := range s {
		j.BakeEndVerdictIfInconclusive = rules.VerdictLowTraffic
		if j.Verdict == rules.VerdictHealthy || j.Sign == rules.SignNotJudged {
			j.Verdict, j.Sign, j.Reason = rules.VerdictLowTraffic, "", j.Reason+" To pass, a version needs a rule that sees its throughput."
		}
	}
}

// excuseRulesWithoutData lets a version pass without a default rule that can't see this service, if another one can.
func (s signs) excuseRulesWithoutData() {
	seesWork := func(j judged) bool { return j.rule.Kind != rules.KindInstances && j.Sign != rules.SignNeverHadData }
	if !slices.ContainsFunc(s, func(j judged) bool { return seesWork(j) && !j.rule.IsSideRule() && !j.rule.ReadsReports() }) {
		return
	}
	for _, j := range s {
		isDefault := j.rule.origin != "" || j.rule.readsProbes() // a probe that has always failed
		if guard.RuleWithoutData.Applies(isDefault && j.Verdict == rules.VerdictNoData && !seesWork(j)) {
			j.Sign = rules.SignNotJudged
		}
	}
}
