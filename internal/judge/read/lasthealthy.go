package read

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// readLastHealthy looks back for up to a day, if the recent steps have too little of good versions.
func (h *history) readLastHealthy() {
	const length, enough = 30 * time.Minute, 10 * time.Minute
	end := h.surelyBefore()
	for h.surelyBefore().Sub(end) < picture.Day && !h.periods.Mark(end, enough).IsHealthy() {
		end = end.Add(-time.Minute)
	}
	if h.deployment.OccurredAt.Sub(end) > length-enough {
		r := reading{step: h.Interval, quantities: allQuantities &^ (bucket | seconds), wanted: h.groups, readsInstances: true, readsUsage: true}
		h.readSteps(r, end.Add(-min(length, maxRecentSteps*r.step)), end, func(step *picture.Step) { h.past.LastHealthy = append(h.past.LastHealthy, step) })
	}
}
