package evaluate

import (
	"testing"
	"time"
)

func TestBlindnessPausesUntilThereIsAVerdict(t *testing.T) {
	// Each letter is a minute: blind, waiting for a verdict, or judged.
	for minutes, want := range map[string]time.Duration{
		"bbb":        2 * time.Minute,
		"bbw":        0,
		"bbwwwwwbb":  3 * time.Minute,
		"bwbwbwb":    3 * time.Minute,
		"bbwjwbb":    time.Minute,
		"bbbbbwb":    5 * time.Minute,
		"bbbbbbwwbb": time.Minute,
	} {
		b, now := blindness{limit: 5 * time.Minute}, time.Unix(0, 0)
		for _, state := range minutes {
			now = now.Add(time.Minute)
			b.follow(now, state == 'b', state == 'w')
		}
		var got time.Duration
		if !b.since.IsZero() {
			got = now.Sub(b.since)
		}
		if got != want {
			t.Errorf("%s: blind for %s, want %s", minutes, got, want)
		}
	}
}
