package crash_test

import (
	"strings"
	"testing"

	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/crash"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

const historyStartSecond = -historyHours * 3600.0

func newOptions() *crash.Options { return &crash.Options{RestartsSelector: "restarts_total"} }

// addOldVersionPods adds three pods of version 1 that never restart and end after some seconds.
func addOldVersionPods(t *testing.T, server *promtest.InProcessServer, to float64) {
	t.Helper()
	addPods(t, server, "1", "abc", historyStartSecond, to, returnZeroRestarts)
}

func TestCrashLoopsAreBreaches(t *testing.T) {
	for name, test := range map[string]struct {
		fresh    string // the pods of version 2
		restarts func(int, float64) float64
		old      float64 // how many seconds the pods of version 1 run
		controls []rules.ControlGroupKind
		within   int // evaluations
		why      string
	}{
		"one new pod":                         {"x", newLoopingPodRestartsFunc(0), 1800, nil, 3, "Restarts: 240 per pod-hour (3 in 0.75 pod-minutes). 1, same minutes: 0 per pod-hour (0 in 2.25 pod-minutes). Usual: 0 per pod-hour."},
		"one new pod, baseline only":          {"x", newLoopingPodRestartsFunc(0), 0, []rules.ControlGroupKind{rules.ControlBeforeDeployment}, 3, "Usual: 0 per pod-hour."},
		"one of five new pods, baseline only": {"vwxyz", newLoopingPodRestartsFunc(2), 0, []rules.ControlGroupKind{rules.ControlBeforeDeployment}, 3, "Usual: 0 per pod-hour."},
		"all of three new pods":               {"xyz", func(_ int, s float64) float64 { return crashLoopRestartCountAtSecond(s) }, 1800, nil, 4, "1, same minutes: "},
		"one new pod, previous version only":  {"x", newLoopingPodRestartsFunc(0), 1800, []rules.ControlGroupKind{rules.ControlPreviousVersion}, 45, "1, same minutes: 0 per pod-hour (0 in 15 pod-minutes). Evidence"},
	} {
		t.Run(name, func(t *testing.T) {
			server := promtest.NewInProcessServer(t)
			addOldVersionPods(t, server, test.old)
			addPods(t, server, "2", test.fresh, 0, 900, test.restarts)
			evaluations := learnBaselineAndEvaluateRule(t, server, newOptions(), newComparisonSettings(test.controls...), 50)
			at := firstBreachedEvaluationNumber(evaluations)
			if at == 0 || at > test.within {
				t.Fatalf("breached at evaluation %d: %s", at, evaluations[max(at, 1)-1].Reason)
			}
			if got := evaluations[at-1]; !strings.Contains(got.Reason, test.why) {
				t.Errorf("got %s", got.Reason)
			}
		})
	}
}

func TestOneCrashIsNoBreach(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	addOldVersionPods(t, server, 900)
	addPods(t, server, "2", "xyz", 0, 900, func(pod int, second float64) float64 {
		if pod == 1 && second > 120 {
			return 1
		}
		return 0
	})
	evaluations := learnBaselineAndEvaluateRule(t, server, newOptions(), newComparisonSettings(), 50)
	if at := firstBreachedEvaluationNumber(evaluations); at > 0 {
		t.Errorf("breached at evaluation %d: %s", at, evaluations[at-1].Reason)
	}
	want := "Restarts: 4 per pod-hour (1 in 15 pod-minutes). 1, same minutes: 0 per pod-hour (0 in 15 pod-minutes). Usual: 0 per pod-hour. Evidence: "
	if got := evaluations[20].Reason; !strings.HasPrefix(got, want) {
		t.Errorf("got %s", got)
	}
}

// By then, a crash loop would have had four restarts: one every 5 minutes for each pod.
func TestPodsWithoutRestartsAreHealthyAfterAWhile(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	addOldVersionPods(t, server, 0)
	addPods(t, server, "2", "xyz", 0, 900, returnZeroRestarts)
	evaluations := learnBaselineAndEvaluateRule(t, server, newOptions(), newComparisonSettings(), 50)
	for number, want := range map[int]rules.Verdict{1: rules.VerdictLowTraffic, 20: rules.VerdictLowTraffic, 27: rules.VerdictHealthy, 49: rules.VerdictHealthy} {
		if got := evaluations[number-1]; got.Verdict != rules.VerdictInconclusive || got.BakeEndVerdictIfInconclusive != want {
			t.Errorf("evaluation %d: %v, at the end %v, want %v: %s", number, got.Verdict, got.BakeEndVerdictIfInconclusive, want, got.Reason)
		}
	}
	if got := evaluations[49]; got.Verdict != rules.VerdictHealthy || !got.IsProvenHealthy || !strings.Contains(got.Reason, "Proven to stay below 12 per pod-hour.") {
		t.Errorf("%v, %s", got.Verdict, got.Reason)
	}
}

func TestPodsWithoutHistoryAreNotHealthyAtOnce(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	addPods(t, server, "1", "abc", -600, 900, returnZeroRestarts)
	addPods(t, server, "2", "xyz", 0, 900, returnZeroRestarts)
	got := learnBaselineAndEvaluateRule(t, server, newOptions(), newComparisonSettings(), 20)[19]
	if got.Verdict != rules.VerdictInconclusive || got.BakeEndVerdictIfInconclusive != rules.VerdictLowTraffic {
		t.Errorf("%v, at the end %v: %s", got.Verdict, got.BakeEndVerdictIfInconclusive, got.Reason)
	}
}

func TestNoPodsAreNoData(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	addOldVersionPods(t, server, 900)
	for number, got := range learnBaselineAndEvaluateRule(t, server, newOptions(), newComparisonSettings(), 50) {
		if got.Verdict != rules.VerdictNoData || got.Reason != "There is no series of restarts." || got.BakeEndVerdictIfInconclusive == rules.VerdictHealthy {
			t.Fatalf("evaluation %d: %v, %s", number+1, got.Verdict, got.Reason)
		}
	}
}

func TestPodsThatComeBack(t *testing.T) {
	const gone, back = 300.0, 900.0
	server := promtest.NewInProcessServer(t)
	addOldVersionPods(t, server, 1800)
	addPods(t, server, "2", "xyz", 0, 1800, func(pod int, second float64) float64 {
		switch {
		case second > gone && second < gone+15:
			return promtest.StaleMarker
		case second > gone && second < back:
			return -1
		case second > 30 && pod == 0:
			return 2 // also after the gap
		}
		return 0
	})
	evaluations := learnBaselineAndEvaluateRule(t, server, newOptions(), newComparisonSettings(), 110)
	if at := firstBreachedEvaluationNumber(evaluations); at > 0 {
		t.Fatalf("breached at evaluation %d: %s", at, evaluations[at-1].Reason)
	}
	for number, want := range map[int]string{
		20: "Restarts: 8 per pod-hour (2 in 15 pod-minutes)",
		40: "There is no series of restarts.",
		70: "Restarts: 0 per pod-hour (0 in 7.5 pod-minutes)",
		90: "Restarts: 0 per pod-hour (0 in 15 pod-minutes)",
	} {
		if got := evaluations[number-1]; !strings.Contains(got.Reason, want) || (got.Verdict == rules.VerdictNoData) != (number == 40) {
			t.Errorf("evaluation %d: %v, %s", number, got.Verdict, got.Reason)
		}
	}
}

func TestACounterReset(t *testing.T) {
	for shows, want := range map[float64]float64{5: 5, 500: 45} { // at most one per pod-second
		server := promtest.NewInProcessServer(t)
		addOldVersionPods(t, server, 300)
		addPods(t, server, "2", "xyz", 0, 300, func(pod int, second float64) float64 {
			switch {
			case pod > 0:
				return 0
			case second < 120:
				return 900
			}
			return shows
		})
		evaluations := learnBaselineAndEvaluateRule(t, server, newOptions(), newComparisonSettings(), 20)
		if at := firstBreachedEvaluationNumber(evaluations); at > 0 {
			t.Errorf("breached at evaluation %d: %s", at, evaluations[at-1].Reason)
		}
		if last := evaluations[19]; last.BadEvents != want {
			t.Errorf("900, then %v: %v restarts, want %v", shows, last.BadEvents, want)
		}
	}
}

func TestThePreviousVersionHasNoData(t *testing.T) {
	for name, test := range map[string]struct {
		controls []rules.ControlGroupKind
		want     rules.Verdict
		why      string
	}{
		"with a baseline":    {nil, rules.VerdictBreached, " 1 has no data for the same minutes."},
		"without a baseline": {[]rules.ControlGroupKind{rules.ControlPreviousVersion}, rules.VerdictNoData, "There is nothing to compare with. 1 has no data for the same minutes."},
	} {
		t.Run(name, func(t *testing.T) {
			server := promtest.NewInProcessServer(t)
			addOldVersionPods(t, server, 0)
			addPods(t, server, "1", "a", 0, 15, func(int, float64) float64 { return promtest.StaleMarker })
			addPods(t, server, "1", "b", 0, 15, func(int, float64) float64 { return promtest.StaleMarker })
			addPods(t, server, "1", "c", 0, 15, func(int, float64) float64 { return promtest.StaleMarker })
			addPods(t, server, "2", "xyz", 0, 300, func(_ int, s float64) float64 { return crashLoopRestartCountAtSecond(s) })
			got := learnBaselineAndEvaluateRule(t, server, newOptions(), newComparisonSettings(test.controls...), 20)[19]
			if got.Verdict != test.want || !strings.Contains(got.Reason, test.why) {
				t.Errorf("%v, %s", got.Verdict, got.Reason)
			}
			if test.want == rules.VerdictBreached && got.MaxPower != rules.PowerAsk {
				t.Errorf("few bad intervals without a control group allow %v", got.MaxPower)
			}
		})
	}
}

func TestTooLittleHistoryIsNoData(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	addPods(t, server, "1", "abc", -1000, 0, returnZeroRestarts) // less than one pod-hour
	addPods(t, server, "2", "x", 0, 300, newLoopingPodRestartsFunc(0))
	got := learnBaselineAndEvaluateRule(t, server, newOptions(), newComparisonSettings(rules.ControlBeforeDeployment), 20)[19]
	if got.Verdict != rules.VerdictNoData || got.Reason != "There is nothing to compare with. There is too little history." {
		t.Errorf("%v, %s", got.Verdict, got.Reason)
	}
}

func TestWithoutAVersionLabelTheServiceIsComparedWithItsBaseline(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	addOldVersionPods(t, server, 600)
	addPods(t, server, "2", "x", 0, 600, newLoopingPodRestartsFunc(0))
	setting := newComparisonSettings()
	setting.SeriesSelection.VersionLabel = ""
	evaluations := learnBaselineAndEvaluateRule(t, server, newOptions(), setting, 40)
	at := firstBreachedEvaluationNumber(evaluations)
	if at == 0 || at > 6 {
		t.Fatalf("breached at evaluation %d: %s", at, evaluations[39].Reason)
	}
	for _, want := range []string{" pod-minutes). Usual: 0 per pod-hour.", "Versions can't be told apart."} {
		if !strings.Contains(evaluations[at-1].Reason, want) {
			t.Errorf("%q is missing in %s", want, evaluations[at-1].Reason)
		}
	}
}

func TestTheTargetOfARollbackMustNotBeInACrashLoop(t *testing.T) {
	once := func(pod int, second float64) float64 { return min(1, newLoopingPodRestartsFunc(0)(pod, second)) }
	for name, test := range map[string]struct {
		max        string
		hasHistory bool
		restarts   func(int, float64) float64
		want       rules.Verdict
	}{
		"no restarts":              {"", true, returnZeroRestarts, rules.VerdictHealthy},
		"one restart":              {"", true, once, rules.VerdictHealthy},
		"a crash loop":             {"", true, newLoopingPodRestartsFunc(0), rules.VerdictBreached},
		"no restarts, no history":  {"", false, returnZeroRestarts, rules.VerdictHealthy},
		"a crash loop, no history": {"", false, newLoopingPodRestartsFunc(0), rules.VerdictBreached},
		"no restarts, with max":    {"0", true, returnZeroRestarts, rules.VerdictHealthy},
		"a crash loop above max":   {"0", true, newLoopingPodRestartsFunc(0), rules.VerdictBreached},
		"a crash loop below max":   {"9", true, newLoopingPodRestartsFunc(0), rules.VerdictHealthy},
	} {
		t.Run(name, func(t *testing.T) {
			server := promtest.NewInProcessServer(t)
			if test.hasHistory {
				addOldVersionPods(t, server, 0)
			}
			addPods(t, server, "2", "xyz", 0, 300, test.restarts)
			o, setting := newOptions(), newComparisonSettings()
			if test.max != "" {
				o.MaxRestarts, setting.ControlGroups = quantity.MustParse(test.max), []rules.ControlGroupKind{rules.ControlBeforeDeployment}
			}
			rule := promtest.BuildRule(t, o, setting)
			evidence := rule.(rules.RuleWithOwnRollbackVerification).NewVerificationEvidence(newDeployment())
			if past, is := evidence.(rules.EvidenceNeedingBaseline); is {
				learnBaseline(t, server, past)
			}
			var got rules.Evaluation
			for number := range 8 {
				at := promtest.TimeAfterDeployment(float64(number+1) * 15)
				got = evidence.AddQueryResultsAndEvaluate(at, server.RunQueries(t, at, rule.Queries(newDeployment())))
			}
			if got.Verdict != test.want {
				t.Errorf("%v, %s", got.Verdict, got.Reason)
			}
		})
	}
}

func TestVersionsByPodNameOrJoin(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*crash.Options, *rules.RuleSettings)
		why    string
	}{
		"pod name": {
			func(o *crash.Options, s *rules.RuleSettings) {
				o.RestartsSelector, s.SeriesSelection.VersionLabel = `restarts_total{pod=~"$version.*"}`, ""
			},
			"(3 in 0.75 pod-minutes). 1, same minutes: 0 per pod-hour (0 in 2.25 pod-minutes). ",
		},
		"join": {
			func(_ *crash.Options, s *rules.RuleSettings) {
				s.SeriesSelection = rules.SeriesSelection{VersionJoin: &rules.VersionJoin{MetricName: "kube_pod_labels", SharedLabels: []string{"pod"}, VersionLabel: "label_version"}}
			},
			"(3 in 0.75 pod-minutes). 1, same minutes: 0 per pod-hour (0 in 2.25 pod-minutes). Usual: 0 per pod-hour. ",
		},
	} {
		t.Run(name, func(t *testing.T) {
			server := promtest.NewInProcessServer(t)
			addOldVersionPods(t, server, 900)
			addPods(t, server, "2", "x", 0, 900, newLoopingPodRestartsFunc(0))
			for second := -60.0; second < 900; second += 15 {
				for _, pod := range []string{"1a", "1b", "1c", "2x"} {
					server.AddSamples(t, `kube_pod_labels{pod="`+pod+`",label_version="`+pod[:1]+`"}`, promtest.Sample{SecondsAfterDeployment: second, Value: 1})
				}
			}
			o, setting := newOptions(), newComparisonSettings()
			test.change(o, &setting)
			evaluations := learnBaselineAndEvaluateRule(t, server, o, setting, 50)
			if at := firstBreachedEvaluationNumber(evaluations); at == 0 || !strings.Contains(evaluations[2].Reason, test.why) {
				t.Errorf("breached at evaluation %d: %s", at, evaluations[2].Reason)
			}
		})
	}
}
