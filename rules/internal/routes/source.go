package routes

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/shift"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Source is where a rule counts: failed requests in counters, or slow ones in a histogram.
type Source struct {
	Requests *promql.Selector // the counter, or the histogram without _bucket
	// SumFailed returns PromQL of the form sum(…); nil: Requests is a histogram.
	SumFailed func(scope promql.SeriesScope, arm promql.ComparisonArm, step rules.Duration) promql.Expr
	// CountsAs is for requests that are bad without failing, such as "slow".
	CountsAs       string
	UnitsPerSecond float64
	FixedCutoff    float64 // in seconds; 0: it is learned
}

func (s *Source) isHistogram() bool { return s.SumFailed == nil }

// Labels that complete a route, and those that name a kind of error, the most telling first.
var (
	methodLabels    = []string{"method", "http_method", "http_request_method"}
	actionLabels    = []string{"action", "grpc_method", "rpc_method"}
	exceptionLabels = []string{"exception", "error_type", "error"}
	kindLabels      = slices.Concat(exceptionLabels, []string{
		"grpc_code", "grpc_response_status", "grpc_status", "rpc_grpc_status_code", "rpc_response_status_code",
		"code", "http_response_status_code", "http_status_code", "response_code", "status", "status_code",
	})
)

// edge separates slow requests from fast ones. Errors have a single one, which is zero.
type edge struct {
	seconds float64
	le      float64 // in the histogram's unit
}

// maxSamples bounds an answer below the usual limits.series, also if a new version writes raw paths.
const maxSamples = 8 * maxRead

func joinLabels(names ...[]string) string {
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(names...))))
	for i, name := range all {
		if !model.LegacyValidation.IsValidLabelName(name) {
			all[i] = promql.EscapeDollars(strconv.Quote(name))
		}
	}
	return strings.Join(all, ", ")
}

var sumPattern = regexp.MustCompile(`^sum( by \([^)]*\))? ?`)

// regroup turns a sum into a bounded one by these labels, without idle groups.
func regroup(e promql.Expr, by string) promql.Expr {
	change := func(text string) string {
		if text == "" {
			return ""
		}
		return fmt.Sprintf("topk(%d, sum by (%s) %s != 0)", maxSamples, by, sumPattern.ReplaceAllString(text, ""))
	}
	return promql.Expr{Template: change(e.Template), Shortcut: change(e.Shortcut)}
}

// countQueries returns what read reads. Of a classic histogram they select only a few buckets.
func (s *Split) countQueries(scope promql.SeriesScope, arm promql.ComparisonArm, step rules.Duration, by []string) []rules.Query {
	switch {
	case !s.isHistogram():
		return s.optional(arm,
			regroup(scope.SeriesOfArm(s.Requests, arm).SummedIncrease(step), joinLabels(by)),
			regroup(s.SumFailed(scope, arm, step), joinLabels(by, kindLabels)))
	case s.hasRanges:
		return s.optional(arm, regroup(scope.HistogramOfArm(s.Requests, arm).SummedBucketIncrease(step), joinLabels(by, []string{shift.RangeLabel})))
	case s.isNative:
		h := scope.HistogramOfArm(s.Requests, arm)
		exprs := []promql.Expr{regroup(promql.Expr{Template: h.SummedNativeIncreaseExpr(step)}, joinLabels(by))}
		for _, e := range s.edges {
			exprs = append(exprs, regroup(promql.Expr{Template: h.SummedNativeWithinLimitIncreaseExpr(e.le, step)}, joinLabels(by)))
		}
		return s.optional(arm, exprs...)
	}
	h := scope.HistogramOfArm(s.Requests.WithDefaultRegexMatcher("le", s.bucketPattern), arm)
	return s.optional(arm, regroup(h.SummedBucketIncrease(step), joinLabels(by, []string{"le"})), promql.Expr{Template: h.SeriesPerBucketExpr()})
}

func (s *Split) isClassic() bool { return s.isHistogram() && !s.isNative && !s.hasRanges }

func (s *Split) queriesPerArm() int {
	switch {
	case s.hasRanges:
		return 1
	case s.isNative:
		return 1 + len(s.edges)
	}
	return 2
}

func (s *Split) optional(arm promql.ComparisonArm, exprs ...promql.Expr) []rules.Query {
	queries := s.Scope.BuildQueries(s.Settings.PrometheusName, arm.Deployment, exprs...)
	for i := range queries {
		queries[i].IsOptional = true
	}
	return queries
}

// Queries returns those of each evaluation, once the past is read.
func (s *Split) Queries() (queries []rules.Query) {
	if !s.IsActive() {
		return nil
	}
	for _, arm := range s.Arms {
		queries = append(queries, s.countQueries(s.Scope, arm, s.Settings.EvaluationInterval, s.labels())...)
	}
	return queries
}

// QueryCount is the length of Queries.
func (s *Split) QueryCount() int {
	if !s.IsActive() {
		return 0
	}
	return len(s.Arms) * s.queriesPerArm()
}

// matchBuckets returns a pattern for le. Libraries write 1 or 1.0, and a new version may change that.
func matchBuckets(edges []edge, seen []rules.Sample) string {
	texts := []string{"+Inf"}
	for _, sample := range seen {
		if le := sample.Labels["le"]; findEdge(edges, le) >= 0 {
			if texts = append(texts, le, strings.TrimSuffix(le, ".0")); !strings.Contains(le, ".") {
				texts = append(texts, le+".0")
			}
		}
	}
	for i, text := range texts {
		texts[i] = regexp.QuoteMeta(text)
	}
	slices.Sort(texts)
	return strings.Join(slices.Compact(texts), "|")
}

func findEdge(edges []edge, le string) int {
	value, err := strconv.ParseFloat(le, 64)
	return slices.IndexFunc(edges, func(e edge) bool { return err == nil && e.le == value })
}

// locateInstances counts one part by instance. In the sum, a small route's errors vanish among the others'.
func (s *Split) locateInstances(p *part) rules.AffectedInstanceLocatorFuncs {
	selection := s.Settings.SeriesSelection
	selection.LabelMatchers = map[string]string{}
	for _, name := range s.labels() {
		if value := p.labels[name]; value != "" {
			selection.LabelMatchers[name] = promql.EscapeDollars(value)
		}
	}
	maps.Copy(selection.LabelMatchers, s.Settings.SeriesSelection.LabelMatchers)
	scope, err := promql.NewRuleScope(rules.RuleSettings{RuleSpec: s.Settings.RuleSpec, SeriesSelection: selection})
	return rules.AffectedInstanceLocatorFuncs{
		BuildQueries: func(d rules.Deployment, span rules.Duration) []rules.Query {
			rest, ok := s.Scope.OtherVersionsArm(d, s.Requests)
			if !ok || err != nil {
				return nil
			}
			by := []string{"instance"}
			return append(s.countQueries(scope, promql.DeployedVersionArm(d), span, by), s.countQueries(scope, rest, span, by)...)
		},
		ReadResults: func(got []rules.QueryResult) (rules.InstanceEventCountsByVersion, error) {
			version, err := s.readInstances(got[:len(got)/2], p.edge)
			if err != nil {
				return rules.InstanceEventCountsByVersion{}, err
			}
			rest, err := s.readInstances(got[len(got)/2:], p.edge)
			return rules.InstanceEventCountsByVersion{NewVersion: version, OtherVersions: rest}, err
		},
	}
}

func (s *Split) readInstances(got []rules.QueryResult, edge int) (all []rules.InstanceEventCounts, err error) {
	found, err := s.read(got, func(labels map[string]string) string { return labels["instance"] })
	for _, name := range found.names {
		if c := found.counts(name, edge); c.IsKnown() {
			all = append(all, rules.InstanceEventCounts{Name: name, BadEvents: c.Bad, TotalEvents: c.Total})
		}
	}
	return all, err
}
