package cli

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/testkit"
)

// newTryTest serves the metrics, and has a daemon's file but no plan.
func newTryTest(t *testing.T, metrics string) replayTest {
	t.Parallel()
	r := replayTest{cliTest: newCLITest(t), folder: t.TempDir(), metricsFile: filepath.Join(t.TempDir(), "metrics.txt")}
	testkit.WriteFile(t, r.metricsFile, metrics)
	r.serveMetrics(func(http.ResponseWriter, *http.Request) bool { return false })
	return r
}

func (r replayTest) readFile(name string) string {
	text, _ := os.ReadFile(filepath.Join(r.folder, name))
	return string(text)
}

// takeAddress removes the daemon's file.
func (r replayTest) takeAddress() string {
	defer os.Remove(filepath.Join(r.folder, "bakewatch.toml"))
	return strings.Split(r.readFile("bakewatch.toml"), `"`)[1]
}

func (r replayTest) expectTry(code int, args string, texts ...string) {
	r.Helper()
	got := r.runAndGetExitCode(append(strings.Fields("try --since 4h "+args), "--config", filepath.Join(r.folder, "bakewatch.toml"), "--cache", r.TempDir())...)
	for _, text := range texts {
		if output := r.stdout.String() + r.stderr.String(); got != code || !strings.Contains(output, text) || strings.Contains(output, "hunter2") {
			r.Fatalf("try %s: exit %d, want %d and %q:\n%s", args, got, code, text, output)
		}
	}
}

func TestTryFindsABadRestartInTwoHoursAndOverwritesNothing(t *testing.T) {
	skipSlowReplay(t)
	var metrics strings.Builder
	for minute := range 120 {
		at, age, failing := testNow.Unix()-int64(60*(119-minute)+10), minute%80+1, 1+minute/80*60
		for code, rate := range map[int]int{200: 600, 500: failing} {
			fmt.Fprintf(&metrics, "http_requests_total{job=\"shop\",instance=\"a\",code=\"%d\"} %d %d\n", code, rate*age, at)
		}
	}
	r := newTryTest(t, metrics.String())
	r.expectTry(0, r.takeAddress(), "shop restart-20261123-1120", "in 1h55m, none is known to be bad, and Bakewatch would have flagged 1", "begins only at 2026-11-23 10:0", "select.version", "bakewatch run", "shop: the plan doesn't tell versions apart")
	if page := r.readFile("bakewatch-report.html"); !strings.Contains(page, "perhaps wrongly") || !strings.Contains(page, `class="plot`) {
		t.Error("the report lacks its overview or its plot")
	}

	files := map[string]string{"bakewatch-report.html": "mine", "schemas/plan.schema.json": "mine"}
	for _, name := range []string{"bakewatch.toml", "plans/shop.toml"} {
		if schema := strings.Fields(r.readFile(name))[1]; !strings.Contains(r.readFile(filepath.Join(filepath.Dir(name), schema)), `"$schema"`) {
			t.Errorf("%s names %s, which is no schema", name, schema)
		}
		files[name] = regexp.MustCompile(`(?m)^# (\[|\w+ += )`).ReplaceAllString(r.readFile(name), "$1")
	}
	for name, text := range files {
		testkit.WriteFile(t, filepath.Join(r.folder, name), text)
	}
	os.WriteFile(filepath.Join(r.folder, "rollback.sh"), []byte("#!/bin/sh\n"), 0o700)
	r.expectTry(0, "--since 10m", "up to date", "bakewatch-report-2.html")
	for name, text := range files {
		if r.readFile(name) != text {
			t.Errorf("%s was changed", name)
		}
	}
	r.runAndExpectExitCode(0, "check", "--explain", "--config", filepath.Join(r.folder, "bakewatch.toml"))
	if !strings.Contains(r.stdout.String(), "rolls back without asking") {
		t.Errorf("the commented lines don't protect:\n%s", r.stdout.String())
	}
	testkit.WriteFile(t, filepath.Join(r.folder, "plans/broken.toml"), "service = ")
	r.expectTry(1, "", "broken.toml:1", "nothing was replayed")
}

func TestTryWritesNothingForAnEmptyPrometheus(t *testing.T) {
	r := newTryTest(t, fmt.Sprintf("old 1 %d\n", testNow.Add(-time.Hour).Unix()))
	r.expectTry(1, "", "has no targets now")
	r.expectTry(1, r.takeAddress(), "has no targets now", "Give the address")
	r.expectTry(2, "", "write an address like")
	if files, _ := os.ReadDir(r.folder); len(files) > 0 {
		t.Errorf("it wrote %v", files)
	}
}

func TestTryAsksForALoginAndKeepsItSecret(t *testing.T) {
	t.Setenv("PROMETHEUS_PASSWORD", "")
	r, address := replayTest{cliTest: newCLITest(t), folder: t.TempDir()}, startPrometheusWithPassword(t).URL
	withPassword := strings.Replace(address, "//", "//ana:hunter22@", 1)
	r.expectTry(1, address, "It needs a valid login")
	r.expectTry(2, "shop "+withPassword, "before the services")
	r.expectTry(0, withPassword, "Set PROMETHEUS_PASSWORD")
	if strings.Contains(r.readFile("bakewatch.toml")+r.readFile("bakewatch-report.html"), "hunter2") {
		t.Error("the password was written")
	}
}
