package prometheus

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/bakewatch/bakewatch/rules"
)

// sendWide sends a batch as one query. If that fails, or takes unusually long, it sends parts of it.
func (c *call) sendWide(ctx context.Context, b batch, search *culpritSearch) {
	s := c.source
	if c.estimateFillPercent(b.shape, b.members...) > 100 { // by the answers since it was planned
		search.isOverfull.Store(true)
		c.sendHalvesInTurn(ctx, b, search)
		return
	}
	wide := b.widen()
	if len(wide.PromQL) > s.maxQueryBytes() {
		c.sendHalvesInTurn(ctx, b, search)
		return
	}
	q := mergedQuery{boundQuery: boundQuery{source: s, promQL: wide.PromQL, priority: c.priority}, wide: wide}
	var results [][]rules.QueryResult
	var failed *rules.QueryError
	if c.isInstant {
		results, failed = q.queryOnce(ctx, c.grid, true, s.shouldDivideSlowBatch)
	} else {
		results, failed = q.queryRange(ctx, c.grid)
	}
	switch {
	case failed == nil:
		c.hasSucceeded.Store(true)
		c.learnSizes(b, results, q.mostSeries)
		search.recordResult(b, true, true)
		for i, member := range b.members {
			c.deliverToAll(member, results[i])
		}
	case wasGivenUp(failed):
		c.sendPartsAtOnce(ctx, b.divide(4), search) // each round costs the patience, so it halves twice
	case s.learnQueryLengthLimit(failed, len(wide.PromQL)):
		c.sendHalvesInTurn(ctx, b, search)
	case ctx.Err() != nil && !failed.Reason.IsTransient():
		c.failBatch(b, rules.NewQueryError(rules.QueryTimedOut, "no time was left to try each query alone; a request for several services failed: %w", failed.Err))
	case !s.mayBeFaultOfMember(ctx, failed):
		c.failBatch(b, failed)
	case !s.halvingBudget.take():
		c.failBatch(b, newNotIsolatedError(failed))
	case failed.Reason == rules.QueryTimedOut:
		c.sendPartsAtOnce(ctx, b.divide(2), search)
	default:
		c.sendHalvesInTurn(ctx, b, search)
	}
}

// sendHalvesInTurn goes deep first, so that the budget is enough to find at least some culprits.
func (c *call) sendHalvesInTurn(ctx context.Context, b batch, search *culpritSearch) {
	for _, half := range b.divide(2) {
		c.send(ctx, half, search)
	}
}

func (c *call) sendPartsAtOnce(ctx context.Context, parts []batch, search *culpritSearch) {
	for _, part := range parts {
		c.running.Go(func() { c.send(ctx, part, search) })
	}
}

func (c *call) failBatch(b batch, failed *rules.QueryError) {
	results := slices.Repeat([]rules.QueryResult{{Err: failed}}, c.grid.count)
	for _, member := range b.members {
		c.deliverToAll(member, results)
	}
}

// newNotIsolatedError is always transient. Most members are probably innocent, and must be asked for again.
func newNotIsolatedError(failed *rules.QueryError) *rules.QueryError {
	reason := failed.Reason
	if !reason.IsTransient() {
		reason = rules.QueryThrottled
	}
	return rules.NewQueryError(reason, "too many queries fail to try each alone; a request for several services failed: %w", failed.Err)
}

// mayBeFaultOfMember is false if any other query would have failed as well.
func (s *Source) mayBeFaultOfMember(ctx context.Context, failed *rules.QueryError) bool {
	if errors.Is(failed, errQueryNotSent) || failed.Reason == rules.QueryThrottled || failed.Reason == rules.QueryServerClockSkewed {
		return false
	}
	return !isServerFault(failed.Reason) || ctx.Err() == nil && s.answersPromptly(ctx)
}

// queryTooLongPattern matches the errors of proxies, Mimir and VictoriaMetrics, which names its limit.
var queryTooLongPattern = regexp.MustCompile(`maxQueryLen=(\d+)|status (?:414|431)|query size in bytes exceeds`)

// minLearnedQueryBytes is below the limit of any server.
const minLearnedQueryBytes = 2 << 10

// learnQueryLengthLimit reports whether the query was too long, and makes the next ones shorter.
func (s *Source) learnQueryLengthLimit(failed *rules.QueryError, bytes int) bool {
	match := queryTooLongPattern.FindStringSubmatch(failed.Error())
	if match == nil || bytes <= minLearnedQueryBytes {
		return false
	}
	limit, err := strconv.Atoi(match[1])
	if err != nil || limit >= bytes {
		limit = bytes / 2
	}
	s.learnedLimits.lower(limitKey{}, limit)
	return true
}

func (s *Source) maxQueryBytes() int { return s.learnedLimits.find(limitKey{}, s.cfg.MaxQueryBytes) }

// culpritSearch follows a planned batch and its parts. It is nil for a query that is planned alone.
type culpritSearch struct {
	call          *call
	whole         batch
	unprovenCount atomic.Int64 // members without a prompt, successful result
	isOverfull    atomic.Bool  // a part was divided for its estimated size
}

func newSearch(c *call, whole batch) *culpritSearch {
	if len(whole.members) == 1 {
		return nil
	}
	search := &culpritSearch{call: c, whole: whole}
	search.unprovenCount.Store(int64(len(whole.members)))
	return search
}

// recordResult makes later batches smaller if most of them succeed only in parts: then no member is at fault.
func (s *culpritSearch) recordResult(part batch, hasSucceeded, wasPrompt bool) {
	if s == nil || !hasSucceeded {
		return
	}
	size, outcomes := len(s.whole.members), s.whole.outcomes
	if len(part.members) == size {
		outcomes.succeededAtOnce.Add(1)
		return
	}
	s.call.source.halvingBudget.giveBack()
	if wasPrompt && s.unprovenCount.Add(-int64(len(part.members))) == 0 && outcomes.succeededInParts.Add(1) > outcomes.succeededAtOnce.Load() {
		s.halveLaterBatches()
	}
}

// minHeavyFillPercent is the mean size from which members are limited by their series, not by their number. Otherwise
// a batch of two large services would have thousands of small ones sent alone.
const minHeavyFillPercent = 1

func (s *culpritSearch) halveLaterBatches() {
	c, shape, size := s.call, s.whole.shape, len(s.whole.members)
	switch fill := c.estimateFillPercent(shape, s.whole.members...); {
	case fill > 100, s.isOverfull.Load(): // the learned sizes see to it
	case fill/float64(size) >= minHeavyFillPercent:
		c.source.learnedLimits.lower(c.fillLimitKey(shape), int(fill/2))
	default:
		c.source.learnedLimits.lower(c.sizeLimitKey(shape), (size+1)/2*c.grid.count)
	}
}
