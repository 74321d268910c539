package guard

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// ApplyTo limits a breach, and gives it its cause and its reasoning. It may be called again once more is known of the case.
func (r Result) ApplyTo(e *rules.Evaluation) {
	older := e.Attribution.OlderProblem // a static threshold has looked by itself
	e.Attribution = r.attribute()
	e.Attribution.OlderProblem = cmp.Or(older, r.of.findOlderProblem())
	if r.of.IsOfImage && e.MaxPowerReason != "" { // the findings may be older than the version
		e.Attribution.Reasons = nil
	}
	e.Reasoning = r.explain(e)
	if len(r.Limits) > 0 && r.Limits[0].Reach < Notify {
		r.Limits[0].withdraw(e)
		return
	}
	if HasEnded(e.Reasoning) && r.of.isAboutRequests() { // the rule's window mixes the trouble with the recovery
		e.Reason = e.Reasoning.Worse
	}
	// A limit of place leaves MaxPower alone. It works through its cause, which a plan can match: see rules.Evaluation.MaxPowerByCause.
	if i := slices.IndexFunc(r.Limits, func(l Limit) bool { return l.asks != ofPlace }); i >= 0 {
		r.Limits[i].lowerPower(e)
	}
	if e.Attribution.Cause != rules.CauseThisDeployment {
		e.AutoRollbackExpectedAt = time.Time{}
	}
}

// withdraw is for a claim that needs no ruling.
func (l *Limit) withdraw(e *rules.Evaluation) {
	e.Verdict, e.Sign = rules.VerdictInconclusive, rules.SignDoubt
	if l.Reach == Remark {
		e.Verdict, e.Sign = rules.VerdictHealthy, rules.SignRemark
	}
	e.Reason = e.Reasoning.Worse + " " + l.Reason
	e.BakeEndVerdictIfInconclusive, e.IsProvenHealthy = e.Verdict, false
	e.Attribution, e.AutoRollbackExpectedAt = rules.BreachAttribution{}, time.Time{}
}

// lowerPower keeps a doubt of the rule's own that outlasts the limit.
func (l *Limit) lowerPower(e *rules.Evaluation) {
	most := rules.PowerAsk
	if l.Reach == Notify {
		most = rules.PowerNotify
	}
	isDoubtLasting := e.MaxPower < rules.PowerAuto && e.MaxPowerReason != "" && e.AutoRollbackExpectedAt.IsZero()
	switch {
	case l.Until.IsZero():
		e.LimitPower(most, l.Reason)
	case isDoubtLasting || e.AutoRollbackExpectedAt.After(l.Until):
		e.MaxPower = min(e.MaxPower, most)
	default:
		e.LimitPower(most, l.Reason)
		e.AutoRollbackExpectedAt = l.Until
	}
}

// attribute names the cause of the least limit of a place or, without one, this deployment.
func (r Result) attribute() rules.BreachAttribution {
	a := rules.BreachAttribution{BeganAt: r.of.Since, BeganLater: r.of.Course.IsClear && !r.of.Course.BeganAtOnce}
	var least *Limit
	for _, l := range r.Limits {
		if l.asks != ofPlace {
			continue
		}
		least = cmp.Or(least, &l)
		if l.Reach == least.Reach && a.Cause == "" {
			a.Cause, a.SuspectName = l.Cause.Cause, l.Cause.SuspectName
		}
		a.SharedOutage = cmp.Or(a.SharedOutage, l.Cause.SharedOutage)
		a.Reasons = append(a.Reasons, l.Reason)
	}
	switch {
	case least == nil:
		a.Cause, a.Reasons = rules.CauseThisDeployment, r.of.listSignsOfBlame()
		a.HasHealthyControl = r.of.AreOldFine()
	case least.Reach == Ask:
		a.Cause = cmp.Or(a.Cause, rules.CauseUnknown)
	default:
		a.Cause = cmp.Or(a.Cause, rules.CauseAffectsAllVersions)
	}
	return a
}
