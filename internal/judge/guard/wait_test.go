package guard

import "testing"

func TestTheLongestWaitHolds(t *testing.T) {
	t.Parallel()
	harm := func(excess float64) *Harm {
		return &Harm{SinceOnsets: []Stretch{{Steps: 4, Requests: 2000, Excess: excess}}}
	}
	for name, c := range map[string]struct {
		run   Run
		steps int
	}{
		"a control confirms it":       {Run{BadSteps: 3}, 0},
		"it may be a cold start":      {Run{BadSteps: 30, MayBeWarmUp: true}, 1},
		"nothing confirms it":         {Run{BadSteps: 4, IsUnconfirmed: true, MayBeWarmUp: true}, 8},
		"it began with the version":   {Run{BadSteps: 4, IsUnconfirmed: true, IsFromStart: true}, 2},
		"it has lasted":               {Run{BadSteps: 12, IsUnconfirmed: true}, 1},
		"it has lasted, and goes on":  {Run{BadSteps: 12, IsUnconfirmed: true, GoesOn: true}, 0},
		"all has failed for a minute": {Run{BadSteps: 4, IsUnconfirmed: true, MayBeWarmUp: true, IsLikeYesterday: true, TotalFailureSteps: 4}, 0},
		"ten requests have failed":    {Run{BadSteps: 4, IsUnconfirmed: true, Harm: harm(10)}, 16},
		"their share is negligible":   {Run{Harm: harm(1)}, 121},
		"a clear slowdown began cold": {Run{Slowdown: &Slowdown{Warm: 1, Clear: 6}}, 1},
	} {
		c.run.StepsPerBake = 120
		got := WaitFor(c.run)
		if hasReason := got.OnlyAskReason != ""; got.Steps != c.steps || hasReason != (c.steps > c.run.StepsPerBake) {
			t.Errorf("%s: got %+v, want %d steps", name, got, c.steps)
		}
	}
}
