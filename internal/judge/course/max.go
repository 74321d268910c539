package course

import (
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"gonum.org/v1/gonum/mathext"
)

// Max is a limit that a plan writes for errors or latency.
type Max struct {
	// Share of the requests may fail, or take longer than Edge.
	Share       float64
	Edge        float64 // in seconds; 0: it is about errors
	Window, For time.Duration
	MinRequests float64
}

// Reading is the requests of a Max's window.
type Reading struct {
	// Sure counts up to the end of the bucket that holds the limit. Estimate interpolates within that.
	Sure, Estimate picture.Level
	// Possible are the requests in that bucket, or above it.
	Possible float64
	// Span is how long it has counted, and Lasted for how long it has been above the limit.
	Span, Lasted time.Duration
}

// Add leaves the times alone.
func (r *Reading) Add(more Reading) {
	r.Sure, r.Estimate, r.Possible = r.Sure.Plus(more.Sure), r.Estimate.Plus(more.Estimate), r.Possible+more.Possible
}

// Standing is where some requests are beside a Max.
type Standing uint8

// The standings.
const (
	Exceeded  Standing = iota // or it doesn't matter
	Estimated                 // only by interpolation
	Unsure                    // above it, but briefly or within chance
	Kept
)

// Weigh says where a reading stands.
func (m Max) Weigh(r Reading) Standing {
	isClear := func(l picture.Level) bool { return m.IsExceeded(r, l) && m.IsClearlyAbove(l) }
	switch {
	case isClear(r.Sure):
		return Exceeded
	case isClear(r.Estimate):
		return Estimated
	case r.Estimate.Mean() > m.Share:
		return Unsure
	}
	return Kept
}

// IsClearlyAbove reports whether the bad requests are too many for chance.
func (m Max) IsClearlyAbove(l picture.Level) bool {
	return Scale{Measure: picture.Errors, Usual: m.Share, Trouble: l.Mean()}.Suffers(l)
}

// IsLuckyDip reports whether a version that is above the limit on the whole can have such a window by chance.
func (m Max) IsLuckyDip(whole, window picture.Level) bool {
	return whole.Mean() > m.Share && mathext.GammaIncRegComp(math.Floor(window.Sum)+1, whole.Mean()*window.Count) > byChance
}

// IsExceeded takes a level of the reading. Its bad requests so far must be too many for a whole window.
func (m Max) IsExceeded(r Reading, l picture.Level) bool {
	filled := min(1, r.Span.Seconds()/m.Window.Seconds())
	return l.Sum*filled > m.Share*l.Count && l.Count >= m.MinRequests && r.Lasted >= m.For
}

// AtMax is a claim beside its rule's Max. The zero value is a rule without one.
type AtMax struct {
	Max
	// IsSoleTrigger says that the Standing limits the claim, whatever the claim counts.
	IsSoleTrigger bool
	Standing      Standing
	// IsClaimed says that the claim counts what the limit does. Only then are the other fields set.
	IsClaimed bool
	// Now is the version's window, and SinceWarmUp all its time after that. Both begin after the warm-up, once that is over.
	Now         Reading
	SinceWarmUp picture.Level
	// MayPartBeWorse says that the rule suspects a route which is above the limit.
	MayPartBeWorse bool
	// Target is what a rollback would bring back.
	Target picture.Level
	Rank   Rank
}

// TestifyAtMax adds what the claim's rule doesn't know: how the target did, and where a route stands.
func (b *Book) TestifyAtMax(c *Account, routeName string) {
	at := &c.AtMax
	sure, estimate := b.measuresAt(at.Max)
	if sure == nil || len(b.periods) == 0 {
		return
	}
	if at.IsClaimed {
		b.compareWithTarget(c, estimate, routeName)
	}
	if at.IsSoleTrigger && routeName != "" {
		of := ofRoute(route{name: routeName})
		window := b.periods.last(at.Window).sum(of)
		at.Standing = at.Weigh(Reading{Sure: sure(window), Estimate: estimate(window), Span: b.periods.served(ofVersion).span(), Lasted: c.At.Sub(c.Since)})
	}
}

// measuresAt returns nil for a limit beyond the last bucket.
func (b *Book) measuresAt(m Max) (sure, estimate measure) {
	if m.Edge == 0 {
		return failures, failures
	}
	high := slices.IndexFunc(b.edges, func(edge float64) bool { return edge > m.Edge || picture.IsSameEdge(edge, m.Edge) })
	if high < 0 {
		return nil, nil
	}
	return aboveEdge(high), func(t tally) picture.Level {
		l := aboveEdge(high)(t)
		bucket, aboveLow := picture.Bound{High: b.edges[high]}, l.Count
		if high > 0 {
			bucket.Low, aboveLow = b.edges[high-1], aboveEdge(high-1)(t).Sum
		}
		l.Sum = bucket.Interpolate(min(m.Edge, bucket.High), aboveLow, l.Sum)
		return l
	}
}
