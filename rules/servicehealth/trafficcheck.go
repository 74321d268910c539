package servicehealth

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/query"
)

// TrafficCheck finds out whether a version gets requests after its rollout, and which versions get them instead.
// It is kept for other programs. Bakewatch has the rule kind work.
type TrafficCheck struct {
	// Queries are for the version's requests, the service's recent requests, and its usual requests.
	Queries      []rules.Query
	versionLabel string
	// usesQueryRule means that Queries are a query rule's instead: for the version, and for the previous one.
	usesQueryRule bool
}

const (
	// maxTimeToFirstRequest is how long a version may get no requests. Short bakes allow less.
	maxTimeToFirstRequest = 90 * time.Second
	// A service without requests has stopped serving if three in four of the windows before the deployment had
	// course.MinRequests. Otherwise it may be idle.
	usualTrafficWindows = 20
)

// FirstTrafficCheckDelay returns how long after the end of a rollout the first check is due.
func FirstTrafficCheckDelay(plan rules.Plan) time.Duration {
	return max(min(maxTimeToFirstRequest, time.Duration(plan.BakeDuration)/2), time.Duration(plan.EvaluationInterval))
}

// NewTrafficCheck returns the check for one instant. It returns false for a feature toggle, which has no requests of its
// own, and if no rule counts the service's requests or queries the version.
//
// Deprecated: The rule kind work judges traffic.
func NewTrafficCheck(plan rules.Plan, d rules.Deployment, rolloutFinishedAt, at time.Time) (TrafficCheck, bool) {
	scope, err := promql.NewSeriesScope(plan.SeriesSelection)
	requests, isHistogram := findRequestsSelector(plan)
	if err != nil || d.Strategy == rules.StrategyFeatureToggle {
		return TrafficCheck{}, false
	}
	if requests == nil {
		return newQueryRuleCheck(plan, scope, d, at)
	}
	// The first scrapes after the rollout still count requests from before it, so a third of the delay is left out.
	// A window spans at least two scrapes.
	delay := FirstTrafficCheckDelay(plan)
	window := max(roundToSeconds(delay*2/3), 2*plan.EvaluationInterval)
	all, versionLabel := scope.SeriesOfAllVersions(requests)
	version := scope.SeriesOfDeployment(requests, d)
	sinceRollout := max(roundToSeconds(at.Sub(rolloutFinishedAt)-delay/3), window)
	key := trafficQuestion{version.SumExpr(), all.SumExpr(), versionLabel, isHistogram, window, sinceRollout, roundToSeconds(at.Sub(d.OccurredAt))}
	exprs, isKnown := recentTrafficExprs.Get(key)
	if !isKnown {
		exprs = key.buildExprs(version, all)
		recentTrafficExprs.Add(key, exprs)
	}
	queries := slices.Concat(
		scope.BuildQueries(plan.PrometheusName, d, exprs[0]),
		scope.BuildQueries(plan.PrometheusName, promql.WholeServiceArm(d).Deployment, exprs[1:]...))
	return TrafficCheck{Queries: queries, versionLabel: versionLabel}, true
}

// trafficQuestion is all that the templates of a check depend on.
type trafficQuestion struct {
	versionSeries, allSeries, versionLabel string
	isHistogram                            bool
	window, sinceRollout, sinceDeployment  rules.Duration
}

// recentTrafficExprs serves deployments that began together. Building the templates leaves 10 kB of garbage.
var recentTrafficExprs, _ = lru.New[trafficQuestion, []promql.Expr](100) // fails only for a size below 1

// buildExprs returns the templates in the order of TrafficCheck.Queries.
func (q trafficQuestion) buildExprs(version, all promql.Series) []promql.Expr {
	count := func(s promql.Series, buildExpr func(promql.Series) string) string {
		if q.isHistogram {
			return s.HistogramCountsExpr(buildExpr)
		}
		return buildExpr(s)
	}
	own := promql.Expr{
		Template: count(version, func(s promql.Series) string { return s.AnyIncreaseExpr(q.sinceRollout) }),
		Shortcut: count(version, func(s promql.Series) string { return s.AnyEstimatedIncreaseExpr(q.sinceRollout) }) + " or vector(+Inf)",
	}
	recent := count(all, func(s promql.Series) string { return s.IncreaseByLabelExpr(q.versionLabel, q.window) + " > 0" })
	total := count(all, func(s promql.Series) string { return s.SummedIncreaseExpr(q.window) + " > 0" })
	usual := fmt.Sprintf("quantile_over_time(0.25, (%s or vector(0))[%s:%s] offset %s) >= %d",
		total, usualTrafficWindows*q.window, q.window, q.sinceDeployment, course.MinRequests)
	return []promql.Expr{own, {Template: recent}, {Template: usual}}
}

// newQueryRuleCheck asks whether the first query with $version has had a value since the deployment, for the version
// and for the previous one.
func newQueryRuleCheck(plan rules.Plan, scope promql.SeriesScope, d rules.Deployment, at time.Time) (TrafficCheck, bool) {
	previous := d
	previous.Version = d.PreviousVersion
	for _, spec := range plan.Rules {
		var options query.Options
		if d.PreviousVersion == "" || spec.Kind != query.NewRuleKind().Name || spec.EnforcementMode == rules.ModeShadow || json.Unmarshal(spec.Options, &options) != nil {
			continue
		}
		template, err := promql.DurationPlaceholderValues{Window: spec.Window, EvaluationInterval: plan.EvaluationInterval}.ParseTemplate(options.Expr)
		if err != nil || !template.UsesPlaceholder("version") {
			continue
		}
		// The comparison drops NaN, such as 0/0.
		expr := fmt.Sprintf("count_over_time((vector(-Inf) <= %s)[%s:%s])", template.ScalarExpr(), roundToSeconds(at.Sub(d.OccurredAt)), plan.EvaluationInterval)
		queries := slices.Concat(scope.BuildQueriesFromTemplates(plan.PrometheusName, d, expr), scope.BuildQueriesFromTemplates(plan.PrometheusName, previous, expr))
		return TrafficCheck{Queries: queries, usesQueryRule: true}, true
	}
	return TrafficCheck{}, false
}

func roundToSeconds(d time.Duration) rules.Duration { return rules.Duration(d.Round(time.Second)) }

// findRequestsSelector returns the first counter of requests in the plan's rules, else the first histogram,
// else nil. It skips rules in shadow mode and rules on metrics of other exporters.
func findRequestsSelector(plan rules.Plan) (selector *promql.Selector, isHistogram bool) {
	for _, spec := range plan.Rules {
		if spec.EnforcementMode == rules.ModeShadow || spec.PlanSeriesSelectionUse == rules.IgnorePlanSeriesSelection || spec.IsSideRule() || spec.IsAddedErrorRule() {
			continue
		}
		found := parseRequestSelectors(spec.Options)
		if found.requests != nil {
			return found.requests, false
		}
		selector = cmp.Or(selector, found.histogram)
	}
	return selector, selector != nil
}

// requestSelectors are those of a rule's options. Each is nil if it is missing or invalid.
type requestSelectors struct{ requests, histogram *promql.Selector }

// recentRequestSelectors spares parsing the same few options for thousands of services, at each look for new versions.
var recentRequestSelectors, _ = lru.New[string, requestSelectors](1000) // fails only for a size below 1

func parseRequestSelectors(ruleOptions json.RawMessage) requestSelectors {
	found, isKnown := recentRequestSelectors.Get(string(ruleOptions))
	var options struct{ Requests, Histogram string }
	if !isKnown && json.Unmarshal(ruleOptions, &options) == nil {
		found.requests, _ = promql.ParseSelector(options.Requests)
		found.histogram, _ = promql.ParseSelector(options.Histogram)
		recentRequestSelectors.Add(string(ruleOptions), found)
	}
	return found
}

func readQueryRuleCheck(own, previous rules.QueryResult) rules.TrafficState {
	switch {
	case own.Err == nil && len(own.Samples) > 0:
		return rules.TrafficQueryFindsNewVersion
	case own.Err == nil && previous.Err == nil && len(previous.Samples) > 0:
		return rules.TrafficQueryFindsOnlyPreviousVersion
	}
	return rules.TrafficUnknown
}

// ReadTraffic reads the results of Queries. A failed query is never taken for missing requests.
//
// Deprecated: The rule kind work judges traffic.
func (c TrafficCheck) ReadTraffic(results []rules.QueryResult) (traffic rules.VersionTraffic) {
	if len(results) != len(c.Queries) {
		return traffic
	}
	if c.usesQueryRule {
		return rules.VersionTraffic{State: readQueryRuleCheck(results[0], results[1])}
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
