package ownsigns

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

var deployedAt = time.Unix(1_800_000_000, 0)

// world is a source whose minutes count from the deployment.
type world struct {
	counters  []counter
	history   time.Duration
	count     func(counter, minute int) float64
	weeksRead int
}

func newFailures(n int) (all []counter) {
	for i := range n {
		all = append(all, counter{metric: fmt.Sprintf("c%d_failed_total", i), isFailure: true})
	}
	return all
}

func (w *world) fill(t table, i int) {
	const half = 30 * time.Second
	for row := range t.rows {
		sum, from := 0.0, t.endOf(row-1)
		if deployedAt.Sub(from) > w.history {
			continue
		}
		for at := from; at.Before(t.endOf(row)); at = at.Add(half) {
			sum += w.count(i, int(at.Unix()/60-deployedAt.Unix()/60)) / 2
		}
		t.add(w.counters[i], row, sum)
	}
}

func (w *world) scan(rows grid, metrics ...string) (table, error) {
	t := newTable(rows)
	for i, c := range w.counters {
		if metrics == nil || slices.Contains(metrics, c.metric) {
			w.fill(t, i)
		}
	}
	return t, nil
}

func (w *world) readWeek(family []counter, end time.Time) (table, error) {
	t := newTable(grid{end, weekStep, int(min(w.history, picture.Week) / weekStep)})
	for _, c := range family {
		w.fill(t, slices.Index(w.counters, c))
		w.weeksRead++
	}
	return t, nil
}

func (w *world) newTracker(t *testing.T) *Tracker {
	t.Helper()
	plan := &rules.Plan{OwnSigns: "up", EvaluationInterval: rules.Duration(time.Minute), BakeDuration: rules.Duration(30 * time.Minute)}
	tracker, err := NewTracker(Config{Plan: plan, Deployment: rules.Deployment{OccurredAt: deployedAt}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	tracker.source = w
	return tracker
}

// bake returns the first signs.
func (w *world) bake(t *testing.T) []Sign {
	t.Helper()
	tracker := w.newTracker(t)
	for age := Pause(tracker.Plan, 0); age <= time.Duration(tracker.Plan.BakeDuration); age += Pause(tracker.Plan, age) {
		if signs, _ := tracker.Look(deployedAt.Add(age)); len(signs) > 0 {
			return signs
		}
	}
	return nil
}

// draw returns the same number from 0 to 1 for the same arguments.
func draw(a, b int) float64 {
	return rand.New(rand.NewPCG(uint64(a)*0x9e3779b97f4a7c15, uint64(b))).Float64()
}

func TestOneOfThousandsIsFoundAndLittleIsRead(t *testing.T) {
	t.Parallel()
	for rising, want := range map[int]int{1: 1, 5000: MaxSigns} {
		w := &world{counters: newFailures(5000), history: 3 * time.Hour, count: func(c, minute int) float64 {
			if minute >= 0 && c >= 5000-rising {
				return 100
			}
			return float64(int(draw(c, minute) * float64(c%9)))
		}}
		if signs := w.bake(t); len(signs) != want || w.weeksRead > maxFamily {
			t.Errorf("%d rise: got %v, and read %d weeks", rising, signs, w.weeksRead)
		}
	}
}

// Each counter bursts so seldom that a yardstick of its own would name it, but most bakes have one that does.
func TestManyRareBurstsAreOrdinaryTogether(t *testing.T) {
	t.Parallel()
	for seed := range 10 {
		w := &world{counters: newFailures(60), history: 2 * picture.Day, count: func(c, minute int) float64 {
			if draw(100*seed+c, (minute+9000)/10) < 0.007 {
				return 30
			}
			return 0
		}}
		if signs := w.bake(t); len(signs) > 0 {
			t.Errorf("seed %d: %v", seed, signs)
		}
	}
}

func TestYesterdaysOutageHidesNoSign(t *testing.T) {
	t.Parallel()
	w := &world{counters: newFailures(1), history: 30 * time.Hour, count: func(_, minute int) float64 {
		if (minute+2*1440)%1440 < 30 {
			return 100
		}
		return 1
	}}
	if signs := w.bake(t); len(signs) != 1 {
		t.Errorf("got %v", signs)
	}
}

func TestAServiceWithoutAPastHasNoSigns(t *testing.T) {
	t.Parallel()
	w := &world{counters: newFailures(1), count: func(int, int) float64 { return 100 }}
	if signs := w.bake(t); len(signs) > 0 {
		t.Error(signs)
	}
}
