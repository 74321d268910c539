package eprocess

import (
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
)

const (
	// An incident has incidentFactor times the calm share. Below the floor of harm it is a burst, and part of the noise.
	incidentFactor = 10
	// calmRows end an incident. With few events, one or two rows in its middle are calm by chance.
	calmRows = 3
	// The calm share is the median of periods of calmMinutes. A short history is cut into minCalmPeriods.
	calmMinutes, minCalmPeriods = 10, 12
)

// withoutIncidents makes the rows of short trouble missing, once it has ended. In a history of hours, one cold start has more bad
// events than all the rest. Trouble that comes often stays, unless it is the rest of what was left out, such as a deployment.
func withoutIncidents(rows []Counts, o BaselineOptions) []Counts {
	if o.FewerIsWorse {
		return rows
	}
	busy := slices.DeleteFunc(slices.Clone(rows), func(c Counts) bool { return !c.hasEvents() })
	period := min(o.rowsInMinutes(calmMinutes), max(1, len(busy)/minCalmPeriods))
	incidents := findIncidents(rows, medianShare(SumInGroups(busy, period)))
	afterGaps := slices.DeleteFunc(slices.Clone(incidents), func(i incident) bool { return i.from > 0 && rows[i.from-1].IsKnown() })
	if float64(len(incidents)-len(afterGaps)) > o.maxOutages(rows) {
		incidents = afterGaps
	}
	rows = slices.Clone(rows)
	for _, incident := range incidents {
		for i := incident.from; i < incident.to; i++ {
			rows[i] = MissingCounts
		}
	}
	return rows
}

// incident is rows[from:to].
type incident struct{ from, to int }

func findIncidents(rows []Counts, calmShare float64) (ended []incident) {
	var open incident
	calm := calmRows
	for i, c := range rows {
		switch {
		case c.BadShare() > outageFactor*calmShare:
			if calm >= calmRows {
				open.from = i
			}
			open.to, calm = i+1, 0
		case c.hasEvents():
			calm++
			if calm == calmRows && isIncident(Sum(rows[open.from:open.to]), calmShare) {
				ended = append(ended, open)
			}
		}
	}
	return ended
}

func isIncident(c Counts, calmShare float64) bool {
	return c.Bad >= guard.MinHarmEvents && c.BadShare() >= incidentFactor*calmShare
}
