package backtest

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// findReleases reads processes such as "a 0-60", in minutes. "a 70-90 0" started at 0, and "a/p" is in a pod.
func findReleases(processes string, hasStartTimes bool) string {
	start, instants := time.Unix(1_800_000_000, 0), make([][]rules.Sample, 200)
	for line := range strings.SplitSeq(processes, ", ") {
		var name string
		var from, to, started int
		if n, _ := fmt.Sscanf(line, "%s %d-%d %d", &name, &from, &to, &started); n < 4 {
			started = from
		}
		instance, pod, _ := strings.Cut(name, "/")
		for minute := from; minute < min(to, len(instants)); minute++ {
			value := float64(1 + 100*(minute-started))
			if hasStartTimes {
				value = -float64(int(start.Unix()) + 60*started + minute%2)
			}
			instants[minute] = append(instants[minute], rules.Sample{Labels: map[string]string{"instance": instance, "pod": pod}, Value: value})
		}
	}
	h := newRestartHistory(time.Minute)
	for minute, samples := range instants {
		h.Add(start.Add(time.Duration(minute)*time.Minute), samples)
	}
	var found []string
	for _, r := range h.Releases(30 * time.Minute) {
		found = append(found, fmt.Sprint(r.From.Sub(start).Minutes(), "-", r.To.Sub(start).Minutes()))
	}
	return strings.Join(found, " ")
}

func TestAReleaseReplacesAllProcesses(t *testing.T) {
	for name, c := range map[string]struct{ processes, want string }{
		"in place":                    {"a 0-60, b 0-62, a 60-200, b 62-200", "59-61"},
		"rolling":                     {"a 0-63, b 0-66, c 60-200, d 63-200", "59-65"},
		"after a pause":               {"a 0-57, b 0-57, c 60-200, d 60-200", "59-59"},
		"and back":                    {"a 0-60, b 0-62, a 60-80, b 62-82, a 80-200, b 82-200", "59-61 79-81"},
		"into a crash loop":           {"a 0-60, a 60-65, a 65-70, a 70-75, a 75-200", "59-59"},
		"soon after scaling":          {"a 0-60, b 50-60, c 60-200", "59-59"},
		"scaling up and down":         {"a 0-200, b 60-80, c 60-80", ""},
		"scaling from zero":           {"a 0-30, b 60-200", ""},
		"scaling before the end":      {"a 0-200, b 190-200", ""},
		"one of two crashes":          {"a 0-200, b 0-60, b 60-90, b 90-200", ""},
		"the only pod crashes":        {"a/p 0-60, a/p 60-90, a/p 90-200", ""},
		"failed scrapes":              {"a 0-60, a 63-200 0, b 55-200", ""},
		"replaced over several hours": {"a 0-30, b 0-150, c 30-200, d 150-200", ""},
	} {
		for _, hasStartTimes := range []bool{true, false} {
			if got := findReleases(c.processes, hasStartTimes); got != c.want {
				t.Errorf("%s, start times %v: got %q, want %q", name, hasStartTimes, got, c.want)
			}
		}
	}
}

func TestNothingIsAReleaseWhileOneProcessStays(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for i := range 200 {
		gap := 1 + random.IntN(150)
		processes := fmt.Sprintf("a 0-%d, a %d-200 0", gap, gap+random.IntN(40))
		for at := 0; at < 200; at += random.IntN(30) {
			processes += fmt.Sprintf(", n%d %d-%d", random.IntN(5), at, at+random.IntN(60))
		}
		if got := findReleases(processes, i%2 == 0); got != "" {
			t.Fatalf("%s: found %s", processes, got)
		}
	}
}
