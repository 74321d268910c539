package embedded

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"time"

	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"
)

const apiPathPrefix = "/prometheus/api/v1/"

// queryAPI implements the query part of the Prometheus HTTP API. The original in web/api/v1 would add
// 20 MB to the binary. A test compares their responses.
type queryAPI struct {
	store        storage.Queryable
	promQLEngine *promql.Engine
	parser       parser.Parser
	log          *slog.Logger
	closedCh     <-chan struct{}
	isLimited    bool // see NewLimitedHandler
}

type replyData struct {
	value     any
	warnings  annotations.Annotations
	queryText string // warnings refer to positions in it
}

func (s *Server) newQueryAPI(engine *promql.Engine) *queryAPI {
	return &queryAPI{store: s.timeSeriesDB, promQLEngine: engine, parser: parser.NewParser(parser.Options{}), log: s.cfg.Log, closedCh: s.closedCh}
}

func (a *queryAPI) newHandler() http.Handler {
	mux := http.NewServeMux()
	for path, handle := range map[string]func(*http.Request) (replyData, error){
		"query": a.handleInstantQuery, "query_range": a.handleRangeQuery, "series": a.handleSeries, "labels": a.handleLabelNames,
	} {
		mux.Handle("GET "+apiPathPrefix+path, a.wrapAsHTTPHandler(handle))
		mux.Handle("POST "+apiPathPrefix+path, a.wrapAsHTTPHandler(handle))
	}
	mux.Handle("GET "+apiPathPrefix+"label/{name}/values", a.wrapAsHTTPHandler(a.handleLabelValues))
	return mux
}

// apiReply is the format of all responses of the Prometheus API.
type apiReply struct {
	Status    string   `json:"status"`
	Data      any      `json:"data,omitempty"`
	ErrorType string   `json:"errorType,omitempty"`
	Error     string   `json:"error,omitempty"`
	Warnings  []string `json:"warnings,omitempty"`
	Infos     []string `json:"infos,omitempty"`
}

func (a *queryAPI) wrapAsHTTPHandler(handle func(*http.Request) (replyData, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		data, err := a.callUnlessClosed(r, handle)
		if err != nil {
			a.writeError(w, err)
			return
		}
		warnings, infos := data.warnings.AsStrings(data.queryText, 10, 10)
		a.writeReply(w, http.StatusOK, apiReply{Status: "success", Data: data.value, Warnings: warnings, Infos: infos})
	})
}

var errServerClosed = errors.New("the server is closed")

// callUnlessClosed checks before and after the call whether the server is closed, because a closed
// store returns incomplete data without an error.
func (a *queryAPI) callUnlessClosed(r *http.Request, handle func(*http.Request) (replyData, error)) (data replyData, err error) {
	if !a.isClosed() {
		data, err = handle(r)
	}
	if a.isClosed() {
		return replyData{}, errServerClosed
	}
	return data, err
}

func (a *queryAPI) isClosed() bool {
	select {
	case <-a.closedCh:
		return true
	default:
		return false
	}
}

func (a *queryAPI) writeError(w http.ResponseWriter, err error) {
	errorType, status := errorTypeAndStatus(err)
	a.writeReply(w, status, apiReply{Status: "error", ErrorType: errorType, Error: err.Error()})
}

func (a *queryAPI) writeReply(w http.ResponseWriter, status int, body apiReply) {
	text, err := json.Marshal(body)
	if err != nil {
		a.log.Error("can't encode response", "err", err)
		http.Error(w, "can't encode response", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(text) // fails only if the client has disconnected
}

type badRequestError struct{ error }

func newInvalidParameterError(parameter string, err error) error {
	return badRequestError{fmt.Errorf("invalid parameter %q: %w", parameter, err)}
}

// errorTypeAndStatus returns the same error type and status code as Prometheus.
func errorTypeAndStatus(err error) (errorType string, status int) {
	var badRequest badRequestError
	var canceled promql.ErrQueryCanceled
	var timeout promql.ErrQueryTimeout
	var storageErr promql.ErrStorage
	switch {
	case errors.Is(err, errServerClosed), errors.Is(err, errServerBusy):
		return "unavailable", http.StatusServiceUnavailable
	case errors.As(err, &badRequest):
		return "bad_data", http.StatusBadRequest
	case errors.As(err, &timeout), errors.Is(err, context.DeadlineExceeded):
		return "timeout", http.StatusServiceUnavailable
	case errors.As(err, &canceled), errors.Is(err, context.Canceled):
		return "canceled", 499 // nginx's "client closed request"
	case errors.As(err, &storageErr):
		return "internal", http.StatusInternalServerError
	}
	return "execution", http.StatusUnprocessableEntity
}

type queryResult struct {
	ValueType parser.ValueType `json:"resultType"`
	Value     parser.Value     `json:"result"`
}

const maxPointsPerSeries = 11_000 // as in Prometheus

func (a *queryAPI) handleInstantQuery(r *http.Request) (replyData, error) {
	at, err := parseTimeParameter(r, "time", time.Now())
	if err != nil {
		return replyData{}, err
	}
	return a.runQuery(r, func(ctx context.Context, text string) (promql.Query, error) {
		return a.promQLEngine.NewInstantQuery(ctx, a.store, nil, text, at)
	})
}

func (a *queryAPI) handleRangeQuery(r *http.Request) (replyData, error) {
	from, to, err := parseTimeRange(r, "start and end are required")
	if err != nil {
		return replyData{}, err
	}
	step, err := parseDurationParameter(r, "step")
	if err != nil {
		return replyData{}, err
	}
	if step <= 0 {
		return replyData{}, newInvalidParameterError("step", errors.New("it must be greater than 0"))
	}
	// Sub stops at 292 years, and a longer range could have enough points to exhaust the memory.
	if span := to.Sub(from); span/step > maxPointsPerSeries || span == math.MaxInt64 {
		return replyData{}, badRequestError{fmt.Errorf("exceeded maximum resolution of %d points per series; use a longer step", maxPointsPerSeries)}
	}
	return a.runQuery(r, func(ctx context.Context, text string) (promql.Query, error) {
		return a.promQLEngine.NewRangeQuery(ctx, a.store, nil, text, from, to, step)
	})
}

func (a *queryAPI) runQuery(r *http.Request, prepare func(context.Context, string) (promql.Query, error)) (replyData, error) {
	ctx, text := r.Context(), r.FormValue("query")
	timeout, err := parseDurationParameter(r, "timeout")
	if err != nil {
		return replyData{}, err
	}
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	query, err := prepare(ctx, text)
	if err != nil {
		return replyData{}, newInvalidParameterError("query", err)
	}
	defer query.Close()
	if statement, ok := query.Statement().(*parser.EvalStmt); ok && a.isLimited {
		if err := checkQueryCost(statement); err != nil {
			return replyData{}, newInvalidParameterError("query", err)
		}
	}
	result := query.Exec(ctx)
	if result.Err != nil {
		return replyData{}, result.Err
	}
	// Encode now, because Close returns the memory to the engine.
	value, err := json.Marshal(queryResult{ValueType: result.Value.Type(), Value: result.Value})
	if err != nil {
		return replyData{}, fmt.Errorf("encode result: %w", err)
	}
	return replyData{value: json.RawMessage(value), warnings: result.Warnings, queryText: text}, nil
}
