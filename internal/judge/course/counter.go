package course

import (
	"math"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// Counter counts requests, and those that are bad in one way. It counts none if it can't tell.
type Counter func(*picture.Counts) eprocess.Counts

// maxCounters allows for two cutoffs and the mean.
const maxCounters = 3

// MeanShare lets a mean be compared like a share, up to ten times the usual one.
const MeanShare = 0.1

// CountFailures is the Counter of errors.
func CountFailures(c *picture.Counts) eprocess.Counts {
	return Bounded(c.Answers.Failed, c.Answers.All)
}

// CountSlowerThan returns the Counter of a tail.
func CountSlowerThan(edge float64) Counter {
	return func(c *picture.Counts) eprocess.Counts {
		if b := c.Durations.Buckets; b.HasEdge(edge) {
			return Bounded(b.SurelyAbove(edge), b.Total())
		}
		return eprocess.Counts{}
	}
}

// CountMeanAgainst returns the Counter in which the usual mean counts as MeanShare of bad requests.
func CountMeanAgainst(usual float64) Counter {
	return func(c *picture.Counts) eprocess.Counts {
		if math.IsNaN(c.Durations.Seconds) {
			return eprocess.Counts{}
		}
		return Bounded(c.Durations.Seconds*MeanShare/usual, c.Durations.Count)
	}
}

// Bounded keeps the bad events between none and all.
func Bounded(bad, total float64) eprocess.Counts {
	return eprocess.Counts{Total: total, Bad: min(total, max(0, bad))}
}

// counts has those of each counter.
type counts [maxCounters]eprocess.Counts

// isAbove allows for two standard deviations.
func isAbove(c eprocess.Counts, share float64) bool {
	return c.Bad > share*c.Total+2*math.Sqrt(share*c.Total)+2
}
