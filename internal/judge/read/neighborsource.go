package read

import (
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// NeighborMeasure has the selectors of a rule of another service, as its plan writes them.
type NeighborMeasure struct {
	Measure picture.Measure
	Total   string // its requests, histogram or targets
	// GRPC and AtCallers may be empty.
	Errors, GRPC, AtCallers string
	AreErrorsApart          bool // see Failures
	UnitsPerSecond          float64
}

// besideTotal returns the counters of the requests that Total lacks.
func (m NeighborMeasure) besideTotal() []string {
	if m.AreErrorsApart {
		return []string{m.AtCallers, m.Errors}
	}
	return []string{m.AtCallers}
}

// NeighborSource selects all versions of a service. Its counts are the server's estimates, which need no earlier reading.
type NeighborSource struct {
	NeighborMeasure
	prometheus string
	interval   time.Duration
	service    rules.Deployment
	scope      promql.SeriesScope
	selectors  map[string]*promql.Selector // by their text
	// bindsLate keeps the placeholders, because only the sampler knows the pods.
	bindsLate bool
	// successes is set in a source of picture.Rejections.
	successes *promql.Selector
}

// NewNeighborSource fails if a selector needs what only a deployment knows, such as $version.
func NewNeighborSource(plan *rules.Plan, spec rules.RuleSpec, environment string, m NeighborMeasure) (*NeighborSource, error) {
	selected := plan.SeriesSelection
	if spec.PlanSeriesSelectionUse == rules.IgnorePlanSeriesSelection {
		selected = rules.SeriesSelection{}
	}
	scope, err := promql.NewSeriesScope(selected)
	if err != nil {
		return nil, err
	}
	s := &NeighborSource{
		NeighborMeasure: m, prometheus: plan.PrometheusName, interval: max(time.Duration(plan.EvaluationInterval), time.Second),
		service: rules.Deployment{Service: plan.Service, Environment: environment}, scope: scope,
		selectors: map[string]*promql.Selector{}, bindsLate: selected.PodLabel != "",
	}
	texts := append(withoutEmpty(m.GRPC, m.AtCallers), m.Total)
	if m.Measure == picture.Errors {
		texts = append(texts, m.Errors)
	}
	for _, text := range texts {
		s.selectors[text], err = promql.ParseSelector(text)
		if err != nil {
			return nil, err
		}
	}
	sum, count := s.totalsExprs(time.Minute, 0)
	return s, promql.CheckBindable(sum+" or "+count, scope.PlaceholderValues(s.service))
}

func withoutEmpty(texts ...string) []string {
	return slices.DeleteFunc(texts, func(text string) bool { return text == "" })
}

// MeanQuery asks for picture.Totals.Mean over the last span. Without requests, it has no result.
func (s *NeighborSource) MeanQuery(span time.Duration) rules.Query {
	sum, count := s.totalsExprs(span, 0)
	return s.newQuery(fmt.Sprintf("(%s or vector(0)) / (%s > 0)", sum, count))
}

// TotalsQueries ask for the picture.Totals of the last span.
func (s *NeighborSource) TotalsQueries(span time.Duration) (sum, count rules.Query) {
	sumExpr, countExpr := s.totalsExprs(span, 0)
	if s.Measure == picture.InstancesUp { // also those that were never up
		sumExpr, countExpr = s.rateExprs(0)
	}
	return s.newQuery(sumExpr), s.newQuery(countExpr)
}

// UnsuccessfulQueries are the same for all answers whose status is no success. They are for a source of picture.Errors.
func (s *NeighborSource) UnsuccessfulQueries(span time.Duration) (sum, count rules.Query) {
	var succeeded matchers
	for _, label := range slices.Concat(rpcCodeLabels, codeLabels) {
		succeeded = append(succeeded, labels.MustNewMatcher(labels.MatchRegexp, label, "|"+success))
	}
	increase := func(selector *promql.Selector) string {
		return s.scope.SeriesOfArm(selector, promql.WholeServiceArm(s.service)).EstimatedIncreaseExpr("", rules.Duration(span), 0)
	}
	all, good := increase(s.selectors[s.Total]), increase(s.selectors[s.Total].WithDefaultMatchers(succeeded...))
	return s.newQuery(fmt.Sprintf("(%s) - (%s or vector(0))", all, good)), s.newQuery(all)
}

// OfRefusals turns a source of picture.Errors into one of picture.Rejections, for Rates. It goes by the labels that tell the errors,
// and returns nil if none of them has a status.
func (s *NeighborSource) OfRefusals() *NeighborSource {
	var succeeded matchers
	for _, text := range withoutEmpty(s.Errors, s.GRPC) {
		errors := s.selectors[text]
		codeLabel := FindCodeLabel(errors)
		for _, m := range matchers(errors.Matchers()).on(slices.Concat(rpcCodeLabels, codeLabels, resultLabels, withoutEmpty(codeLabel))) {
			succeeded = append(succeeded, labels.MustNewMatcher(labels.MatchRegexp, m.Name, "|"+successIn(m.Name, codeLabel)))
		}
	}
	if succeeded == nil || s.AreErrorsApart {
		return nil
	}
	refusals := *s
	refusals.Measure, refusals.successes = picture.Rejections, s.selectors[s.Total].WithDefaultMatchers(succeeded...)
	return &refusals
}

// CountQueries ask exactly how many requests have failed in the last step, and how many there were. The step must not be longer
// than a few minutes. They are for a source of picture.Errors.
func (s *NeighborSource) CountQueries(step time.Duration) (failed, all rules.Query) {
	increase := func(text string) string {
		return s.scope.SeriesOfArm(s.selectors[text], promql.WholeServiceArm(s.service)).SummedIncreaseExpr(rules.Duration(step))
	}
	return s.newQuery(addUp(increase, s.Errors, []string{s.GRPC, s.AtCallers})), s.newQuery(addUp(increase, s.Total, s.besideTotal()))
}

// OldestStartQuery asks when the oldest process started, in Unix seconds. It is for a source of picture.InstancesUp.
func (s *NeighborSource) OldestStartQuery() rules.Query {
	startTimes := s.scope.SeriesOfArm(s.selectors[s.Total].WithMetricName(startTimeMetric), promql.WholeServiceArm(s.service))
	return s.newQuery(startTimes.AggregatedExpr("min"))
}

func (s *NeighborSource) newQuery(template string) rules.Query {
	values := s.scope.PlaceholderValues(s.service)
	if s.bindsLate {
		return rules.Query{PrometheusName: s.prometheus, PromQLTemplate: template, PlaceholderValues: values}
	}
	bound, _ := promql.BindTemplate(template, values) // the constructor has tried it
	return rules.Query{PrometheusName: s.prometheus, PromQLTemplate: promql.EscapeDollars(bound)}
}

// totalsExprs returns PromQL for the picture.Totals of a span that ended some time ago.
func (s *NeighborSource) totalsExprs(span, ago time.Duration) (sum, count string) {
	arm, window := promql.WholeServiceArm(s.service), rules.Duration(span)
	arm.TimeOffset = rules.Duration(ago)
	total := s.scope.SeriesOfArm(s.selectors[s.Total], arm)
	switch s.Measure {
	case picture.InstancesUp: // of those that were up before, so that a rollout of new ones is no trouble
		wasUp := total.OverTimeExpr("max_over_time", 4*window) + " > 0"
		restarts := s.scope.SeriesOfArm(s.selectors[s.Total].WithMetricName(startTimeMetric), arm).OverTimeExpr("changes", window)
		return fmt.Sprintf("count(%s < 0.5 and %s or %s >= 2)", total.OverTimeExpr("avg_over_time", window), wasUp, restarts), "count(" + wasUp + ")"
	case picture.MeanDuration:
		sum = total.EstimatedIncreaseExpr("_sum", window, 0)
		if s.UnitsPerSecond != 1 {
			sum = fmt.Sprintf("(%s) / %g", sum, s.UnitsPerSecond)
		}
		return sum, total.EstimatedIncreaseExpr("_count", window, 0)
	default:
		return s.addIncreases(arm, window, s.Errors, s.GRPC, s.AtCallers), s.addIncreases(arm, window, s.Total, s.besideTotal()...)
	}
}

func (s *NeighborSource) addIncreases(arm promql.ComparisonArm, window rules.Duration, first string, more ...string) string {
	increase := func(text string) string {
		return s.scope.SeriesOfArm(s.selectors[text], arm).EstimatedIncreaseExpr("", window, 0)
	}
	return addUp(increase, first, more)
}

// addUp allows for counters without series.
func addUp(sumOf func(selector string) string, first string, more []string) string {
	sum := sumOf(first)
	for _, text := range withoutEmpty(more...) {
		sum = plus(sum, sumOf(text))
	}
	return sum
}

// plus adds two sums, of which either may be empty.
func plus(a, b string) string { return "sum(" + a + " or " + withLabel(b, "added", "yes") + ")" }
