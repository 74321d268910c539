// Package servicehealth tells which services got worse, with one query for all of them. It needs neither
// a deployment nor a watch, only the services' plans.
//
// Start reading at NewComparison.
package servicehealth

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/errorrate"
	"github.com/bakewatch/bakewatch/rules/latency"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Comparison compares services with how they were before some trouble began.
type Comparison struct {
	// Queries has one query for each Prometheus server, or several if it would be too long.
	Queries  []rules.Query
	measures []measure
	periods  ComparedPeriods
}

// measure is what one rule of a service's plan measures, as a sum and the number of requests behind it.
type measure struct {
	service string
	// isDuration means that the sum is in seconds. Otherwise it counts failed requests.
	isDuration      bool
	countsInstances bool // instead of requests
	sumExpr         func(window, ago rules.Duration) string
	requestsExpr    func(window, ago rules.Duration) string
	prometheusName  string
	evaluationEvery time.Duration
	// lateValues are set if the expressions keep their placeholders, because only the sampler knows the pods.
	lateValues map[string]string
}

// ComparedPeriods says which times are compared.
type ComparedPeriods struct {
	// TroubleAge is how long ago the trouble began.
	TroubleAge time.Duration
	// MinRecentDuration is the least time that counts as now. Each service's last 8 evaluations count in any case.
	MinRecentDuration time.Duration
}

const (
	// maxComparedServices keeps the query cheap. Of more services, every n-th is compared: an outage
	// that many of them share shows in these as well.
	maxComparedServices = 50
	// maxQueryBytes is below the 16 KiB that VictoriaMetrics allows by default.
	maxQueryBytes = 15_000
	// recentEvaluations are those that count as now: two minutes at the default interval.
	recentEvaluations = 8
	// baselineEvaluations come before the trouble, and say what is usual.
	baselineEvaluations = 5 * recentEvaluations
	// indexLabel tells the parts of the query's result apart.
	indexLabel = "bakewatch_part"
)

// NewComparison compares the services of these plans, which all cover the environment. A plan without an
// error rate or latency rule can't be compared.
func NewComparison(plans []rules.Plan, environment string, p ComparedPeriods) Comparison {
	c := Comparison{periods: p}
	for _, plan := range selectEvenlySpacedPlans(plans) {
		c.measures = append(c.measures, measuresOfPlan(plan, environment)...)
	}
	queriesByPrometheus := map[string][]string{}
	for i, m := range c.measures {
		var parts []string
		for j, expr := range m.partExprs(p) {
			parts = append(parts, fmt.Sprintf("label_replace(%s, %q, %q, \"\", \"\")", expr, indexLabel, strconv.Itoa(i*exprsPerMeasure+j)))
		}
		if m.lateValues != nil {
			c.Queries = append(c.Queries, m.newQuery(strings.Join(parts, " or ")))
			continue
		}
		// A measure stays in one query, so that a failure can't pass for an absence of errors.
		queriesByPrometheus[m.prometheusName] = joinLastQueryOrAppend(queriesByPrometheus[m.prometheusName], strings.Join(parts, " or "))
	}
	for _, name := range slices.Sorted(maps.Keys(queriesByPrometheus)) {
		for _, query := range queriesByPrometheus[name] {
			c.Queries = append(c.Queries, rules.Query{PrometheusName: name, PromQLTemplate: query})
		}
	}
	return c
}

func (m measure) newQuery(expr string) rules.Query {
	return rules.Query{PrometheusName: m.prometheusName, PromQLTemplate: expr, PlaceholderValues: m.lateValues}
}

func joinLastQueryOrAppend(queries []string, expr string) []string {
	if last := len(queries) - 1; last >= 0 && len(queries[last])+len(expr) < maxQueryBytes {
		queries[last] += " or " + expr
		return queries
	}
	return append(queries, expr)
}

func selectEvenlySpacedPlans(plans []rules.Plan) (some []rules.Plan) {
	for i := range min(len(plans), maxComparedServices) {
		some = append(some, plans[i*len(plans)/min(len(plans), maxComparedServices)])
	}
	return some
}

// exprsPerMeasure is the number of results of partExprs.
const exprsPerMeasure = 4

// partExprs returns PromQL for the sum and the requests now, then for both before the trouble.
func (m measure) partExprs(p ComparedPeriods) [exprsPerMeasure]string {
	recent, usual := m.windows(p)
	// The trouble may have begun a little earlier than it was noticed.
	ago := rules.Duration((p.TroubleAge + recentEvaluations*m.evaluationEvery).Truncate(time.Second))
	return [exprsPerMeasure]string{m.sumExpr(recent, 0), m.requestsExpr(recent, 0), m.sumExpr(usual, ago), m.requestsExpr(usual, ago)}
}

func (m measure) windows(p ComparedPeriods) (recent, usual rules.Duration) {
	return rules.Duration(max(p.MinRecentDuration, recentEvaluations*m.evaluationEvery)), rules.Duration(baselineEvaluations * m.evaluationEvery)
}

// measuresOfPlan returns what the plan's first rule of each compared kind measures.
func measuresOfPlan(plan rules.Plan, environment string) (all []measure) {
	seen := map[string]bool{}
	for _, spec := range plan.Rules {
		if seen[spec.Kind] {
			continue
		}
		m, err := newMeasure(plan, spec, environment)
		if err != nil || m.sumExpr == nil {
			continue // its own watch reports what is wrong with the rule
		}
		seen[spec.Kind], all = true, append(all, m)
	}
	return all
}

// IsComparedRuleKind reports whether NewComparison reads the options of such rules.
func IsComparedRuleKind(kind string) bool {
	return kind == errorrate.NewRuleKind().Name || kind == latency.NewRuleKind().Name || kind == rules.KindInstances
}

// newMeasure returns a measure without expressions if the rule is of another kind.
func newMeasure(plan rules.Plan, spec rules.RuleSpec, environment string) (m measure, err error) {
	selection := plan.SeriesSelection
	if spec.PlanSeriesSelectionUse == rules.IgnorePlanSeriesSelection {
		selection = rules.SeriesSelection{}
	}
	scope, err := promql.NewSeriesScope(selection)
	if err != nil {
		return measure{}, err
	}
	s := serviceSeries{scope, rules.Deployment{Service: plan.Service, Environment: environment}, selection.PodLabel != ""}
	m = measure{service: plan.Service, prometheusName: plan.PrometheusName, evaluationEvery: max(time.Duration(plan.EvaluationInterval), time.Second)}
	if s.bindsLate {
		m.lateValues = scope.PlaceholderValues(s.serviceAndEnvironment)
	}
	switch spec.Kind {
	case rules.KindInstances:
		return m.withInstances(s, spec)
	case errorrate.NewRuleKind().Name:
		var options errorrate.Options
		if err := json.Unmarshal(spec.Options, &options); err != nil {
			return measure{}, err
		}
		if m.sumExpr, err = s.addedIncreaseExpr(options.ErrorsSelector, options.GRPCErrors, options.CallerErrors); err != nil {
			return measure{}, err
		}
		m.requestsExpr, err = s.addedIncreaseExpr(options.RequestsSelector, options.CallerErrors)
	case latency.NewRuleKind().Name:
		var options latency.Options
		if err := json.Unmarshal(spec.Options, &options); err != nil {
			return measure{}, err
		}
		m.isDuration = true
		sum, errSum := s.increaseExpr(options.HistogramSelector, "_sum")
		if errSum != nil {
			return measure{}, errSum
		}
		m.sumExpr = func(window, ago rules.Duration) string { return options.ConvertToSecondsExpr(sum(window, ago)) }
		m.requestsExpr, err = s.increaseExpr(options.HistogramSelector, "_count")
	}
	return m, err
}

// serviceSeries selects the series of all versions of a service.
type serviceSeries struct {
	scope                 promql.SeriesScope
	serviceAndEnvironment rules.Deployment
	bindsLate             bool
}

func (s serviceSeries) bind(template string) (string, error) {
	bound, err := promql.BindTemplate(template, s.scope.PlaceholderValues(s.serviceAndEnvironment))
	if s.bindsLate {
		return template, err
	}
	return promql.EscapeDollars(bound), err
}

// increaseExpr returns PromQL for the increase of a metric with this suffix. It fails if the selector needs
// what only a deployment knows, such as $version.
func (s serviceSeries) increaseExpr(selectorText, metricSuffix string) (func(window, ago rules.Duration) string, error) {
	selector, err := promql.ParseSelector(selectorText)
	if err != nil {
		return nil, err
	}
	series := s.scope.SeriesOfArm(selector, promql.WholeServiceArm(s.serviceAndEnvironment))
	bind := func(window, ago rules.Duration) (string, error) {
		return s.bind(series.EstimatedIncreaseExpr(metricSuffix, window, ago))
	}
	if _, err := bind(rules.Duration(time.Minute), 0); err != nil {
		return nil, err
	}
	return func(window, ago rules.Duration) string {
		text, _ := bind(window, ago) // the same selector was bound above
		return text
	}, nil
}

// addedIncreaseExpr adds up the increases of counters, of which all but the first may be empty. Any may have no series.
func (s serviceSeries) addedIncreaseExpr(first string, more ...string) (func(window, ago rules.Duration) string, error) {
	sum, err := s.increaseExpr(first, "")
	for _, text := range more {
		if text == "" || err != nil {
			continue
		}
		before := sum
		next, errNext := s.increaseExpr(text, "")
		sum, err = func(window, ago rules.Duration) string {
			return "sum(" + before(window, ago) + " or label_replace(" + next(window, ago) + `, "added", "yes", "", ""))`
		}, errNext
	}
	return sum, err
}
