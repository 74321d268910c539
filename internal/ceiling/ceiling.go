// Package ceiling says how far people have accepted a change, and whether a version's figures stay within that. It is pure.
//
// The judge proposes ceilings with a finding, the watcher collects the votes, and the judge then holds the version to them.
package ceiling

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/printable"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// Subject is one thing that a rule measures. The zero value is its main figure, for all requests.
type Subject struct {
	Route string `json:"route,omitempty"`
	// Edge is set for the share of the requests that take longer, in seconds.
	Edge float64 `json:"over,omitempty"`
	// Title tells the gauges of a rule apart.
	Title string `json:"title,omitempty"`
}

// Ceiling is the worst value that is accepted.
type Ceiling struct {
	Subject
	Value float64       `json:"value"`
	Unit  quantity.Unit `json:"unit,omitempty"`
	// IsFloor says that lower values are worse.
	IsFloor bool `json:"floor,omitempty"`
	// Measured is the value of the finding; 0: there was none yet.
	Measured float64 `json:"measured,omitempty"`
	// IsInherited says that it was accepted for an earlier version. It holds all the same.
	IsInherited bool `json:"inherited,omitempty"`
}

// String returns text such as "up to 450ms for POST /pay".
func (c Ceiling) String() string {
	text := "up to "
	if c.IsFloor {
		text = "down to "
	}
	text += quantity.Format(c.Value, c.Unit)
	switch {
	case c.Route != "":
		return fmt.Sprintf("%s for %.80s", text, printable.Line(c.Route))
	case c.Edge > 0:
		return text + " of requests over " + quantity.Format(c.Edge, quantity.UnitSeconds)
	case c.Title != "":
		return text + " (" + c.Title + ")"
	}
	return text
}

// List has the ceilings of one rule, at most one for each subject.
type List []Ceiling

func (l List) String() string {
	texts := make([]string, len(l))
	for i, c := range l {
		texts[i] = c.String()
	}
	return strings.Join(texts, ", ")
}

func (l List) find(s Subject) (Ceiling, bool) {
	for _, c := range l {
		if c.Subject == s {
			return c, true
		}
	}
	return Ceiling{}, false
}

// With returns both lists together. The later one counts where they have the same subject.
func (l List) With(later List) List {
	kept := slices.DeleteFunc(slices.Clone(l), func(c Ceiling) bool {
		_, isReplaced := later.find(c.Subject)
		return isReplaced
	})
	return append(kept, later...)
}

// IsInherited reports whether none was accepted for the version itself.
func (l List) IsInherited() bool {
	return !slices.ContainsFunc(l, func(c Ceiling) bool { return !c.IsInherited })
}

// Includes reports whether it has each of the others.
func (l List) Includes(others List) bool {
	return !slices.ContainsFunc(others, func(c Ceiling) bool { return !slices.Contains(l, c) })
}

// OfWhole returns the ceiling of a figure of all requests, or 0. If only routes have one, it leaves room above a value that was measured with them.
func (l List) OfWhole(unit quantity.Unit, measured float64) (most float64) {
	for _, c := range l {
		switch {
		case c.Unit != unit || c.Edge > 0 || c.IsFloor:
		case c.Route == "":
			most = max(most, c.Value)
		default:
			most = max(most, headroom*measured)
		}
	}
	return most
}

// HasGrownFrom reports whether a subject of both proposals was measured higher than before, by more than the factor.
func (l List) HasGrownFrom(earlier List, factor float64) bool {
	return slices.ContainsFunc(l, func(now Ceiling) bool {
		then, _ := earlier.find(now.Subject)
		return !now.IsFloor && now.Unit == then.Unit && then.Measured > 0 && now.Measured > factor*then.Measured
	})
}
