package evaluate

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
)

// instanceQuery is the last query for instances, and its result.
type instanceQuery struct {
	evaluationInstant       time.Time // the evaluation that it belongs to
	isQuerying              bool
	wasServerAway           bool
	hasLastKnownEventCounts bool // counts are valid, possibly from an earlier query
	lastKnownEventCounts    rules.InstanceEventCountsByVersion
}

// instanceQueryInterval is how often the instances of a lasting breach are queried again.
const instanceQueryInterval = time.Minute

// Instances are counted since the trouble began, but not over a longer time than this.
const maxInstanceEventCountWindow = 30 * time.Minute

// AreInstancesDue reports whether to ask which instances are in trouble, and whether for the first time.
func (f *Progress) AreInstancesDue(at time.Time) (isDue, isFirst bool) {
	q := f.lastInstanceQuery
	if q == nil {
		return f.Locator != nil, true
	}
	return f.lacksInstances() && at.After(q.evaluationInstant) || !q.isQuerying && at.Sub(q.evaluationInstant) >= instanceQueryInterval, false
}

// BeginInstanceQuery returns the queries for AddInstances. If there are any and isAllowed refuses them, nothing begins.
func (f *Progress) BeginInstanceQuery(d rules.Deployment, at time.Time, isAllowed func() bool) (queries []rules.Query, hasBegun bool) {
	age := at.Sub(cmp.Or(f.Onset(), f.deployedAt)).Round(time.Second)
	queries = f.Locator.InstanceEventCountQueries(d, rules.Duration(min(max(age, f.Watch.Interval), maxInstanceEventCountWindow)))
	if len(queries) > 0 && !isAllowed() {
		return nil, false
	}
	q := cmp.Or(f.lastInstanceQuery, &instanceQuery{})
	f.lastInstanceQuery, q.evaluationInstant, q.isQuerying, q.wasServerAway = q, at, len(queries) > 0, false
	return queries, true
}

// AddInstances keeps the previous counts if the query failed. It returns false if the trouble has ended meanwhile.
func (f *Progress) AddInstances(at time.Time, results []rules.QueryResult) bool {
	q := f.lastInstanceQuery
	if q == nil || !q.evaluationInstant.Equal(at) {
		return false
	}
	q.isQuerying, q.wasServerAway = false, slices.ContainsFunc(results, IsServerAway)
	if counts, err := readInstanceEventCounts(f.Locator, results); err == nil {
		q.hasLastKnownEventCounts, q.lastKnownEventCounts = true, counts
	}
	return true
}

func readInstanceEventCounts(locator rules.AffectedInstanceLocator, results []rules.QueryResult) (counts rules.InstanceEventCountsByVersion, err error) {
	defer panics.Into(&err)
	return locator.ReadInstanceEventCounts(results)
}

// AwaitsInstances reports whether the first counts were asked for at this instant and are on their way, or get a second try.
func (t *Trace) AwaitsInstances(at time.Time) bool {
	q := t.lastInstanceQuery
	return q != nil && q.isQuerying && !q.hasLastKnownEventCounts && q.evaluationInstant.Equal(at) || t.instancesRetry.Holds(at, t.lacksInstances())
}

// lacksInstances reports whether the last query didn't reach Prometheus, and no earlier counts stand in.
func (t *Trace) lacksInstances() bool {
	q := t.lastInstanceQuery
	return q != nil && q.wasServerAway && !q.hasLastKnownEventCounts
}

// Instances returns the last known counts; empty: there are none.
func (t *Trace) Instances() rules.InstanceEventCountsByVersion {
	if t.lastInstanceQuery == nil {
		return rules.InstanceEventCountsByVersion{}
	}
	return t.lastInstanceQuery.lastKnownEventCounts
}
