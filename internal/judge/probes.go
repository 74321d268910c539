package judge

import (
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
)

func (r *Rule) readsProbes() bool { return r.Kind == guard.KindBlackbox }

// joinProbes makes a probe the second signal of work. By itself, it rolls back only where no rule sees the users' requests.
func (s signs) joinProbes() {
	seesRequests := slices.ContainsFunc(s, func(j judged) bool {
		hasData := j.Sign != rules.SignNeverHadData && j.Sign != rules.SignNotJudged
		return hasData && (j.rule.JudgesRequests() || j.rule.Kind == rules.KindWork)
	})
	for _, probes := range s {
		if !probes.rule.readsProbes() {
			continue
		}
		for _, work := range s {
			work.confirmBy(probes)
		}
		isSure := probes.Verdict == rules.VerdictBreached && probes.MaxPower == rules.PowerAuto
		if isSure && seesRequests && !probes.rule.isRaised {
			guard.Doubt{Name: guard.WeakSign, Reason: "A probe alone rolls nothing back while the service counts its own requests."}.Limit(probes.Evaluation)
		}
	}
}

// confirmBy takes a rule of probes that may roll back, and is up to date.
func (j judged) confirmBy(probes judged) {
	isCurrent := probes.rule.Err == nil && probes.rule.Baseline == nil && probes.MaxPower > rules.PowerNone && probes.EvaluatedInstant.Equal(j.EvaluatedInstant)
	if j.rule.Case == nil || !isCurrent || !probes.rule.mayRollBack {
		return
	}
	prober, is := As[guard.Prober](probes.rule)
	if !is {
		return
	}
	sentence := prober.Confirm()
	if sentence == "" {
		return
	}
	isConfirmed := j.rule.Case.ConfirmByProbe()
	if isConfirmed {
		j.Reason += " " + sentence
	}
}
