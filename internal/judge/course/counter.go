package course

import (
	"math"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// Counter counts requests, and those that are bad in one way. It counts none if it can't tell.
type Counter func(*picture.Counts) picture.Level

// maxCounters allows for two cutoffs and the mean.
const maxCounters = 3

// MeanShare lets a mean be compared like a share, up to ten times the usual one.
const MeanShare = 0.1

// CountFailures is the Counter of errors.
func CountFailures(c *picture.Counts) picture.Level {
	return Bounded(c.Answers.Failed, c.Answers.All)
}

// CountSlowerThan returns the Counter of a tail.
func CountSlowerThan(edge float64) Counter {
	return func(c *picture.Counts) picture.Level {
		if b := c.Durations.Buckets; b.HasEdge(edge) {
			return Bounded(b.SurelyAbove(edge), b.Total())
		}
		return picture.Level{}
	}
}

// CountMeanAgainst returns the Counter in which the usual mean counts as MeanShare of bad requests.
func CountMeanAgainst(usual float64) Counter {
	return func(c *picture.Counts) picture.Level {
		return Bounded(c.Durations.Seconds*MeanShare/usual, c.Durations.Count)
	}
}

// Bounded keeps the bad events between none and all. It counts none if either is no number.
func Bounded(bad, total float64) picture.Level {
	l := picture.Level{Sum: min(total, max(0, bad)), Count: total}
	if !l.IsKnown() {
		return picture.Level{}
	}
	return l
}

// counts has those of each counter.
type counts [maxCounters]picture.Level

// isAbove allows for two standard deviations.
func isAbove(c picture.Level, share float64) bool {
	return c.Sum > share*c.Count+2*math.Sqrt(share*c.Count)+2
}
