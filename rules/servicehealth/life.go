package servicehealth

import (
	"encoding/json"
	"fmt"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/instances"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// withInstances measures how many instances are in trouble, of those that were up before. So a rollout of new ones is none.
func (m measure) withInstances(s serviceSeries, spec rules.RuleSpec) (measure, error) {
	var options instances.Options
	if err := json.Unmarshal(spec.Options, &options); err != nil {
		return measure{}, err
	}
	selector, err := promql.ParseSelector(options.Targets + options.Healthy) // only one is set
	if err != nil {
		return measure{}, err
	}
	overTime := func(function string, of *promql.Selector, window, ago rules.Duration) string {
		arm := promql.WholeServiceArm(s.serviceAndEnvironment)
		arm.TimeOffset = ago
		return s.scope.SeriesOfArm(of, arm).OverTimeExpr(function, window)
	}
	bind := func(template string) string {
		bound, _ := s.bind(template) // checked below
		return bound
	}
	m.countsInstances = true
	m.requestsExpr = func(window, ago rules.Duration) string {
		return bind(fmt.Sprintf("count(%s > 0)", overTime("max_over_time", selector, 4*window, ago)))
	}
	m.sumExpr = func(window, ago rules.Duration) string {
		return bind(fmt.Sprintf("count(%s < 0.5 and %s > 0 or %s >= 2)", overTime("avg_over_time", selector, window, ago), overTime("max_over_time", selector, 4*window, ago),
			overTime("changes", selector.WithMetricName("process_start_time_seconds"), window, ago)))
	}
	return m, promql.CheckBindable(overTime("changes", selector, spec.Window, 0), s.scope.PlaceholderValues(s.serviceAndEnvironment))
}

// LostMostInstances reports whether half of the service's instances, or more, went down or keep restarting.
func (c HealthChange) LostMostInstances() bool {
	return c.countsInstances && c.GotWorse(0) && c.current.mean() >= 0.5
}

// LostTraffic reports whether the service was busy before the trouble, and whether it has lost most of those requests.
func (c HealthChange) LostTraffic() (wasBusy, hasLost bool) {
	expected := c.before.requests * c.windowRatio
	wasBusy = !c.countsInstances && expected >= minRequests
	return wasBusy, wasBusy && c.current.requests < expected/3
}
