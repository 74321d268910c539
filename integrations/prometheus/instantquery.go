package prometheus

import (
	"context"
	"time"

	v1 "github.com/prometheus/client_golang/api/prometheus/v1"
	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// boundQuery is a query with its placeholders replaced.
type boundQuery struct {
	source    *Source
	promQL    string
	bindError *rules.QueryError // if set, the other fields are empty
}

// minBytesOfServiceList marks queries that name hundreds of services, such as for their versions. They return thousands of
// series, so they are decoded like wide queries, which leaves less garbage.
const minBytesOfServiceList = 16 << 10

// evaluateAt also reports whether the server took unusually long.
func (q boundQuery) evaluateAt(ctx context.Context, at time.Time, giveUp giveUpFunc) (_ rules.QueryResult, isSlow bool) {
	if q.bindError != nil {
		return rules.QueryResult{Err: q.bindError}, false
	}
	s := q.source
	send := func(call apiCallFunc) (model.Value, *rules.QueryError) {
		return s.queryWithinLimits(ctx, s.withPatience(giveUp, func(ctx context.Context) (model.Value, v1.Warnings, v1.Infos, error) {
			slowFrom := time.Now().Add(s.patience())
			defer func() { isSlow = time.Now().After(slowFrom) }()
			return call(ctx)
		}))
	}
	if len(q.promQL) >= minBytesOfServiceList {
		response := takeWideResponse(newTimeGrid(at, at, 0))
		defer instantResponsePool.Put(response)
		if _, failed := send(s.newWideCall(q.promQL, response, true)); failed != nil {
			return rules.QueryResult{Err: failed}, isSlow
		}
		if response.problem == nil { // otherwise it may be a scalar
			return s.convertSeriesOfOneInstant(response.series), isSlow
		}
	}
	value, failed := send(func(ctx context.Context) (model.Value, v1.Warnings, v1.Infos, error) {
		return s.prometheusAPI.Query(ctx, q.promQL, at, s.timeoutOption())
	})
	var samples []rules.Sample
	if failed == nil {
		samples, failed = s.convertInstantResult(value, at)
	}
	if failed != nil {
		return rules.QueryResult{Err: failed}, isSlow
	}
	return rules.QueryResult{Samples: samples}, isSlow
}

func (s *Source) convertSeriesOfOneInstant(series []promql.WideSeries) rules.QueryResult {
	if len(series) > s.cfg.MaxSeriesPerResponse {
		return rules.QueryResult{Err: s.newTooManySeriesError(len(series))}
	}
	samples := make([]rules.Sample, 0, len(series))
	for _, one := range series {
		labels := make(map[string]string, len(one.Labels))
		for _, l := range one.Labels {
			labels[l.Name] = l.Value
		}
		for _, point := range one.Points {
			samples = append(samples, rules.Sample{Labels: labels, Value: point.Value})
		}
	}
	return rules.QueryResult{Samples: samples}
}

// convertInstantResult accepts an instant vector or a scalar.
func (s *Source) convertInstantResult(value model.Value, at time.Time) ([]rules.Sample, *rules.QueryError) {
	switch value := value.(type) {
	case *model.Scalar:
		if !isWithinOneMillisecond(value.Timestamp, at) {
			return nil, newWrongTimestampError(value.Timestamp, at)
		}
		return []rules.Sample{{Value: float64(value.Value)}}, nil
	case model.Vector:
		return s.convertVector(value, at)
	}
	return nil, newWrongResultTypeError(value)
}

func (s *Source) convertVector(value model.Vector, at time.Time) ([]rules.Sample, *rules.QueryError) {
	if len(value) > s.cfg.MaxSeriesPerResponse {
		return nil, s.newTooManySeriesError(len(value))
	}
	samples := make([]rules.Sample, len(value))
	for i, sample := range value {
		if sample.Histogram != nil {
			return nil, newUnexpectedHistogramError(sample.Metric)
		}
		if !isWithinOneMillisecond(sample.Timestamp, at) {
			return nil, newWrongTimestampError(sample.Timestamp, at)
		}
		samples[i] = rules.Sample{Labels: toLabelMap(sample.Metric), Value: float64(sample.Value)}
	}
	return samples, nil
}

func (s *Source) newTooManySeriesError(series int) *rules.QueryError {
	return rules.NewQueryError(rules.QueryResultTooLarge, "the result has %d series, but the limit is %d; aggregate more, select fewer, or increase limits.series", series, s.cfg.MaxSeriesPerResponse)
}

func toLabelMap(metric model.Metric) map[string]string {
	if len(metric) == 0 {
		return nil
	}
	labels := make(map[string]string, len(metric))
	for name, value := range metric {
		labels[string(name)] = string(value)
	}
	return labels
}
