package instances

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// group is some instances, sorted by name.
type group []*instance

func (g group) where(is func(*instance) bool) group {
	return slices.DeleteFunc(slices.Clone(g), func(i *instance) bool { return !is(i) })
}

func (g group) has(is func(*instance) bool) bool { return slices.ContainsFunc(g, is) }

func (g group) all(is func(*instance) bool) bool { return len(g.where(is)) == len(g) }

func (g group) without(some group) group {
	return g.where(func(i *instance) bool { return !slices.Contains(some, i) })
}

func (g group) level(fails func(*instance) bool) picture.Level {
	return picture.Level{Sum: float64(len(g.where(fails))), Count: float64(len(g))}
}

// earliest ignores zero times.
func (g group) earliest(timeOf func(*instance) time.Time) (first time.Time) {
	for _, i := range g {
		if at := timeOf(i); !at.IsZero() && (first.IsZero() || at.Before(first)) {
			first = at
		}
	}
	return first
}

// nameFirst quotes and shortens the name, because a label can hold any text.
func (g group) nameFirst() string {
	if name := g[0].Label(); name != "" {
		return fmt.Sprintf(" Look at %.80q.", name)
	}
	return ""
}

func countInstances(n int) string { return quantity.FormatCountWithNoun(float64(n), "instances") }
