package prometheus

import (
	"bytes"
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	v1 "github.com/prometheus/client_golang/api/prometheus/v1"

	"github.com/bakewatch/bakewatch/internal/partial"
	"github.com/bakewatch/bakewatch/rules"
)

// boundQuery is a query, alone or merged, with its placeholders replaced.
type boundQuery struct {
	source    *Source
	promQL    string
	priority  priority
	bindError *rules.QueryError // if set, the other fields are empty

	// Ranges are sent later by delay, as delayedPromQL, so that they start on a multiple of their step.
	delay         time.Duration
	delayedPromQL string
}

// alignedTo prepares the query for any part of the grid. An archive rounds no range. Nor does VictoriaMetrics with
// uncachedParameters, and it fills in its newest instants by their time, whatever their offset.
func (q boundQuery) alignedTo(grid timeGrid) boundQuery {
	delay := grid.untilAligned()
	if delay == 0 || grid.count == 1 || q.source.cfg.IsArchive || q.source.isVictoriaMetrics() {
		return q
	}
	if text, ok := delayQuery(q.promQL, delay); ok {
		q.delay, q.delayedPromQL = delay, text
	}
	return q
}

// nextChunk returns up to most instants from the first-th on. It leaves an instant for a request of its own if the delay
// would move it into the future, where a server may cut a range off.
func (q boundQuery) nextChunk(grid timeGrid, first, most int) timeGrid {
	chunk := grid.subGrid(first, min(most, grid.count-first))
	age := q.source.cfg.Now().Sub(chunk.timeAt(chunk.count - 1))
	if chunk.count > 1 && age >= 0 && age < q.delay {
		chunk.count--
	}
	return chunk
}

// longestLatencyOffset bounds the newest time, 30s by default, in which VictoriaMetrics empties a range of one point.
const longestLatencyOffset = time.Hour

// request sends one request. The caller releases the response, even after an error. Only instant queries may be given up.
func (q boundQuery) request(ctx context.Context, grid timeGrid, isInstant bool, giveUp giveUpFunc) (*queryResponse, *rules.QueryError) {
	promQL := q.promQL
	isNew := q.source.cfg.Now().Sub(grid.start).Abs() < longestLatencyOffset
	isInstant = isInstant || grid.count == 1 && (isNew || grid.untilAligned() > 0)
	if !isInstant && q.delay > 0 {
		promQL, grid.start = q.delayedPromQL, grid.start.Round(time.Millisecond).Add(q.delay)
	}
	promQL = q.withNativeCounts(ctx, promQL, grid.timeAt(grid.count-1))
	return q.send(ctx, promQL, takeResponse(grid, isInstant), giveUp)
}

func (q boundQuery) send(ctx context.Context, promQL string, response *queryResponse, giveUp giveUpFunc) (*queryResponse, *rules.QueryError) {
	s := q.source
	failed := s.queryWithinLimits(ctx, q.priority, s.withPatience(giveUp, s.newQueryCall(promQL, response)))
	switch {
	case failed != nil:
		return response, s.explainIfTooOld(ctx, promQL, failed)
	case response.problem != nil:
		return response, s.redactAndClassifyError(response.problem)
	case len(response.series) > s.cfg.MaxSeriesPerResponse:
		return response, s.newTooManySeriesError(len(response.series))
	}
	return response, nil
}

// evaluateAt also reports whether the server took unusually long.
func (q boundQuery) evaluateAt(ctx context.Context, at time.Time, giveUp giveUpFunc) (_ rules.QueryResult, isSlow bool) {
	if q.bindError != nil {
		return rules.QueryResult{Err: q.bindError}, false
	}
	response, failed := q.request(ctx, newTimeGrid(at, at, 0), true, giveUp)
	defer response.release()
	var results [1]rules.QueryResult
	q.fillResults(results[:], response, failed)
	return results[0], response.wasSlow
}

// fillResults leaves the samples of a partial answer in its errors.
func (q boundQuery) fillResults(results []rules.QueryResult, response *queryResponse, failed *rules.QueryError) {
	clear(results)
	switch {
	case failed == nil:
		response.copyTo(results)
	case failed.Reason == rules.QueryResultPartial && response.problem == nil && len(response.series) <= q.source.cfg.MaxSeriesPerResponse:
		response.copyTo(results)
		for i, r := range results {
			results[i] = partial.Hide(r.Samples, failed)
		}
	default:
		fillWithError(results, failed)
	}
}

// newQueryCall returns a call that fills the response. It doesn't use v1.API, which is slow and leaves much garbage.
func (s *Source) newQueryCall(promQL string, response *queryResponse) apiCallFunc {
	return func(ctx context.Context) (v1.Warnings, error) {
		grid, path := response.grid, "/api/v1/query"
		form := url.Values{"timeout": {s.timeoutForServer().String()}}
		if response.isInstant {
			form.Set("time", formatTimeForAPI(grid.start))
		} else {
			path += "_range"
			form.Set("start", formatTimeForAPI(grid.start))
			form.Set("end", formatTimeForAPI(grid.timeAt(grid.count-1)))
			form.Set("step", strconv.FormatFloat(grid.step.Seconds(), 'f', -1, 64))
		}
		slowFrom := time.Now().Add(s.patience())
		err := s.postOrGet(ctx, path, form.Encode()+"&query="+url.QueryEscape(promQL), &response.body)
		response.wasSlow = time.Now().After(slowFrom)
		if err == nil {
			err = response.decode()
		}
		return response.warnings, err
	}
}

// postOrGet reads the response into body. It tries GET if the server rejects POST.
func (s *Source) postOrGet(ctx context.Context, path, form string, body *bytes.Buffer) error {
	address := s.apiClient.URL(path, nil)
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address.String(), strings.NewReader(form))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header["Idempotency-Key"] = nil // lets net/http retry on a connection that the server has closed
	if isRejected, err := s.readResponse(request, body); !isRejected {
		return err
	}
	address.RawQuery = joinParameters(address.RawQuery, form)
	if request, err = http.NewRequestWithContext(ctx, http.MethodGet, address.String(), http.NoBody); err != nil {
		return err
	}
	_, err = s.readResponse(request, body)
	return err
}

func (s *Source) readResponse(request *http.Request, body *bytes.Buffer) (isPOSTRejected bool, _ error) {
	response, err := s.httpClient.Do(request)
	if err != nil {
		return false, err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode >= http.StatusMultipleChoices {
		return rejectsPOST(request, response), errorFromResponse(response)
	}
	body.Reset()
	_, err = body.ReadFrom(response.Body)
	return false, err
}

func formatTimeForAPI(t time.Time) string {
	return strconv.FormatFloat(float64(t.Unix())+float64(t.Nanosecond())/1e9, 'f', -1, 64)
}
