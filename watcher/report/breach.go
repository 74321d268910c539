package report

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// A breach of these kinds of rules doesn't mean that the service is degraded.
const (
	kindAdoption     = "adoption"
	kindFeedback     = "feedback"
	kindSecurityScan = "security-scan"
)

func (r *Release) applyEvaluations(e watcher.Entry, plan rules.Plan) {
	if e.RollbackDecision != nil && e.RollbackDecision.IsByPeople() {
		return // its evaluations are as old as the question
	}
	evaluations := e.Evaluations
	if e.Ruling != nil {
		evaluations = e.Ruling.Evaluations
	}
	var breach *rules.Evaluation
	var degrades bool
	for i, evaluation := range evaluations {
		spec, _ := plan.FindRule(evaluation.RuleName)
		isMeasurement := spec.Kind == kindAdoption || spec.Kind == kindFeedback
		if isMeasurement {
			r.setMeasurement(Measurement{RuleName: spec.Name, RuleKind: spec.Kind, Verdict: evaluation.Verdict, Text: evaluation.Reason})
		}
		if evaluation.Verdict != rules.VerdictBreached {
			continue
		}
		if reason := reasonNotToCount(evaluation, spec); reason != "" {
			r.UncountedBreach = rules.FirstSentenceWithoutPeriod(phrase.NameQuery(evaluation.Reason, evaluation)) + ". " + reason
		} else if !degrades {
			breach, degrades = &evaluations[i], !isMeasurement && spec.Kind != kindSecurityScan
		}
	}
	if breach != nil {
		r.recordBreach(e, *breach, degrades)
		return
	}
	i := slices.IndexFunc(evaluations, func(e rules.Evaluation) bool { return e.RuleName == r.breachedRule })
	if i < 0 {
		return
	}
	switch evaluations[i].Verdict {
	case rules.VerdictBlind, rules.VerdictNoData, rules.VerdictLowTraffic: // missing data isn't a recovery
	case rules.VerdictBreached: // something else has turned out to be the cause
		if r.DegradedFor = r.degradedBeforeBreach; r.DegradedFor == 0 {
			r.DetectedAt, r.Symptom = time.Time{}, ""
		}
		r.endBreach()
	default:
		r.endBreach()
	}
}

// reasonNotToCount returns "" if the breach counts against the release.
func reasonNotToCount(breach rules.Evaluation, spec rules.RuleSpec) string {
	switch a := breach.Attribution; {
	case a.Cause.MaxPower() < rules.PowerAsk:
		a.Reasons = nil
		return a.String()
	case spec.EnforcementMode == rules.ModeShadow:
		return "The rule was in shadow mode."
	case spec.Severity == rules.SeverityInfo:
		return "The rule's severity was info."
	}
	return ""
}

func (r *Release) recordBreach(e watcher.Entry, breach rules.Evaluation, degrades bool) {
	if r.breachedRule == "" {
		r.degradedBeforeBreach = r.DegradedFor
	}
	if r.Symptom == "" || e.Ruling != nil {
		r.Symptom = cmp.Or(phrase.NameQuery(breach.Reason, breach), breach.RuleName+" is breached.")
	}
	if degrades && !r.isDegraded {
		r.degradedUntil = slices.MaxFunc([]time.Time{cmp.Or(breach.Attribution.BeganAt, e.At), r.DeployedAt, r.degradedUntil}, time.Time.Compare)
	}
	r.breachedRule, r.DetectedAt = breach.RuleName, cmp.Or(r.DetectedAt, e.At)
	r.isDegraded, r.MayBeDegradedLonger = degrades, degrades
	r.countDegradedTime(e.At)
}

func (r *Release) endBreach() { r.breachedRule, r.isDegraded, r.MayBeDegradedLonger = "", false, false }

func (r *Release) countDegradedTime(until time.Time) {
	if r.isDegraded && until.After(r.degradedUntil) {
		r.DegradedFor += rules.Duration(until.Sub(r.degradedUntil))
		r.degradedUntil = until
	}
}

func (r *Release) setMeasurement(m Measurement) {
	r.Measurements = append(slices.DeleteFunc(r.Measurements, func(old Measurement) bool { return old.RuleName == m.RuleName }), m)
}
