package dashboard

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"
)

// view is the address of a list, relative to the dashboard. It holds all that a person has chosen.
type view struct {
	path  string
	query url.Values
}

// Get returns what is chosen.
func (v view) Get(key string) string { return strings.TrimSpace(v.query.Get(key)) }

// With returns the address of the first part of a changed list. It takes keys and values in turn.
func (v view) With(pairs ...string) string {
	changed := url.Values{}
	for key := range v.query {
		changed.Set(key, v.Get(key))
	}
	changed.Del("page")
	for pair := range slices.Chunk(pairs, 2) {
		changed.Set(pair[0], pair[1])
	}
	maps.DeleteFunc(changed, func(_ string, values []string) bool { return values[0] == "" })
	return strings.TrimSuffix(v.path+"?"+changed.Encode(), "?")
}

// choice is a filter that is chosen from a list.
type choice struct {
	Key, Label, Chosen string
	Options            []string
}

// newChoice keeps what is chosen among the options, so that a filter without matches can be seen and undone.
func (v view) newChoice(key, label string, isOption map[string]bool) choice {
	options := append(slices.Collect(maps.Keys(isOption)), v.Get(key))
	slices.Sort(options)
	return choice{key, label, v.Get(key), withoutEmpty(slices.Compact(options)...)}
}

func (v view) newTeamChoice(isTeam map[string]bool) choice {
	return v.newChoice("owner", "All teams", isTeam)
}

// allows reports whether the filter with this key lets a value through.
func (v view) allows(key, value string) bool {
	chosen := v.Get(key)
	return chosen == "" || chosen == value
}

// chip is a filter that takes one click.
type chip struct {
	Label, Count, Path string
	IsOn               bool
}

// newChip returns a chip that a second click switches off. It takes keys and values in turn.
func (v view) newChip(label string, pairs ...string) chip {
	c := chip{Label: label, Path: v.With(pairs...), IsOn: true}
	var cleared []string
	for pair := range slices.Chunk(pairs, 2) {
		c.IsOn = c.IsOn && v.Get(pair[0]) == pair[1]
		cleared = append(cleared, pair[0], "")
	}
	if c.IsOn {
		c.Path = v.With(cleared...)
	}
	return c
}

// column says how a table is sorted by it. The first click puts first what people look for.
type column[T any] struct {
	key, title   string
	compare      func(a, b T) int
	isDescending bool
}

// header is the head of a column.
type header struct {
	Title, Class, Path string
	Order              string // ascending or descending, if the table is sorted by it
}

// sortTable sorts by the column that sort= names, and backwards after a minus. Ties keep their order.
func sortTable[T any](rows []T, columns []column[T], v view, defaultKey string) []header {
	key, isReversed := strings.CutPrefix(v.Get("sort"), "-")
	if !slices.ContainsFunc(columns, func(c column[T]) bool { return c.key == key }) {
		key, isReversed = defaultKey, false
	}
	var headers []header
	for _, c := range columns {
		class, _, _ := strings.Cut(c.key, ":")
		h := header{Title: c.title, Class: class, Path: v.With("sort", c.key)}
		if c.key == key {
			h.Order = c.sort(rows, isReversed)
		}
		if c.key == key && !isReversed {
			h.Path = v.With("sort", "-"+key)
		}
		headers = append(headers, h)
	}
	return headers
}

func (c column[T]) sort(rows []T, isReversed bool) (order string) {
	if c.isDescending == isReversed {
		slices.SortStableFunc(rows, c.compare)
		return "ascending"
	}
	slices.SortStableFunc(rows, func(a, b T) int { return c.compare(b, a) })
	return "descending"
}

func compareBy[T any, V cmp.Ordered](value func(T) V) func(a, b T) int {
	return func(a, b T) int { return cmp.Compare(value(a), value(b)) }
}

// compareVersions goes by the size of the numbers in them, so that 1.10 comes after 1.9.
func compareVersions(a, b string) int {
	for a != "" && b != "" {
		restA, restB := strings.TrimLeft(a, digits), strings.TrimLeft(b, digits)
		numberA, numberB := a[:len(a)-len(restA)], b[:len(b)-len(restB)]
		if numberA == "" || numberB == "" {
			numberA, numberB, restA, restB = a[:1], b[:1], a[1:], b[1:]
		}
		if order := cmp.Or(cmp.Compare(len(numberA), len(numberB)), cmp.Compare(numberA, numberB)); order != 0 {
			return order
		}
		a, b = restA, restB
	}
	return cmp.Compare(a, b)
}

const digits = "0123456789"
