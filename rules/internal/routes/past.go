package routes

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/shift"
	"github.com/bakewatch/bakewatch/rules/promql"
)

type stage uint8

// The stages, in their order. A service without routes gets no further than the first.
const (
	findingLabels stage = iota
	findingEdges
	readingDay
	readingLastMinutes
	findingBroken // only to verify a rollback
	active
	off
)

// rowDuration keeps a day of a thousand routes small.
const rowDuration = 5 * time.Minute

// IsActive reports whether the past is read, and has shown parts.
func (s *Split) IsActive() bool { return s.stage == active }

// NextRequest is like rules.EvidenceNeedingBaseline's.
func (s *Split) NextRequest() (r rules.BaselineRequest, ok bool) {
	d := s.Arms[0].Deployment
	whole, at := promql.WholeServiceArm(d), d.OccurredAt.Truncate(time.Minute)
	r = rules.BaselineRequest{From: at, To: at, Step: time.Minute}
	switch s.stage {
	case findingLabels:
		// With a very short interval, the service may be younger than this minute.
		r.From = d.OccurredAt.Truncate(min(time.Minute, 4*time.Duration(s.Settings.EvaluationInterval)))
		r.To, r.Queries = r.From, s.optional(whole, s.listExpr(whole))
	case findingEdges:
		r.From = at.Add(-rules.MaxDeployAnnouncementDelay)
		r.To, r.Queries = r.From, s.optional(whole, s.edgeExprs(whole)...)
	case readingLastMinutes:
		r.From, r.Queries = at.Add(r.Step-rules.MaxDeployAnnouncementDelay), s.lastMinutesQueries()
	case readingDay:
		r.To, r.Step = at.Add(-rules.MaxDeployAnnouncementDelay), rowDuration
		r.From = r.To.Add(rowDuration - 24*time.Hour)
		fallthrough
	case findingBroken:
		r.Queries = s.countQueries(s.Scope, whole, rules.Duration(rowDuration), s.labels())
	default:
		return r, false
	}
	return r, true
}

func (s *Split) buckets() *promql.Selector {
	return s.Requests.WithMetricName(s.Requests.MetricName() + "_bucket")
}

// listExpr lists the parts of the last hour. Those of a classic histogram have the label le.
func (s *Split) listExpr(whole promql.ComparisonArm) promql.Expr {
	const hour = rules.Duration(time.Hour)
	series, more := s.Scope.SeriesOfArm(s.Requests, whole).OverTimeExpr("last_over_time", hour), exceptionLabels
	if s.isHistogram() {
		classic := s.Scope.SeriesOfArm(s.buckets().WithDefaultRegexMatcher("le", `\+Inf|`), whole).OverTimeExpr("last_over_time", hour)
		series, more = fmt.Sprintf("%s or histogram_count(%s)", classic, series), []string{"le", shift.RangeLabel}
	}
	return promql.Expr{Template: fmt.Sprintf("topk(%d, count by (%s) (%s))", maxSamples, joinLabels(s.labels(), more), series)}
}

// edgeExprs return the p99 of each part, and the buckets.
func (s *Split) edgeExprs(whole promql.ComparisonArm) []promql.Expr {
	buckets := s.Scope.SeriesOfArm(s.buckets(), whole)
	increase := buckets.OverTimeExpr("increase", rules.Duration(3*time.Hour))
	return []promql.Expr{
		{Template: fmt.Sprintf("topk(%d, histogram_quantile(0.99, sum by (%s) (%s)) > 0)", maxRead, joinLabels(s.labels(), []string{"le"}), increase)},
		{Template: fmt.Sprintf("count by (le) (%s)", buckets.OverTimeExpr("last_over_time", rules.Duration(time.Hour)))},
	}
}

// Learn takes the results of NextRequest, and the cutoffs of the sum's tests in seconds, the main one first.
func (s *Split) Learn(results [][]rules.QueryResult, excluded []rules.TimeRange, cutoffs []float64) {
	request, _ := s.NextRequest()
	first := resultsAt(results, 0)
	err := checkResults(first)
	switch {
	case len(first) != len(request.Queries):
		s.stage = off
	case s.stage == readingDay:
		err = s.learnDay(request, results, excluded)
	case s.stage == readingLastMinutes:
		s.learnLastMinutes(results)
		return // the parts can be judged without them
	case err != nil:
	case s.stage == findingLabels:
		err = s.learnLabels(first[0].Samples, cutoffs)
	case s.stage == findingEdges:
		s.learnEdges(first[0].Samples, first[1].Samples)
	default:
		err = s.learnBroken(first)
	}
	if err != nil {
		s.stage, s.note = off, s.describeFailure(err)
	}
}

func resultsAt(results [][]rules.QueryResult, instant int) (got []rules.QueryResult) {
	for _, ofQuery := range results {
		if instant < len(ofQuery) {
			got = append(got, ofQuery[instant])
		}
	}
	return got
}

func (s *Split) learnLabels(listed []rules.Sample, cutoffs []float64) error {
	has := func(label string) bool {
		return slices.ContainsFunc(listed, func(one rules.Sample) bool { return one.Labels[label] != "" })
	}
	// The Prometheus operator puts the name of the port into endpoint.
	s.routeLabels = slices.DeleteFunc(slices.Clone(s.routeLabels), func(label string) bool {
		return label == "endpoint" && has(label) && !slices.ContainsFunc(listed, func(one rules.Sample) bool {
			return one.Labels[label] != listed[0].Labels[label] || strings.Contains(one.Labels[label], "/")
		})
	})
	isUseless := func(label string) bool { return !has(label) || slices.Contains(s.routeLabels, label) }
	s.methodLabels, s.actionLabels = slices.DeleteFunc(slices.Clone(methodLabels), isUseless), slices.DeleteFunc(slices.Clone(actionLabels), isUseless)
	names := map[string]bool{}
	for _, one := range listed {
		names[s.nameOf(one.Labels)] = true
	}
	delete(names, "")
	s.hasRanges = s.isHistogram() && !has("le") && has(shift.RangeLabel)
	s.cutoffs, s.isNative = cutoffs[:min(len(cutoffs), maxEdges-2)], s.isHistogram() && !has("le") && !s.hasRanges
	switch {
	case len(names) > maxRead:
		return errTooMany
	case len(names) == 0 && s.Label != "":
		s.stage, s.note = off, "No series had the label "+s.Label+" before the deployment, so it isn't judged."
	case len(names) == 0 && !slices.ContainsFunc(exceptionLabels, has), len(cutoffs) == 0:
		s.stage = off
	case s.isClassic():
		s.stage = findingEdges
	default:
		for _, seconds := range s.cutoffs {
			s.edges = append(s.edges, edge{seconds, seconds * s.UnitsPerSecond})
		}
		s.stage = readingDay
	}
	return nil
}

// sharedBuckets returns the edges that all series have, in ascending order. At another, some series' requests would all seem slow.
func sharedBuckets(seriesByBucket []rules.Sample) (shared []float64) {
	counts := map[float64]float64{}
	for _, one := range seriesByBucket {
		if le, err := strconv.ParseFloat(one.Labels["le"], 64); err == nil {
			counts[le] += one.Value
		}
	}
	for le, count := range counts {
		if count == counts[math.Inf(1)] && le < math.Inf(1) {
			shared = append(shared, le)
		}
	}
	slices.Sort(shared)
	return shared
}

// learnEdges adds those of the median part and the slowest to the sum's. One for each part would read every bucket twice.
func (s *Split) learnEdges(quantiles, buckets []rules.Sample) {
	var own []float64
	s.quantiles = map[string]float64{}
	for _, one := range quantiles {
		name, seconds := s.nameOf(one.Labels), one.Value/s.UnitsPerSecond
		s.quantiles[name], own = max(s.quantiles[name], seconds), append(own, seconds)
	}
	if slices.Sort(own); len(own) > 0 {
		own = []float64{own[(len(own)-1)/2], own[len(own)-1]}
	}
	shared := sharedBuckets(buckets)
	for _, seconds := range slices.Concat(s.cutoffs, own) {
		i := slices.IndexFunc(shared, func(le float64) bool { return isAtLeast(le/s.UnitsPerSecond, seconds) })
		if i >= 0 && !slices.ContainsFunc(s.edges, func(e edge) bool { return e.le == shared[i] }) {
			s.edges = append(s.edges, edge{shared[i] / s.UnitsPerSecond, shared[i]})
		}
	}
	if s.stage, s.bucketPattern = readingDay, matchBuckets(s.edges, buckets); len(s.edges) == 0 {
		s.stage = off
	}
}

func isAtLeast(a, b float64) bool { return a >= b*(1-1e-9) }

// edgeAbove returns the index of the lowest edge at or above a time, or -1.
func (s *Split) edgeAbove(seconds float64) int {
	best := -1
	for i, e := range s.edges {
		if isAtLeast(e.seconds, seconds) && (best < 0 || e.seconds < s.edges[best].seconds) {
			best = i
		}
	}
	return best
}
