package errorrate_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/errorrate"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
)

// queryInstanceEventCounts returns the counts two minutes after the deployment.
func queryInstanceEventCounts(t *testing.T, server *promtest.InProcessServer, rule rules.Rule, d rules.Deployment) (rules.InstanceEventCountsByVersion, bool) {
	t.Helper()
	spatial := instanceLocatorOf(rule, d)
	queries := spatial.InstanceEventCountQueries(d, rules.Duration(2*time.Minute))
	if len(queries) == 0 {
		return rules.InstanceEventCountsByVersion{}, false
	}
	got, err := spatial.ReadInstanceEventCounts(server.RunQueries(t, promtest.TimeAfterDeployment(120), queries))
	if err != nil {
		t.Fatal(err)
	}
	return got, true
}

// instanceLocatorOf returns the evidence of a comparison, or the rule for a plain limit.
func instanceLocatorOf(rule rules.Rule, d rules.Deployment) rules.AffectedInstanceLocator {
	if spatial, is := rule.(rules.AffectedInstanceLocator); is {
		return spatial
	}
	return rule.NewEvidence(d).(rules.AffectedInstanceLocator)
}

func formatInstanceEventCounts(s rules.InstanceEventCountsByVersion) string {
	var parts []string
	for _, i := range s.NewVersion {
		parts = append(parts, fmt.Sprintf("new %s %v/%v", i.Name, i.BadEvents, i.TotalEvents))
	}
	for _, i := range s.OtherVersions {
		parts = append(parts, fmt.Sprintf("rest %s %v/%v", i.Name, i.BadEvents, i.TotalEvents))
	}
	return strings.Join(parts, ", ")
}

// addExistingInstance stores two minutes of an instance whose counters are 1000 at the deployment.
func addExistingInstance(t *testing.T, server *promtest.InProcessServer, labels string, good, bad float64) {
	t.Helper()
	for code, count := range map[string]float64{"200": good, "500": bad} {
		series := fmt.Sprintf(`http_requests_total{%s,code=%q}`, labels, code)
		server.AddSamples(t, series, promtest.Sample{SecondsAfterDeployment: -10, Value: 1000}, promtest.Sample{SecondsAfterDeployment: 50, Value: 1000 + count/2}, promtest.Sample{SecondsAfterDeployment: 110, Value: 1000 + count})
	}
}

// addNewInstance stores an instance whose counters begin with the deployment.
func addNewInstance(t *testing.T, server *promtest.InProcessServer, labels string, good, bad float64) {
	t.Helper()
	for code, count := range map[string]float64{"200": good, "500": bad} {
		if count > 0 {
			server.AddSamples(t, fmt.Sprintf(`http_requests_total{%s,code=%q}`, labels, code), promtest.Sample{SecondsAfterDeployment: 50, Value: count / 2}, promtest.Sample{SecondsAfterDeployment: 110, Value: count})
		}
	}
}

func TestInstanceCounts(t *testing.T) {
	d := rules.Deployment{Service: "checkout", Version: "2", PreviousVersion: "1", Slot: "green", OccurredAt: promtest.DeploymentTime}
	for name, test := range map[string]struct {
		selected rules.SeriesSelection
		change   func(*errorrate.Options, *rules.Deployment)
		fill     func(*testing.T, *promtest.InProcessServer)
		want     string // empty: unknown
	}{
		"by label": {
			selected: rules.SeriesSelection{VersionLabel: "v"},
			fill: func(t *testing.T, s *promtest.InProcessServer) {
				addNewInstance(t, s, `instance="a",v="2"`, 90, 10)
				addNewInstance(t, s, `instance="b",v="2"`, 80, 20)
				addExistingInstance(t, s, `instance="c",v="1"`, 200, 4)
				addExistingInstance(t, s, `instance="d",v="0"`, 100, 0)
			},
			want: "new a 10/100, new b 20/100, rest c 4/204, rest d 0/100",
		},
		"an instance that ended": {
			selected: rules.SeriesSelection{VersionLabel: "v"},
			fill: func(t *testing.T, s *promtest.InProcessServer) {
				addNewInstance(t, s, `instance="a",v="2"`, 90, 10)
				s.AddSamples(t, `http_requests_total{instance="a",v="1",code="200"}`, promtest.Sample{SecondsAfterDeployment: -10, Value: 1000}, promtest.Sample{SecondsAfterDeployment: 5, Value: promtest.StaleMarker})
			},
			want: "new a 10/100, rest a 0/0",
		},
		"by join": {
			selected: rules.SeriesSelection{VersionJoin: &rules.VersionJoin{MetricName: "target_info", SharedLabels: []string{"instance"}, VersionLabel: "v"}},
			fill: func(t *testing.T, s *promtest.InProcessServer) {
				for instance, version := range map[string]string{"a": "2", "c": "1"} {
					s.AddSamples(t, fmt.Sprintf(`target_info{instance=%q,v=%q}`, instance, version), promtest.Sample{SecondsAfterDeployment: 50, Value: 1}, promtest.Sample{SecondsAfterDeployment: 110, Value: 1})
				}
				addNewInstance(t, s, `instance="a"`, 90, 10)
				addExistingInstance(t, s, `instance="c"`, 200, 4)
			},
			want: "new a 10/100, rest c 4/204",
		},
		"by slot": {
			selected: rules.SeriesSelection{SlotMatchers: map[string]map[string]string{"blue": {"slot": "b"}, "green": {"slot": "g"}}},
			fill: func(t *testing.T, s *promtest.InProcessServer) {
				addExistingInstance(t, s, `instance="a",slot="g"`, 90, 10)
				addExistingInstance(t, s, `instance="c",slot="b"`, 200, 4)
			},
			want: "new a 10/100, rest c 4/204",
		},
		"the selector has the slot": {
			selected: rules.SeriesSelection{SlotMatchers: map[string]map[string]string{"blue": {"slot": "b"}, "green": {"slot": "g"}}},
			change:   func(o *errorrate.Options, _ *rules.Deployment) { o.RequestsSelector = `http_requests_total{slot="g"}` },
		},
		"the event names no slot": {
			selected: rules.SeriesSelection{SlotMatchers: map[string]map[string]string{"blue": {"slot": "b"}, "green": {"slot": "g"}}},
			change:   func(_ *errorrate.Options, d *rules.Deployment) { d.Slot = "" },
		},
		"versions can't be told apart": {},
		"the selector has the version": {
			selected: rules.SeriesSelection{VersionLabel: "v"},
			change: func(o *errorrate.Options, _ *rules.Deployment) {
				o.ErrorsSelector = `http_requests_total{v="$version",code=~"5.."}`
			},
		},
		"a feature toggle": {
			selected: rules.SeriesSelection{VersionLabel: "v"},
			change:   func(_ *errorrate.Options, d *rules.Deployment) { d.Strategy = rules.StrategyFeatureToggle },
		},
	} {
		t.Run(name, func(t *testing.T) {
			server, setting, o, d := promtest.NewInProcessServer(t), promtest.NewRuleSettings("5xx"), newOptions(), d
			setting.SeriesSelection = test.selected
			if test.change != nil {
				test.change(o, &d)
			}
			if test.fill != nil {
				test.fill(t, server)
			}
			for _, judge := range []string{"", "threshold"} {
				setting.EvaluationMethod = judge
				if _, is := promtest.BuildRule(t, o, setting).(rules.AffectedInstanceLocator); !is && judge == "threshold" {
					t.Error("the rule of a plain limit locates no instances")
				}
				got, known := queryInstanceEventCounts(t, server, promtest.BuildRule(t, o, setting), d)
				if known != (test.want != "") || formatInstanceEventCounts(got) != test.want {
					t.Errorf("judge %q: got %q, want %q", judge, formatInstanceEventCounts(got), test.want)
				}
			}
		})
	}
}

func TestFailedInstanceQueriesAreErrors(t *testing.T) {
	setting := promtest.NewRuleSettings("5xx")
	setting.SeriesSelection.VersionLabel = "v"
	rule := instanceLocatorOf(promtest.BuildRule(t, newOptions(), setting), rules.Deployment{Version: "2"})
	for name, got := range map[string][]rules.QueryResult{
		"an error": {{}, {}, {}, {Err: rules.NewQueryError(rules.QueryTimedOut, "slow")}},
		"too few":  {{}, {}},
		"NaN":      {{}, {Samples: []rules.Sample{{Value: promtest.StaleMarker}}}, {}, {}},
	} {
		t.Run(name, func(t *testing.T) {
			if space, err := rule.ReadInstanceEventCounts(got); err == nil {
				t.Errorf("got %v", space)
			}
		})
	}
}
