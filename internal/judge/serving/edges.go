package serving

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// This file finds where trouble began and ended between two scrapes. The steps at both ends have good requests too.

// edgeScrapes hold all of an edge: each instance shows it with its next scrape, and a step may end before that.
const edgeScrapes = 2

// edges keep the steps at both ends of an incident, each list from the outside in.
type edges struct {
	// scrape is the usual time between two scrapes of an instance.
	scrape time.Duration
	// latest are the last steps, with or without trouble.
	first, last, latest []stretch
}

// learnScrape takes the middle pause of all instances or, without those, of their sum. A quiet service seems to have a longer one.
func learnScrape(steps []*picture.Step, interval time.Duration) time.Duration {
	var pauses []time.Duration
	seenAt := map[string]time.Time{}
	note := func(id string, at time.Time, requests float64) {
		if requests == 0 {
			return
		}
		if before, isKnown := seenAt[id]; isKnown {
			pauses = append(pauses, at.Sub(before))
		}
		seenAt[id] = at
	}
	for _, step := range steps {
		if len(step.Fleet.Shares) == 0 {
			note("", step.At, step.Whole.Requests())
		}
		for i := range step.Fleet.Shares {
			note(step.Fleet.Shares[i].ID, step.At, step.Fleet.Shares[i].Requests())
		}
	}
	if len(pauses) == 0 {
		return interval
	}
	slices.Sort(pauses)
	return max(interval, min(pauses[len(pauses)/2], picture.LongestScrape))
}

// kept is an edge, and one more scrape to compare it with.
func (e *edges) kept() time.Duration { return (edgeScrapes + 1) * e.scrape }

// add takes each step with requests, together with the empty ones before it.
func (e *edges) add(s stretch) {
	e.latest = slices.Insert(takeStretches(e.latest, e.kept()-s.length), 0, s)
	if e.first != nil && sumStretches(e.first).length < e.kept() {
		e.first = append(e.first, s)
	}
}

// begin is called when the last steps have turned out to begin an incident.
func (e *edges) begin(lasted time.Duration) {
	if lasted <= e.kept() { // or it rose too slowly to have an edge
		e.first = slices.Clone(takeStretches(e.latest, lasted))
		slices.Reverse(e.first)
	}
}

// extend is called when the last step is a part of it.
func (e *edges) extend(lasted time.Duration) {
	e.last = append(e.last[:0], takeStretches(e.latest, lasted)...)
}

// findCalmPart returns for how long an edge was as good as usual. Its steps begin at the outer end.
// It goes by the worst scrape nearby, and takes no more than half of the incident.
func (e *edges) findCalmPart(steps []stretch, usual float64, incident time.Duration) time.Duration {
	worst := usual
	for i := range steps {
		worst = max(worst, sumStretches(takeStretches(steps[i:], e.scrape)).Mean())
	}
	edge := sumStretches(takeStretches(steps, min(edgeScrapes*e.scrape, incident/2)))
	if worst <= usual || edge.Count == 0 || edge.unserved > 0 {
		return 0
	}
	calmShare := min(1, (worst-edge.Mean())/(worst-usual))
	return time.Duration(calmShare * float64(edge.length)).Round(time.Second)
}

// takeStretches returns as many of the first ones as fit into a span.
func takeStretches(all []stretch, span time.Duration) []stretch {
	for i, s := range all {
		span -= s.length
		if span < 0 {
			return all[:i]
		}
	}
	return all
}

func sumStretches(all []stretch) (sum stretch) {
	for _, s := range all {
		sum = sum.plus(s)
	}
	return sum
}
