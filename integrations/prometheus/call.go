package prometheus

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// call is the part of a call of the Sampler that goes to one source.
type call struct {
	source     *Source
	queries    []rules.CompactQuery
	nextEqual  []int32 // for each query, the index of the next equal one; 0: there is none
	templateOf templateChooser
	grid       timeGrid
	isInstant  bool
	priority   priority
	deliver    func(index int, results []rules.QueryResult)

	running      sync.WaitGroup
	hasSucceeded atomic.Bool // then a query that fails is at fault itself
}

const (
	// queriesSentAtOnce aren't spread, so that a daemon with a dozen watches isn't delayed.
	queriesSentAtOnce = 250
	// maxPausePerQuery makes about a thousand watches use half of an interval of 15s.
	maxPausePerQuery = 400 * time.Microsecond
)

// sendSpreadOut starts the last batch after at most maxSpread, and returns when all results are delivered.
func (c *call) sendSpreadOut(ctx context.Context, batches []batch, maxSpread time.Duration) {
	total := 0
	for _, b := range batches {
		total += len(b.members)
	}
	pause, began, sent := min(maxPausePerQuery, maxSpread/time.Duration(total)), time.Now(), 0
	workers := newSlots(c.source.cfg.MaxConcurrentQueries)
	for _, b := range batches {
		waitUntil(ctx, began.Add(time.Duration(sent-queriesSentAtOnce)*pause))
		sent += len(b.members)
		workers <- struct{}{}
		c.running.Go(func() {
			defer workers.release()
			c.send(ctx, b, newSearch(c, b))
		})
	}
	c.running.Wait()
}

func waitUntil(ctx context.Context, t time.Time) {
	if wait := time.Until(t); wait > 0 {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
}

// send delivers the results of a batch. It leaves what is known to be slow to other goroutines.
func (c *call) send(ctx context.Context, b batch, search *culpritSearch) {
	switch {
	case len(b.members) > 1:
		c.sendWide(ctx, b, search)
	case c.source.culprits.isSlow(b.shape, b.members[0]):
		c.running.Go(func() { c.sendSlowQuery(ctx, b, search) })
	default:
		c.sendAlone(ctx, b, search, false)
	}
}

// sendSlowQuery uses the slots that slow queries share.
func (c *call) sendSlowQuery(ctx context.Context, b batch, search *culpritSearch) {
	if c.source.slowQuerySlots.acquire(ctx) { // otherwise the query fails without being sent
		defer c.source.slowQuerySlots.release()
	}
	c.sendAlone(ctx, b, search, true)
}

func (c *call) sendAlone(ctx context.Context, b batch, search *culpritSearch, isKnownToBeSlow bool) {
	member, culprits := b.members[0], c.source.culprits
	q := c.bind(b.shape, member)
	var results []rules.QueryResult
	var isSlow bool
	var isServerPrompt atomic.Bool // while this query is slow; asked only if it matters
	if c.isInstant {
		var giveUp giveUpFunc
		if !isKnownToBeSlow {
			giveUp = func(ctx context.Context) bool {
				hasSlot := c.source.tryToTakeSlowSlot(ctx)
				isServerPrompt.Store((!hasSlot || len(c.queries) > 1) && c.source.answersPromptly(ctx))
				return !hasSlot && isServerPrompt.Load()
			}
		}
		var result rules.QueryResult
		result, isSlow = q.evaluateAt(ctx, c.grid.start, giveUp)
		if wasGivenUp(result.Err) {
			culprits.remember(b.shape, member, true)
			c.running.Go(func() { c.sendSlowQuery(ctx, b, search) })
			return
		}
		results = []rules.QueryResult{result}
	} else {
		results = q.evaluateRange(ctx, c.grid)
	}
	firstFailure := slices.IndexFunc(results, func(r rules.QueryResult) bool { return r.Err != nil })
	hasFailed := firstFailure >= 0
	switch {
	case isSlow && (isKnownToBeSlow || isServerPrompt.Load() && c.hasSucceeded.Load()):
		culprits.remember(b.shape, member, true)
	case hasFailed && b.shape != nil && c.hasSucceeded.Load() &&
		(culprits.has(b.shape, member) || c.source.mayBeFaultOfMember(ctx, toQueryError(results[firstFailure].Err))):
		culprits.remember(b.shape, member, culprits.isSlow(b.shape, member))
	case !hasFailed && !isSlow:
		c.hasSucceeded.Store(true)
		if c.isInstant {
			culprits.markFast(b.shape, member)
		}
	}
	if !hasFailed {
		c.learnSizes(b, [][]rules.QueryResult{results}, 0)
	}
	search.recordResult(b, !hasFailed, !hasFailed && !isSlow)
	c.deliverToAll(member, results)
}

func (c *call) bind(shape *promql.Shape, q distinctQuery) boundQuery {
	if shape == nil {
		return boundQuery{source: c.source, promQL: q.values[0], priority: c.priority}
	}
	query := c.queries[q.index].Expand()
	text, err := promql.BindTemplate(c.templateOf(query), query.PlaceholderValues)
	if err != nil {
		return boundQuery{bindError: toQueryError(err)}
	}
	return boundQuery{source: c.source, promQL: text, priority: c.priority}
}

func (c *call) deliverToAll(q distinctQuery, results []rules.QueryResult) {
	c.deliver(int(q.index), results)
	for index := c.nextEqual[q.index]; index != 0; index = c.nextEqual[index] {
		c.deliver(int(index), results)
	}
}
