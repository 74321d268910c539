package store

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Span is a run of sequences, including both ends.
type Span struct {
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
}

func (s Span) String() string {
	if s.From == s.To {
		return strconv.FormatUint(s.From, 10)
	}
	return fmt.Sprintf("%d to %d", s.From, s.To)
}

// Spans are sorted, and don't touch each other.
type Spans []Span

// with ignores spans that end before they begin.
func (all Spans) with(more ...Span) (joined Spans) {
	for _, s := range slices.SortedFunc(slices.Values(slices.Concat(all, more)), func(a, b Span) int { return cmp.Compare(a.From, b.From) }) {
		switch {
		case s.To < s.From:
		case len(joined) > 0 && s.From <= joined.last()+1:
			joined[len(joined)-1].To = max(joined.last(), s.To)
		default:
			joined = append(joined, s)
		}
	}
	return joined
}

// then adds a later sequence in place.
func (all Spans) then(seq uint64) Spans {
	if len(all) == 0 || all.last()+1 < seq {
		return append(all, Span{seq, seq})
	}
	all[len(all)-1].To = seq
	return all
}

func (all Spans) without(known Spans) (rest Spans) {
	for _, s := range all {
		for _, k := range known {
			if k.To >= s.From && k.From <= s.To {
				rest, s.From = append(rest, Span{s.From, k.From - 1}), k.To+1
			}
		}
		rest = append(rest, s)
	}
	return rest.with()
}

func (all Spans) last() uint64 {
	if len(all) == 0 {
		return 0
	}
	return all[len(all)-1].To
}

// listSome keeps a page short.
func listSome[T any](items []T) string {
	const most = 8
	var names []string
	for _, item := range items[:min(len(items), most)] {
		names = append(names, fmt.Sprint(item))
	}
	if len(items) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), len(items)-most)
	}
	return strings.Join(names, ", ")
}
