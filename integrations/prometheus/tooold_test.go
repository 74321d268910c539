package prometheus_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/rules"
)

// The answers have the form of those of Prometheus 2.34.
func TestOnlyAServerThatIsTooOldIsCalledThat(t *testing.T) {
	for name, test := range map[string]struct{ query, refusedText, errorType, version, want string }{
		"it lacks a function":       {"histogram_count(h)", "histogram_count", "bad_data", "2.34.0", "too old: it is version 2.34.0, and Bakewatch needs 2.42 or later"},
		"its build has no version":  {"histogram_count(h)", "histogram_count", "bad_data", "", "too old: it doesn't tell its version"},
		"a function is misspelled":  {"histogram_counts(h)", "histogram_count", "bad_data", "2.34.0", ""},
		"a query fails as it runs":  {"a * b", "*", "execution", "2.34.0", ""},
		"a user's function is new":  {"histogram_avg(h)", "histogram_avg", "bad_data", "2.42.0", ""},
		"a proxy refuses all of it": {"histogram_count(h)", "", "bad_data", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			versionRequests := 0
			s := newSampler(t, prometheus.Config{URL: "http://fake", TransportOverride: newFakeServerTransport(func(w http.ResponseWriter, r *http.Request) {
				query, errorType := r.Clone(r.Context()).FormValue("query"), test.errorType
				switch {
				case strings.HasSuffix(r.URL.Path, "/status/buildinfo"):
					versionRequests++
					fmt.Fprintf(w, `{"status":"success","data":{"version":%q}}`, test.version)
					return
				case test.version == "2.34.0" && strings.Contains(query, "histogram_count"):
					errorType = "bad_data"
				case !strings.Contains(query, test.refusedText):
					fmt.Fprint(w, `{"status":"success","data":{"resultType":"vector","result":[]}}`)
					return
				}
				w.WriteHeader(http.StatusBadRequest)
				_ = json.NewEncoder(w).Encode(map[string]string{"status": "error", "errorType": errorType, "error": "the server's words"})
			})})
			for range 2 {
				got := s.QueryInstant(t.Context(), time.Now(), []rules.Query{newQuery(test.query)})[0]
				assertFailure(t, got, rules.QueryInvalid, test.want)
				text := fmt.Sprint(got.Err)
				isBlamed := strings.Contains(text, "too old")
				if isBlamed != (test.want != "") || isBlamed != strings.Contains(text, "the server's words)") {
					t.Error(text)
				}
			}
			if versionRequests > 1 {
				t.Errorf("asked %d times for the version", versionRequests)
			}
		})
	}
}
