package eprocess

import (
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
)

const (
	// outageFactor is how many times worse than the median half hour an outage is.
	outageFactor = 5
	// minOutageMinutes leaves shorter trouble to withoutIncidents and learnEpisodes.
	minOutageMinutes = 30
	// maxOutagesPerDay tells outages from a service whose share swings widely.
	maxOutagesPerDay = 2
)

// withoutOutages makes the rows of long outages missing. Otherwise they would make any version look normal. One that hasn't
// ended stays: it may be how the service is now.
func withoutOutages(rows []Counts, o BaselineOptions) (others []Counts, outages float64) {
	if o.FewerIsWorse {
		return rows, 0
	}
	size := o.rowsInMinutes(10)
	periods, limit := SumInGroups(rows, size), outageFactor*medianShare(SumInGroups(rows, o.rowsInMinutes(30)))
	others = slices.Clone(rows)
	for from := 0; from < len(periods); from++ {
		to, busy := endOfTrouble(periods, from, limit)
		sum := Sum(periods[from:to])
		if busy >= 2 && busy*size > o.rowsInMinutes(minOutageMinutes) && sum.Bad >= guard.MinHarmEvents && to < len(periods)-1 {
			for i := max(0, from-1) * size; i < min(len(rows), (to+1)*size); i++ { // with its edges
				others[i] = MissingCounts
			}
			outages++
		}
		from = to
	}
	if outages > o.maxOutages(rows) || !Sum(others).hasEvents() {
		return rows, 0
	}
	return others, outages
}

func (o BaselineOptions) maxOutages(rows []Counts) float64 {
	return maxOutagesPerDay * max(1, float64(len(rows))*o.rowMinutes()/minutesPerDay)
}

// endOfTrouble returns the next period that keeps to the limit, and how many before it were above.
// Idle periods don't end trouble, but none begins with one.
func endOfTrouble(periods []Counts, from int, limit float64) (to, busy int) {
	for to = from; to < len(periods); to++ {
		if periods[to].BadShare() > limit {
			busy++
		} else if periods[to].hasEvents() || busy == 0 {
			break
		}
	}
	return to, busy
}

func medianShare(periods []Counts) float64 {
	shares := make([]float64, 0, len(periods))
	for _, c := range periods {
		if c.hasEvents() {
			shares = append(shares, c.smoothedShare())
		}
	}
	if len(shares) == 0 {
		return 1
	}
	slices.Sort(shares)
	return shares[len(shares)/2]
}

// withoutTotalFailures makes the rows missing in which most events were bad, however often, if the service is mostly far better.
func withoutTotalFailures(rows []Counts) []Counts {
	isOutage := func(c Counts) bool { return c.Bad >= 30 && 2*c.Bad >= c.Total }
	if !slices.ContainsFunc(rows, isOutage) {
		return rows
	}
	others := slices.Clone(rows)
	for i, c := range others {
		if isOutage(c) {
			others[i] = MissingCounts
		}
	}
	if sum := Sum(others); sum.BadShare() < 0.05 && 2*sum.Total > Sum(rows).Total {
		return others
	}
	return rows
}
