package pastcache

import (
	"cmp"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// maxFetches bounds the calls for one request. They are made in turn, and only queries of one call can be merged.
const maxFetches = 4

// gap is instants that an answer lacks.
type gap struct {
	span
	answer *answer
}

func (a *answer) appendGaps(gaps []gap, wanted span) []gap {
	next := wanted.first
	for _, b := range a.blocks {
		if next < b.first {
			gaps = append(gaps, gap{span{next, b.first}, a})
		}
		next = b.end
	}
	if next < wanted.end {
		gaps = append(gaps, gap{span{next, wanted.end}, a})
	}
	return gaps
}

// plannedFetch is a range that covers its gaps.
type plannedFetch struct {
	span
	gaps []gap
}

func (f plannedFetch) queries() []rules.Query {
	queries := make([]rules.Query, len(f.gaps))
	for i, g := range f.gaps {
		queries[i] = g.answer.query
	}
	return queries
}

// planFetches joins equal gaps, and ever less similar ones until there are few fetches. The newest comes first.
func planFetches(gaps []gap, wanted span) []plannedFetch {
	for unit := int64(1); ; unit *= 2 {
		fetches := map[span]plannedFetch{}
		for _, g := range gaps {
			rounded := span{(g.first - wanted.first) / unit, (g.end - wanted.first) / unit}
			f := fetches[rounded]
			covered := cmp.Or(f.span, g.span)
			fetches[rounded] = plannedFetch{span{min(covered.first, g.first), max(covered.end, g.end)}, append(f.gaps, g)}
		}
		if len(fetches) <= maxFetches {
			return slices.SortedFunc(maps.Values(fetches), func(a, b plannedFetch) int {
				return cmp.Or(cmp.Compare(b.end, a.end), cmp.Compare(b.first, a.first))
			})
		}
	}
}
