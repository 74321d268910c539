package replay

import (
	"hash/crc32"
	"maps"
	"regexp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const routeLabel = "route"

func (r ServiceRecording) hasRoutes() bool {
	return len(r.RouteDurations) > 0 || slices.ContainsFunc(r.Measures, func(m RecordedMeasure) bool { return len(m.Routes) > 0 })
}

// newRouteSource makes a measure look like two counters.
func newRouteSource(measure string) *compare.RouteSource {
	total, err := promql.ParseSelector(`recorded_total{measure="` + measure + `"}`)
	if err != nil {
		return nil
	}
	source := &compare.RouteSource{Requests: total, SumFailed: func(scope promql.SeriesScope, arm promql.ComparisonArm, step rules.Duration) promql.Expr {
		return scope.SeriesOfArm(total.WithMetricName("recorded_bad"), arm).SummedIncrease(step)
	}}
	if measure != "errors" {
		source.CountsAs = measure
	}
	return source
}

// routesQueryPattern finds which of these counters a query reads, and over which time.
var routesQueryPattern = regexp.MustCompile(`^topk\(.*?recorded_(total|bad)\{measure="([^"]+)"(?:.*? offset |.*?\[)(\w+)`)

// newRoutesAnswerer returns nil for other queries than those of newRouteSource.
func (r ServiceRecording) newRoutesAnswerer(q rules.Query) func(at time.Time) rules.QueryResult {
	var window rules.Duration
	match := routesQueryPattern.FindStringSubmatch(q.PromQLTemplate)
	i := slices.IndexFunc(r.Measures, func(m RecordedMeasure) bool { return match != nil && m.RuleName == match[2] })
	if i < 0 || window.UnmarshalText([]byte(match[3])) != nil {
		return nil
	}
	return answerByRoute(r.Measures[i].Routes, func(s CountsSeries, at time.Time) (float64, bool) {
		counts := s.sumBetween(at.Add(-time.Duration(window)), at)
		if match[1] == "bad" {
			return counts.Bad, counts.Bad > 0
		}
		return counts.Total, counts.Total > 0
	})
}

func answerByRoute(routes map[string]CountsSeries, read func(CountsSeries, time.Time) (float64, bool)) func(at time.Time) rules.QueryResult {
	var labels []map[string]string
	for _, name := range slices.Sorted(maps.Keys(routes)) {
		labels = append(labels, map[string]string{routeLabel: name})
	}
	return func(at time.Time) (result rules.QueryResult) {
		for _, l := range labels {
			if value, ok := read(routes[l[routeLabel]], at); ok {
				result.Samples = append(result.Samples, rules.Sample{Labels: l, Value: value})
			}
		}
		return result
	}
}

// sumBetween takes a gap for no requests.
func (s CountsSeries) sumBetween(from, to time.Time) (sum EventCounts) {
	for i := s.indexOfFirstRowEndingAfter(from); i < len(s.Rows) && s.Rows[i].From.Before(to); i++ {
		sum = sum.Plus(s.Rows[i].countsBefore(to)).Minus(s.Rows[i].countsBefore(from))
	}
	return sum
}

// withShorterRows keeps each row the sum of its routes.
func (m RecordedMeasure) withShorterRows(step time.Duration, unhealthy []rules.TimeRange) RecordedMeasure {
	if step >= m.TimeSeries.UsualRowDuration {
		return m
	}
	if m.TimeSeries = m.TimeSeries.SplitIntoShorterRows(step, unhealthy); len(m.Routes) == 0 {
		return m
	}
	m.Routes = maps.Clone(m.Routes)
	for name, s := range m.Routes { // with one seed, all routes would have their errors at the same moment
		m.Routes[name] = s.split(step, unhealthy, uint64(crc32.ChecksumIEEE([]byte(name))))
	}
	sum := m.TimeSeries.Rows
	for i := range sum {
		sum[i].EventCounts = EventCounts{}
	}
	for _, s := range m.Routes {
		for _, row := range s.Rows {
			if i := m.TimeSeries.indexOfFirstRowEndingAfter(row.From); i < len(sum) {
				sum[i].EventCounts = sum[i].Plus(row.EventCounts)
			}
		}
	}
	return m
}
