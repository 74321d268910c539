package work

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// evidence asks two things: does the service do its usual work, and does the version do its part of it?
type evidence struct {
	*rule
	history *history // nil: it is read
	habit   habit
	rollout rules.Rollout

	version                  string
	deployedAt               time.Time
	isCanary, removesTraffic bool

	at                   time.Time
	served               float64         // by the version, since the deployment
	recent               counting.Window // of the version's, the service's and the expected requests
	busiest              float64         // the most requests a second in that window
	ofService, ofVersion shortfall
	steady               steadyRun
	isScraped, hadSeries bool

	further    []rules.Query // nil once they are handed out
	arrivals   arrivals
	rejections rejections
	probes     *probes // nil: the service has users
}

func (r *rule) newEvidence(d rules.Deployment) *evidence {
	return &evidence{
		rule: r, history: r.newHistory(d), rollout: rules.RolloutOf(d), version: d.Version, deployedAt: d.OccurredAt,
		isCanary: d.Strategy == rules.StrategyCanary, removesTraffic: d.Labels["traffic"] == "less",
		further: optional(r.buildFurther(promql.DeployedVersionArm(d), r.settings.EvaluationInterval)),
		probes:  r.newProbes(d),
	}
}

// FurtherQueries returns what to ask after the rule's own queries. It is called once, after the baseline.
func (e *evidence) FurtherQueries() (queries []rules.Query) {
	if queries, e.further = e.further, nil; !e.rejections.hasUsual {
		queries = queries[:min(1, len(queries))]
	}
	if e.probes != nil {
		e.probes.isQueried = true
		return slices.Concat(queries, e.probes.queries)
	}
	return queries
}

// FollowRollout tells how far the deployment has come.
func (e *evidence) FollowRollout(r rules.Rollout) { e.rollout = r }

// AddQueryResultsAndEvaluate implements rules.Evidence.
func (e *evidence) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	version, _, errVersion := threshold.ReadCount(got[versionRequests], "requests")
	service, hasSeries, errService := threshold.ReadCount(got[serviceRequests], "requests")
	if err := errors.Join(errVersion, errService); err != nil {
		return rules.Evaluation{Verdict: rules.VerdictForError(err), MaxPower: rules.PowerAuto, Reason: rules.DescribeQueryError(err)}
	}
	got, ofProbes := e.probes.cutResults(got)
	if at.After(e.at) {
		e.at, e.isScraped = at, len(got[versionSeries].Samples) > 0
		e.hadSeries = e.hadSeries || hasSeries || e.isScraped
		e.add(version, max(version, service))
		e.addArrivals(got, service)
		e.addRejections(got, version, max(version, service))
		e.addProbes(ofProbes)
	}
	return e.withProbes(e.withRejections(e.evaluate()))
}

func (e *evidence) add(version, service float64) {
	if e.tellsVersionsApart || e.at.Sub(e.deployedAt) >= e.interval {
		e.served += version
	}
	expected := e.expectedRate() * e.interval.Seconds()
	e.recent.Add(e.at, rules.Duration(e.patience), version, service, expected)
	if e.at.Sub(e.deployedAt) > e.patience+e.interval { // the first count may include a process's whole past
		e.busiest = max(e.busiest, e.sumRecent().service/e.patience.Seconds())
	}
	share, isDue := e.dueShare()
	if !isDue {
		return
	}
	e.ofService.add(e.interval, service, expected)
	e.steady.add(service)
	e.ofVersion.add(e.interval, version, share*service)
}

// expectedRate goes by the version's own past if the service has none.
func (e *evidence) expectedRate() float64 {
	if !e.habit.isKnown {
		return e.busiest
	}
	rate, _ := e.habit.rateAt(e.at)
	return rate
}

// The shares of a version whose events name none. They are low, because a tool may report the end of a rollout early.
const (
	shareAfterRollout = 0.25
	shareOfCanary     = 0.02
)

// dueShare returns the version's part of the service's requests. Nothing is due while it may still be starting.
func (e *evidence) dueShare() (share float64, isDue bool) {
	r := e.rollout
	switch {
	case e.at.Sub(e.deployedAt) < time.Duration(e.settings.WarmUpDuration):
		return 0, false
	case r.HasEndedBy(e.at) && e.isCanary && r.Stage == "":
		return shareOfCanary, true
	case r.HasEndedBy(e.at):
		return shareAfterRollout, true
	case r.Stage != "" && e.at.After(r.StageStartedAt):
		if named, ok := e.stageShare(); ok {
			return min(named, shareAfterRollout), true
		}
		return shareOfCanary, true
	}
	return 0, e.tellsVersionsApart && e.served > 0
}

// stageShare reads the name of a current stage such as "25%".
func (e *evidence) stageShare() (float64, bool) {
	number, isPercent := strings.CutSuffix(e.rollout.Stage, "%")
	percent, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	return percent / 100, isPercent && err == nil && percent >= 0 && percent <= 100 && !e.rollout.HasEndedBy(e.at)
}

type requestSums struct{ version, service, expected float64 }

func (e *evidence) sumRecent() (sum requestSums) {
	var row [3]float64
	e.recent.ForEachRow(row[:], func() { sum = requestSums{sum.version + row[0], sum.service + row[1], sum.expected + row[2]} })
	return sum
}

// Onset implements rules.OnsetDetector.
func (e *evidence) Onset() (time.Time, bool) {
	lasted := max(e.ofService.duration, e.ofVersion.duration, e.rejections.lasted, e.probes.lasted())
	return e.at.Add(-min(lasted, e.at.Sub(e.deployedAt))), lasted > 0
}
