package loop

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// maxResultDelay is how long the results of a watch wait for those of others, so that they are evaluated together.
const maxResultDelay = 100 * time.Millisecond

// watchResults are the results of a watch's rules in a batch.
type watchResults struct {
	members      []ruleResults // without their results
	firstIndex   int           // of its queries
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
func newResultCollector(members []ruleResults) *resultCollector {
	c := &resultCollector{}
	first, index, count := 0, 0, 0
	for i, m := range members {
		count += m.queryCount
		if i+1 == len(members) || members[i+1].watchEvaluator != m.watchEvaluator && count > 0 {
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
func (c *resultCollector) takeResults(b queryBatch, isEnd bool) (answered []ruleResults) {
	c.mu.Lock()
	defer c.mu.Unlock()
	ruleCount := 0
	for _, w := range c.complete {
		ruleCount += len(w.members)
	}
	answered = make([]ruleResults, 0, ruleCount)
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

// streamRuleQueries hands each watch to the loop when its results are complete. Instant queries are spread over the
// first half of the interval.
func (o *Owner) streamRuleQueries(sampler StreamingSampler, b queryBatch, collector *resultCollector, queries []rules.CompactQuery, pace chan struct{}, evaluate func([]ruleResults)) {
	stream := QueryStream{From: b.from, To: b.to, Step: b.step, Queries: queries, Deliver: collector.add}
	if b.step == 0 {
		stream.MaxSpread = b.timeout / 2
	} else {
		pace <- struct{}{}
		defer func() { <-pace }()
	}
	ended, deadline, hasProgressed := make(chan struct{}), time.Now().Add(b.timeout), false
	go o.runQueryStream(sampler, stream, b.timeout, ended)
	ticker := time.NewTicker(maxResultDelay)
	defer ticker.Stop()
	for isEnd := false; !isEnd; {
		select {
		case <-ticker.C:
		case <-ended:
			isEnd = true
		}
		if answered := collector.takeResults(b, isEnd); len(answered) > 0 {
			if hasProgressed = hasProgressed || b.step != 0 && slices.ContainsFunc(answered, ruleResults.hasNoError); hasProgressed && !time.Now().Before(deadline) {
				for i := range answered {
					answered[i].wasBehindOthers = true
				}
			}
			evaluate(answered)
		}
	}
}

func (o *Owner) runQueryStream(sampler StreamingSampler, stream QueryStream, timeout time.Duration, ended chan<- struct{}) {
	defer close(ended)
	defer func() {
		if p := recover(); p != nil {
			o.Logger.Error("the Prometheus sampler panicked", "cause", fmt.Sprint(p))
		}
	}()
	ctx, cancel := context.WithTimeout(o.backgroundTasks.ctx, timeout)
	defer cancel()
	sampler.StreamResults(ctx, stream)
}
