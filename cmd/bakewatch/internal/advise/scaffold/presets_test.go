package scaffold_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/scaffold"
	"github.com/bakewatch/bakewatch/cmd/internal/fleet"
	"github.com/bakewatch/bakewatch/rules"
)

func (f *initFixture) addFleet(duration time.Duration) {
	services, err := fleet.New(fleet.Config{End: testNow, Duration: duration, HasAllPresets: true})
	f.must(err)
	appender, parsed := f.store.Appender(f.t.Context()), map[string]labels.Labels{}
	services.GenerateSamples(func(s fleet.Sample) {
		if _, isKnown := parsed[s.Series]; !isKnown {
			parsed[s.Series] = f.parseSeries(s.Series)
		}
		_, err := appender.Append(0, parsed[s.Series], s.Time.UnixMilli(), s.Value)
		f.must(err)
	})
	f.must(appender.Commit())
}

// The generated services fail 0.1% to 0.4% of requests. Over 10% take longer than 100ms, and hardly any longer than 1s.
func TestEveryPresetIsRecognizedAndGivesVerdicts(t *testing.T) {
	f := newInitFixture(t)
	f.addFleet(70 * time.Minute)
	results := f.runInit()
	if plans := f.loadPlans(); len(plans) < 30 || len(plans) != len(results) {
		t.Fatalf("%d plans:\n%s", len(plans), formatResults(results))
	}
	if !testing.Short() {
		f.checkLive()
	}
	const limits = "[[rule]]\nkind = %[1]q\nname = 'kept %[1]s'\njudge = 'threshold'\nmax = %[2]q\n[[rule]]\nkind = %[1]q\nname = 'broken %[1]s'\njudge = 'threshold'\nmin_requests = 20\nmax = %[3]q\n"
	for _, preset := range f.loadDaemonFile().PresetsWithErrorRate(testCatalog) {
		if preset.Name == "envoy-gateway" { // its plans list their rules, so it has a test of its own
			continue
		}
		i := slices.IndexFunc(results, func(r scaffold.Result) bool {
			return strings.HasPrefix(r.Details[0], preset.Name+",") && !strings.Contains(r.Details[0], " 0.") && !strings.Contains(f.readFile("plans/"+r.Service+".toml"), "\n[[rule]]")
		})
		if i < 0 {
			t.Errorf("no busy service of fleet.toml fits the preset %s as it is", preset.Name)
			continue
		}
		if strings.Contains(results[i].Details[0], "no versions") != (preset.IsShared && preset.SeriesSelection.VersionLabel == "") {
			t.Errorf("%+v", results[i])
		}
		file := "plans/" + results[i].Service + ".toml"
		text := f.readFile(file) + "window = '1h'\nbake = '2h'\nwarm_up = '0s'\n" + fmt.Sprintf(limits, "error-rate", "2%", "0.01%")
		if preset.HistogramSelector != "" {
			text += fmt.Sprintf(limits, "latency", "1s", "100ms")
		}
		f.writeFile(file, text)
	}
	for _, plan := range f.loadPlans() {
		plan.Rules = slices.DeleteFunc(slices.Clone(plan.Rules), func(r rules.RuleSpec) bool { return r.Name == r.Kind || r.Origin != "" }) // all but the limits
		if len(plan.Rules) == 0 {
			continue
		}
		plan.EvaluationInterval = rules.Duration(time.Hour)
		for i, got := range f.evaluateRules(plan, "1.0.0", 1) {
			if want := []rules.Verdict{rules.VerdictHealthy, rules.VerdictBreached}[i%2]; got.Verdict != want {
				t.Errorf("%s, %s: %s, want %s. %s", plan.Service, plan.Rules[i].Name, got.Verdict, want, got.Reason)
			}
		}
	}
}
