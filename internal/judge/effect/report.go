package effect

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/bakewatch/bakewatch/rules"
)

// Report is what a release has changed. It is never changed itself, and its methods take nil.
type Report struct {
	Figures    []Figure `json:"figures,omitempty"`
	NewRoutes  []string `json:"new_routes,omitempty"`
	LostRoutes []string `json:"lost_routes,omitempty"`
	// BusyEnd is when the service's busy hours have lasted long enough for a look; zero: unknown.
	BusyEnd time.Time `json:"busy_end,omitzero"`
	// LookedUntil is how far later looks have come, and Later what they have found.
	LookedUntil time.Time `json:"looked_until,omitzero"`
	Later       []Finding `json:"later,omitempty"`
}

// Figure is one measure during the bake.
type Figure struct {
	Measure Measure  `json:"measure"`
	Before  *float64 `json:"before,omitempty"` // nil: there is nothing to compare with
	After   float64  `json:"after"`
	// IsChange means that the difference is beyond the service's normal variation.
	IsChange bool `json:"changed,omitempty"`
}

// Finding is a regression that a later look has found.
type Finding struct {
	Measure Measure `json:"measure"`
	Text    string  `json:"text"` // full sentences
}

// round keeps ledgers small, and their numbers finite.
func round(value float64) float64 {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(min(value, float64(rules.CurveInfinity)), 'g', 3, 64), 64)
	return rounded
}

// Find reports false for a measure that is unknown.
func (r *Report) Find(m Measure) (Figure, bool) {
	for _, f := range cmp.Or(r, &Report{}).Figures {
		if f.Measure == m {
			return f, true
		}
	}
	return Figure{}, false
}

// Change returns text such as "−7%", or "" if there is none.
func (f Figure) Change() string {
	switch {
	case !f.IsChange || f.Before == nil:
		return ""
	case *f.Before == 0 || f.Measure == Errors && f.After > *f.Before: // per cent of per cent would confuse
		return "up"
	case f.Measure == Errors:
		return "down"
	}
	return strings.Replace(fmt.Sprintf("%+.0f%%", 100*(f.After / *f.Before - 1)), "-", "−", 1)
}

// DescribeChanges returns sentences, or "" if nothing has changed.
func (r *Report) DescribeChanges() string {
	if r == nil {
		return ""
	}
	var changes []string
	for _, f := range r.Figures {
		if change := f.Change(); change != "" {
			changes = append(changes, fmt.Sprintf("%s %s (%s to %s)", f.Measure.Name(), change, f.Measure.Format(*f.Before), f.Measure.Format(f.After)))
		}
	}
	return strings.TrimSpace(listAfter("What changed", changes) + listAfter("New routes", r.NewRoutes) + listAfter("Routes without requests now", r.LostRoutes))
}

func listAfter(title string, items []string) string {
	if len(items) == 0 {
		return ""
	}
	return title + ": " + strings.Join(items, ", ") + ". "
}

// Describe also says so if nothing has changed. It speaks only of what could be compared.
func (r *Report) Describe() string {
	var compared []string
	for _, m := range OfPass() {
		if f, _ := r.Find(m); f.Before != nil {
			compared = append(compared, m.Name())
		}
	}
	if changes := r.DescribeChanges(); changes != "" || compared == nil {
		return changes
	}
	return "Nothing changed beyond the normal variation of its " + rules.JoinAnd(compared) + "."
}

// DescribeLater returns what later looks have found, or "".
func (r *Report) DescribeLater() string {
	if r == nil || len(r.Later) == 0 {
		return ""
	}
	texts := []string{"Later:"}
	for _, f := range r.Later {
		texts = append(texts, f.Text)
	}
	return strings.Join(texts, " ")
}

// After returns the report with the result of a look.
func (r *Report) After(look Result) *Report {
	next := *cmp.Or(r, &Report{})
	next.LookedUntil, next.Later = look.Until, slices.Concat(next.Later, look.Findings)
	return &next
}

func capitalize(text string) string {
	first, size := utf8.DecodeRuneInString(text)
	return string(unicode.ToUpper(first)) + text[size:]
}
