package prometheus

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

const (
	// minQueriesForShortcuts is about ten watches. With fewer, a second request costs more than shortcuts save.
	minQueriesForShortcuts = 200
	// maxInstantsForShortcuts covers catching up after missed ticks. In a longer range, some series usually begins or ends.
	maxInstantsForShortcuts = 20
	// fullQueryWait is how long a query whose shortcut failed waits for others to be merged with.
	fullQueryWait = time.Second
)

// templateChooser returns the PromQL to send for a query.
type templateChooser func(rules.Query) string

func fullTemplate(q rules.Query) string     { return q.PromQLTemplate }
func cheapestTemplate(q rules.Query) string { return cmp.Or(q.ShortcutTemplate, q.PromQLTemplate) }

func areShortcutsWorthTrying(s loop.QueryStream) bool {
	return len(s.Queries) >= minQueriesForShortcuts && (s.Step == 0 || s.To.Sub(s.From) < maxInstantsForShortcuts*s.Step)
}

// tryShortcutsThenFullQueries sends a query in full only if its shortcut has no valid result. That doesn't wait for
// the other shortcuts, because one of them may be slow.
func (s *Sampler) tryShortcutsThenFullQueries(ctx context.Context, stream loop.QueryStream) {
	retries := &fullQueries{sampler: s, stream: stream}
	shortcuts := stream
	shortcuts.Deliver = func(i int, results []rules.QueryResult) {
		if slices.ContainsFunc(results, needsFullQuery) && stream.Queries[i].Expand().ShortcutTemplate != "" {
			retries.add(ctx, i)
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
	stream      loop.QueryStream
	undelivered sync.WaitGroup

	mu      sync.Mutex
	waiting []int // indexes in the stream
}

func (f *fullQueries) add(ctx context.Context, index int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.undelivered.Add(1)
	if f.waiting = append(f.waiting, index); len(f.waiting) == 1 {
		time.AfterFunc(fullQueryWait, func() { f.sendWaiting(ctx) })
	}
}

func (f *fullQueries) sendWaiting(ctx context.Context) {
	f.mu.Lock()
	indexes := f.waiting
	f.waiting = nil
	f.mu.Unlock()
	if len(indexes) == 0 {
		return
	}
	defer f.undelivered.Add(-len(indexes))

	part := loop.QueryStream{From: f.stream.From, To: f.stream.To, Step: f.stream.Step, Deliver: func(i int, results []rules.QueryResult) { f.stream.Deliver(indexes[i], results) }}
	for _, i := range indexes {
		part.Queries = append(part.Queries, f.stream.Queries[i])
	}
	f.sampler.sendToSources(ctx, part, fullTemplate)
}
