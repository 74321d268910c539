package routes

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

const (
	// usualMixRows are an hour, because the mix drifts over a day.
	usualMixRows = 12
	// A route is called more from minGrowth times its share. From maxGrowth on, its past says little about its requests.
	minGrowth, maxGrowth = 1.25, 4
	// mixMemory is the time in which recent counts fade to about a third.
	mixMemory = 2 * time.Minute
)

// Untimed follows the mix of routes where only the counter has them, and the histogram doesn't. Unlike Mix it can't correct the
// sum, but it knows how many requests a changed mix could have made slow at most.
type Untimed struct {
	edges         []float64
	usual, recent untimedCounts
	at, grownAt   time.Time
	grown         string // a sentence
}

type untimedCounts struct {
	byRoute    map[string]float64
	all, timed float64
	above      []float64 // by edge
}

// NewUntimed returns nil if the histogram has routes, or the counter has none.
func NewUntimed(past *picture.Past) *Untimed {
	if err, hasRoutes := past.DurationsBy[picture.ByRoute]; hasRoutes && err == nil {
		return nil
	}
	u := &Untimed{edges: past.Layout().Edges()}
	u.usual, u.recent = u.newCounts(), u.newCounts()
	healthy := slices.DeleteFunc(slices.Clone(past.Splits), func(row *picture.Step) bool { return !row.Mark.IsHealthy() })
	for _, row := range healthy[max(0, len(healthy)-usualMixRows):] {
		u.usual.addRoutes(&row.Whole)
	}
	for _, step := range past.HealthySteps() {
		u.usual.addBuckets(step.Whole.Durations.Buckets, u.edges)
	}
	if u.usual.all == 0 {
		return nil
	}
	return u
}

func (u *Untimed) newCounts() untimedCounts {
	return untimedCounts{byRoute: map[string]float64{}, above: make([]float64, len(u.edges))}
}

// addRoutes leaves out unmatched requests, which take no time.
func (c *untimedCounts) addRoutes(t *picture.Traffic) {
	for name, part := range t.Split(picture.Requests, picture.ByRoute).Parts {
		c.all += part.Answers.All
		if name != "" && (len(c.byRoute) < maxRead || c.byRoute[name] > 0) {
			c.byRoute[name] += part.Answers.All
		}
	}
}

func (c *untimedCounts) addBuckets(b picture.Buckets, edges []float64) {
	c.timed += b.Total()
	for i, edge := range edges {
		c.above[i] += b.SurelyAbove(edge)
	}
}

func (c *untimedCounts) fade(kept float64) {
	c.all *= kept
	c.timed *= kept
	for name := range c.byRoute {
		c.byRoute[name] *= kept
	}
	for i := range c.above {
		c.above[i] *= kept
	}
}

// Add takes the next step.
func (u *Untimed) Add(step *picture.Step) {
	u.recent.fade(math.Exp(-step.At.Sub(u.at).Seconds() / mixMemory.Seconds()))
	u.at = step.At
	u.recent.addRoutes(&step.Version)
	u.recent.addBuckets(step.Version.Durations.Buckets, u.edges)
	if share, name := u.surplus(minGrowth); share > 0 {
		u.grownAt = step.At
		u.grown = fmt.Sprintf("%s has %s of the requests, usually %s.", shorten(name),
			quantity.Format(u.recent.byRoute[name]/u.recent.all, quantity.UnitRatio), quantity.Format(u.usual.byRoute[name]/u.usual.all, quantity.UnitRatio))
	}
}

// surplus returns the share of requests that routes have beyond so many times their usual one, and the route with the most.
func (u *Untimed) surplus(growth float64) (share float64, largest string) {
	most := 0.0
	for _, name := range slices.Sorted(maps.Keys(u.recent.byRoute)) {
		expected := growth * u.recent.all * u.usual.byRoute[name] / u.usual.all
		extra := u.recent.byRoute[name] - expected
		if extra <= byChance(expected) {
			continue
		}
		share += extra / u.recent.all
		if extra > most {
			most, largest = extra, name
		}
	}
	return share, largest
}

// byChance is how far a count may be above the expected one.
func byChance(expected float64) float64 { return 1 + 3*math.Sqrt(expected) }

// Doubt returns why the slow requests of the last window may only be those of a changed mix, or "". If no route has grown more
// than k times, neither has any share of slow requests. What is beyond that must fit into the surplus of the other routes.
func (u *Untimed) Doubt(window time.Duration) string {
	if u.at.Sub(u.grownAt) > window {
		return ""
	}
	for i, slow := range u.recent.above {
		usual := u.recent.timed * u.usual.above[i] / max(1, u.usual.timed)
		growth := min(max(minGrowth, slow/max(1, 2*usual)), maxGrowth)
		share, _ := u.surplus(growth)
		if most := growth*usual + share*u.recent.timed; slow > most+byChance(most) {
			return ""
		}
	}
	return u.grown + " The histogram has no routes, so the slow requests may all be its own."
}
