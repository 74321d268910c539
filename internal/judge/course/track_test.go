package course

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

func at(i int) time.Time { return time.Unix(1e9, 0).Add(time.Duration(i) * interval) }

// draw returns failures by chance, with each share for ten minutes.
func draw(r *rand.Rand, requests int, shares ...float64) *Track {
	t := &Track{Measure: picture.Errors, Step: interval}
	for i := range 40 * len(shares) {
		p := picture.Level{Count: float64(requests)}
		for range requests {
			if r.Float64() < shares[i/40] {
				p.Sum++
			}
		}
		t.Add(at(i+1), p)
	}
	return t
}

func TestNoiseNeitherHidesNorEndsNorInventsTrouble(t *testing.T) {
	t.Parallel()
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 1))
		requests, usual, bad := 8<<r.IntN(6), 0.02*r.Float64(), 0.2+0.8*r.Float64()
		goesOn := func(n Trouble) bool { return n.EndedAt.IsZero() && n.Level.Mean() > bad/2 }
		beganThen := func(n Trouble) bool { return n.Since.Sub(at(40)).Abs() <= time.Minute+n.Blur }
		if all := draw(r, requests, usual, bad, bad, bad).Troubles(); !slices.ContainsFunc(all, func(n Trouble) bool { return beganThen(n) && goesOn(n) }) {
			t.Errorf("seed %d: lasting trouble is %+v", seed, all)
		}
		if all := draw(r, requests, usual, bad, usual).Troubles(); len(all) == 0 || slices.ContainsFunc(all, goesOn) {
			t.Errorf("seed %d: trouble that has ended is %+v", seed, all)
		}
		if all := draw(r, requests, bad, bad, bad).Troubles(); slices.ContainsFunc(all, func(n Trouble) bool { return beganThen(n) && goesOn(n) }) {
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
		silent.Add(at(i+1), picture.Level{})
	}
	for measure, since := range map[picture.Measure]time.Time{picture.Errors: at(40), picture.MissingRequests: at(80)} {
		silent.Measure = measure
		if all := silent.Troubles(); len(all) != 1 || !all[0].Since.Equal(since) || !all[0].EndedAt.IsZero() || all[0].Level.Mean() != 1 {
			t.Errorf("measure %d: %+v", measure, all)
		}
	}
}

func TestEarlierTroubleHidesNoOnset(t *testing.T) {
	t.Parallel()
	type stretch struct {
		steps int
		bad   float64
	}
	for name, c := range map[string]struct {
		measure   picture.Measure
		count     float64
		stretches []stretch
		onset     int
	}{
		"a second outage":           {picture.Errors, 500, []stretch{{20, 0}, {40, 150}, {12, 0}, {30, 150}}, 72},
		"a pause in a long one":     {picture.Errors, 500, []stretch{{64, 150}, {8, 0}, {16, 150}}, 72},
		"an instance is lost again": {picture.InstancesDown, 8, []stretch{{4, 0}, {8, 1}, {60, 0}, {16, 1}}, 72},
		"most come back":            {picture.InstancesDown, 20, []stretch{{72, 0}, {4, 3}, {40, 1}}, 72},
	} {
		track := Track{Measure: c.measure, Step: interval}
		for _, s := range c.stretches {
			for range s.steps {
				track.Add(at(len(track.points)+1), picture.Level{Sum: s.bad, Count: c.count})
			}
		}
		if all := track.Troubles(); len(all) == 0 || !all[len(all)-1].Since.Equal(at(c.onset)) {
			t.Errorf("%s: %+v", name, all)
		}
	}
}
