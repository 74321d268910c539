package track_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/guard"
	"github.com/bakewatch/bakewatch/internal/guard/track"
)

const step = time.Minute / track.StepsPerMinute

func at(i int) time.Time { return time.Unix(1e9, 0).Add(time.Duration(i) * step) }

// draw returns failures by chance, with each share for ten minutes.
func draw(r *rand.Rand, requests int, shares ...float64) track.Track {
	t := track.Track{Measure: guard.Failures, Step: step}
	for i := range 40 * len(shares) {
		p := track.Point{At: at(i + 1), Level: guard.Level{Count: float64(requests)}}
		for range requests {
			if r.Float64() < shares[i/40] {
				p.Sum++
			}
		}
		t.Points = append(t.Points, p)
	}
	return t
}

func TestNoiseNeitherHidesNorEndsNorInventsTrouble(t *testing.T) {
	t.Parallel()
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 1))
		requests, usual, bad := 8<<r.IntN(6), 0.02*r.Float64(), 0.2+0.8*r.Float64()
		goesOn := func(n guard.Neighbor) bool { return n.EndedAt.IsZero() && n.Level.Mean() > bad/2 }
		beganThen := func(n guard.Neighbor) bool { return n.Since.Sub(at(40)).Abs() <= time.Minute+n.Blur }
		if all := draw(r, requests, usual, bad, bad, bad).Troubles(); !slices.ContainsFunc(all, func(n guard.Neighbor) bool { return beganThen(n) && goesOn(n) }) {
			t.Errorf("seed %d: lasting trouble is %+v", seed, all)
		}
		if all := draw(r, requests, usual, bad, usual).Troubles(); len(all) == 0 || slices.ContainsFunc(all, goesOn) {
			t.Errorf("seed %d: trouble that has ended is %+v", seed, all)
		}
		if all := draw(r, requests, bad, bad, bad).Troubles(); slices.ContainsFunc(all, func(n guard.Neighbor) bool { return beganThen(n) && goesOn(n) }) {
			t.Errorf("seed %d: a habit is %+v", seed, all)
		}
	}
}

func TestTroubleBeginsAnewWhenItReturnsOrGetsMuchWorse(t *testing.T) {
	t.Parallel()
	var onsets []time.Time
	for _, n := range draw(rand.New(rand.NewPCG(1, 1)), 1000, 0, 0.05, 0.9, 0, 0.3).Troubles() {
		onsets = append(onsets, n.Since)
	}
	if want := []time.Time{at(40), at(80), at(160)}; !slices.Equal(onsets, want) {
		t.Errorf("got %v, want %v", onsets, want)
	}
}

func TestSilenceEndsNoTroubleAndIsMissed(t *testing.T) {
	t.Parallel()
	silent := draw(rand.New(rand.NewPCG(1, 1)), 100, 0, 1)
	for i := 80; i < 120; i++ {
		silent.Points = append(silent.Points, track.Point{At: at(i + 1)})
	}
	for measure, since := range map[guard.Measure]time.Time{guard.Failures: at(40), guard.MissingRequests: at(80)} {
		silent.Measure = measure
		if all := silent.Troubles(); len(all) != 1 || !all[0].Since.Equal(since) || !all[0].EndedAt.IsZero() || all[0].Level.Mean() != 1 {
			t.Errorf("measure %d: %+v", measure, all)
		}
	}
}
