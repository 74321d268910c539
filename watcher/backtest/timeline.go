package backtest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/controlmark"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
)

const (
	// maxPause is how long a version may be missing beside others and still count as live, for example while it restarts.
	// It is also how long Prometheus may show a series after its end.
	maxPause = 5 * time.Minute
	// A version isn't live if it got less than minTrafficShare while the service got minRequestsToCallIdle. That
	// leaves out the idle slot of a blue-green deployment, and a pod for debugging.
	minTrafficShare, minRequestsToCallIdle = 0.02, 200

	noSeriesReason = "Prometheus has no such series."
)

// timeline turns the versions of each instant into the spans in which they were live.
type timeline struct {
	search          Search
	label           string
	isOfReplicaSets bool

	spans      []*versionSpan // in the order of their start
	versions   map[string]*versionState
	lastSeenAt time.Time // of any version
	gaps       []gap
	loads      []load       // of the whole service, at each instant with data
	leader     *versionSpan // the last that carried the service
}

type versionSpan struct {
	version     string
	from, to    time.Time
	lastServed  time.Time // zero: it got no requests
	followsData bool      // false: it was there when the data began, or after a long gap
	createdAt   time.Time // of a ReplicaSet

	pausedAt, resumedAt time.Time // around the last time in which only other versions ran
	ledAt               time.Time // when it last carried the service
	peakShare           float64
	lastLoad            int // the index in loads of its last instant
}

type versionState struct {
	span             *versionSpan // the latest; nil: it was never live
	seenAt           time.Time
	idleSince        time.Time
	requestsOfOthers float64 // since idleSince
	isIdle           bool
	hadRequests      bool
}

// gap is a time in which no deployment can be seen.
type gap struct {
	rules.TimeRange
	reason string
}

func (t *timeline) addInstant(at time.Time, present rules.QueryResult, requests []rules.Sample) {
	present.Samples = slices.DeleteFunc(slices.Clone(present.Samples), t.isControl)
	if reason := t.whyUnusable(present); reason != "" {
		t.addGap(at, searchStep, reason)
		return
	}
	total, byVersion := load{}, map[string]float64{}
	for _, s := range requests {
		total.requests, byVersion[s.Labels[t.label]] = total.requests+s.Value, s.Value
	}
	for _, s := range present.Samples {
		total.instances += t.countInstances(s.Value)
	}
	t.loads = append(t.loads, total)
	for _, s := range present.Samples {
		if version := s.Labels[t.label]; rules.IsValidVersion(version) {
			t.addVersion(at, version, s.Value, byVersion[version], total.requests)
		}
	}
	t.lastSeenAt = at
}

// isControl is only for ReplicaSets, where a control has a new name. With versions, it is a stray instance.
func (t *timeline) isControl(s rules.Sample) bool {
	return t.isOfReplicaSets && controlmark.IsReplicaSet(s.Labels[t.label])
}

func (t *timeline) addGap(at time.Time, step time.Duration, reason string) {
	if n := len(t.gaps) - 1; n < 0 || t.gaps[n].reason != reason || !t.gaps[n].To.Equal(at) {
		t.gaps = append(t.gaps, gap{rules.TimeRange{From: at}, reason})
	}
	t.gaps[len(t.gaps)-1].To = at.Add(step)
}

func (t *timeline) whyUnusable(present rules.QueryResult) string {
	inOtherNamespace := func(s rules.Sample) bool { return s.Labels["namespace"] != present.Samples[0].Labels["namespace"] }
	switch {
	case present.Err != nil:
		return rules.DescribeQueryError(present.Err)
	case len(present.Samples) == 0:
		return noSeriesReason
	case len(present.Samples) >= servicehealth.TooManyVersions:
		return fmt.Sprintf("The label %s has too many values to be a version.", t.label)
	case t.isOfReplicaSets && slices.ContainsFunc(present.Samples, inOtherNamespace):
		return "Several namespaces have a Deployment of that name. Add namespace to match in [select]."
	case !slices.ContainsFunc(present.Samples, func(s rules.Sample) bool { return rules.IsValidVersion(s.Labels[t.label]) }):
		return fmt.Sprintf("The series have no version in the label %s. It may have had another name.", t.label)
	}
	return ""
}

func (t *timeline) addVersion(at time.Time, version string, value, requestsPerSecond, totalPerSecond float64) {
	if t.versions == nil {
		t.versions = map[string]*versionState{}
	}
	v := cmp.Or(t.versions[version], &versionState{})
	t.versions[version] = v
	serves := requestsPerSecond > minTrafficShare*totalPerSecond
	if serves {
		v.idleSince, v.requestsOfOthers = time.Time{}, 0
	} else {
		v.idleSince, v.requestsOfOthers = cmp.Or(v.idleSince, at), v.requestsOfOthers+totalPerSecond*searchStep.Seconds()
	}
	v.hadRequests = v.hadRequests || requestsPerSecond > 0
	// A new series has no rate yet, so it is given some time. If by then the whole service is idle, it is live.
	if v.isIdle = !serves && (v.isIdle || totalPerSecond > 0 && v.requestsOfOthers >= minRequestsToCallIdle && at.Sub(v.idleSince) >= maxPause); v.isIdle {
		t.endSpanOfIdleVersion(v)
		return
	}
	wasAway := t.lastSeenAt.Sub(v.seenAt) > maxPause
	if v.seenAt = at; v.span != nil && !wasAway && requestsPerSecond == 0 && v.hasStopped(totalPerSecond) {
		return
	}
	if v.span == nil || t.lastSeenAt.Sub(v.span.to) > maxPause && !t.wasUnscraped(v.span) {
		v.span = &versionSpan{version: version, from: at, to: at, followsData: at.Sub(t.lastSeenAt) <= maxPause}
		if t.isOfReplicaSets {
			v.span.createdAt = time.Unix(int64(value), 0).UTC()
		}
		t.spans = append(t.spans, v.span)
	}
	if v.span.to.Before(t.lastSeenAt) {
		v.span.pausedAt, v.span.resumedAt = v.span.to, at
	}
	t.followLead(at, v, load{requestsPerSecond, t.countInstances(value)})
	if v.span.to, v.span.lastLoad = at, len(t.loads)-1; serves {
		v.span.lastServed = at
	}
}

func (t *timeline) endSpanOfIdleVersion(v *versionState) {
	switch {
	case v.span == nil:
	case v.span.lastServed.IsZero():
		t.spans = slices.DeleteFunc(t.spans, func(s *versionSpan) bool { return s == v.span })
		v.span = nil
	default:
		v.span.to = v.span.lastServed
	}
}

// endOf returns when a version stopped serving. Its rate, and maybe its series, last a few minutes longer.
func (t *timeline) endOf(s *versionSpan) time.Time {
	if s.lastServed.IsZero() || s.to.Sub(s.lastServed) > maxPause {
		return s.to
	}
	rateLag := 3 * time.Duration(t.search.Plan.EvaluationInterval)
	return latest(s.from, s.lastServed.Add(-rateLag).Add(searchStep))
}

// listDeployments returns one for each version that appears, and one for each time that the newest version
// ends beside an older one.
func (t *timeline) listDeployments() (found []Deployment) {
	if len(t.spans) == 0 {
		return nil
	}
	start := t.spans[0].from
	// Of the versions that were there at the start, the one that stays longest is the live one.
	slices.SortStableFunc(t.spans, func(a, b *versionSpan) int {
		return cmp.Or(a.from.Compare(b.from), a.to.Compare(b.to), a.createdAt.Compare(b.createdAt), strings.Compare(a.version, b.version))
	})
	var live *versionSpan
	returnIfEndedBefore := func(next time.Time) {
		for live != nil && live.to.Before(next) {
			older := t.newestSpanThatOutlasts(live)
			if older == nil {
				return
			}
			found, live = append(found, t.newDeployment(older, live, t.endOf(live))), older
		}
	}
	for _, s := range t.spans {
		if s.from.After(start) {
			returnIfEndedBefore(s.from.Add(-searchStep))
			if t.isStray(s, live) {
				continue
			}
			found = append(found, t.newDeploymentOfSpan(s, live))
		}
		live = s
	}
	returnIfEndedBefore(t.lastSeenAt.Add(-maxPause))
	return found
}

// newestSpanThatOutlasts returns only one that ends later. A version that hangs still leads after its last request.
func (t *timeline) newestSpanThatOutlasts(ended *versionSpan) *versionSpan {
	for _, s := range slices.Backward(t.spans) {
		isAround := !s.from.After(ended.from) && s.to.After(ended.to)
		if isAround && (s.to.Sub(ended.to) > maxPause || s.ledAt.Sub(ended.to) > searchStep) {
			return s
		}
	}
	return nil
}

// newDeploymentOfSpan takes the last instant without the version as its time, so that no request is missed.
func (t *timeline) newDeploymentOfSpan(s, previous *versionSpan) Deployment {
	d := t.newDeployment(s, previous, s.from.Add(-searchStep))
	if age := s.from.Sub(s.createdAt); age >= 0 && age <= maxPause {
		d.Event.OccurredAt = s.createdAt
	} else if !s.followsData {
		d.Doubt = "The version appeared after a gap in the metrics, so its start is unknown."
	}
	if end := t.endOf(previous); end.After(s.from) && end.Before(s.to) && end.Sub(s.from) <= time.Duration(t.search.Plan.MaxRolloutDuration) {
		d.finishRolloutAt(end)
	}
	return d
}

func (t *timeline) newDeployment(s, previous *versionSpan, at time.Time) Deployment {
	return Deployment{LastPassedVersion: previous.version, Event: rules.Deployment{
		Service: t.search.Plan.Service, Environment: t.search.Environment, Version: s.version, PreviousVersion: previous.version,
		Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: at,
	}}
}

func (t *timeline) hasOneLabel() bool {
	return !t.isOfReplicaSets && len(t.versions) == 1 && len(t.spans) > 0
}

func (t *timeline) lacksReplicaSets() bool {
	return t.isOfReplicaSets && len(t.gaps) == 1 && len(t.spans) == 0 && t.gaps[0].reason == noSeriesReason
}

// describeGaps returns a sentence for each reason.
func (t *timeline) describeGaps() (notes []string) {
	if t.lacksReplicaSets() {
		return []string{"No deployment can be seen: kube_replicaset_created has no ReplicaSet of that name. Set version or join in [select], or list the deployments with replay --from."}
	}
	gaps := slices.DeleteFunc(t.gaps, func(g gap) bool { return g.To.Sub(g.From) <= maxPause || t.isBeforeData(g) })
	for len(gaps) > 0 {
		first, count := gaps[0], len(gaps)
		gaps = slices.DeleteFunc(gaps, func(g gap) bool { return g.reason == first.reason })
		when := describePeriod(first.TimeRange)
		if more := count - len(gaps) - 1; more > 0 {
			when += fmt.Sprintf(", and %d more times", more)
		}
		notes = append(notes, fmt.Sprintf("No deployment can be seen %s. %s", when, first.reason))
	}
	return notes
}

// isBeforeData reports whether the gap only says where the data begins, which Search.OnData has told already.
func (t *timeline) isBeforeData(g gap) bool {
	period := t.search.Period
	return t.search.OnData != nil && g.reason == noSeriesReason && g.From.Sub(period.From) < restartSearchStep && !g.To.After(period.To)
}

// describeSmallVersions names those that served, but were never live. A small canary looks like a slot with health checks.
func (t *timeline) describeSmallVersions() []string {
	var names []string
	for _, version := range slices.Sorted(maps.Keys(t.versions)) {
		if v := t.versions[version]; v.span == nil && v.hadRequests {
			names = append(names, version)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("Left out, with at most %g%% of the requests: %s. To replay such canaries, list the deployments with --from.", 100*minTrafficShare, rules.JoinAnd(names))}
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
