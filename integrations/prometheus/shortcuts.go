package prometheus

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const (
	// minQueriesForShortcuts is about ten watches. With fewer, a second request costs more than shortcuts save.
	minQueriesForShortcuts = 200
	// maxRangeForShortcuts covers catching up. In a history of days, some series begins or ends in every part.
	maxRangeForShortcuts = 3 * time.Hour
	// A range falls back to the full query in parts, because series mostly begin and end in the minutes of a rollout.
	// More or shorter parts would be too many requests.
	maxPartsOfRange, minInstantsPerPart = 4, 20
	// fullQueryWait is how long a query whose shortcut failed waits for others to be merged with.
	fullQueryWait = time.Second
)

// templateChooser returns the PromQL to send for a query.
type templateChooser func(rules.Query) string

func fullTemplate(q rules.Query) string     { return q.PromQLTemplate }
func cheapestTemplate(q rules.Query) string { return cmp.Or(q.ShortcutTemplate, q.PromQLTemplate) }

func areShortcutsWorthTrying(s rules.QueryStream) bool {
	return len(s.Queries) >= minQueriesForShortcuts && (s.Step == 0 || s.To.Sub(s.From) < max(maxRangeForShortcuts, minInstantsPerPart*s.Step))
}

// tryShortcutsThenFullQueries sends a query in full only if its shortcut has no valid result. That doesn't wait for
// the other shortcuts, because one of them may be slow.
func (s *Sampler) tryShortcutsThenFullQueries(ctx context.Context, stream rules.QueryStream) {
	retries := &fullQueries{sampler: s, stream: stream}
	shortcuts := stream
	shortcuts.Deliver = func(i int, results []rules.QueryResult) {
		if slices.ContainsFunc(results, needsFullQuery) && stream.Queries[i].Expand().ShortcutTemplate != "" {
			retries.add(ctx, i, results)
			return
		}
		stream.Deliver(i, results)
	}
	s.sendToSources(ctx, shortcuts, cheapestTemplate)
	retries.sendWaiting(ctx)
	retries.undelivered.Wait()
}

// needsFullQuery is false if the server is in trouble: a larger query would only add to it.
func needsFullQuery(shortcut rules.QueryResult) bool {
	if failed, ok := errors.AsType[*rules.QueryError](shortcut.Err); ok {
		return !failed.Reason.IsTransient()
	}
	return !promql.IsShortcutValid(shortcut.Samples)
}

// fullQueries collects the queries of a stream whose shortcuts failed.
type fullQueries struct {
	sampler     *Sampler
	stream      rules.QueryStream
	undelivered sync.WaitGroup

	mu      sync.Mutex
	waiting []*incompleteQuery
}

// incompleteQuery has the results of a shortcut, until those of its invalid parts are replaced.
type incompleteQuery struct {
	index        int // in the stream
	results      []rules.QueryResult
	missingParts atomic.Int64
}

func (f *fullQueries) add(ctx context.Context, index int, shortcutResults []rules.QueryResult) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.undelivered.Add(1)
	if f.waiting = append(f.waiting, &incompleteQuery{index: index, results: slices.Clone(shortcutResults)}); len(f.waiting) == 1 {
		time.AfterFunc(fullQueryWait, func() { f.sendWaiting(ctx) })
	}
}

func (f *fullQueries) sendWaiting(ctx context.Context) {
	f.mu.Lock()
	waiting := f.waiting
	f.waiting = nil
	f.mu.Unlock()
	if len(waiting) == 0 {
		return
	}
	defer f.undelivered.Add(-len(waiting))

	var parts []rules.QueryStream
	count := len(waiting[0].results)
	length := max(minInstantsPerPart, (count+maxPartsOfRange-1)/maxPartsOfRange)
	for first := 0; first < count; first += length {
		parts = append(parts, f.newStreamOfPart(waiting, first, min(count, first+length)))
	}
	var sending sync.WaitGroup
	for _, part := range parts {
		sending.Go(func() { f.sampler.sendToSources(ctx, part, fullTemplate) })
	}
	sending.Wait()
}

// newStreamOfPart has the queries whose shortcuts are invalid at one of the instants from first to before end.
func (f *fullQueries) newStreamOfPart(waiting []*incompleteQuery, first, end int) rules.QueryStream {
	s := f.stream
	part := rules.QueryStream{From: s.From.Add(time.Duration(first) * s.Step), To: s.From.Add(time.Duration(end-1) * s.Step), Step: s.Step}
	var members []*incompleteQuery
	for _, q := range waiting {
		if slices.ContainsFunc(q.results[first:end], needsFullQuery) {
			q.missingParts.Add(1)
			members, part.Queries = append(members, q), append(part.Queries, s.Queries[q.index])
		}
	}
	part.Deliver = func(i int, results []rules.QueryResult) {
		q := members[i]
		if copy(q.results[first:end], results); q.missingParts.Add(-1) == 0 {
			s.Deliver(q.index, q.results)
		}
	}
	return part
}
