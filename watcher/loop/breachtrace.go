package loop

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/suspect"
)

// breachTracker records since when a rule sees trouble, and in which instances.
type breachTracker struct {
	instanceLocator             rules.AffectedInstanceLocator // nil: the rule can't tell instances apart
	deployedAt                  time.Time
	troubleStartedAt            time.Time                // zero: no trouble
	lastFineAt                  time.Time                // the last instant whose measured value was fine; zero: there was none
	lastInstanceQuery           *instanceCountQueryState // nil: not queried yet
	instancesRetry, othersRetry secondTry
	// outage is the last attribution of this trouble to a shared outage; nil: there was none.
	outage *rules.BreachAttribution
}

// instanceCountQueryState is the last query for instances, and its result.
type instanceCountQueryState struct {
	evaluationInstant       time.Time // the evaluation that it belongs to
	isQuerying              bool
	wasServerAway           bool
	hasLastKnownEventCounts bool // counts are valid, possibly from an earlier query
	lastKnownEventCounts    rules.InstanceEventCountsByVersion
}

// updateTroubleStart updates when the trouble started. A rule with a test is in trouble as soon as its
// e-value exceeds 1, any other while its limit is exceeded, even if not yet for long enough.
func (t *breachTracker) updateTroubleStart(a rules.Evaluation, interval time.Duration) {
	worse := a.Verdict == rules.VerdictBreached || a.Verdict == rules.VerdictInconclusive && a.MeasuredValue != nil && a.Limit != nil
	if a.SequentialTest != nil {
		worse = a.SequentialTest.EValue > 1 || a.Verdict == rules.VerdictBreached
	}
	if !worse && (a.Verdict == rules.VerdictHealthy || a.MeasuredValue != nil) {
		t.lastFineAt = a.EvaluatedInstant
	}
	switch {
	case !worse:
		t.troubleStartedAt, t.lastInstanceQuery, t.outage = time.Time{}, nil, nil
	case t.troubleStartedAt.IsZero():
		t.troubleStartedAt = a.EvaluatedInstant.Add(-interval)
		if t.troubleStartedAt.Before(t.deployedAt) {
			t.troubleStartedAt = t.deployedAt
		}
	}
}

// keepOutageUnlessStillBad keeps a shared outage as the cause after the other services have recovered. A test can stay breached
// for a long time by what it saw in the outage. After a restart, only the journal's ruling knows of it.
func (t *breachTracker) keepOutageUnlessStillBad(a *rules.Evaluation, ruled rules.BreachAttribution) {
	for _, known := range []rules.BreachAttribution{ruled, a.Attribution} {
		if known.SharedOutage != nil {
			t.outage = new(known)
		}
	}
	if t.outage != nil && a.SequentialTest != nil && !suspect.IsStillClearlyBad(*a) {
		a.Attribution = *t.outage
	}
}

// lastFineAtOrDeployment returns when the metric was last seen to be fine, as suspect.BreachFacts.LastFineAt needs it.
func (t *breachTracker) lastFineAtOrDeployment(a rules.Evaluation) time.Time {
	wasFineBefore := a.Attribution.Cause == rules.CauseThisDeployment || slices.ContainsFunc(a.Comparisons, func(c rules.ComparisonResult) bool {
		return c.ControlKind == rules.ControlBeforeDeployment && c.MissingReason == ""
	})
	if t.lastFineAt.IsZero() && wasFineBefore {
		return t.deployedAt
	}
	return t.lastFineAt
}

// isBreachedOrNearBreach reports whether a rule is breached or soon may be: its test has reached a tenth of
// the required e-value (at least 2), or its limit is exceeded but not yet for long enough.
func (t *breachTracker) isBreachedOrNearBreach(a rules.Evaluation, alarms rules.Probability) bool {
	switch {
	case a.Verdict == rules.VerdictBreached:
		return true
	case a.SequentialTest != nil:
		return a.SequentialTest.EValue >= max(2, rules.RequiredMeanEValue(alarms)/10) || math.IsNaN(a.SequentialTest.EValue)
	}
	return !t.troubleStartedAt.IsZero()
}

// instanceQueryInterval is how often the instances of a lasting breach are queried again.
const instanceQueryInterval = time.Minute

func (t *breachTracker) isInstanceQueryDue(at time.Time) bool {
	if q := t.lastInstanceQuery; t.lacksInstances() && at.After(q.evaluationInstant) {
		return true
	}
	return t.instanceLocator != nil && (t.lastInstanceQuery == nil || !t.lastInstanceQuery.isQuerying && at.Sub(t.lastInstanceQuery.evaluationInstant) >= instanceQueryInterval)
}

// lacksInstances reports whether the last query didn't reach Prometheus, and no earlier counts stand in.
func (t *breachTracker) lacksInstances() bool {
	q := t.lastInstanceQuery
	return q != nil && q.wasServerAway && !q.hasLastKnownEventCounts
}

// Instances are counted since the trouble began, but not over a longer time than this.
const maxInstanceEventCountWindow = 30 * time.Minute

func (f *ruleState) instanceEventCountWindowLength(at time.Time) rules.Duration {
	since := cmp.Or(f.breachOnset(), f.breachTracker.deployedAt)
	return rules.Duration(min(max(at.Sub(since).Round(time.Second), f.evaluationInterval), maxInstanceEventCountWindow))
}

// awaitsFirstInstanceEventCounts reports whether the first query for instances was sent at this evaluation and
// has no result yet.
func (t *breachTracker) awaitsFirstInstanceEventCounts(at time.Time) bool {
	return t.lastInstanceQuery != nil && t.lastInstanceQuery.isQuerying && !t.lastInstanceQuery.hasLastKnownEventCounts && t.lastInstanceQuery.evaluationInstant.Equal(at)
}

// lastKnownInstanceEventCounts returns the last known counts; empty: there are none.
func (t *breachTracker) lastKnownInstanceEventCounts() rules.InstanceEventCountsByVersion {
	if t.lastInstanceQuery == nil {
		return rules.InstanceEventCountsByVersion{}
	}
	return t.lastInstanceQuery.lastKnownEventCounts
}

// applyResult keeps the previous counts if the query failed.
func (w *instanceCountQueryState) applyResult(space rules.InstanceEventCountsByVersion, err error) {
	w.isQuerying = false
	if err == nil {
		w.hasLastKnownEventCounts, w.lastKnownEventCounts = true, space
	}
}

// breachOnset returns when the trouble began. The evidence may know it more precisely.
func (f *ruleState) breachOnset() time.Time {
	if dated, is := f.Evidence.(rules.OnsetDetector); is {
		if at, known := dated.Onset(); known {
			return at
		}
	}
	return f.breachTracker.troubleStartedAt
}
