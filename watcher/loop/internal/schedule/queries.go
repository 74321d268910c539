package schedule

import (
	"cmp"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/query"
)

// startDueRuleQueries sends instant queries at once. Ranges wait until their Prometheus has a free slot, and are only then
// merged and extended to the newest instant. Otherwise a busy server gets ever more and smaller requests, whose results
// are already behind when they arrive.
func (s *Scheduler) startDueRuleQueries(due *dueWork) {
	batches := map[evaluate.Batch][]*evaluate.Progress{}
	for b, members := range due.ruleBatches {
		if b.Step == 0 {
			batches[b] = members
		} else {
			s.waitingCatchUps[b.Prometheus] = append(s.waitingCatchUps[b.Prometheus], members...)
		}
	}
	for name, waiting := range s.waitingCatchUps {
		if slots := s.getOrCreateRangeQuerySlots(rangeQuerySlotsKey{prometheusName: name}); len(slots) == cap(slots) {
			continue
		}
		for _, rule := range waiting {
			if s.Lanes.Own(rule.Watch.Lane).Evaluator != rule.Watch { // its watch has ended, or the clock has stepped
				continue
			}
			b := rule.BeginQuery(rule.Watch.Latest(due.now))
			batches[b] = append(batches[b], rule)
		}
		delete(s.waitingCatchUps, name)
	}
	merged := evaluate.Merge(batches, evaluate.MaxCatchUp)
	var requests []func()
	for _, b := range slices.SortedFunc(maps.Keys(merged), compareBatches) {
		parts := merged[b]
		pace := s.getOrCreateRangeQuerySlots(rangeQuerySlotsKey{prometheusName: b.Prometheus})
		requests = append(requests, func() { s.Queries.Stream(b, query.NewRequest(parts), pace, s.evaluateAnswers) })
	}
	s.Loop.GoAll(requests)
}

func compareBatches(a, b evaluate.Batch) int {
	return cmp.Or(cmp.Compare(a.Prometheus, b.Prometheus), a.From.Compare(b.From), a.To.Compare(b.To))
}

// rangeQuerySlotsKey is what the limits of range queries apply to. Baselines have a limit of their own: a
// query over a week takes a server about a hundred times as long as catching up, which must not
// wait for it.
type rangeQuerySlotsKey struct {
	prometheusName       string
	isForBaselineQueries bool
	isForLookBacks       bool // a plain limit must not wait for those weeks either
	isForOneInstant      bool // nor a survey for any range
	isForRefusals        bool
}

// Concurrent range queries per Prometheus.
const (
	maxConcurrentCatchUpQueries  = 8
	maxConcurrentBaselineQueries = 2
)

func (s *Scheduler) getOrCreateRangeQuerySlots(of rangeQuerySlotsKey) chan struct{} {
	if s.rangeQuerySlotsByKey[of] == nil {
		most := maxConcurrentCatchUpQueries
		if of.isForBaselineQueries {
			most = maxConcurrentBaselineQueries
		}
		s.rangeQuerySlotsByKey[of] = make(chan struct{}, most)
	}
	return s.rangeQuerySlotsByKey[of]
}
