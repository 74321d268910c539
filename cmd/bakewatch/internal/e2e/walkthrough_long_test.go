//go:build long

package e2e

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/internal/fleet"
	"github.com/bakewatch/bakewatch/internal/testkit/manual"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/watcher/backtest"
)

// The test types what the page says, against a real Prometheus with a generated month. The page shows the
// result of the full size.
func TestWalkthroughFindsThePlantedBadDeployments(t *testing.T) {
	t.Parallel()
	prometheusBinaryPathOrSkip(t)
	serviceCount := testsize.Choose(3, 30) // the first three each have a bad deployment
	// The samples end in the future, so that they are still current after the backfill.
	services, err := fleet.New(fleet.Config{End: time.Now().Add(time.Hour), Duration: 30 * 24 * time.Hour, ServiceCount: serviceCount})
	folder := t.TempDir()
	if err == nil {
		err = services.Backfill(t.Context(), folder)
	}
	if err != nil {
		t.Fatal(err)
	}
	address := startRealPrometheusInFolder(t, folder, "").serverURL
	run := func(script string) string {
		var stderr strings.Builder
		shell, started := exec.Command("bash", "-e", "-c", strings.ReplaceAll(script, "http://prometheus:9090", address)), time.Now()
		shell.Dir, shell.Stderr = folder, &stderr
		stdout, err := shell.Output()
		if err != nil {
			t.Fatalf("%s%v\n%s%s", script, err, stdout, &stderr)
		}
		t.Logf("%s: %s", strings.TrimSpace(script), time.Since(started).Round(time.Second))
		return string(stdout)
	}
	text, _ := os.ReadFile(repositoryRoot + "/docs/getting-started.md")
	var output string
	for _, block := range manual.ParsePage("", string(text)).Blocks {
		if block.Info == "sh walkthrough" { // with a cache, further replays take seconds
			output = run(regexp.MustCompile(`bakewatch (try|replay)`).ReplaceAllString(block.Text, "$0 --cache answers"))
		} else if shown, _, _ := strings.Cut(block.Text, "back, "); block.Info == "text walkthrough" && !matchShownResult(shown).MatchString(output) {
			t.Errorf("the page shows\n%sgot\n%s", block.Text, output)
		}
	}
	plans, _ := filepath.Glob(filepath.Join(folder, "plans", "*.toml"))
	if page, _ := os.ReadFile(filepath.Join(folder, "bakewatch-report.html")); len(plans) != serviceCount || strings.Count(string(page), `class="plot`) < testsize.Choose(3, 7) {
		t.Errorf("%d plans, and a report of %d bytes", len(plans), len(page))
	}

	var report backtest.Report
	if err := json.Unmarshal([]byte(run("bakewatch replay --enforce --cache answers --format json")), &report); err != nil {
		t.Fatal(err)
	}
	t.Log(report.Headline, report.Tally)
	var planted, caught []string
	for _, d := range services.Deployments() {
		if d.IsBad {
			planted = append(planted, fmt.Sprint(d.Service, " ", d.Version))
		}
	}
	for _, d := range report.Deployments {
		if d.Grade == backtest.GradeCaught {
			caught = append(caught, fmt.Sprint(d.Service, " ", d.Version))
			expectSparedAsPlanted(t, d, services.ExpectedFailures(d.Service, d.Spared.From, d.Spared.To))
		}
	}
	if !slices.Equal(planted, caught) || report.FalseAlarms > 0 || len(report.Deployments)+len(planted) != len(services.Deployments()) {
		t.Errorf("planted %v, caught %v: %s", planted, caught, report.Headline)
	}
}

// expectSparedAsPlanted allows for chance, and for the minute by which a scrape is late.
func expectSparedAsPlanted(t *testing.T, d backtest.Result, planted float64) {
	counted := d.Spared.FailedRequests
	if counted == nil || math.Abs(*counted-planted) > 4*math.Sqrt(planted)+planted/d.Spared.To.Sub(d.Spared.From).Minutes() {
		t.Errorf("%s fails %.0f requests: %s", d.Title(), planted, d.Spared)
		return
	}
	t.Logf("%s fails %.0f requests, and %.0f are counted", d.Title(), planted, *counted)
}

// matchShownResult allows other numbers for fewer services.
func matchShownResult(shown string) *regexp.Regexp {
	exact := regexp.QuoteMeta(shown)
	anyNumbers := regexp.MustCompile(`\d+`).ReplaceAllLiteralString(exact, `\d+`)
	return regexp.MustCompile(testsize.Choose(anyNumbers, exact))
}
