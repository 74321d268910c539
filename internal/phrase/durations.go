// Package phrase words durations and findings for people, so that commands, pages and messages agree. It is pure.
package phrase

import (
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// Duration rounds to at most two units: "12s", "2m30s", "26m", "1h5m".
func Duration(d time.Duration) string {
	precision := time.Second
	switch {
	case d >= 48*time.Hour:
		precision = time.Hour
	case d >= 10*time.Minute:
		precision = time.Minute
	}
	return rules.Duration(d.Round(precision)).String()
}

// Seconds is for a span that was measured to the second.
func Seconds(d time.Duration) string {
	return rules.Duration(d.Round(time.Second)).String()
}

// Minutes is for a span that is only known roughly. Below two minutes, rounding would mislead, so it has seconds.
func Minutes(d time.Duration) string {
	if d < 2*time.Minute {
		return Seconds(max(time.Second, d))
	}
	return rules.Duration(d.Round(time.Minute)).String()
}
