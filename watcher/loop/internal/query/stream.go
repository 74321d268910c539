package query

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
)

// Answer has the results of one rule: results[i][j] is query i at the j-th instant of the batch.
type Answer struct {
	Rule       *evaluate.Progress
	Batch      *evaluate.Batch
	queryCount int
	Results    [][]rules.QueryResult
	// WasBehindOthers says that a range's time ran out while the server was answering other rules.
	WasBehindOthers bool
}

func (r Answer) hasNoError() bool {
	return len(r.Results) > 0 && !slices.ContainsFunc(r.Results, func(ofQuery []rules.QueryResult) bool { return ofQuery[0].Err != nil })
}

// Stream calls handle in the loop's goroutine, several times if results come bit by bit.
func (q Runner) Stream(b evaluate.Batch, r Request, pace chan struct{}, handle func(context.Context, []Answer)) {
	send := func(answered []Answer) {
		q.Loop.Send(func(ctx context.Context) { handle(ctx, answered) })
	}
	if sampler, is := q.Sampler.(rules.StreamingSampler); is {
		q.streamRuleQueries(sampler, b, newResultCollector(r.asked), r.queries, pace, send)
		return
	}
	copies := make([]rules.Query, len(r.queries))
	for i, compact := range r.queries {
		copies[i] = compact.Expand()
	}
	send(appendWithResults(nil, b, r.asked, q.Run(b, copies, pace)))
}

// streamRuleQueries hands each watch to the loop when its results are complete. Instant queries are spread over the
// first half of the interval.
func (q Runner) streamRuleQueries(sampler rules.StreamingSampler, b evaluate.Batch, collector *resultCollector, queries []rules.CompactQuery, pace chan struct{}, evaluate func([]Answer)) {
	stream := rules.QueryStream{From: b.From, To: b.To, Step: b.Step, Queries: queries, Deliver: collector.add}
	if b.Step == 0 {
		stream.MaxSpread = b.Timeout / 2
	} else {
		pace <- struct{}{}
		defer func() { <-pace }()
	}
	ended, deadline, hasProgressed := make(chan struct{}), time.Now().Add(b.Timeout), false
	go q.runQueryStream(sampler, stream, b.Timeout, ended)
	ticker := time.NewTicker(maxResultDelay)
	defer ticker.Stop()
	for isEnd := false; !isEnd; {
		select {
		case <-ticker.C:
		case <-ended:
			isEnd = true
		}
		if answered := collector.takeResults(b, isEnd); len(answered) > 0 {
			if hasProgressed = hasProgressed || b.Step != 0 && slices.ContainsFunc(answered, Answer.hasNoError); hasProgressed && !time.Now().Before(deadline) {
				for i := range answered {
					answered[i].WasBehindOthers = true
				}
			}
			evaluate(answered)
		}
	}
}

func (q Runner) runQueryStream(sampler rules.StreamingSampler, stream rules.QueryStream, timeout time.Duration, ended chan<- struct{}) {
	defer close(ended)
	defer panics.Recover(nil)
	ctx, cancel := context.WithTimeout(q.Loop.Ctx, timeout)
	defer cancel()
	sampler.StreamResults(ctx, stream)
}

// maxResultDelay is how long the results of a watch wait for those of others, so that they are evaluated together.
const maxResultDelay = 100 * time.Millisecond

// watchResults are the results of a watch's rules in a batch.
type watchResults struct {
	members      []Answer // without their results
	firstIndex   int      // of its queries
	queryCount   int
	missingCount int
	results      [][]rules.QueryResult
}

// resultCollector puts the results of each watch together.
type resultCollector struct {
	mu       sync.Mutex
	watches  []watchResults
	complete []*watchResults
}

// newResultCollector expects the rules of a watch to follow each other.
func newResultCollector(members []Answer) *resultCollector {
	c := &resultCollector{}
	first, index, count := 0, 0, 0
	for i, m := range members {
		count += m.queryCount
		if i+1 == len(members) || members[i+1].Rule.Watch != m.Rule.Watch && count > 0 {
			c.watches = append(c.watches, watchResults{members: members[first : i+1], firstIndex: index, queryCount: count, missingCount: count})
			first, index, count = i+1, index+count, 0
		}
	}
	return c
}

func (c *resultCollector) add(index int, results []rules.QueryResult) {
	c.mu.Lock()
	defer c.mu.Unlock()
	next, _ := slices.BinarySearchFunc(c.watches, index+1, func(w watchResults, index int) int { return w.firstIndex - index })
	w := &c.watches[next-1]
	if w.results == nil {
		w.results = make([][]rules.QueryResult, w.queryCount)
	}
	w.results[index-w.firstIndex] = results
	if w.missingCount--; w.missingCount == 0 {
		c.complete = append(c.complete, w)
	}
}

// takeResults returns the watches that have all their results or, at the end, all that are left.
func (c *resultCollector) takeResults(b evaluate.Batch, isEnd bool) (answered []Answer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	ruleCount := 0
	for _, w := range c.complete {
		ruleCount += len(w.members)
	}
	answered = make([]Answer, 0, ruleCount)
	take := func(w *watchResults) {
		if w.members != nil {
			answered = appendWithResults(answered, b, w.members, failAllResultsIfCountIsWrong(w.results, w.queryCount, b))
			w.members, w.results = nil, nil
		}
	}
	if isEnd {
		for i := range c.watches {
			take(&c.watches[i])
		}
	}
	for _, w := range c.complete {
		take(w)
	}
	c.complete = nil
	return answered
}

// appendWithResults gives each rule the results of its own queries and instants.
func appendWithResults(answered []Answer, b evaluate.Batch, asked []Answer, results [][]rules.QueryResult) []Answer {
	answered = slices.Grow(answered, len(asked))
	for _, r := range asked {
		r.Results, results = results[:r.queryCount], results[r.queryCount:]
		for i := range r.Results {
			r.Results[i] = b.Cut(*r.Batch, r.Results[i])
		}
		answered = append(answered, r)
	}
	return answered
}
