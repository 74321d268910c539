package blackbox

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

func TestTargetIsNamedWithoutSecrets(t *testing.T) {
	for want, labels := range map[string]map[string]string{
		`"https://shop.example.com/up"`: {"instance": "https://ana:secret@shop.example.com/up?token=secret"},
		`"https://example.com/@shop"`:   {"instance": "https://example.com/@shop", "target": "shop"},
		`"db:5432"`:                     {"instance": "prober:9115", "target": "db:5432"},
		`"a\nb"`:                        {"instance": "a\nb"},
	} {
		if got := nameTarget(labels); got != want {
			t.Errorf("%v is named %s, want %s", labels, got, want)
		}
	}
}

func TestSelectorMustNameProbesOfOneService(t *testing.T) {
	for selector, want := range map[string]string{
		"https://shop.example.com/": "probes:",
		`up{job="shop"}`:            "must select the metric probe_success",
		"probe_success":             "all services",
		`probe_success{job=~".*"}`:  "all services",
	} {
		if _, err := (&Options{Probes: selector}).BuildRule(rules.RuleSettings{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", selector, err, want)
		}
	}
}

// world says what each probe finds at an age of the deployment. A missing entry is no result.
type world func(age time.Duration) (successes map[string]bool)

// allowsRollback reports whether the rule, by itself or as a second signal, ever does so for the service "own".
func allowsRollback(t *testing.T, every time.Duration, w world) bool {
	t.Helper()
	const step = 15 * time.Second
	d := rules.Deployment{Service: "own", OccurredAt: time.Unix(1_800_000_000, 0)}
	built, err := (&Options{Probes: `probe_success{instance="$service"}`}).BuildRule(rules.RuleSettings{EvaluationInterval: rules.Duration(step)})
	if err != nil {
		t.Fatal(err)
	}
	e := built.(*rule).newEvidence(d)
	for age := -recentPast; age < 20*time.Minute; age += step {
		ranAt := d.OccurredAt.Add(age).Truncate(every)
		got := make([]rules.QueryResult, queryLastSuccesses+1)
		for name, isWell := range w(ranAt.Sub(d.OccurredAt)) {
			add := func(query int, value float64) {
				got[query].Samples = append(got[query].Samples, rules.Sample{Labels: map[string]string{"instance": name}, Value: value})
			}
			success := 0.0
			if isWell {
				success = 1
				add(queryLastSuccesses, float64(ranAt.Unix()))
			} else {
				add(queryAllFailing, 0)
			}
			if name == d.Service {
				add(querySuccess, success)
				add(queryTime, float64(ranAt.Unix()))
			}
		}
		if age <= 0 {
			e.learnRuns(d.OccurredAt.Add(age), step, got)
			continue
		}
		result := e.AddQueryResultsAndEvaluate(d.OccurredAt.Add(age), got)
		isSure := result.Verdict == rules.VerdictBreached && result.MaxPower == rules.PowerAuto
		if isSure || e.Confirm() != "" {
			return true
		}
	}
	return false
}

func TestOnlyTheVersionsOwnFailureAllowsRollback(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		every := []time.Duration{5 * time.Second, 15 * time.Second, 30 * time.Second, time.Minute}[random.IntN(4)]
		onset := time.Duration(random.IntN(600)-300) * time.Second
		briefly := time.Duration(random.IntN(55)) * time.Second
		harmless := map[string]world{
			"the prober fails": func(age time.Duration) map[string]bool {
				return map[string]bool{"own": age < onset, "other": age < onset}
			},
			"a shared proxy fails": func(age time.Duration) map[string]bool {
				return map[string]bool{"own": age < onset, "behind it": age < onset+briefly, "other": true}
			},
			"its results stop": func(age time.Duration) map[string]bool {
				if age > briefly {
					return map[string]bool{"other": true}
				}
				return map[string]bool{"own": age <= 0, "other": true}
			},
			"the cutover has a gap": func(age time.Duration) map[string]bool {
				return map[string]bool{"own": age < 0 || age > briefly, "other": true}
			},
		}
		for name, w := range harmless {
			if allowsRollback(t, every, w) {
				t.Errorf("seed %d: %s, and that allows a rollback", seed, name)
			}
		}
		if !allowsRollback(t, every, func(age time.Duration) map[string]bool { return map[string]bool{"own": age < briefly, "other": true} }) {
			t.Errorf("seed %d: the version breaks its probe, and that allows no rollback", seed)
		}
	}
}
