//go:build long

package embedded

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"reflect"
	"testing"
	"time"

	"github.com/prometheus/common/promslog"
	"github.com/prometheus/common/route"
	promconfig "github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/promql/parser"
	v1 "github.com/prometheus/prometheus/web/api/v1"
)

// newOriginalPrometheusAPI returns the API of a real Prometheus with the same store and engine.
func newOriginalPrometheusAPI(s *Server) http.Handler {
	api := v1.NewAPI(s.promQLEngine, s.timeSeriesDB, nil, nil,
		func(context.Context) v1.ScrapePoolsRetriever { return nil },
		func(context.Context) v1.TargetRetriever { return nil },
		func(context.Context) v1.AlertmanagerRetriever { return nil },
		func() promconfig.Config { return promconfig.DefaultConfig }, nil, v1.GlobalURLOptions{},
		func(f http.HandlerFunc) http.HandlerFunc { return f },
		nil, "", false, false, 0, promslog.NewNopLogger(),
		func(context.Context) v1.RulesRetriever { return nil },
		0, 0, 0, false, nil, nil, nil, nil, nil, nil, nil, nil, false, nil, false, false, false, 0,
		false, false, nil, nil, v1.OpenAPIOptions{}, parser.NewParser(parser.Options{}), false, time.Minute)
	router := route.New().WithPrefix("/prometheus/api/v1")
	api.Register(router)
	return router
}

func TestAPIEqualsOriginal(t *testing.T) {
	s := openTestServerWithSamples(t)
	original := newOriginalPrometheusAPI(s)
	for name, test := range newAPITestCases() {
		t.Run(name, func(t *testing.T) {
			code, body := callTestServerAPI(t, s, test.pathAfterAPIPrefix, test.parameters)
			r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, apiPathPrefix+test.pathAfterAPIPrefix+"?"+test.parameters.Encode(), nil)
			w := httptest.NewRecorder()
			original.ServeHTTP(w, r)
			if code != w.Code {
				t.Fatalf("got status %d, the original returns %d: %s", code, w.Code, w.Body)
			}
			if got, want := decodeTestReplyWithoutErrorText(t, body), decodeTestReplyWithoutErrorText(t, w.Body.String()); !reflect.DeepEqual(got, want) {
				t.Fatalf("got      %v\noriginal %v", got, want)
			}
		})
	}
}

// decodeTestReplyWithoutErrorText removes the text of the error, which may differ.
func decodeTestReplyWithoutErrorText(t *testing.T, body string) map[string]any {
	t.Helper()
	var reply map[string]any
	if err := json.Unmarshal([]byte(body), &reply); err != nil {
		t.Fatalf("%v in %s", err, body)
	}
	delete(reply, "error")
	return reply
}
