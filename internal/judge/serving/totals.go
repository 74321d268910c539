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
	// Refused is nil unless refusals or redirects have replaced good answers.
	Refused *Count `json:"refused,omitempty"`
}

// Count is one measure from the onset of its trouble to the end. Without a From, it has had none.
type Count struct {
	From  time.Time `json:"from,omitzero"`
	Until time.Time `json:"until,omitzero"`
	// The steps at both ends were without the trouble for about so long.
	CalmAtFirst rules.Duration `json:"calm_at_first,omitempty"`
	CalmAtLast  rules.Duration `json:"calm_at_last,omitempty"`
	// Bad of the Requests failed, were refused, or took longer than Edge seconds.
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
	for _, c := range []*Count{t.Failed, t.Slowed, t.Refused} {
		if c.HadTrouble() {
			all = append(all, c)
		}
	}
	return all
}

// Span has all steps with trouble. It is zero if none was measured.
func (t *Totals) Span() rules.TimeRange {
	return t.join(func(c *Count) rules.TimeRange { return rules.TimeRange{From: c.From, To: c.Until} })
}

// Harm is the part of Span in which users had the trouble.
func (t *Totals) Harm() rules.TimeRange {
	return t.join(func(c *Count) rules.TimeRange {
		return rules.TimeRange{From: c.From.Add(time.Duration(c.CalmAtFirst)), To: c.Until.Add(-time.Duration(c.CalmAtLast))}
	})
}

func (t *Totals) join(spanOf func(*Count) rules.TimeRange) (all rules.TimeRange) {
	for _, c := range t.listTroubled() {
		span := spanOf(c)
		if all.From.IsZero() || span.From.Before(all.From) {
			all.From = span.From
		}
		if span.To.After(all.To) {
			all.To = span.To
		}
	}
	return all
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
	return &Totals{closed(t.Failed), closed(t.Slowed), closed(t.Refused)}
}

// Or takes each count from those that have come further. A meter may still be catching up after a restart.
func (t *Totals) Or(earlier *Totals) *Totals {
	if t == nil || earlier == nil {
		return cmp.Or(t, earlier)
	}
	further := func(c, earlier *Count) *Count {
		if c == nil || earlier == nil {
			return cmp.Or(c, earlier)
		}
		isCountedAnew := c.HadTrouble() && !c.IsOpen && c.Bad >= earlier.Bad // on other instants, its end may be a little earlier
		if earlier.Until.After(c.Until) && !isCountedAnew {
			return earlier
		}
		return c
	}
	return &Totals{further(t.Failed, earlier.Failed), further(t.Slowed, earlier.Slowed), further(t.Refused, earlier.Refused)}
}
