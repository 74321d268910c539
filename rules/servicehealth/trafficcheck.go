package servicehealth

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// TrafficCheck finds out whether a version gets requests after its rollout, and which versions get them instead.
type TrafficCheck struct {
	// Queries are for the version's requests, the service's recent requests, and its usual requests.
	Queries      []rules.Query
	versionLabel string
}

const (
	// maxTimeToFirstRequest is how long a version may get no requests. Short bakes allow less.
	maxTimeToFirstRequest = 90 * time.Second
	// A service without requests has stopped serving if three in four of the windows before the deployment had
	// minUsualRequests. Otherwise it may be idle.
	usualTrafficWindows = 20
	minUsualRequests    = 10
)

// FirstTrafficCheckDelay returns how long after the end of a rollout the first check is due.
func FirstTrafficCheckDelay(plan rules.Plan) time.Duration {
	return max(min(maxTimeToFirstRequest, time.Duration(plan.BakeDuration)/2), time.Duration(plan.EvaluationInterval))
}

// NewTrafficCheck returns the check for one instant. It returns false for a feature toggle, which has no requests of its
// own, and if no rule counts the service's requests.
func NewTrafficCheck(plan rules.Plan, d rules.Deployment, rolloutFinishedAt, at time.Time) (TrafficCheck, bool) {
	scope, err := promql.NewSeriesScope(plan.SeriesSelection)
	requests := findRequestsSelector(plan)
	if err != nil || requests == nil || d.Strategy == rules.StrategyFeatureToggle {
		return TrafficCheck{}, false
	}
	// The first scrapes after the rollout still count requests from before it. A window spans at least two scrapes.
	delay := FirstTrafficCheckDelay(plan)
	window := max(roundToSeconds(delay*2/3), 2*plan.EvaluationInterval)
	sinceRollout := max(roundToSeconds(at.Sub(rolloutFinishedAt)-delay/3), window)
	all, versionLabel := scope.SeriesOfAllVersions(requests)
	usual := fmt.Sprintf("quantile_over_time(0.25, (%s or vector(0))[%s:%s] offset %s) >= %d",
		all.SummedIncreaseExpr(window), usualTrafficWindows*window, window, roundToSeconds(at.Sub(d.OccurredAt)), minUsualRequests)
	queries := slices.Concat(
		scope.BuildQueriesFromTemplates(plan.PrometheusName, d, scope.SeriesOfDeployment(requests, d).AnyIncreaseExpr(sinceRollout)),
		scope.BuildQueriesFromTemplates(plan.PrometheusName, promql.WholeServiceArm(d).Deployment, all.IncreaseByLabelExpr(versionLabel, window)+" > 0", usual))
	return TrafficCheck{Queries: queries, versionLabel: versionLabel}, true
}

func roundToSeconds(d time.Duration) rules.Duration { return rules.Duration(d.Round(time.Second)) }

// findRequestsSelector returns the first counter of requests in the plan's rules, else the count of the first histogram,
// else nil. It skips rules in shadow mode and rules on metrics of other exporters.
func findRequestsSelector(plan rules.Plan) *promql.Selector {
	var histogramCount *promql.Selector
	for _, spec := range plan.Rules {
		var options struct{ Requests, Histogram string }
		if spec.EnforcementMode == rules.ModeShadow || spec.PlanSeriesSelectionUse == rules.IgnorePlanSeriesSelection || json.Unmarshal(spec.Options, &options) != nil {
			continue
		}
		if requests, err := promql.ParseSelector(options.Requests); err == nil {
			return requests
		}
		if histogram, err := promql.ParseSelector(options.Histogram); err == nil && histogramCount == nil {
			histogramCount = histogram.WithMetricName(histogram.MetricName() + "_count")
		}
	}
	return histogramCount
}

// ReadTraffic reads the results of Queries. A failed query is never taken for missing requests.
func (c TrafficCheck) ReadTraffic(results []rules.QueryResult) (traffic rules.VersionTraffic) {
	if len(results) != len(c.Queries) {
		return traffic
	}
	switch own, recent, usual := results[0], results[1], results[2]; {
	case own.Err == nil && len(own.Samples) > 0:
		traffic.State = rules.TrafficOnNewVersion
	case own.Err != nil || recent.Err != nil:
	case len(recent.Samples) > 0:
		traffic.State = rules.TrafficOnOtherVersions
		if c.versionLabel != "" {
			for _, sample := range recent.Samples {
				traffic.OtherVersions = append(traffic.OtherVersions, sample.Labels[c.versionLabel])
			}
			slices.Sort(traffic.OtherVersions)
		}
	case usual.Err == nil && len(usual.Samples) > 0:
		traffic.State = rules.TrafficStopped
	}
	return traffic
}
