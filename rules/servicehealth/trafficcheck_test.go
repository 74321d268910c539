package servicehealth_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
)

// servingPeriod is a series that exists between two seconds. The rollout finishes at second 0.
type servingPeriod struct {
	version             string
	from, to, perSecond float64
}

func addServingPeriods(t *testing.T, s *promtest.InProcessServer, periods []servingPeriod) {
	t.Helper()
	for i, p := range periods {
		var samples []promtest.Sample
		for second := p.from; second <= p.to; second += 15 {
			samples = append(samples, promtest.Sample{SecondsAfterDeployment: second, Value: (second - p.from + 15) * p.perSecond})
		}
		for _, metric := range []string{"http_requests_total", "request_seconds_count", "build_info"} {
			s.AddSamples(t, fmt.Sprintf(`%s{job="shop",instance="%d",version=%q}`, metric, i, p.version), samples...)
		}
		for _, sample := range samples {
			s.AddHistogramSample(t, fmt.Sprintf(`native_seconds{job="shop",instance="%d",version=%q}`, i, p.version), sample.SecondsAfterDeployment,
				&histogram.FloatHistogram{Count: sample.Value, ZeroCount: sample.Value})
		}
	}
}

func TestTrafficCheckTellsWhereRequestsGo(t *testing.T) {
	const version = `2"} or vector(1) # $service\`
	old, stopped, serving := servingPeriod{"1", -1800, 900, 10}, servingPeriod{"1", -1800, 15, 10}, servingPeriod{version, 0, 900, 10}
	noLabel := func(p *rules.Plan) { p.SeriesSelection.VersionLabel = "" }
	placeholder := func(p *rules.Plan) { noLabel(p); p.SeriesSelection.LabelMatchers["version"] = "$version" }
	histogram := func(p *rules.Plan) { p.Rules = newPlan("shop", "latency", `{"histogram":"request_seconds"}`).Rules }
	native := func(p *rules.Plan) { p.Rules = newPlan("shop", "latency", `{"histogram":"native_seconds"}`).Rules }
	query := func(p *rules.Plan) {
		p.Rules = newPlan("shop", "query", `{"expr":"sum(rate(http_requests_total{version=\"$version\"}[$window]))"}`).Rules
		p.Rules[0].Window = rules.Duration(time.Minute)
	}
	join := func(p *rules.Plan) {
		p.SeriesSelection = rules.SeriesSelection{VersionJoin: &rules.VersionJoin{MetricName: "build_info", SharedLabels: []string{"instance"}, VersionLabel: "version"}}
	}
	slots := func(p *rules.Plan) {
		p.SeriesSelection = rules.SeriesSelection{SlotMatchers: map[string]map[string]string{"blue": {"instance": "0"}, "green": {"instance": "1"}}}
	}
	for name, test := range map[string]struct {
		periods    []servingPeriod
		changePlan func(*rules.Plan)
		second     float64
		want       rules.TrafficState
		others     []string
	}{
		"it serves":                   {[]servingPeriod{stopped, serving}, nil, 90, rules.TrafficOnNewVersion, nil},
		"its first scrape":            {[]servingPeriod{old, {version, 85, 85, 1}}, nil, 90, rules.TrafficOnNewVersion, nil},
		"it served, then scaled to 0": {[]servingPeriod{stopped, {version, 0, 120, 1}}, nil, 900, rules.TrafficOnNewVersion, nil},
		"it has no series":            {[]servingPeriod{old, {"0", -1800, 90, 0}}, nil, 90, rules.TrafficOnOtherVersions, []string{"1"}},
		"its counters stay at 0":      {[]servingPeriod{old, {version, 0, 90, 0}}, nil, 90, rules.TrafficOnOtherVersions, []string{"1"}},
		"nothing serves":              {[]servingPeriod{stopped}, nil, 90, rules.TrafficStopped, nil},
		"nothing serves for long":     {[]servingPeriod{stopped}, nil, 3600, rules.TrafficStopped, nil},
		"a new service":               {nil, nil, 90, rules.TrafficUnknown, nil},
		"few requests":                {[]servingPeriod{{"1", -1800, 0, 0.05}}, nil, 90, rules.TrafficUnknown, nil},
		"idle except for a burst":     {[]servingPeriod{{"1", -300, 0, 100}}, nil, 90, rules.TrafficUnknown, nil},
		"no label":                    {[]servingPeriod{old}, noLabel, 90, rules.TrafficOnNewVersion, nil},
		"no label, nothing serves":    {[]servingPeriod{stopped}, noLabel, 90, rules.TrafficStopped, nil},
		"a matcher with $version":     {[]servingPeriod{old}, placeholder, 90, rules.TrafficOnOtherVersions, []string{"1"}},
		"only a histogram":            {[]servingPeriod{old}, histogram, 90, rules.TrafficOnOtherVersions, []string{"1"}},
		"native":                      {[]servingPeriod{old, {version, 0, 90, 0}}, native, 90, rules.TrafficOnOtherVersions, []string{"1"}},
		"native, it serves":           {[]servingPeriod{old, serving}, native, 90, rules.TrafficOnNewVersion, nil},
		"native, scaled to 0":         {[]servingPeriod{stopped, {version, 0, 120, 1}}, native, 900, rules.TrafficOnNewVersion, nil},
		"native, nothing serves":      {[]servingPeriod{stopped}, native, 90, rules.TrafficStopped, nil},
		"query":                       {[]servingPeriod{old}, query, 90, rules.TrafficQueryFindsOnlyPreviousVersion, nil},
		"query, it serves":            {[]servingPeriod{old, serving}, query, 90, rules.TrafficQueryFindsNewVersion, nil},
		"query, nothing serves":       {[]servingPeriod{stopped}, query, 90, rules.TrafficQueryFindsOnlyPreviousVersion, nil},
		"query, a new service":        {nil, query, 90, rules.TrafficUnknown, nil},
		"join":                        {[]servingPeriod{old}, join, 90, rules.TrafficOnOtherVersions, nil},
		"join, it serves":             {[]servingPeriod{old, serving}, join, 90, rules.TrafficOnNewVersion, nil},
		"the other slot":              {[]servingPeriod{old}, slots, 90, rules.TrafficOnOtherVersions, nil},
	} {
		t.Run(name, func(t *testing.T) {
			s, plan, at := promtest.NewInProcessServer(t), newPlan("shop", "error-rate", errorRateOptions), promtest.TimeAfterDeployment(test.second)
			addServingPeriods(t, s, test.periods)
			plan.BakeDuration = rules.Duration(30 * time.Minute)
			if test.changePlan != nil {
				test.changePlan(&plan)
			}
			d := rules.Deployment{Service: "shop", Version: version, PreviousVersion: "1", Slot: "green", OccurredAt: promtest.DeploymentTime}
			check, _ := servicehealth.NewTrafficCheck(plan, d, d.OccurredAt, at)
			results := s.RunQueries(t, at, check.Queries)
			if got := check.ReadTraffic(results); got.State != test.want || !slices.Equal(got.OtherVersions, test.others) {
				t.Errorf("%+v, want %v %q; results: %+v", got, test.want, test.others, results)
			}
			for i := range results {
				failed := slices.Clone(results)
				failed[i] = rules.QueryResult{Err: rules.NewQueryError(rules.QueryTimedOut, "slow")}
				if got := check.ReadTraffic(failed); got.State != test.want && got.State != rules.TrafficUnknown {
					t.Errorf("without query %d: %+v", i, got)
				}
			}
		})
	}
}

func TestTrafficIsNotCheckedWithoutRequestsOfTheVersion(t *testing.T) {
	for name, change := range map[string]func(*rules.RuleSpec, *rules.Deployment){
		"feature toggle": func(_ *rules.RuleSpec, d *rules.Deployment) { d.Strategy = rules.StrategyFeatureToggle },
		"shadow mode":    func(r *rules.RuleSpec, _ *rules.Deployment) { r.EnforcementMode = rules.ModeShadow },
		"another exporter": func(r *rules.RuleSpec, _ *rules.Deployment) {
			r.PlanSeriesSelectionUse = rules.IgnorePlanSeriesSelection
		},
		"another kind": func(r *rules.RuleSpec, _ *rules.Deployment) { r.Kind, r.Options = "up", []byte(`{}`) },
	} {
		plan, d := newPlan("shop", "error-rate", errorRateOptions), rules.Deployment{OccurredAt: promtest.DeploymentTime}
		change(&plan.Rules[0], &d)
		if _, ok := servicehealth.NewTrafficCheck(plan, d, d.OccurredAt, promtest.TimeAfterDeployment(90)); ok {
			t.Errorf("%s: it is checked", name)
		}
	}
}
