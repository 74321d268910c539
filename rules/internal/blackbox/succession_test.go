package blackbox

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// prober runs a probe of one address from one age of the deployment until another.
type prober struct {
	pod         string
	from, until time.Duration
	failsFrom   time.Duration
}

func judgeProbers(t *testing.T, probers []prober) (last rules.Evaluation) {
	t.Helper()
	const step = 15 * time.Second
	d := rules.Deployment{OccurredAt: time.Unix(1_800_000_000, 0)}
	built, err := (&Options{Probes: `probe_success{instance="shop"}`}).BuildRule(rules.RuleSettings{EvaluationInterval: rules.Duration(step)})
	if err != nil {
		t.Fatal(err)
	}
	e := built.(*rule).newEvidence(d)
	for age := -recentPast; age < 30*time.Minute; age += step {
		at := d.OccurredAt.Add(age)
		got := make([]rules.QueryResult, queryLastSuccesses+1)
		got[queryLastSuccesses].Samples = []rules.Sample{{Labels: map[string]string{"instance": "cart"}, Value: float64(at.Unix())}}
		for _, p := range probers {
			if age < p.from || age >= p.until {
				continue
			}
			success := rules.Sample{Labels: map[string]string{"instance": "shop", "pod": p.pod}}
			if age < p.failsFrom {
				success.Value = 1
			}
			got[querySuccess].Samples = append(got[querySuccess].Samples, success)
			got[queryTime].Samples = append(got[queryTime].Samples, rules.Sample{Labels: success.Labels, Value: float64(at.Unix())})
		}
		if age <= 0 {
			e.learnRuns(at, step, got)
		} else {
			last = e.AddQueryResultsAndEvaluate(at, got)
		}
	}
	return last
}

func TestProbeGoesOnWhenItsProberIsReplaced(t *testing.T) {
	const always, never, m = -time.Hour, time.Hour, time.Minute
	for name, c := range map[string]struct {
		probers []prober
		want    rules.Verdict
	}{
		"after a gap":                {[]prober{{"a", always, 10 * m, never}, {"b", 12 * m, never, never}}, rules.VerdictHealthy},
		"after an overlap":           {[]prober{{"a", always, 10 * m, never}, {"b", 9 * m, never, never}}, rules.VerdictHealthy},
		"twice":                      {[]prober{{"a", always, m, never}, {"b", m, 20 * m, never}, {"c", 20 * m, never, never}}, rules.VerdictHealthy},
		"while it fails":             {[]prober{{"a", always, m, 1}, {"b", m, never, 1}}, rules.VerdictBreached},
		"just before the deployment": {[]prober{{"a", always, -m, never}, {"b", -m, never, 1}}, rules.VerdictBreached},
		"not at all":                 {[]prober{{"a", always, 10 * m, never}}, rules.VerdictNoData},
		"its twin replaces nothing":  {[]prober{{"a", always, 10 * m, never}, {"b", always, never, never}}, rules.VerdictNoData},
	} {
		if e := judgeProbers(t, c.probers); e.Verdict != c.want || e.MaxPower != rules.PowerAuto {
			t.Errorf("%s: %s, at most %s: %s %s", name, e.Verdict, e.MaxPower, e.Reason, e.MaxPowerReason)
		}
	}
}
