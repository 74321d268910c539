package course

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules/counting"
)

// maxWindowPoints bounds the search in a window of hours.
const maxWindowPoints = 240

// FindOnset returns how many of a window's points came before the share of bad events last rose clearly; 0: it didn't.
// So a rule's figures aren't diluted by the good minutes before.
func FindOnset(window Points) int {
	skipped := max(0, len(window)-maxWindowPoints)
	s := Series{Measure: picture.Errors, Minute: time.Minute, Points: window[skipped:]}
	rest := episode{end: len(s.Points)}
	for _, e := range s.findRises(0, len(s.Points)) {
		rest.begin = e.begin
	}
	for next := rest.begin + 1; next < rest.end; next++ { // the first steps of trouble are partly good
		if !s.risesFrom(s.Points[rest.begin].Level, episode{begin: next, end: rest.end}) {
			break
		}
		rest.begin = next
	}
	if rest.begin == 0 {
		return 0
	}
	return skipped + rest.begin
}

// SinceOnset is the last steps of a window.
type SinceOnset struct {
	// Arms has the events of the version, and then those of each control group.
	Arms []picture.Level
	Span time.Duration
}

// InWindow reads a window whose rows have all events and then the bad ones, for each arm. It goes by the first arm, and
// reports whether that has an onset.
func InWindow(window *counting.Window, armCount int, interval time.Duration) (since SinceOnset, hasOnset bool) {
	byArm, row := make([]Points, armCount), make([]float64, 2*armCount)
	window.ForEachRow(row, func() {
		for arm := range byArm {
			p := Point{Span: interval}
			if total, bad := row[2*arm], row[2*arm+1]; total >= bad {
				p.Level = picture.Level{Sum: bad, Count: total}
			}
			byArm[arm] = append(byArm[arm], p)
		}
	})
	before := FindOnset(byArm[0])
	for _, points := range byArm {
		sum := points[before:].Sum()
		since.Arms, since.Span = append(since.Arms, sum.Level), sum.Span
	}
	return since, before > 0
}

// DescribeOnset returns the sentence that dates such figures.
func DescribeOnset(at time.Time) string { return "Counted since " + at.UTC().Format("15:04 UTC") + "." }
