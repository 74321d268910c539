package eprocess

import (
	"math"
	"slices"
)

// Counts are the events of a period: all of them, and the bad ones. Where fewer events are worse, such as uses of a
// feature, Bad holds the wanted ones.
type Counts struct {
	Total float64
	Bad   float64
}

// MissingCounts stands for a period without data. It never counts as one without errors.
var MissingCounts = Counts{Total: math.NaN()}

// maxEvents is more than a float counts exactly. One step beyond it would turn all later evidence into NaN.
const maxEvents = 1e15

// IsKnown reports whether the counts can be judged: 0 ≤ Bad ≤ Total ≤ 10¹⁵.
func (c Counts) IsKnown() bool { return c.Bad >= 0 && c.Total >= c.Bad && c.Total <= maxEvents }

func (c Counts) hasEvents() bool { return c.IsKnown() && c.Total > 0 }

// Plus returns the sum. If one of the two is unknown, it returns the other.
func (c Counts) Plus(d Counts) Counts {
	switch {
	case !d.IsKnown():
		return c
	case !c.IsKnown():
		return d
	}
	return Counts{Total: c.Total + d.Total, Bad: c.Bad + d.Bad}
}

func (c Counts) minus(d Counts) Counts { return Counts{Total: c.Total - d.Total, Bad: c.Bad - d.Bad} }

// BadShare returns the share of bad events, or 0 if there are no events.
func (c Counts) BadShare() float64 {
	if !c.hasEvents() {
		return 0
	}
	return c.Bad / c.Total
}

// smoothedShare is the mean of Jeffreys' posterior, which is never 0 or 1.
func (c Counts) smoothedShare() float64 { return (c.Bad + 0.5) / (c.Total + 1) }

// Sum adds up the known counts. It returns MissingCounts if there are none.
func Sum(counts []Counts) Counts {
	sum := MissingCounts
	for _, c := range counts {
		sum = sum.Plus(c)
	}
	return sum
}

// SumLast is Sum of the last n counts.
func SumLast(counts []Counts, n int) Counts { return Sum(counts[max(0, len(counts)-n):]) }

// SumInGroups returns the Sum of each group of so many counts. The last group may be shorter.
func SumInGroups(counts []Counts, size int) []Counts {
	sums := make([]Counts, 0, len(counts)/size+1)
	for group := range slices.Chunk(counts, size) {
		sums = append(sums, Sum(group))
	}
	return sums
}

// clusterSum adds up the steps that one cluster of bad events may span, such as the restarts of a crash loop.
type clusterSum struct {
	sum   Counts
	steps int
}

// addStep returns the sum without and with this step. The sum starts again after stepsPerCluster steps.
func (s *clusterSum) addStep(c Counts, stepsPerCluster int) (before, after Counts) {
	if s.steps >= stepsPerCluster {
		*s = clusterSum{}
	}
	before = s.sum
	s.sum, s.steps = before.Plus(c), s.steps+1
	return before, s.sum
}
