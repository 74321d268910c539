package prometheus_test

import (
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

func TestRangeAsksInFullOnlyForThePartsWithAnInvalidShortcut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var fullRanges []string
		s, _ := newSamplerOfFakeServer(t, func(w http.ResponseWriter, r *http.Request) {
			if strings.Contains(r.FormValue("query"), "cheap") {
				newSuccessHandler("matrix", `[{"metric":{"job":"s00007"},"values":[[3,"+Inf"],[45,"1"],[119,"+Inf"]]}]`, "")(w, r)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			fullRanges = append(fullRanges, r.FormValue("start")+"-"+r.FormValue("end"))
			newSuccessHandler("matrix", `[{"metric":{},"values":[[`+r.FormValue("end")+`,"2"]]}]`, "")(w, r)
		})
		queries := newServiceQueries(200, 1, "")
		for i := range queries {
			queries[i].ShortcutTemplate = `sum(cheap{job="$service"})`
		}
		got := make([][]rules.QueryResult, len(queries)+1)
		s.StreamResults(t.Context(), rules.QueryStream{
			From: time.Unix(0, 0), To: time.Unix(119, 0), Step: time.Second, Queries: rules.CompactQueries(append(queries, queries[7])),
			Deliver: func(i int, results []rules.QueryResult) { got[i] = append(got[i], results...) },
		})
		slices.Sort(fullRanges)
		for _, results := range [][]rules.QueryResult{got[7], got[200]} {
			shown := []string{formatResult(results[3]), formatResult(results[29]), formatResult(results[45]), formatResult(results[119])}
			if len(results) != 120 || !slices.Equal(fullRanges, []string{"0-29", "90-119"}) || !slices.Equal(shown, []string{"", "map[] 2", "map[] 1", "map[] 2"}) {
				t.Errorf("asked for %q, and got %q", fullRanges, shown)
			}
		}
	})
}

func TestOnlyAnInvalidShortcutCostsTheFullQuery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var fullQueries []string
		s, server := newSamplerOfFakeServer(t, func(w http.ResponseWriter, r *http.Request) {
			switch query := r.FormValue("query"); {
			case strings.Contains(query, "slow"):
				hangingHandler(w, r)
			case strings.Contains(query, "cheap"):
				newSuccessHandler("vector", `[{"metric":{"job":"s00007"},"value":[1,"+Inf"]}]`, "")(w, r)
			case query == "vector(1)": // is the server slow, or only that query?
				answerWithServiceNumbers(w, r)
			default:
				fullQueries = append(fullQueries, query)
				answerWithServiceNumbers(w, r)
			}
		})
		queries := newServiceQueries(200, 1, "") // as few as a hundred new watches have
		for i := range queries {
			queries[i].ShortcutTemplate = `sum(cheap{job="$service"})`
		}
		got := runTick(t, s, server, append(queries, rules.Query{PrometheusName: "main", PromQLTemplate: "slow"}), 0)
		if !slices.Equal(fullQueries, []string{`sum(m0{job="s00007"})`}) || formatResult(got.results[7]) != "map[] 7" {
			t.Errorf("sent %q, and got %v", fullQueries, got.results[7])
		}
		if got.delays[7] > time.Second {
			t.Errorf("the full query waited %v for another plan's", got.delays[7])
		}
	})
}
