package served

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/errorrate"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
)

// defaultMaxErrors is the share of failed requests that is still healthy if the rule has no max.
const defaultMaxErrors = 0.05

// QueryFunc is loop.Sampler.QueryRange.
type QueryFunc func(from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult

// point is what one version did at one instant. Only the ratios of its figures count.
type point struct {
	at               time.Time
	version          string
	requests, errors float64
}

// proxyRuleName is what init calls the errors at a proxy, beside an application's own job.
const proxyRuleName = "proxy-error-rate"

// errorRule is zero if the plan has none.
type errorRule struct {
	errorrate.Options
	selection rules.SeriesSelection
}

// findErrorRule returns the plan's first error rate rule about the service's own series, or else that of its proxy.
func findErrorRule(plan *rules.Plan) (ofProxy errorRule) {
	for _, spec := range plan.WithoutGuesses().Rules {
		if spec.WasDeniedRollbacks() { // a target from it would let the plan's other rules roll back where they couldn't
			continue
		}
		var options errorrate.Options
		switch {
		case spec.Kind != errorrate.NewRuleKind().Name, json.Unmarshal(spec.Options, &options) != nil:
		case spec.PlanSeriesSelectionUse != rules.IgnorePlanSeriesSelection:
			return errorRule{options, plan.SeriesSelection}
		case spec.Name == proxyRuleName:
			ofProxy.Options = options
		}
	}
	return ofProxy
}

// buildQuery counts by version, which is in the returned label. Without a label it counts the whole service.
func (s Search) buildQuery(counter string, selection rules.SeriesSelection, window time.Duration) (query rules.Query, label string, ok bool) {
	plan, service := s.Watch.Plan, rules.Deployment{Service: s.Watch.Deployment.Service, Environment: s.Watch.Deployment.Environment}
	selector, errSelector := promql.ParseSelector(counter)
	scope, errScope := promql.NewSeriesScope(selection)
	if errSelector != nil || errScope != nil {
		return query, "", false
	}
	if series, ok := scope.NewVersionedSeries(selector, false, service, rules.Duration(window)); ok {
		_, _, expr := promql.VersionListExprs([]promql.VersionedSeries{series}, 0, 0, servicehealth.TooManyVersions)
		return rules.Query{PrometheusName: plan.PrometheusName, PromQLTemplate: expr}, series.VersionLabel, true
	}
	expr := scope.SeriesOfArm(selector, promql.WholeServiceArm(service)).EstimatedIncreaseExpr("", rules.Duration(window), 0)
	return scope.BuildQueriesFromTemplates(plan.PrometheusName, service, expr)[0], "", true
}

// buildProbeQueries count the results of the plan's probes, and their failures. They stand in for an error rate.
func (s Search) buildProbeQueries(window time.Duration) (queries []rules.Query) {
	plan, d := s.Watch.Plan, s.Watch.Deployment
	i := slices.IndexFunc(plan.Rules, func(spec rules.RuleSpec) bool {
		return spec.Kind == guard.KindBlackbox && spec.EnforcementMode != rules.ModeShadow
	})
	if i < 0 {
		return nil
	}
	var options struct{ Probes string }
	_ = json.Unmarshal(plan.Rules[i].Options, &options) // the loader has encoded them
	selector, err := promql.ParseSelector(options.Probes)
	if err != nil {
		return nil
	}
	probes, err := read.SelectBlackboxProbes(selector, plan.SeriesSelection)
	if err != nil {
		return nil
	}
	results := fmt.Sprintf("sum(count_over_time(%s[%s]))", probes, model.Duration(window))
	failures := fmt.Sprintf("%s - sum(sum_over_time(%s[%s]))", results, probes, model.Duration(window))
	return promql.SeriesScope{}.BuildQueriesFromTemplates(plan.PrometheusName, rules.Deployment{Service: d.Service, Environment: d.Environment}, results, failures)
}

// buildQueries returns those of the requests and the failures, or none.
func (s Search) buildQueries(rule errorRule, window time.Duration) (queries []rules.Query, label string) {
	if rule.RequestsSelector == "" {
		return s.buildProbeQueries(window), ""
	}
	requests, label, hasRequests := s.buildQuery(rule.RequestsSelector, rule.selection, window)
	failures, failureLabel, hasFailures := s.buildQuery(rule.ErrorsSelector, rule.selection, window)
	if !hasRequests || !hasFailures || label != failureLabel {
		return nil, ""
	}
	return []rules.Query{requests, failures}, label
}

// readPoints returns those with requests, oldest first. If one query fails there are none, so that it can't pass for an
// absence of errors.
func (s Search) readPoints(query QueryFunc, step time.Duration) (points []point, err error) {
	rule, window := findErrorRule(s.Watch.Plan), max(step, 4*time.Duration(s.Watch.Plan.EvaluationInterval))
	queries, label := s.buildQueries(rule, window)
	if queries == nil {
		return nil, nil
	}
	to := s.Watch.Deployment.OccurredAt.Truncate(time.Second)
	from := to.Add(-steps * step)
	results := query(from, to, step, queries)
	for i, all := range results[0] {
		if err := cmp.Or(all.Err, results[1][i].Err); err != nil {
			return nil, err
		}
		at, failed := from.Add(time.Duration(i)*step), map[string]float64{}
		for _, sample := range results[1][i].Samples {
			failed[sample.Labels[label]] += sample.Value
		}
		totals := map[string]float64{}
		if rule.RequestsExcludeErrors {
			maps.Copy(totals, failed)
		}
		for _, sample := range all.Samples {
			totals[sample.Labels[label]] += sample.Value
		}
		for _, name := range slices.Sorted(maps.Keys(totals)) {
			if version := cmp.Or(name, s.Sightings.versionAt(at)); version != "" && totals[name] > 0 {
				points = append(points, point{at, version, totals[name], failed[name]})
			}
		}
	}
	return points, nil
}
