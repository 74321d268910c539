package prometheus_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/internal/partial"
	"github.com/bakewatch/bakewatch/rules"
)

func TestPartialAnswerKeepsItsSamplesInItsError(t *testing.T) {
	ramp := &fakeRampServer{}
	alwaysWarns := func(w http.ResponseWriter, r *http.Request) {
		whole := httptest.NewRecorder()
		ramp.ServeHTTP(whole, r)
		body := strings.TrimSuffix(whole.Body.String(), "}") + `,"warnings":["store 3 is down"]}`
		newFixedReplyHandler(http.StatusOK, body)(w, r)
	}
	s := newSampler(t, prometheus.Config{URL: "http://fake", TransportOverride: newFakeServerTransport(alwaysWarns)})
	queries := []rules.Query{newQuery("a")}
	from := time.Unix(testRangeStartUnixSeconds, 0)

	results := s.QueryRange(t.Context(), from, from.Add(7*time.Second), time.Second, queries)[0]
	results = append(results, s.QueryInstant(t.Context(), from.Add(8*time.Second), queries)...)

	for i, result := range results {
		assertFailure(t, result, rules.QueryResultPartial, "store 3 is down")
		want := float64(testRangeStartUnixSeconds + i)
		if got := partial.Reveal(result).Samples; len(got) != 1 || got[0].Value != want {
			t.Errorf("result %d: got %v, want one sample of %v", i, got, want)
		}
	}
}
