package schedule

import (
	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/rules"
)

// CostRecorder counts what is read for a service, before queries are merged. It must be safe for concurrent use.
type CostRecorder interface {
	CountPresentRead(service, environment string, queries, samples int)
	// CountPastRead isn't called for what the cache answers.
	CountPastRead(service, environment string, queries, samples int)
}

func (s *Scheduler) countPresent(rule *evaluate.Progress, results [][]rules.QueryResult) {
	if lane := rule.Watch.Lane; s.Costs != nil && !rule.JudgesPods() {
		s.Costs.CountPresentRead(lane.Service, lane.Environment, len(results), countSamples(results...))
	}
}

// countPast goes by the service that a query names, because watches share their past.
func (s *Scheduler) countPast(queries []rules.Query, results [][]rules.QueryResult) {
	if s.Costs == nil {
		return
	}
	for i, q := range queries {
		s.Costs.CountPastRead(q.PlaceholderValues["service"], q.PlaceholderValues["environment"], 1, countSamples(results[i]))
	}
}

func countSamples(results ...[]rules.QueryResult) (count int) {
	for _, ofQuery := range results {
		for _, r := range ofQuery {
			count += len(r.Samples)
		}
	}
	return count
}
