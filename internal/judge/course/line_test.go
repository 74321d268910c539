package course_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// fitErrors takes four steps a minute, for five minutes.
func fitErrors(requests float64, countFailed func(age float64) float64) course.Line {
	var f course.Fit
	for age := 0.0; age < 5; age += 0.25 {
		f.Add(age, picture.Level{Sum: countFailed(age), Count: requests})
	}
	return f.Line(picture.Errors, 0.01)
}

func TestLineFallsByAPartOfItsStart(t *testing.T) {
	for fall, want := range map[float64]bool{0.011: true, 0.009: false, 0: false, -0.02: false} {
		l := fitErrors(1000, func(age float64) float64 { return 1000 * (0.21 - fall*age) })
		if math.Abs(l.Start-0.2) > 1e-9 || math.Abs(l.Fall-fall) > 1e-9 || l.Falls() != want {
			t.Errorf("a fall of %g: got %+v", fall, l)
		}
	}
}

func TestOneStepGivesNoLine(t *testing.T) {
	var f course.Fit
	f.Add(1, picture.Level{Sum: 20, Count: 100})
	f.Add(2, picture.Level{})
	if l := f.Line(picture.Errors, 0); l != (course.Line{}) {
		t.Errorf("got %+v", l)
	}
}

func TestSteadyErrorsSeldomFallClearly(t *testing.T) {
	const runs, mostClear = 400, 20
	clearCount := 0
	for seed := range uint64(runs) {
		r := rand.New(rand.NewPCG(seed, 1))
		requests, share := 10+r.IntN(300), 0.03+0.2*r.Float64()
		l := fitErrors(float64(requests), func(float64) (failed float64) {
			for range requests {
				if r.Float64() < share {
					failed++
				}
			}
			return failed
		})
		if l.FallsClearly() {
			clearCount++
		}
	}
	if clearCount > mostClear {
		t.Errorf("%d of %d fall clearly", clearCount, runs)
	}
}
