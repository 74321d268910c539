package read

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

func expectTruth(t *testing.T, w world, steps []*picture.Step) {
	t.Helper()
	expect(t, "the version", sumSteps(steps, version), w.truth("2"))
	expect(t, "the previous one", sumSteps(steps, previous), w.truth("1"))
	expect(t, "restarts", countRestarts(steps), w.countMishaps("restart"))
	if t.Failed() {
		t.Fatalf("%+v", w)
	}
}

func TestCountsAreExact(t *testing.T) {
	t.Parallel()
	forEachSeed(t, 12, func(t *testing.T, r *rand.Rand) {
		w := drawWorld(r, mishaps...)
		s, selection := w.serve(0), pick(r, "label", "join", "slots", "pods")
		for _, d := range []detail{bySeries, byInstance} {
			t.Log(selection, d)
			expectTruth(t, w, w.watch(s, selection, d).catchUp(t, worldEnd))
		}
	})
}

func TestFailedQueriesOnlyDelayCounts(t *testing.T) {
	t.Parallel()
	forEachSeed(t, 6, func(t *testing.T, r *rand.Rand) {
		w := drawWorld(r, "", "failed scrapes", "hole")
		w.interval = tick // so failed queries and failed scrapes together stay below maxGap
		v := w.watch(w.serve(0), "label", pick(r, bySeries, byInstance)).spoil(func(_ string, at time.Duration, result *rules.QueryResult) {
			if at > 0 && at < workEnd && r.IntN(5) == 0 {
				*result = rules.QueryResult{Err: pick(r, errRefused, errAway)}
			}
		})
		expectTruth(t, w, v.catchUp(t, worldEnd))
	})
}

func TestRestartedDaemonReadsTheSameSteps(t *testing.T) {
	t.Parallel()
	forEachSeed(t, 3, func(t *testing.T, r *rand.Rand) {
		w := drawWorld(r, mishaps...)
		s, d := w.serve(0), pick(r, bySeries, byInstance, summed)
		if !reflect.DeepEqual(w.watch(s, "join", d).follow(t, worldEnd), w.watch(s, "join", d).catchUp(t, worldEnd)) {
			t.Errorf("the steps differ in %+v", w)
		}
	})
}

func TestDetailsAgree(t *testing.T) {
	t.Parallel()
	for i, kind := range histogramKinds {
		w := drawWorld(rand.New(rand.NewPCG(uint64(i), 0)), "")
		w.histogram, w.routes, w.probes, w.scrape, w.interval = kind, 2, 3, time.Minute, time.Minute
		w.pods[1].start = worldStart // so a canary serves from the first step on
		s := w.serve(0)
		for selection := range selections {
			for d := range summed + 1 {
				steps, name := w.watch(s, selection, d).catchUp(t, worldEnd), fmt.Sprint(kind, ", ", selection, ", detail ", d)
				expect(t, name+": the version", sumSteps(steps, version), w.truth("2"))
				expect(t, name+": its routes", sumRoutes(steps), w.truth("2"))
				expect(t, name+": the previous one", sumSteps(steps, previous), w.truth("1"))
			}
		}
	}
}

func expectSameCounts(t *testing.T, a, b world, d detail) {
	t.Helper()
	want := a.watch(a.serve(0), "label", d).catchUp(t, worldEnd)
	for i, got := range b.watch(b.serve(0), "label", d).catchUp(t, worldEnd) {
		for g := range (whole | version | previous | others).each {
			if got, want := sumOf(g.in(got).Counts), sumOf(g.in(want[i]).Counts); got != want {
				t.Fatalf("step %d, detail %d: got %+v, want %+v in %+v", i, d, got, want, b)
			}
		}
	}
}

func TestProbesChangeNoCount(t *testing.T) {
	t.Parallel()
	forEachSeed(t, 6, func(t *testing.T, r *rand.Rand) {
		w := drawWorld(r, mishaps...)
		probed := w
		probed.probes = pick(r, 1.0, 10_000)
		expectSameCounts(t, w, probed, pick(r, bySeries, byInstance, summed))
	})
}

func TestMoreRoutesInstancesOrBucketsChangeNoCount(t *testing.T) {
	t.Parallel()
	forEachSeed(t, 5, func(t *testing.T, r *rand.Rand) {
		w := drawWorld(r, mishaps...)
		split := w
		split.routes, split.extraEdges, split.pods = 3, []string{"0.25", "0.75"}, slices.Repeat(w.pods, 2)
		for i := range split.pods {
			split.pods[i].rate /= 2
		}
		expectSameCounts(t, w, split, pick(r, bySeries, byInstance, summed))
	})
}

func TestLateSamplesCountLater(t *testing.T) {
	t.Parallel()
	forEachSeed(t, 5, func(t *testing.T, r *rand.Rand) {
		w := drawWorld(r, mishaps...)
		s := w.serve(0)
		v := w.watch(s, "label", pick(r, bySeries, byInstance)).readPast(t, NoPast)
		s.lag = pick(r, 70*time.Second, 2*time.Minute)
		steps := v.follow(t, worldEnd)
		expectTruth(t, w, steps)
		expect(t, "lateness is told", slices.ContainsFunc(steps, func(s *picture.Step) bool { return s.Lateness > 0 }), true)
	})
}

func TestReplicasThatDisagreeCountNothingTwice(t *testing.T) {
	t.Parallel()
	forEachSeed(t, 6, func(t *testing.T, r *rand.Rand) {
		w := drawWorld(r, "", "restart", "end", "failed scrapes")
		other := w
		other.pods = slices.Clone(w.pods)
		for i, p := range w.pods {
			if p.mishap == "" || p.mishap == "failed scrapes" {
				other.pods[i].mishap = pick(r, "", "hole")
			}
		}
		first, second := w.serve(0), other.serve(w.scrape/2)
		second.lag = pick(r, 0, 40*time.Second)
		v := w.watch(first, "label", pick(r, bySeries, byInstance)).readPast(t, NoPast)
		v.ask = func(t *testing.T, request rules.BaselineRequest) (all [][]rules.QueryResult) {
			t.Helper()
			for _, q := range request.Queries {
				request.Queries = []rules.Query{q}
				all = append(all, pick(r, first, second).ask(t, request)...)
			}
			return all
		}
		steps := v.follow(t, worldEnd)
		for _, i := range steps[len(steps)-1].Fleet.Instances {
			expect(t, "several processes", i.Process.HasManyStartTimes || i.Process.IsShared, false)
		}
		expectTruth(t, w, steps)
	})
}
