package evaluate

import (
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/suspect"
)

// Trace records since when a rule sees trouble, and in which instances.
type Trace struct {
	deployedAt        time.Time
	TroubleSince      time.Time      // zero: no trouble
	lastFineAt        time.Time      // the last instant whose measured value was fine; zero: there was none
	lastInstanceQuery *instanceQuery // nil: not queried yet
	part              string         // the route that it was about; empty: all
	instancesRetry    SecondTry
	// outage is the last attribution of this trouble to a shared outage; nil: there was none.
	outage *rules.BreachAttribution
}

// updateTroubleStart updates when the trouble started. A rule with a test is in trouble as soon as its
// e-value exceeds 1, any other while its limit is exceeded, even if not yet for long enough.
func (t *Trace) updateTroubleStart(a rules.Evaluation, interval time.Duration) {
	worse := a.Verdict == rules.VerdictBreached || a.Verdict == rules.VerdictInconclusive && a.MeasuredValue != nil && a.Limit != nil
	if a.SequentialTest != nil {
		worse = a.SequentialTest.EValue > 1 || a.Verdict == rules.VerdictBreached
	}
	if !worse && (a.Verdict == rules.VerdictHealthy || a.MeasuredValue != nil) {
		t.lastFineAt = a.EvaluatedInstant
	}
	switch {
	case !worse:
		t.TroubleSince, t.lastInstanceQuery, t.outage = time.Time{}, nil, nil
	case t.TroubleSince.IsZero():
		t.TroubleSince = a.EvaluatedInstant.Add(-interval)
		if t.TroubleSince.Before(t.deployedAt) {
			t.TroubleSince = t.deployedAt
		}
	}
}

// IsInTrouble reports whether the rule sees trouble, breached or not.
func (f *Progress) IsInTrouble() bool { return !f.TroubleSince.IsZero() }

// Onset returns when the trouble began. The evidence may know it more precisely.
func (f *Progress) Onset() time.Time {
	if dated, is := As[interface{ Onset() (time.Time, bool) }](f.Rule); is {
		if at, known := dated.Onset(); known {
			return at
		}
	}
	return f.TroubleSince
}

// IsNearBreach reports whether a rule is breached or soon may be: its test has reached a tenth of
// the required e-value (at least 2), or its limit is exceeded but not yet for long enough.
func (f *Progress) IsNearBreach(a rules.Evaluation) bool {
	switch {
	case a.Verdict == rules.VerdictBreached:
		return true
	case a.SequentialTest != nil:
		return a.SequentialTest.EValue >= max(2, rules.RequiredMeanEValue(f.Watch.plan.falseAlarms)/10) || math.IsNaN(a.SequentialTest.EValue)
	}
	return f.IsInTrouble()
}

// NeedsCause reports whether the rule's evaluation comes from its evidence, and is near a breach.
func (f *Progress) NeedsCause(a rules.Evaluation) bool {
	return f.learning == nil && f.Err == nil && f.IsNearBreach(a)
}

type dividedRule interface {
	LeadingPart(rules.Evaluation) (string, rules.Evaluation)
}

// leadingPart narrows an evaluation to the route that it rests on, if any. The sum's counts would hide who else has its trouble.
func (f *Progress) leadingPart(a rules.Evaluation) (name string, narrowed rules.Evaluation) {
	if parts, is := As[dividedRule](f.Rule); is {
		return parts.LeadingPart(a)
	}
	return "", a
}

// BreachFacts returns what the rule itself knows about the cause of its evaluation.
func (f *Progress) BreachFacts(d rules.Deployment, a rules.Evaluation) suspect.BreachFacts {
	_, a = f.leadingPart(a)
	return suspect.BreachFacts{
		Version: d.Version, PreviousVersion: d.PreviousVersion, EvaluatedAt: a.EvaluatedInstant, DeployedAt: d.OccurredAt,
		HasPlainLimit: a.SequentialTest == nil, Comparisons: a.Comparisons, ReferenceObservations: a.ReferenceObservations,
		InstanceEventCountsByVersion: f.Instances(), VersionBadEvents: a.BadEvents, VersionTotalEvents: a.TotalEvents,
		OnsetAt: f.Onset(), LastFineAt: f.lastFineAtOrDeployment(a),
		BeganBeforeDeployment: a.Attribution.Cause == rules.CauseAffectsAllVersions, IsPastUnreadable: a.Attribution.Cause == rules.CauseUnknown,
	}
}

// lastFineAtOrDeployment returns when the metric was last seen to be fine, as suspect.BreachFacts.LastFineAt needs it.
func (t *Trace) lastFineAtOrDeployment(a rules.Evaluation) time.Time {
	wasFineBefore := a.Attribution.Cause == rules.CauseThisDeployment || slices.ContainsFunc(a.Comparisons, func(c rules.ComparisonResult) bool {
		return c.ControlKind == rules.ControlBeforeDeployment && c.MissingReason == ""
	})
	if t.lastFineAt.IsZero() && wasFineBefore {
		return t.deployedAt
	}
	return t.lastFineAt
}

// KeepOutage keeps a shared outage as the cause after the other services have recovered. A test can stay breached
// for a long time by what it saw in the outage. After a restart, only the journal's ruling knows of it.
func (t *Trace) KeepOutage(a *rules.Evaluation, ruled rules.BreachAttribution) {
	for _, known := range []rules.BreachAttribution{ruled, a.Attribution} {
		if known.SharedOutage != nil {
			t.outage = new(known)
		}
	}
	if t.outage != nil && a.SequentialTest != nil && !suspect.IsStillClearlyBad(*a) {
		a.Attribution = *t.outage
	}
}
