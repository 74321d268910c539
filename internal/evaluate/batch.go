package evaluate

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// Batch is one call of the Sampler. It covers all rules, of any watch, that are due for the
// same instants.
type Batch struct {
	Prometheus string // a slow server must not delay the others
	From, To   time.Time
	Step       time.Duration // 0: one instant
	Timeout    time.Duration
}

// Len returns the number of instants.
func (b Batch) Len() int {
	if b.Step == 0 {
		return 1
	}
	return int(b.To.Sub(b.From)/b.Step) + 1
}

// Cut cuts the instants of a batch that was merged into b out of one query's results.
func (b Batch) Cut(part Batch, results []rules.QueryResult) []rules.QueryResult {
	if b.Step == 0 {
		return results
	}
	return results[part.From.Sub(b.From)/b.Step:][:part.Len()]
}

// Part is those members of a merged batch that asked for the same instants.
type Part[Member any] struct {
	Batch   Batch
	Members []Member
}

// Merge joins ranges on the same grid of instants, so that the Sampler can merge the queries of
// deployments of different age. No member gets more than twice the instants that it asked for.
func Merge[Member any](batches map[Batch][]Member, maxInstants int) map[Batch][]Part[Member] {
	merged := map[Batch][]Part[Member]{}
	for left := slices.SortedFunc(maps.Keys(batches), compareByGridAndStart); len(left) > 0; {
		whole, limit := left[0], maxInstants
		var parts []Part[Member]
		for ; len(left) > 0; left = left[1:] {
			next, longer := left[0], whole
			if limit = min(limit, 2*next.Len()); next.To.After(whole.To) {
				longer.To = next.To
			}
			if len(parts) > 0 && (next.Step == 0 || compareByGrid(whole, next) != 0 || longer.Len() > limit) {
				break
			}
			whole, parts = longer, append(parts, Part[Member]{next, batches[next]})
		}
		merged[whole] = append(merged[whole], parts...)
	}
	return merged
}

func compareByGrid(a, b Batch) int {
	phase := func(b Batch) int64 { return b.From.UnixNano() % max(1, int64(b.Step)) }
	return cmp.Or(cmp.Compare(a.Prometheus, b.Prometheus), cmp.Compare(a.Step, b.Step), cmp.Compare(phase(a), phase(b)))
}

func compareByGridAndStart(a, b Batch) int {
	return cmp.Or(compareByGrid(a, b), a.From.Compare(b.From), a.To.Compare(b.To))
}
