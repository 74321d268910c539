package clock

import (
	"testing"
	"time"
)

func TestSteadyClockIgnoresStepsUntilItFollowsThem(t *testing.T) {
	noon := time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)
	for _, step := range []time.Duration{2 * time.Second, -2 * time.Second, time.Hour, -time.Hour} {
		t.Run(step.String(), func(t *testing.T) {
			var elapsed, offset time.Duration
			c := &Steady{origin: noon, read: func() (time.Time, time.Duration) { return noon.Add(elapsed + offset), elapsed }}
			expect := func(what string, got, want time.Time, isDistrusted bool) {
				t.Helper()
				if reason := c.DistrustReason(); !got.Equal(want) || (reason != "") != isDistrusted {
					t.Errorf("%s: got %s and %q, want %s", what, got, reason, want)
				}
			}
			isLarge, wrong, old := step.Abs() > MaxSkew, noon.Add(step), noon.Add(-2*time.Hour)
			expect("a sender that is ahead", c.CorrectEventTime(noon.Add(time.Hour), noon), noon, false)
			offset = step
			expect("the time", c.Now(), noon, isLarge)
			expect("a sender on this machine", c.CorrectEventTime(wrong, wrong), noon, isLarge)
			expect("a sender elsewhere", c.CorrectEventTime(noon, wrong), noon, isLarge)
			expect("an old event", c.CorrectEventTime(old, wrong), old, isLarge)
			elapsed, offset = time.Second/2, 0
			expect("an event from just before the correction", c.CorrectEventTime(wrong, wrong), noon, false)
			offset = step
			c.followWallClock(step)
			expect("after following", c.Now(), wrong.Add(elapsed), isLarge)
			elapsed += 11 * time.Minute
			expect("much later", c.Now(), wrong.Add(elapsed), false)
		})
	}
}
