package dashboard

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/watcher/report"
)

// formatClock returns "02:15", or "3 Oct 02:15" if that is more than a day away.
func formatClock(t, now time.Time) string {
	if now.Sub(t).Abs() >= 24*time.Hour {
		return t.In(now.Location()).Format("2 Jan 15:04")
	}
	return t.In(now.Location()).Format("15:04")
}

// formatDuration returns whole units: "40 s", "12 min", "5 h" or "3 days".
func formatDuration(d time.Duration) string {
	switch {
	case d >= 48*time.Hour:
		d = d.Round(24 * time.Hour)
	case d >= 2*time.Hour:
		d = d.Round(time.Hour)
	}
	return report.FormatDuration(max(d, 0))
}

func formatCount(n int) string { return quantity.FormatNumber(float64(n)) }

var longHashPattern = regexp.MustCompile(`([0-9a-f]{12})[0-9a-f]{20,}`)

// shortenHashes cuts commits and digests to twelve digits.
func shortenHashes(text string) string { return longHashPattern.ReplaceAllString(text, "$1") }

// imageNamePattern matches what comes before an image's tag or digest.
var imageNamePattern = regexp.MustCompile(`^.*/[^/:@]+[:@]`)

// shortenVersion is for headlines. The page of the release has the whole version.
func shortenVersion(version string) string {
	if len(version) <= len("2026.12.25-rc.1") {
		return version
	}
	return shortenHashes(imageNamePattern.ReplaceAllString(version, ""))
}

// formatLanePlace returns "production" or "production, flag dark-mode".
func formatLanePlace(lane rules.LaneID) string {
	if lane.FeatureFlag == "" {
		return lane.Environment
	}
	return lane.Environment + ", flag " + lane.FeatureFlag
}

func withoutEmpty(texts ...string) []string {
	return slices.DeleteFunc(texts, func(text string) bool { return text == "" })
}

func joinSentences(sentences ...string) string { return strings.Join(withoutEmpty(sentences...), " ") }
