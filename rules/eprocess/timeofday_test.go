package eprocess

import "testing"

func TestLongOutageDelaysNothing(t *testing.T) {
	usual, failing := Counts{600, 1}, always(Counts{150, 7})
	_, want := stepsToAct(configWithoutControl(baselineOf(2, always(usual))), failing)
	for _, bad := range []float64{20, 180, 600} {
		for _, from := range []int{-200, -900, -minutesPerDay - 30} {
			b := baselineOf(2, func(minute int) Counts {
				if minute >= from && minute < from+90 {
					return Counts{600, bad}
				}
				return usual
			})
			if _, got := stepsToAct(configWithoutControl(b), failing); got != want || got == 0 {
				t.Errorf("%v of 600 from minute %d: rolled back at step %d, want %d", bad, from, got, want)
			}
		}
	}
}

func TestDailyTroubleIsToleratedOnlyAtItsTimeAndSize(t *testing.T) {
	config := configWithoutControl(baselineOf(3, func(minute int) Counts {
		if m := (minute + 4*minutesPerDay) % minutesPerDay; m >= 20 && m < 140 {
			return Counts{600, 32}
		}
		return Counts{600, 1}
	}))
	for name, c := range map[string]struct {
		fromMinute int
		bad        float64
		isBlamed   bool
	}{"as always": {20, 8, false}, "a little earlier": {14, 9, false}, "much earlier": {0, 8, true}, "much worse": {20, 45, true}} {
		question, _ := stepsToAct(config, func(step int) Counts {
			if step > c.fromMinute*stepsPerMinute {
				return Counts{150, c.bad}
			}
			return Counts{150, 0}
		})
		if question > 0 != c.isBlamed {
			t.Errorf("%s: asked at step %d", name, question)
		}
	}
}

func TestTroubleLikeThatOfTheOnlyKnownDayOnlyAsks(t *testing.T) {
	config := configWithoutControl(baselineOf(1, func(minute int) Counts {
		if minute < 90-minutesPerDay {
			return Counts{600, 32}
		}
		return Counts{600, 1}
	}))
	for bad, rollsBack := range map[float64]bool{8: false, 45: true} {
		if question, rollback := stepsToAct(config, always(Counts{150, bad})); question == 0 || rollback > 0 != rollsBack {
			t.Errorf("%v of 150: asked at step %d, rolled back at %d", bad, question, rollback)
		}
	}
}
