package prometheus_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/rules"
)

// The errors are those of VictoriaMetrics 1.79. make test-servers asks the real one.
func TestVictoriaMetricsGetsTheHistogramFunctionsItLacks(t *testing.T) {
	refusalCount := 0
	s := newSampler(t, prometheus.Config{URL: "http://fake", TransportOverride: newFakeServerTransport(func(w http.ResponseWriter, r *http.Request) {
		query, cause := r.Clone(r.Context()).FormValue("query"), `unknown func "histogram_count"`
		switch {
		case strings.Contains(query, "broken"):
			cause = "duplicate output timeseries"
		case strings.HasPrefix(query, "WITH (histogram_count(") == strings.Contains(query, "seconds"):
			fmt.Fprint(w, `{"status":"success","data":{"resultType":"vector","result":[]}}`)
			return
		}
		refusalCount++
		w.WriteHeader(http.StatusUnprocessableEntity)
		_ = json.NewEncoder(w).Encode(map[string]string{
			"status": "error", "errorType": "422", "error": fmt.Sprintf("error when executing query=%q for (time=1, step=300000): %s", query, cause),
		})
	})})
	long := `{job="` + strings.Repeat("a: ", 7000) + `"}`
	for _, query := range []string{"histogram_count(seconds" + long + ")", "histogram_count(seconds)", "up"} {
		if got := s.QueryInstant(t.Context(), time.Now(), []rules.Query{newQuery(query)})[0]; got.Err != nil || refusalCount != 1 {
			t.Errorf("%.30s: %v after %d refusals", query, got.Err, refusalCount)
		}
	}
	assertFailure(t, s.QueryInstant(t.Context(), time.Now(), []rules.Query{newQuery("broken" + long)})[0], rules.QueryInvalid, "duplicate output timeseries")
}

func TestDefinitionsOfHistogramFunctionsEndWhenTheServerHasThem(t *testing.T) {
	answer := newSuccessHandler("vector", "[]", "")
	for name, c := range map[string]struct {
		withDefinitions http.HandlerFunc
		after           time.Duration
	}{
		"Prometheus takes its place": {newAPIErrorHandler(400, "bad_data", `1:1: parse error: unknown function with name "WITH"`), 0},
		"it is upgraded":             {answer, 10 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				serve := func(defined, plain http.HandlerFunc) http.HandlerFunc {
					return func(w http.ResponseWriter, r *http.Request) {
						if strings.HasPrefix(r.FormValue("query"), "WITH") {
							defined(w, r)
						} else {
							plain(w, r)
						}
					}
				}
				s, server := newSamplerOfFakeServer(t, serve(answer, newAPIErrorHandler(422, "422", `unknown func "histogram_count"`)))
				queries := []rules.Query{newQuery("histogram_count(s00001)")}
				s.QueryInstant(t.Context(), time.Now(), queries)
				server.setHandler(serve(c.withDefinitions, answerWithServiceNumbers))
				<-time.After(c.after)
				if got := s.QueryInstant(t.Context(), time.Now(), queries)[0]; got.Err != nil || len(got.Samples) != 1 {
					t.Errorf("got %+v", got)
				}
			})
		})
	}
}
