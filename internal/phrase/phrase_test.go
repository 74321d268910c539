package phrase

import (
	"testing"
	"time"
)

func TestDurationsAreRoundedToWhatIsKnown(t *testing.T) {
	for want, d := range map[string]time.Duration{
		"0s": 0, "12s": 12 * time.Second, "4m": 4 * time.Minute, "4m30s": 4*time.Minute + 30*time.Second,
		"26m": 26*time.Minute + 20*time.Second, "1h": time.Hour, "1h5m": time.Hour + 5*time.Minute, "3d4h": 76 * time.Hour,
	} {
		if got := Duration(d); got != want {
			t.Errorf("%v: got %q, want %q", d, got, want)
		}
	}
	for want, got := range map[string]string{
		"26m20s": Seconds(26*time.Minute + 20400*time.Millisecond),
		"1s":     Minutes(0),
		"1m30s":  Minutes(90 * time.Second),
		"3m":     Minutes(150 * time.Second),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
