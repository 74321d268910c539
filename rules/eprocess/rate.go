package eprocess

import (
	"math"
	"slices"
)

// rowsPerCrashLoop is five minutes, the longest that Kubernetes waits before it restarts a container.
const rowsPerCrashLoop = 5

// EstimateRateBaseline is EstimateBaseline for rare events that may repeat, such as crashes, where totals are a time. It also
// learns whether they come one by one, within one row, or within five.
func EstimateRateBaseline(rows []Counts, o BaselineOptions) (b Baseline, ok bool) {
	stepsPerRow := o.StepsPerMinute * o.rowMinutes()
	o.MinutesPerRow = rowsPerCrashLoop * o.rowMinutes()
	groups := SumInGroups(rows, rowsPerCrashLoop)
	if b, ok = EstimateBaseline(groups, o); !ok {
		return b, false
	}
	b.timeOfDay, b.maxBurstEvents = nil, 0 // these are about requests
	groups, _ = withoutOutages(groups, o)
	usualGroups := withoutOutliers(lastDaysWithEnoughBadEvents(groups, o))
	usualRows := slices.Clone(rows[(len(groups)-len(usualGroups))*rowsPerCrashLoop:])
	for i := range usualRows {
		if !usualGroups[i/rowsPerCrashLoop].IsKnown() {
			usualRows[i] = MissingCounts
		}
	}
	// A cluster fits into a shorter period if that has most of the dispersion of the longer one.
	ofRows, ofGroups := sumDifferences(usualRows, b.UsualShare), sumDifferences(usualGroups, b.UsualShare)
	if most := 0.7*ofGroups.excess/max(1, ofGroups.variance) - 0.05; most > 0 {
		if ofRows.excess < most*ofRows.variance {
			stepsPerRow *= rowsPerCrashLoop
		}
		b.StepsPerCluster = max(1, int(math.Round(stepsPerRow)))
	}
	return b, true
}
