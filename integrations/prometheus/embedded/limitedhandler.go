package embedded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
)

// The limits of NewLimitedHandler.
const (
	limitedTimeout         = 5 * time.Second // for waiting, and again for the query
	limitedSamples         = 1_000_000       // in memory, about 16 MB
	limitedRequestBytes    = 16 << 10
	limitedMetadataResults = 10_000
	limitedSubquerySteps   = 100_000
	limitedLabelCopies     = 16
	limitedStringBytes     = 256
)

var errServerBusy = errors.New("the embedded Prometheus is busy with other clients' queries; try again later")

// NewLimitedHandler returns the query API for people and dashboards. It serves one small request at a
// time with an engine of its own, so that it takes neither slots nor memory from the rules.
func (s *Server) NewLimitedHandler() http.Handler {
	options := s.cfg.promQLEngineOptions(nil)
	options.ActiveQueryTracker, options.MaxSamples = nil, min(options.MaxSamples, limitedSamples)
	api := s.newQueryAPI(promql.NewEngine(options))
	api.isLimited = true
	next, slot := api.newHandler(), make(chan struct{}, 1)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Body = http.MaxBytesReader(w, r.Body, limitedRequestBytes)
		if len(r.URL.RawQuery) > limitedRequestBytes || r.ParseForm() != nil {
			api.writeError(w, badRequestError{fmt.Errorf("the parameters are invalid, or larger than %d KiB", limitedRequestBytes>>10)})
			return
		}
		select {
		case slot <- struct{}{}:
			defer func() { <-slot }()
		case <-r.Context().Done():
			return
		case <-time.After(limitedTimeout):
			api.writeError(w, errServerBusy)
			return
		}
		// A client that doesn't read its reply must not keep the slot.
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(2 * limitedTimeout))
		ctx, cancel := context.WithTimeout(r.Context(), limitedTimeout)
		defer cancel()
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

// checkQueryCost refuses what the engine's limits miss. The engine ignores its timeout between the
// steps of one series. It counts samples but not labels, which nested functions can grow to any size.
func checkQueryCost(query *parser.EvalStmt) (err error) {
	labelCopies := 1
	parser.Inspect(query.Expr, func(node parser.Node, parents []parser.Node) error {
		switch node := node.(type) {
		case *parser.SubqueryExpr:
			seconds := query.End.Sub(query.Start).Seconds() + node.Range.Seconds()
			for _, parent := range parents {
				if outer, ok := parent.(*parser.SubqueryExpr); ok {
					seconds += outer.Range.Seconds()
				}
			}
			if seconds/cmp.Or(node.Step, time.Minute).Seconds() > limitedSubquerySteps {
				err = fmt.Errorf("a subquery has more than %d steps; use a longer step", limitedSubquerySteps)
			}
		case *parser.Call:
			if labelCopies *= max(1, countLabelCopies(node)); labelCopies > limitedLabelCopies {
				err = fmt.Errorf("label_join and label_replace may copy a label at most %d times", limitedLabelCopies)
			}
		case *parser.StringLiteral:
			if len(node.Val) > limitedStringBytes {
				err = fmt.Errorf("a string is longer than %d bytes", limitedStringBytes)
			}
		}
		return err
	})
	return err
}

// countLabelCopies returns how many label values the call puts into one.
func countLabelCopies(call *parser.Call) int {
	switch call.Func.Name {
	case "label_join":
		return len(call.Args) - 3
	case "label_replace":
		return strings.Count(call.Args[2].String(), "$")
	}
	return 0
}
