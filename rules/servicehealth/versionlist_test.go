package servicehealth_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
)

func TestOneQueryListsTheVersionsOfAllServices(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	add := func(series string, since, perSecond float64) {
		for at := since; at <= 120; at += 15 {
			server.AddSamples(t, series, promtest.Sample{SecondsAfterDeployment: at, Value: 1 + (at-since)*perSecond})
		}
	}
	add(`requests_total{job="a.b",v="1",instance="x"}`, 0, 9)
	add(`requests_total{job="a.b",v="2",instance="y"}`, 45, 1)
	add(`requests_total{job="aXb",v="7"}`, 0, 1)
	add(`requests_total{job="woke",v="1"}`, 60, 0)
	add(`requests_total{job="woke",v="2"}`, 75, 0)
	add(`seconds_count{job="joined",instance="x"}`, 0, 1)
	server.AddSamples(t, `target_info{job="joined",instance="x",v="1"}`, promtest.Sample{Value: 1})
	add(`target_info{job="joined",instance="x",v="2"}`, 60, 0)
	for i := range 40 {
		add(fmt.Sprintf(`requests_total{job="exploding",v="%d"}`, i), 105, 1)
	}
	services := [][2]string{
		{"a.b", "1 false 1 0.9, 2 true 1 0.1, "}, {"woke", "1 false 1 0.0, 2 false 1 0.0, "}, {"joined", "1 false 0 0.0, 2 true 1 1.0, "}, {"exploding", ""}, {"$version|.*", ""},
	}
	var sources []servicehealth.VersionSource
	for _, service := range services {
		plan := rules.Plan{
			Service: service[0], EvaluationInterval: rules.Duration(15 * time.Second), Rules: []rules.RuleSpec{{Options: []byte(`{"requests": "requests_total{path!~'/health$'}"}`)}},
			SeriesSelection: rules.SeriesSelection{LabelMatchers: map[string]string{"job": "$service"}, VersionLabel: "v"},
		}
		if s := &plan.SeriesSelection; plan.Service == "joined" {
			s.VersionLabel, s.VersionJoin = "", &rules.VersionJoin{MetricName: "target_info", SharedLabels: []string{"job", "instance"}, VersionLabel: "v"}
			plan.Rules[0].Options = []byte(`{"histogram": "seconds"}`)
		}
		source, _ := servicehealth.NewVersionSource(plan, "production")
		sources = append(sources, source)
	}
	list, at := servicehealth.NewVersionListQuery(sources, 2*time.Minute, 15*time.Second), promtest.TimeAfterDeployment(120)
	result := server.RunQueries(t, at, []rules.Query{list.Query})[0]
	for i, versions := range list.ReadVersions(result.Samples, at) {
		got := ""
		for _, v := range versions {
			got += fmt.Sprintf("%s %t %d %.1f, ", v.Label, v.IsNew, v.Instances, v.TrafficShare)
		}
		if got != services[i][1] {
			t.Errorf("%s: got %q, want %q (%v)", services[i][0], got, services[i][1], result.Err)
		}
	}
}
