package guard

import (
	"iter"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// Breach is what one test of a rule says, before it has met the guards.
type Breach struct {
	Evaluation rules.Evaluation
	// Part is a route, or a value of a label; empty: all requests. Counts has its events and comparisons.
	Part   string
	Counts rules.Evaluation
	Focus  picture.Focus
	// Since is zero if the test can't date its trouble.
	Since time.Time
	// IsUnproven says that it would only have kept the version from passing.
	IsUnproven bool
	Witness    Witness // may be nil
}

// Claimant is a judge with several tests, such as of the tail, the mean and each route.
type Claimant interface {
	// OtherBreaches returns all that is worse besides what the breach rests on, the gravest first.
	OtherBreaches(breach rules.Evaluation) iter.Seq[Breach]
}

// IsOnlyOfClaim reports whether it is limited for its size, or for whose requests it counts. That says nothing about any other.
func (r Result) IsOnlyOfClaim() bool {
	isOwn := func(l Limit) bool {
		isForOddRequests := r.of.Demand.isOdd() && l.asks.isAboutUsers()
		isForSize := slices.Contains([]topic{aboutUnfelt, aboutMild, aboutNearMax}, l.topic)
		return isForSize || isForOddRequests || l.guard == alreadyExceeded
	}
	return len(r.Limits) > 0 && (r.Limits[0].Reach == Remark || all(r.Limits, isOwn))
}

// IsOtherTroubleThan reports whether the version has brought this trouble, and not the excused one. Otherwise two measures
// may show one cause, and chance would take the excuse from one of them.
func (c *Case) IsOtherTroubleThan(excused *Case) bool {
	wasFine := c.Scale().IsFine(c.Before.Level) && c.Before.Level.Mean() < c.Scale().At(slightPart) // more may be the excused trouble, just begun
	return wasFine && c.CameWithRollout() && !excused.CameWithRollout()
}

// unproven holds a pass back for a test that needs more time.
func unproven(c *Case) *Limit {
	if !c.IsUnproven {
		return nil
	}
	return limit(Watch, "That isn't proven yet.")
}
