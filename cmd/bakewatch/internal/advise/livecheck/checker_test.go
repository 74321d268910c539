package livecheck

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
)

// checkPlansAgainstGolden compares the findings that are shown with testdata/NAME.golden.
func checkPlansAgainstGolden(t *testing.T, name string, isShown func(Finding) bool, expect func(rules.Plan, []Finding)) {
	t.Helper()
	daemon, plans := loadTestPlans(t, name)
	var got strings.Builder
	for _, plan := range plans {
		checker := newTestChecker(sharedPrometheus)
		checker.Presets = daemon.PresetsWithErrorRate(configs.ComponentCatalog{})
		findings := checker.CheckPlan(t.Context(), plan)
		expect(plan, findings)
		for _, f := range findings {
			if located := f.Locate(daemon, plan); isShown(f) {
				located.File = filepath.Base(located.File)
				fmt.Fprintf(&got, "%s [%s]\n", located, f.CheckName)
			}
		}
	}
	file := filepath.Join("testdata", name+".golden")
	if *shouldUpdateGoldenFiles {
		if err := os.WriteFile(file, []byte(got.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, _ := os.ReadFile(file)
	if string(want) != got.String() {
		t.Errorf("%s differs; -update rewrites it. Got:\n%s", file, &got)
	}
}

func isNoNote(f Finding) bool { return f.Level != LevelNote }

func TestEachMistakeIsNamedWithItsFix(t *testing.T) {
	checkPlansAgainstGolden(t, "wrong", isNoNote, func(plan rules.Plan, findings []Finding) {
		if !slices.ContainsFunc(findings, Finding.IsMistake) || slices.ContainsFunc(findings, func(f Finding) bool { return isNoNote(f) && f.Hint == "" }) {
			t.Errorf("%s: want a mistake with its fix, got %+v", plan.File, findings)
		}
	})
}

func TestCorrectPlansGetOnlyNotes(t *testing.T) {
	checkPlansAgainstGolden(t, "correct", func(Finding) bool { return true }, func(plan rules.Plan, findings []Finding) {
		if slices.ContainsFunc(findings, isNoNote) {
			t.Errorf("%s: got %+v", plan.File, findings)
		}
	})
}

func TestWithoutNotesTheMistakesAreTheSame(t *testing.T) {
	t.Parallel()
	want, _ := os.ReadFile(filepath.Join("testdata", "wrong.golden"))
	daemon, plans := loadTestPlans(t, "wrong")
	checker := newTestChecker(sharedPrometheus)
	checker.Presets, checker.SkipsNotes = daemon.PresetsWithErrorRate(configs.ComponentCatalog{}), true
	found := 0
	for _, plan := range plans {
		for _, f := range checker.CheckPlan(t.Context(), plan) {
			if f.IsMistake() && strings.Contains(string(want), f.Message) {
				found++
			}
		}
	}
	if lines := strings.Count(string(want), "\n"); found != lines {
		t.Errorf("found %d of %d mistakes", found, lines)
	}
}

func TestAFindingAboutAMetricCanBeToldWithoutItsName(t *testing.T) {
	t.Parallel()
	written, err := os.ReadFile(filepath.Join("testdata", "wrong.golden")) // TestEachMistakeIsNamedWithItsFix keeps it true
	if err != nil {
		t.Fatal(err)
	}
	finding := regexp.MustCompile(`http_\w+ has no label .*`).FindString(string(written))
	if got := phrase.WithoutMetricName(finding); !strings.HasPrefix(got, "a metric has no label") {
		t.Errorf("%q becomes %q", finding, got)
	}
}

func TestEachAlertIsDescribedByItsPast(t *testing.T) {
	checkPlansAgainstGolden(t, "alerts", func(Finding) bool { return true }, func(rules.Plan, []Finding) {})
}

func TestMissingAnswerIsNeitherPassNorMistake(t *testing.T) { failRequestsInTurn(t, 59) }

// failRequestsInTurn fails every n-th request of each plan's check, one at a time. The result must say so, and must have no
// mistake that it wouldn't have otherwise.
func failRequestsInTurn(t *testing.T, failingRequestStride int) {
	t.Helper()
	for _, name := range []string{"correct", "wrong"} {
		_, plans := loadTestPlans(t, name)
		for i, plan := range testsize.List(plans) {
			counting := &failingPrometheus{Prometheus: sharedPrometheus}
			complete := newTestChecker(counting).CheckPlan(t.Context(), plan)
			for failing := 1 + i%failingRequestStride; failing <= counting.requests; failing += failingRequestStride {
				findings := newTestChecker(&failingPrometheus{Prometheus: sharedPrometheus, failingRequest: failing}).CheckPlan(t.Context(), plan)
				if !slices.ContainsFunc(findings, func(f Finding) bool { return f.Level == LevelUnknown }) ||
					slices.ContainsFunc(findings, func(f Finding) bool { return f.IsMistake() && !slices.Contains(complete, f) }) {
					t.Errorf("%s, if request %d fails: %+v", plan.File, failing, findings)
				}
			}
		}
	}
}

func TestEmptyPrometheusIsNotBlamedOnPlans(t *testing.T) {
	server, closeServer, err := openTestPrometheus("")
	if err != nil {
		t.Fatal(err)
	}
	defer closeServer() //nolint:errcheck // only read from
	_, plans := loadTestPlans(t, "correct")
	counting := &failingPrometheus{Prometheus: server}
	checker := newTestChecker(counting)
	for _, plan := range plans {
		if got := checker.CheckPlan(t.Context(), plan); len(got) != 1 || got[0].Level != LevelUnknown || got[0].Key != "prometheus.main.url" {
			t.Errorf("%s: got %+v", plan.File, got)
		}
	}
	if counting.requests > 3 {
		t.Errorf("%d requests: each plan has asked again", counting.requests)
	}
}

// BenchmarkCheckAmong100000Series checks a plan that selects one service of a thousand, and one that selects all.
func BenchmarkCheckAmong100000Series(b *testing.B) {
	var lines strings.Builder
	for i := range 100_000 {
		fmt.Fprintf(&lines, "http_requests_total{job=\"service-%d\",instance=\"%d\",version=\"1\",code=\"%d\"} rises 1 from 5m\n", i/100, i/2, 200+i%2*300)
	}
	server, closeServer, err := openTestPrometheus(lines.String())
	if err != nil {
		b.Fatal(err)
	}
	defer closeServer() //nolint:errcheck // only read from
	_, plans := loadTestPlans(b, "large")
	for _, plan := range plans {
		b.Run(plan.File, func(b *testing.B) {
			counting := &failingPrometheus{Prometheus: server}
			for b.Loop() {
				findings := newTestChecker(counting).CheckPlan(b.Context(), plan)
				if slices.ContainsFunc(findings, Finding.IsMistake) == (plan.File == "one-service") {
					b.Fatal(findings)
				}
			}
			b.ReportMetric(float64(counting.requests)/float64(b.N), "requests/op")
		})
	}
}
