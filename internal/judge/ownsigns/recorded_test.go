package ownsigns

import (
	"bytes"
	"encoding/csv"
	"flag"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

var recordings = flag.String("recordings", "", "the folder with servers and log-counts, for the figures of docs/reference/benchmarks.md")

// readRecording leaves out the header.
func readRecording(t *testing.T, name string) [][]string {
	t.Helper()
	if *recordings == "" {
		t.Skip("needs -recordings")
	}
	content, err := os.ReadFile(filepath.Join(*recordings, name))
	if err != nil {
		t.Fatal(err)
	}
	rows, err := csv.NewReader(bytes.NewReader(content)).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	return rows[1:]
}

func number(text string) float64 {
	value, _ := strconv.ParseFloat(text, 64)
	return value
}

// tally counts deployments by their kind.
type tally map[string]struct{ named, all int }

func (t tally) add(kind string, signs []Sign) {
	n := t[kind]
	n.named, n.all = n.named+min(1, len(signs)), n.all+1
	t[kind] = n
}

func (t tally) print() {
	for _, kind := range slices.Sorted(maps.Keys(t)) {
		fmt.Printf("%s: %d of %d\n", kind, t[kind].named, t[kind].all)
	}
}

// withChange multiplies one counter, before the deployment and after it.
func (w *world) withChange(changed int, before, after float64) *world {
	return &world{counters: w.counters, history: w.history, count: func(c, minute int) float64 {
		switch {
		case c != changed:
			return w.count(c, minute)
		case minute < 0:
			return before * w.count(c, minute)
		}
		return after * w.count(c, minute)
	}}
}

// A value of 1 stands for 100 failures a minute. Good deployments are every two hours, and an hour away from trouble.
func TestRecordedServers(t *testing.T) {
	const metrics, hour, week = 19, 12, 2016
	isTrouble := func(row []string) bool { return row[metrics+1] == "1" }
	figures := tally{}
	for server := 1; server <= 6; server++ {
		rows := readRecording(t, fmt.Sprintf("servers/server-%d.csv", server))
		for at := week; at < len(rows)-hour; at++ {
			w := &world{counters: newFailures(metrics), history: picture.Week, count: func(c, minute int) float64 {
				return 100 * number(rows[(5*at+minute)/5][c+1])
			}}
			switch half := 1 + 2*at/len(rows); {
			case isTrouble(rows[at]) && !isTrouble(rows[at-1]):
				figures.add(fmt.Sprint("trouble, half ", half), w.bake(t))
			case at%(2*hour) == 0 && !slices.ContainsFunc(rows[at-hour:at+hour], isTrouble):
				figures.add(fmt.Sprint("healthy, half ", half), w.bake(t))
				if at%(10*hour) == 0 {
					figures.add(fmt.Sprint("one triples, half ", half), w.withChange(at%metrics, 1, 3).bake(t))
					figures.add(fmt.Sprint("one is new, half ", half), w.withChange(at%metrics, 0, 1).bake(t))
				}
			}
		}
	}
	figures.print()
}

// A service's past is the minutes of other services' faults, joined. A fault has only a few minutes, so they repeat for a bake.
func TestRecordedLogs(t *testing.T) {
	type key struct {
		service, level string
		minute         int
	}
	lines, isRecorded, services := map[key]float64{}, map[int]bool{}, map[string]bool{}
	for _, row := range readRecording(t, "log-counts/lines.csv") {
		minute := int(number(row[0])) / 60
		lines[key{row[1], row[2], minute}] += number(row[4])
		isRecorded[minute], services[row[1]] = true, true
	}
	faults, levels := readRecording(t, "log-counts/faults.csv"), []string{"INFO", "WARN", "ERROR"}
	minutesOf := func(fault []string) (minutes []int) {
		for m := int(math.Round(number(fault[0]) / 60)); isRecorded[m]; m++ {
			minutes = append(minutes, m)
		}
		return minutes
	}
	newWorld := func(service string, past, bake []int) *world {
		w := &world{history: time.Duration(len(past)) * time.Minute, count: func(c, minute int) float64 {
			if minute < 0 {
				return lines[key{service, levels[c], past[len(past)+minute]}]
			}
			return lines[key{service, levels[c], bake[minute%len(bake)]}]
		}}
		for _, level := range levels {
			w.counters = append(w.counters, classify("log_lines_total", map[string]string{"level": level}))
		}
		return w
	}
	figures := tally{}
	for service := range services {
		for i, fault := range faults {
			var past []int
			for _, other := range slices.Concat(faults[i+1:], faults[:i]) {
				if other[1] != service {
					past = append(past, minutesOf(other)...)
				}
			}
			kind, w := "another service's", newWorld(service, past, minutesOf(fault))
			if fault[1] == service {
				kind = fault[2]
			}
			kind += fmt.Sprint(", half ", 1+2*i/len(faults))
			figures.add("if it lasts: "+kind, w.bake(t))
			signs, _ := w.newTracker(t).LookAtBreach(deployedAt.Add(2 * time.Minute))
			figures.add("at a breach: "+kind, signs)
		}
	}
	figures.print()
}
