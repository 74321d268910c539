package attention

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

// RulingNeedsPerson is what a ruling would need as the first news of its incident.
func RulingNeedsPerson(r *authority.Ruling, plan *rules.Plan, d *rules.Deployment) bool {
	switch {
	case r.DecidingRuleName == "", r.Power == rules.PowerNone:
		return false
	case r.Power >= rules.PowerAsk:
		return true
	}
	return mustPage(r, plan, d)
}

// mustPage reports whether a breach that is only notified needs a person now. Missing work does in any mode, unless other
// services have lost theirs too. Pods that are held up while others serve don't.
func mustPage(r *authority.Ruling, plan *rules.Plan, d *rules.Deployment) bool {
	missesWork := slices.ContainsFunc(r.Evaluations, func(e rules.Evaluation) bool {
		spec, _ := plan.FindRule(e.RuleName)
		return e.Sign.MeansNoWork() && slices.Contains(r.BreachedRuleNames, e.RuleName) && spec.Severity != rules.SeverityInfo
	})
	switch {
	case isOnlyFailover(r):
		return false
	case missesWork:
		return true
	case plan.Paging.OnHarm:
		return mustPageForHarm(r, plan, d)
	}
	return r.IsNotifyOnlyDueToSafetyGuards()
}

func isOnlyFailover(r *authority.Ruling) bool {
	return len(r.BreachedRuleNames) == 1 && slices.ContainsFunc(r.Evaluations, func(e rules.Evaluation) bool {
		return e.RuleName == r.DecidingRuleName && (e.Sign.MeansNoWork() || e.Sign == rules.SignHeldUp) && e.Attribution.Cause == rules.CauseAffectsAllVersions
	})
}

// EndNeedsPerson is for a watch that ends without a pass, while its version stays live.
func EndNeedsPerson(r *authority.Ruling, plan *rules.Plan, last []rules.Evaluation) bool {
	if r.DecidingRuleName == "" {
		return !isUsualQuiet(plan, last)
	}
	spec, _ := plan.FindRule(r.DecidingRuleName)
	isOnlyAboutResources := len(r.BreachedRuleNames) == 1 && spec.Kind == rules.KindResources && spec.Severity == rules.SeverityInfo
	staysInChat := plan.Paging.OnHarm && isAllUnfelt(r, plan)
	return !isOnlyFailover(r) && !isOnlyAboutResources && !staysInChat
}

// isUsualQuiet reports whether only requests are lacking, in hours that never have many.
func isUsualQuiet(plan *rules.Plan, last []rules.Evaluation) bool {
	isIdle := false
	for _, e := range last {
		spec, _ := plan.FindRule(e.RuleName)
		hasNoRequests := e.Verdict == rules.VerdictLowTraffic || e.Verdict == rules.VerdictNoData && (spec.Kind == "error-rate" || spec.Kind == "latency")
		if !hasNoRequests && e.Verdict != rules.VerdictHealthy && e.Sign != rules.SignNotJudged && spec.EnforcementMode != rules.ModeShadow {
			return false
		}
		isIdle = isIdle || e.IsUsuallyIdle
	}
	return isIdle
}

// TermsOf returns what a ruling asks of whom, and what follows without an answer. A suspicion, a wait and a time are no part of that.
func TermsOf(r *authority.Ruling) string {
	if r.Power < rules.PowerAsk {
		return fmt.Sprint(r.Power, r.IsNotifyOnlyDueToSafetyGuards())
	}
	a := r.MatchedAuthority
	return fmt.Sprint(r.Power, RollsBackOnSilence(r), r.FallbackExecutorName, r.AskedPeopleByGroup, a.RequiredVotesByGroup, a.VoteTimeout, a.Escalations)
}

// RollsBackOnSilence is true for a countdown, and for a question that works like one.
func RollsBackOnSilence(r *authority.Ruling) bool {
	return r.Power == rules.PowerVeto || r.Power == rules.PowerAsk && r.AnnouncedTimeoutAction() == rules.RollBackOnVoteTimeout
}
