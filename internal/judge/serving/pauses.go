package serving

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// longestPause is in course.Release.Minute. Trouble after a longer one is another trouble.
const longestPause = 5

// pauses follows trouble that comes and goes, so that no pause is taken for its end.
type pauses struct {
	// trouble sums up the steps that had it, and since those after the last of them.
	trouble, since picture.Level
	seenAt         time.Time
	longest        time.Duration
}

// notePause takes each step, in order. A pause needs enough requests to have shown the trouble.
func (g *gauge) notePause(at time.Time, l picture.Level, minute time.Duration) {
	p := &g.pauses
	if !g.suffers(l) {
		p.since = p.since.Plus(l)
		return
	}
	length := at.Sub(p.seenAt)
	if length > longestPause*minute {
		*p = pauses{}
	} else if g.isWithin(p.since) && g.scale(p.trouble).IsFine(p.since) {
		p.longest = max(p.longest, length)
	}
	p.trouble, p.since, p.seenAt = p.trouble.Plus(l), picture.Level{}, at
}

func (p pauses) mayComeBack(at time.Time) bool { return at.Sub(p.seenAt) < p.longest }
