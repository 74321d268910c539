package serving

import (
	"cmp"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// Totals are what an incident has cost the whole service. They are stored, and never changed. Their methods take nil.
type Totals struct {
	// Failed and Slowed are nil if no rule has counted them.
	Failed *Count `json:"failed,omitempty"`
	Slowed *Count `json:"slowed,omitempty"`
}

// Count is one measure from the onset of its trouble to the end. Without a From, it has had none.
type Count struct {
	From  time.Time `json:"from,omitzero"`
	Until time.Time `json:"until,omitzero"`
	// Bad of the Requests failed, or took longer than Edge seconds.
	Bad      float64 `json:"bad"`
	Requests float64 `json:"requests"`
	Edge     float64 `json:"slower_than,omitempty"`
	// Usual is their share before the trouble; nil: unknown.
	Usual *float64 `json:"usual,omitempty"`
	// Peak is their share in the worst minute, which ended at PeakAt.
	Peak   float64   `json:"peak,omitempty"`
	PeakAt time.Time `json:"peak_at,omitzero"`
	// Unserved is how long no instance was up to count them.
	Unserved rules.Duration `json:"unserved,omitempty"`
	// HasGaps means that some weren't counted, and IsOpen that the end wasn't seen.
	HasGaps bool `json:"gaps,omitempty"`
	IsOpen  bool `json:"open,omitempty"`
}

// HadTrouble takes nil.
func (c *Count) HadTrouble() bool { return c != nil && !c.From.IsZero() }

// IsLowerBound reports whether there may have been more.
func (c *Count) IsLowerBound() bool { return c.HasGaps || c.IsOpen }

// BeyondUsual is unknown without a healthy past.
func (c *Count) BeyondUsual() (bad float64, isKnown bool) {
	if c.Usual == nil {
		return 0, false
	}
	return max(0, c.Bad-*c.Usual*c.Requests), true
}

// EstimateLost returns the requests that came while no instance was up, at the rate of the rest of the incident.
func (c *Count) EstimateLost() (requests float64, isKnown bool) {
	unserved := time.Duration(c.Unserved)
	served := c.Until.Sub(c.From) - unserved
	if served < picture.LongestScrape || c.Requests < enoughRequests {
		return 0, false
	}
	return c.Requests * unserved.Seconds() / served.Seconds(), true
}

func (t *Totals) listTroubled() (all []*Count) {
	t = cmp.Or(t, &Totals{})
	for _, c := range []*Count{t.Failed, t.Slowed} {
		if c.HadTrouble() {
			all = append(all, c)
		}
	}
	return all
}

// Span is zero if no trouble was measured.
func (t *Totals) Span() (span rules.TimeRange) {
	for _, c := range t.listTroubled() {
		if span.From.IsZero() || c.From.Before(span.From) {
			span.From = c.From
		}
		if c.Until.After(span.To) {
			span.To = c.Until
		}
	}
	return span
}

// IsOpen reports whether any trouble went on when it was last counted.
func (t *Totals) IsOpen() bool {
	for _, c := range t.listTroubled() {
		if c.IsOpen {
			return true
		}
	}
	return false
}

// Closed is for a service that was seen to recover.
func (t *Totals) Closed() *Totals {
	if t == nil {
		return nil
	}
	closed := func(c *Count) *Count {
		if c == nil {
			return nil
		}
		copied := *c
		copied.IsOpen = false
		return &copied
	}
	return &Totals{closed(t.Failed), closed(t.Slowed)}
}

// Or takes each count from those that have come further. A meter may still be catching up after a restart.
func (t *Totals) Or(earlier *Totals) *Totals {
	if t == nil || earlier == nil {
		return cmp.Or(t, earlier)
	}
	further := func(c, earlier *Count) *Count {
		if c == nil || earlier != nil && earlier.Until.After(c.Until) {
			return earlier
		}
		return c
	}
	return &Totals{further(t.Failed, earlier.Failed), further(t.Slowed, earlier.Slowed)}
}
