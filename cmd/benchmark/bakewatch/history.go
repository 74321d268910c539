package bakewatch

import (
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// history answers baseline requests in place of Prometheus.
type history struct {
	byMinute, byEvaluation []rules.QueryResult // up to the deployment
	excluded               []rules.TimeRange
	reference              func() *history // of the reference service
}

func (h *history) answer(request rules.BaselineRequest) [][]rules.QueryResult {
	from := h
	if request.Queries[0].PromQLTemplate == referenceService {
		from = h.reference()
	}
	rows, stride := from.byEvaluation, 1
	if request.Step%time.Minute == 0 { // a probe asks for only some of the minutes
		rows, stride = from.byMinute, int(request.Step/time.Minute)
	}
	first := len(rows) - 1 - int(simulatedDeploymentTime.Sub(request.From)/(request.Step/time.Duration(stride)))
	if first >= 0 && stride == 1 {
		return [][]rules.QueryResult{rows[first:][:request.InstantCount()]}
	}
	results := make([]rules.QueryResult, request.InstantCount())
	for i := range results {
		if row := first + i*stride; row >= 0 {
			results[i] = rows[row]
		}
	}
	return [][]rules.QueryResult{results}
}
