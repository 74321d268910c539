package evaluate

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// podState stands for the server of the rule pods. So its queries share no batch with those that wait for Prometheus.
const podState = "pod state"

// JudgesPods reports whether the rule is of rules.KindPods.
func (r *Rule) JudgesPods() bool { return r.kind == rules.KindPods }

// deferToPods lets Kubernetes explain what instances and work only see from outside.
func (s signs) deferToPods() {
	i := slices.IndexFunc(s, func(j judged) bool {
		return j.rule.JudgesPods() && (j.MeasuredValue != nil || j.Verdict == rules.VerdictBreached)
	})
	if i < 0 {
		return
	}
	pods := s[i]
	for _, j := range s {
		scrapes, readsScrapes := As[interface{ HasOnlyFailedScrapes() bool }](j.rule)
		switch isBreached := j.Verdict == rules.VerdictBreached; {
		case j.rule.kind != rules.KindInstances && !j.Sign.MeansNoWork(), !isBreached && j.Harm == "":
		case pods.Verdict == rules.VerdictBreached && pods.MaxPower < rules.PowerAuto:
			j.LimitPower(pods.MaxPower, pods.MaxPowerReason)
		case pods.Sign == rules.SignDoubt && *pods.MeasuredValue == 0 && !readsScrapes: // users wait, so people must know
			j.LimitPower(rules.PowerAsk, "Its pods may still be starting.")
		case pods.Sign == rules.SignDoubt && readsScrapes:
			j.Verdict, j.Sign, j.Harm, j.AutoRollbackExpectedAt = rules.VerdictInconclusive, rules.SignDoubt, "", time.Time{}
		case pods.Verdict == rules.VerdictHealthy && readsScrapes && scrapes.HasOnlyFailedScrapes():
			j.LimitPower(rules.PowerAsk, "Kubernetes sees the pods ready, so only the scrapes may fail.")
		}
	}
}

// excuseUnknownPods lets a plan pass as it would without the rule, if that leaves one that a pass can rest on.
func (s signs) excuseUnknownPods() {
	hasOther := slices.ContainsFunc(s, func(j judged) bool {
		return !j.rule.JudgesPods() && !j.rule.IsSideRule() && j.Sign != rules.SignNotJudged
	})
	for _, j := range s {
		if hasOther && j.rule.JudgesPods() && j.rule.origin != "" && j.Sign == rules.SignNeverHadData {
			j.Sign = rules.SignNotJudged
		}
	}
}
