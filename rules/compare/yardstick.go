package compare

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/yardstick"
)

// learnYardstick finds how far the bad share rises without a deployment. It is nil if the history has too few rows for that.
func (e *evidence) learnYardstick() *yardstick.Yardstick {
	if !e.testsForHigherBadShare() {
		return nil
	}
	h := &e.history
	shares := yardstick.Series{End: h.end, Step: h.rowDuration(), Points: make([]yardstick.Point, len(h.rows))}
	for i, row := range h.rows {
		shares.Points[i].Level = yardstick.Level{Sum: row.Bad, Count: row.Total}
	}
	c := yardstick.Config{Scale: yardstick.ProvenShare(), DeployedAt: e.deployedAt(), Bake: time.Duration(e.Settings.BakeDuration), NeedsTwoDays: true}
	y := yardstick.Learn(c, yardstick.Past{Week: shares})
	if !y.IsKnown {
		return nil
	}
	return &y
}

// yardstickOfClaim is nil for a route, which has another past, and if the mean or the middle is beyond its own.
func (e *judge) yardstickOfClaim() *yardstick.Yardstick {
	if e.leader != nil || e.shift != nil && e.shift.Leader().IsSlow {
		return nil
	}
	return e.yardstick
}
