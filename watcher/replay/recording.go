package replay

import (
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// RecordedMeasure counts one kind of bad events. One rule evaluates it.
type RecordedMeasure struct {
	RuleName   string // also says what is counted: "errors"
	TimeSeries CountsSeries
	// Routes are optional. They add up to TimeSeries row by row, and need no row where they were idle.
	Routes map[string]CountsSeries
}

// ServiceRecording holds the counts and the known deployments of one service.
type ServiceRecording struct {
	Name             string
	Measures         []RecordedMeasure
	Durations        DurationSeries          // optional
	RouteDurations   map[string]CountsSeries // Durations, divided like the Routes of a measure
	KnownDeployments []DeploymentToReplay    // in any order
	// UnhealthyPeriods are left out of baselines and of good deployments.
	UnhealthyPeriods []rules.TimeRange
	// KnowsAllGoodDeployments says that KnownDeployments contains all good deployments. Otherwise,
	// KnownOrMadeUpGoodDeployments adds made-up ones.
	KnowsAllGoodDeployments bool
}

// DeploymentToReplay is a time at which a replay assumes a deployment.
type DeploymentToReplay struct {
	Name       string
	DeployedAt time.Time
	IsBad      bool // the service was unhealthy from then on
}

// LongestRowDuration returns the longest row duration of the measures.
func (r ServiceRecording) LongestRowDuration() time.Duration {
	longest := r.Durations.UsualRowDuration
	for _, m := range r.Measures {
		longest = max(longest, m.TimeSeries.UsualRowDuration)
	}
	return longest
}

// TimeRange returns the start of the first row and the end of the last one.
func (r ServiceRecording) TimeRange() (from, to time.Time) {
	from, to = CountsSeries(r.Durations).TimeRange()
	for _, m := range r.Measures {
		first, last := m.TimeSeries.TimeRange()
		if first.IsZero() {
			continue
		}
		if from.IsZero() || first.Before(from) {
			from = first
		}
		if last.After(to) {
			to = last
		}
	}
	return from, to
}

// KnownOrMadeUpGoodDeployments returns the named good deployments or, if not all are named, made-up ones at the given
// interval. Each has the history before it and no unhealthy period within its bake.
func (r ServiceRecording) KnownOrMadeUpGoodDeployments(every, history, bake time.Duration) []DeploymentToReplay {
	var named []DeploymentToReplay
	for _, d := range r.KnownDeployments {
		if !d.IsBad {
			named = append(named, d)
		}
	}
	if r.KnowsAllGoodDeployments || every <= 0 {
		return named
	}
	var good []DeploymentToReplay
	from, to := r.TimeRange()
	for at := from.Add(history); !at.Add(bake).After(to); at = at.Add(every) {
		if !r.overlapsUnhealthyPeriod(at, at.Add(bake)) && r.hasAnyCountsBetween(at, at.Add(bake)) {
			good = append(good, DeploymentToReplay{Name: at.UTC().Format(time.RFC3339), DeployedAt: at})
		}
	}
	return good
}

// BadDeployments returns the deployments that are known to be bad.
func (r ServiceRecording) BadDeployments() []DeploymentToReplay {
	var bad []DeploymentToReplay
	for _, d := range r.KnownDeployments {
		if d.IsBad {
			bad = append(bad, d)
		}
	}
	return bad
}

func (r ServiceRecording) overlapsUnhealthyPeriod(from, to time.Time) bool {
	for _, span := range r.UnhealthyPeriods {
		if span.From.Before(to) && span.To.After(from) {
			return true
		}
	}
	return false
}

func (r ServiceRecording) hasAnyCountsBetween(from, to time.Time) bool {
	for _, m := range r.Measures {
		rows := m.TimeSeries.Rows
		if i := m.TimeSeries.indexOfFirstRowEndingAfter(from); i < len(rows) && rows[i].From.Before(to) {
			return true
		}
	}
	return r.Durations.between(from, to).HasSeries
}

func (r ServiceRecording) withShorterRows(step time.Duration) ServiceRecording {
	measures := make([]RecordedMeasure, len(r.Measures))
	for i, m := range r.Measures {
		measures[i] = m.withShorterRows(step, r.UnhealthyPeriods)
	}
	r.Measures = measures
	return r
}
