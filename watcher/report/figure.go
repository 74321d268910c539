package report

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules/quantity"
)

// Figure is one number of a report.
type Figure struct {
	Key   string   `json:"key"`
	Name  string   `json:"name"`
	Value *float64 `json:"value"`          // nil: not known
	Unit  string   `json:"unit,omitempty"` // seconds, ratio, count or per-day
	Text  string   `json:"text"`           // the value for people
	// Basis says what the value rests on, or what would make it known.
	Basis      string `json:"basis,omitempty"`
	Definition string `json:"definition,omitempty"`
}

// newFigure returns a figure that is not known yet.
func newFigure(name, definition, ifUnknown string) Figure {
	return Figure{Key: strings.ReplaceAll(strings.ToLower(name), " ", "_"), Name: name, Text: "Not known", Basis: ifUnknown, Definition: definition}
}

func (f Figure) withDuration(d time.Duration, basis string) Figure {
	f.Value, f.Unit, f.Text, f.Basis = new(d.Seconds()), "seconds", FormatDuration(d), basis
	return f
}

func (f Figure) withRatio(ratio float64, basis string) Figure {
	f.Value, f.Unit, f.Text, f.Basis = &ratio, "ratio", quantity.Format(ratio, quantity.UnitRatio), basis
	return f
}

// withShare stays unknown without releases.
func (f Figure) withShare(releases []*Release, counts func(*Release) bool, nouns, which string) Figure {
	if len(releases) == 0 {
		return f
	}
	hits := float64(len(filterReleases(releases, counts)))
	return f.withRatio(hits/float64(len(releases)), fmt.Sprintf("%s of %s %s.", quantity.FormatNumber(hits), formatCount(len(releases), nouns), which))
}

// withMedian stays unknown if no release has the duration.
func (f Figure) withMedian(releases []*Release, of func(*Release) (time.Duration, bool), nouns string) Figure {
	median, count := MedianDuration(releases, of)
	if count == 0 {
		return f
	}
	basis := "Median of " + formatCount(count, nouns) + "."
	if count < len(releases) {
		basis += fmt.Sprintf(" Not known for %d more.", len(releases)-count)
	}
	return f.withDuration(median, basis)
}

// MedianDuration returns the median of the durations that are known, and their number.
func MedianDuration(releases []*Release, of func(*Release) (time.Duration, bool)) (median time.Duration, count int) {
	var all []time.Duration
	for _, r := range releases {
		if d, known := of(r); known {
			all = append(all, d)
		}
	}
	if len(all) == 0 {
		return 0, 0
	}
	slices.Sort(all)
	return all[(len(all)-1)/2]/2 + all[len(all)/2]/2, len(all)
}

// FormatDuration returns "40 s", "12 min", "3.5 h" or "4 days".
func FormatDuration(d time.Duration) string {
	switch {
	case d < 100*time.Second && d != time.Minute:
		return fmt.Sprintf("%.0f s", d.Seconds())
	case d < 2*time.Hour:
		return fmt.Sprintf("%.0f min", d.Round(time.Minute).Minutes())
	case d < 2*day:
		return quantity.FormatNumber(d.Round(time.Hour/10).Hours()) + " h"
	}
	return quantity.FormatNumber(d.Round(day/10).Hours()/24) + " days"
}

func formatCount(count int, nouns string) string {
	return quantity.FormatCountWithNoun(float64(count), nouns)
}
