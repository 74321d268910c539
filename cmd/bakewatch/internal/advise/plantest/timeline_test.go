package plantest_test

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

// process is one instance from its start to its end, in minutes after the test begins.
type process struct {
	service, version string
	from, until      float64
	mishaps          []mishap
}

// mishap changes some minutes of a process, on one route or on all. Of several, the last counts.
type mishap struct {
	from, until     float64
	route           string
	failing, slower float64 // a share, and a factor
	refused, onTop  float64 // shares of 429: instead of good answers, and besides them
	declined        float64 // a share of the payments
	isIdle          bool
}

const longAgo, never = -45, 90

func runs(version string, from, until float64, mishaps ...mishap) process {
	return process{"shop", version, from, until, mishaps}
}

func failingBy(share float64) mishap { return mishap{from: longAgo, until: never, failing: share} }

func refusingBy(share float64) mishap { return mishap{from: longAgo, until: never, refused: share} }

func slowerBy(factor float64) mishap { return mishap{from: longAgo, until: never, slower: factor} }

func (m mishap) during(from, until float64) mishap {
	m.from, m.until = from, until
	return m
}

// scrape returns what each series gains in 15s. Durations are log-normal around 60ms.
func (p process) scrape(minute float64) map[string]float64 {
	const histogram = "http_request_duration_seconds"
	gains := map[string]float64{}
	for route, requests := range map[string]float64{"/list": 500, "/pay": 5} {
		var now mishap
		for _, m := range p.mishaps {
			if m.from <= minute && minute < m.until && cmp.Or(m.route, route) == route {
				now = m
			}
		}
		if now.isIdle {
			requests = 0
		}
		failed, median := math.Round(requests*cmp.Or(now.failing, 0.002)), 0.06*cmp.Or(now.slower, 1)
		gains[fmt.Sprintf(`http_requests_total{path=%q, code="200",`, route)] = requests - failed - math.Round(requests*now.refused)
		gains[fmt.Sprintf(`http_requests_total{path=%q, code="429",`, route)] = math.Round(requests * (now.refused + now.onTop))
		gains[fmt.Sprintf(`http_requests_total{path=%q, code="500",`, route)] = failed
		declined := math.Round(requests / 5 * cmp.Or(now.declined, 0.04))
		gains[`payments_total{result="declined",`] += declined
		gains[`payments_total{result="ok",`] += requests/5 - declined
		gains[histogram+"_count{"] += requests
		gains[histogram+"_sum{"] += requests * median * 1.2
		for _, edge := range []float64{0.005, 0.01, 0.05, 0.1, 0.25, 0.5, 1, math.Inf(1)} {
			gains[fmt.Sprintf(`%s_bucket{le="%g",`, histogram, edge)] += math.Round(requests * math.Erfc(math.Log(median/edge)/0.85) / 2)
		}
	}
	return gains
}

func (p process) load(instance int) string {
	sums, values := map[string]float64{}, map[string][]string{}
	for minute := p.from; minute < p.until; minute += 0.25 {
		for series, gain := range p.scrape(minute) {
			sums[series] += gain
			values[series] = append(values[series], fmt.Sprintf("%.2f", sums[series]))
		}
	}
	text, wait := fmt.Sprintf("load 15s from %dm1s\n", longAgo), strings.Repeat("_ ", int(4*(p.from-longAgo)))
	for _, series := range slices.Sorted(maps.Keys(values)) {
		text += fmt.Sprintf("  %sjob=%q, version=%q, instance=\"pod-%d\"} %s0 %s stale\n", series, p.service, p.version, instance, wait, strings.Join(values[series], " "))
	}
	return text
}

// timeline says what really serves, whatever Bakewatch decides. The script begins with the event of 1.1.
type timeline struct {
	processes    []process
	plan, script string
}

func runTimelines(t *testing.T, timelines map[string]timeline) {
	t.Helper()
	runInParallel(t, false)
	for name, line := range testsize.Cases(timelines) {
		t.Run(name, func(t *testing.T) { line.run(t, "") })
	}
}

// run takes more series than those of the processes.
func (line timeline) run(t *testing.T, loads string) {
	t.Parallel()
	folder, plans := t.TempDir(), ""
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	addPlan := func(service string) {
		if file := service + ".toml"; !strings.Contains(plans, " "+file) {
			plans += "plan " + file + "\n"
			write(file, fmt.Sprintf("service = %q\nowner = 'team'\nextends = 'auto'\n%s%s", service, line.selectVersion(), line.planOf(service)))
		}
	}
	addPlan("shop")
	for i, p := range line.processes {
		loads += p.load(i)
		addPlan(p.service)
	}
	write("a.plantest", plans+loads+"test t\npassed 1.0 service=shop\nannounce 1.1 by=eve service=shop\n"+line.script)
	requireScriptPasses(t, "testdata/life/bakewatch.toml", filepath.Join(folder, "a.plantest"))
}

// selectVersion returns the plan's line for the label, unless the processes have none.
func (line timeline) selectVersion() string {
	if len(line.processes) > 0 && line.processes[0].version == "" {
		return ""
	}
	return "select.version = 'version'\n"
}

// planOf returns the lines that are for all services, and those that begin with its name and a colon.
func (line timeline) planOf(service string) (text string) {
	for one := range strings.Lines(line.plan) {
		name, rest, hasName := strings.Cut(one, ": ")
		switch {
		case !hasName:
			text += one
		case name == service:
			text += rest
		}
	}
	return text
}
