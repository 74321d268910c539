// Package warmup follows the starts of instances: how bad and how long earlier ones were, and which instances are cold now.
// Its counts only say where bad requests come from, and are never evidence themselves.
//
// Start reading at LearnHabit, then fleet.go.
package warmup

import (
	"math"

	"github.com/bakewatch/bakewatch/internal/picture"
	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// Tally counts requests, and those that are bad in one way. It counts none if it can't tell.
type Tally func(*picture.Counts) eprocess.Counts

// maxTallies allows for two cutoffs and the mean.
const maxTallies = 3

// MeanShare lets a mean be compared like a share, up to ten times the usual one.
const MeanShare = 0.1

// Failures is the Tally of errors.
func Failures(c *picture.Counts) eprocess.Counts { return bounded(c.Answers.Failed, c.Answers.All) }

// SlowerThan returns the Tally of a tail.
func SlowerThan(edge float64) Tally {
	return func(c *picture.Counts) eprocess.Counts {
		if b := c.Durations.Buckets; b.HasEdge(edge) {
			return bounded(b.SurelyAbove(edge), b.Total())
		}
		return eprocess.Counts{}
	}
}

// MeanAgainst returns the Tally in which the usual mean counts as MeanShare of bad requests.
func MeanAgainst(usual float64) Tally {
	return func(c *picture.Counts) eprocess.Counts {
		if math.IsNaN(c.Durations.Seconds) {
			return eprocess.Counts{}
		}
		return bounded(c.Durations.Seconds*MeanShare/usual, c.Durations.Count)
	}
}

func bounded(bad, total float64) eprocess.Counts {
	return eprocess.Counts{Total: total, Bad: min(total, max(0, bad))}
}

// counts has those of each tally.
type counts [maxTallies]eprocess.Counts

// isAbove allows for two standard deviations.
func isAbove(c eprocess.Counts, share float64) bool {
	return c.Bad > share*c.Total+2*math.Sqrt(share*c.Total)+2
}
