package losses

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
)

// Answers are lost if less than these parts of the expected ones are left. The yardstick may ask for still less.
const (
	// CollapsedShare is no work.
	CollapsedShare = 0.2
	// fallenShare is for the whole service: a quarter is lost.
	fallenShare = 0.75
	// partShare is for a route or an instance, whose demand varies more.
	partShare = 0.5
	// deepShare is for the whole service if little is known of its demand.
	deepShare = 0.4
	// leastShare keeps a wild past from hiding that hardly anything is left.
	leastShare = 0.02
	// recoveredShare ends any loss.
	recoveredShare = 0.8
)

// Chance.
const (
	// Fewer expected answers than these may be missing by chance.
	MinExpectedToDoubt  = 8
	MinExpectedToBreach = 25
	// The deviations are many, because each route and instance is looked at again and again.
	deviationsToDoubt, deviationsToBreach = 4.5, 6
	// deviationsOfGain are few, because a gain must also be as large as the loss.
	deviationsOfGain = 2.25
	// unseenDrifts allow for what the time of day does to a service of which only hours are known.
	unseenDrifts = 5
	// returnsOfPattern are too many bursts of refusals for chance.
	returnsOfPattern = 3
	// strayAnswers are as good as none.
	strayAnswers = 5
)

// Parts of the whole service.
const (
	// graveShare is a quarter, less what chance takes from it.
	graveShare = guard.GraveShare - 0.02
	// smallShare may be a single client's, and doesn't show in the total.
	smallShare = 0.05
)

// mostOf a loss must show elsewhere to explain it.
const mostOf = 0.5

// Times in minutes, which are shorter in a very short bake.
const (
	// memoryMinutes have enough answers for a rate, and little drift.
	memoryMinutes = 4
	// trendMinutes follow the time of day, but no sudden fall.
	trendMinutes = 20
)

// Lengths of the past.
const (
	// pastOfSteady tells a steady flow from a burst.
	pastOfSteady = 20 * time.Minute
	// pastForFalls shows how the demand of users moves by itself.
	pastForFalls = 90 * time.Minute
)

// maxRoutes bounds a watch's memory. The busiest are judged.
const maxRoutes = 100
