package serving

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// incident fails a share of the requests between two steps after noon.
type incident struct {
	requests, share float64
	from, until     int
}

func (i incident) step(n int) *picture.Step {
	share := usualShare
	if i.from < n && n <= i.until {
		share = i.share
	}
	return &picture.Step{At: noon.Add(time.Duration(n) * interval), Whole: answering(i.requests, share)}
}

// startMeter is for a watch that begins, or is resumed, at a step.
func (i incident) startMeter(now int, known *Count) *Meter {
	past := &picture.Past{Before: i.step(0)}
	for n := -100; n <= now; n++ {
		past.Recent = append(past.Recent, i.step(n))
	}
	return NewMeter(MeterTerms{Focus: picture.Focus{Measure: picture.Errors}, Interval: interval, Minute: time.Minute, From: noon, Known: known}, past)
}

func addSteps(m *Meter, i incident, from, until int) *Count {
	for n := from; n <= until; n++ {
		m.Add(i.step(n))
	}
	return m.Count()
}

func TestTotalsAreThoseOfTheIncidentAlsoAfterARestart(t *testing.T) {
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 9))
		i := incident{requests: 100 + 2000*random.Float64(), share: 0.1 + 0.8*random.Float64(), from: random.IntN(20), until: 30 + random.IntN(60)}
		stoppedAt := 25 + random.IntN(5)
		open := addSteps(i.startMeter(0, nil), i, 1, stoppedAt)
		if !open.IsLowerBound() {
			t.Errorf("seed %d: an incident that goes on has final totals: %+v", seed, open)
		}
		got := addSteps(i.startMeter(stoppedAt+8, open), i, stoppedAt+9, i.until+20)
		failed := i.requests * i.share * float64(i.until-i.from)
		beyond, _ := got.BeyondUsual()
		switch {
		case !got.From.Equal(i.step(i.from).At), !got.Until.Equal(i.step(i.until).At), got.IsLowerBound():
			t.Errorf("seed %d: %+v has the times of %+v", seed, i, got)
		case math.Abs(got.Bad-failed) > 1, math.Abs(beyond-failed*(1-usualShare/i.share)) > 2, math.Abs(got.Peak-i.share) > 1e-6:
			t.Errorf("seed %d: %.0f failed in %+v, but the count is %+v", seed, failed, i, got)
		}
	}
}

func TestTotalsWithAGapAreALowerBound(t *testing.T) {
	i := incident{requests: 100, share: 0.5, until: 40}
	m := i.startMeter(0, nil)
	addSteps(m, i, 1, 10)
	if got := addSteps(m, i, 31, 60); !got.HasGaps || got.IsOpen || got.Bad != 1000 {
		t.Errorf("the count is %+v, want at least 1000", got)
	}
}

func TestUsualFailuresAreNoIncident(t *testing.T) {
	i := incident{requests: 1000}
	if got := addSteps(i.startMeter(0, nil), i, 1, 100); got.HadTrouble() {
		t.Errorf("the count is %+v", got)
	}
}

func TestEarlierTroubleIsNotUsual(t *testing.T) {
	earlier := incident{requests: 1000, share: 0.4, from: -60, until: -40}
	if got := addSteps(earlier.startMeter(0, nil), earlier, 1, 4); math.Abs(*got.Usual-usualShare) > 1e-6 {
		t.Errorf("%v is usual", *got.Usual)
	}
}
