package instances

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// targetRule follows each instance that Prometheus scrapes.
type targetRule struct{ config }

// The results of its queries. They are by instance.
const (
	upResult = iota
	startResult
	requestsResult
	resetsResult
	versionResult
	firstFurtherResult
)

// Queries implements rules.Rule. They don't select the version, because a dead instance can't name it.
func (r *targetRule) Queries(d rules.Deployment) []rules.Query {
	by, version := []string{"instance", "node", "pod"}, nothing
	if label := r.settings.SeriesSelection.VersionLabel; label != "" && !slices.Contains(by, label) {
		by = append(by, label)
	}
	if r.doLabelsTell(d) || r.selectsTargets() {
		named := cmp.Or(r.requests, r.targets)
		if r.selectsTargets() || r.settings.SeriesSelection.VersionJoin != nil {
			named = cmp.Or(r.targets, r.requests)
		}
		version = r.scope.SeriesOfDeployment(named, d).AggregatedExpr("count", "instance")
		if (r.settings.SeriesSelection.VersionJoin != nil || r.selectsPods()) && r.targets != nil && r.requests != nil { // an instance that pushes has no up
			version += " or " + r.scope.SeriesOfDeployment(r.requests, d).AggregatedExpr("count", "instance")
		}
	}
	return r.queries(d,
		r.exprOf(r.targets, func(s promql.Series) string {
			return s.ScrapedWithin(r.settings.MaxSampleAge()).AggregatedExpr("max", by...)
		}),
		r.exprOf(r.startTimes(), func(s promql.Series) string { return s.AggregatedExpr("max", "instance") }),
		r.exprOf(r.requests, func(s promql.Series) string { return s.AggregatedExpr("sum", "instance") }),
		r.resetsExpr(max(3*time.Minute, 3*r.interval))+" > 0", version)
}

func (r *targetRule) startTimes() *promql.Selector {
	if r.targets == nil {
		return nil
	}
	return r.targets.WithMetricName("process_start_time_seconds")
}

func (r *targetRule) resetsExpr(span time.Duration) string {
	return r.exprOf(r.requests, func(s promql.Series) string {
		return fmt.Sprintf("max by (instance) (%s)", s.OverTimeExpr("resets", rules.Duration(span)))
	})
}

func (r *targetRule) restartsExpr(span time.Duration) string {
	byCounter := "sum(" + r.resetsExpr(span) + ")"
	if r.targets == nil {
		return byCounter
	}
	return fmt.Sprintf("sum(%s) or %s", r.allVersions(r.startTimes()).OverTimeExpr("changes", rules.Duration(span)), byCounter)
}

// selectsTargets reports whether a target that is down is known to be the version's or not.
func (r *targetRule) selectsTargets() bool {
	return len(r.settings.SeriesSelection.SlotMatchers) > 0 || r.selectsPods()
}

func (r *targetRule) selectsPods() bool { return r.settings.SeriesSelection.PodLabel != "" }

// doLabelsTell reports whether labels show which processes are those of the deployment.
func (r *targetRule) doLabelsTell(d rules.Deployment) bool {
	return r.scope.SelectsNewVersionOnly(cmp.Or(r.requests, r.targets)) && !d.ShouldWatchAgain && d.Version != d.PreviousVersion
}

// NewEvidence implements rules.Rule.
func (r *targetRule) NewEvidence(d rules.Deployment) rules.Evidence {
	e := &targetEvidence{targetRule: r, version: d.Version, deployedAt: d.OccurredAt, rollout: rules.RolloutOf(d), labelsTell: r.doLabelsTell(d), byName: map[string]*instance{}}
	before := slices.Concat(r.Queries(d), r.queries(d, r.restartsExpr(10*time.Minute)), r.busiestProxyQueries(d))
	e.readBefore(d, before, func(at time.Time, got []rules.QueryResult) {
		e.addEarlierInstances(at, got)
		e.restartsBefore = int(sum(got[firstFurtherResult]))
		e.witness = r.chooseWitness(d, got[firstFurtherResult+1:])
		e.chooseFurtherQueries(d)
	})
	e.readPeriod(d, r.queries(d, r.restartsExpr(pastStep)), 24*time.Hour, pastStep, e.learnRestarts)
	if r.targets != nil {
		e.readStarts(&r.config, d, r.allVersions(r.targets).AggregatedExpr("max", "instance"))
		asleep := fmt.Sprintf("1 - max(%s)", r.allVersions(r.targets).OverTimeExpr("avg_over_time", rules.Duration(pastStep)))
		e.readPeriod(d, r.queries(d, asleep), 24*time.Hour, pastStep, e.learnSleep)
	}
	return e
}

type targetEvidence struct {
	*targetRule
	past
	version        string
	deployedAt     time.Time
	rollout        rules.Rollout
	labelsTell     bool
	witness        *witness // nil: no proxy is known
	hasPods        bool
	furtherQueries []rules.Query

	shareDownBefore float64 // as with ports that have no metrics
	restartsBefore  int
	hadInstances    bool

	at, onset time.Time
	byName    map[string]*instance
}

// FollowRollout tells how far the deployment has come.
func (e *targetEvidence) FollowRollout(r rules.Rollout) { e.rollout = r }

// Onset implements rules.OnsetDetector.
func (e *targetEvidence) Onset() (time.Time, bool) { return e.onset, !e.onset.IsZero() }

func (e *targetEvidence) addEarlierInstances(at time.Time, got []rules.QueryResult) {
	readings := e.read(got)
	for name, r := range readings {
		i := &instance{name: name, host: r.host, pod: r.pod, since: e.deployedAt, wasUpBefore: !r.isDown, wasDownBefore: r.isDown && !e.wasBadVersionLive}
		i.add(at, e.deployedAt, r, e.labelsTell)
		if e.byName[name], e.hadInstances = i, true; i.wasDownBefore {
			e.shareDownBefore += 1 / float64(len(readings))
		}
	}
}

// AddQueryResultsAndEvaluate implements rules.Evidence.
func (e *targetEvidence) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	if at.After(e.at) {
		e.add(at, got)
	}
	return e.evaluate()
}

func (e *targetEvidence) add(at time.Time, got []rules.QueryResult) {
	previous, counted := at.Add(-min(e.interval, at.Sub(e.deployedAt))), 0.0
	for name, r := range e.read(got) {
		i := e.byName[name]
		if i == nil || i.pod != r.pod || e.selectsPods() && i.role == roleOther && r.isVersion { // a new pod can get the address of an old one, or its name too
			i = &instance{name: name, host: r.host, pod: r.pod, since: previous, isNew: true}
			if e.isLikelyVersion(at, r) {
				i.role = roleVersion
			}
			e.byName[name] = i
		}
		if i.seenAt.Equal(e.at) {
			counted += max(0, r.requests-i.counter.value)
		} else { // what happened in between is unknown
			i.downSince, r.followsGap = time.Time{}, true
		}
		i.add(at, previous, r, e.labelsTell)
		i.forgiveStart(at, e.timeToStart(&e.config), e.patience)
	}
	e.at = at
	maps.DeleteFunc(e.byName, func(_ string, i *instance) bool { return at.Sub(i.seenAt) > memory })
	e.witness.add(at, e.patience/2, got[firstFurtherResult:], counted)
}

// isLikelyVersion is for an instance that has just appeared. If no other has the version by then, a late one is only
// one more like the others.
func (e *targetEvidence) isLikelyVersion(at time.Time, r reading) bool {
	if !e.hadInstances && e.at.IsZero() && !r.isDown {
		return false // without a past, it may be an old one
	}
	for _, i := range e.byName {
		if i.role == roleVersion {
			return true
		}
	}
	return !e.rollout.HasEndedBy(at.Add(-e.patience))
}

func (e *targetEvidence) read(got []rules.QueryResult) map[string]reading {
	readings := map[string]reading{}
	each := func(result int, change func(*reading, rules.Sample)) {
		for _, s := range got[result].Samples {
			name := promql.InstanceNameOfSample(s)
			if r, isKnown := readings[name]; s.Value >= 0 && (isKnown || result == upResult || result == requestsResult) {
				change(&r, s)
				readings[name] = r
			}
		}
	}
	each(upResult, func(r *reading, s rules.Sample) {
		if r.host == "" || r.isDown { // a target that got other labels has two series for a while
			*r = e.readTarget(s)
		}
	})
	each(requestsResult, func(r *reading, s rules.Sample) { r.requests, r.hasRequests = s.Value, !r.isDown })
	each(startResult, func(r *reading, s rules.Sample) { r.startedAt = s.Value })
	each(resetsResult, func(r *reading, s rules.Sample) { r.resets = s.Value })
	each(versionResult, func(r *reading, _ rules.Sample) { r.isVersion, r.isOtherOnes = e.labelsTell, false })
	if e.hasPods && len(got) > firstFurtherResult {
		each(firstFurtherResult, func(r *reading, s rules.Sample) { r.podState = podState(s.Value) })
	}
	maps.DeleteFunc(readings, func(_ string, r reading) bool { return r.podState == podEnding })
	return readings
}

func (e *targetEvidence) readTarget(up rules.Sample) reading {
	host := promql.InstanceNameOfSample(up)
	if port := strings.LastIndex(host, ":"); port > 0 {
		host = host[:port]
	}
	r := reading{host: cmp.Or(up.Labels["node"], host, "?"), pod: up.Labels["pod"], isDown: up.Value == 0, isOtherOnes: e.selectsTargets()}
	if named := up.Labels[e.settings.SeriesSelection.VersionLabel]; named != "" {
		r.isOtherOnes = strings.TrimPrefix(named, "v") != strings.TrimPrefix(e.version, "v")
		r.isVersion = e.labelsTell && !r.isOtherOnes
	}
	return r
}
