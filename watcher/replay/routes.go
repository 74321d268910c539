package replay

import (
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

const routeLabel = "route"

func (r ServiceRecording) hasRoutes() bool {
	return len(r.RouteDurations) > 0 || slices.ContainsFunc(r.Measures, func(m RecordedMeasure) bool { return len(m.Routes) > 0 })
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
