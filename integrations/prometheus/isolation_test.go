package prometheus_test

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/rules"
)

const tickInterval = 15 * time.Second

// newServiceQueries returns a query of each shape for each service. Query i is about the service number i/shapes.
func newServiceQueries(services, shapes int, namePrefix string) (queries []rules.Query) {
	for i := range services {
		for shape := range shapes {
			queries = append(queries, rules.Query{
				PrometheusName: "main", PromQLTemplate: fmt.Sprintf(`sum(m%d{job="$service"})`, shape),
				PlaceholderValues: map[string]string{"service": fmt.Sprintf("%ss%05d", namePrefix, i)},
			})
		}
	}
	return queries
}

var serviceNamePattern = regexp.MustCompile(`n*s(\d{5})`)

// answerWithServiceNumbers returns each service's number as its value.
func answerWithServiceNumbers(w http.ResponseWriter, r *http.Request) {
	query, kind, points := r.FormValue("query"), "vector", `"value":[1,"%s"]`
	if start := r.FormValue("start"); start != "" {
		kind, points = "matrix", `"values":[[`+start+`,"%s"]]`
	}
	var series []string
	for _, name := range serviceNamePattern.FindAllStringSubmatch(query, -1) {
		label := ""
		if strings.Contains(query, "by (job)") {
			label = `"job":"` + name[0] + `"`
		}
		series = append(series, `{"metric":{`+label+`},`+fmt.Sprintf(points, name[1])+`}`)
	}
	newSuccessHandler(kind, "["+strings.Join(series, ",")+"]", "")(w, r)
}

// tickOutcome is what became of each query of a tick.
type tickOutcome struct {
	results      []rules.QueryResult
	delays       []time.Duration
	requestCount int64
}

// runTick takes a whole interval.
func runTick(t *testing.T, s *prometheus.Sampler, server *fakeServerTransport, queries []rules.Query, spread time.Duration) tickOutcome {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), tickInterval)
	defer cancel()
	began, before := time.Now(), server.requestCount.Load()
	got := tickOutcome{results: make([]rules.QueryResult, len(queries)), delays: make([]time.Duration, len(queries))}
	var delivered atomic.Int64
	s.StreamResults(ctx, rules.QueryStream{From: began, MaxSpread: spread, Queries: rules.CompactQueries(queries), Deliver: func(i int, results []rules.QueryResult) {
		got.results[i], got.delays[i] = results[0], time.Since(began)
		delivered.Add(1)
	}})
	if int(delivered.Load()) != len(queries) {
		t.Fatalf("%d results for %d queries", delivered.Load(), len(queries))
	}
	<-ctx.Done()
	got.requestCount = server.requestCount.Load() - before
	return got
}

func (o tickOutcome) assertServicesAnswered(t *testing.T, shapes, except int, within time.Duration) {
	t.Helper()
	for i, r := range o.results {
		if service := i / shapes; service != except && (r.Err != nil || len(r.Samples) != 1 || r.Samples[0].Value != float64(service) || r.Samples[0].Labels != nil || o.delays[i] > within) {
			t.Fatalf("service %d got %+v after %v", service, r, o.delays[i])
		}
	}
}

func newSamplerOfFakeServer(t *testing.T, handler http.HandlerFunc) (*prometheus.Sampler, *fakeServerTransport) {
	t.Helper()
	server := newFakeServerTransport(handler)
	return newSampler(t, prometheus.Config{URL: "http://fake", TransportOverride: server, MaxSeriesPerResponse: 1000}), server
}

func answerWithTooManySeries(w http.ResponseWriter, r *http.Request) {
	newSuccessHandler("vector", newSeriesResultListJSON(1001), "")(w, r)
}

var pathologicalAnswers = map[string]struct {
	handler http.HandlerFunc
	want    rules.QueryErrorReason
}{
	"never ends":        {hangingHandler, rules.QueryTimedOut},
	"matches twice":     {newAPIErrorHandler(422, "execution", "found duplicate series"), rules.QueryInvalid},
	"explodes":          {answerWithTooManySeries, rules.QueryResultTooLarge},
	"crashes a querier": {newFixedReplyHandler(502, ""), rules.QueryServerError},
	"is partial":        {newSuccessHandler("vector", "[]", `,"warnings":["store 3 is down"]`), rules.QueryResultPartial},
	"has another type":  {newSuccessHandler("string", `[1,"a"]`, ""), rules.QueryResultWrongType},
	"is a histogram":    {newSuccessHandler("vector", `[{"metric":{"job":"s00617"},"histogram":[1,{"count":"1","sum":"1","buckets":[]}]}]`, ""), rules.QueryResultWrongType},
}

func spoilQueriesAbout(service string, spoil http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.FormValue("query"), service) {
			spoil(w, r)
			return
		}
		answerWithServiceNumbers(w, r)
	}
}

func TestPathologicalQueriesLeaveAThousandOtherServicesUntouched(t *testing.T) {
	const shapes, culprit = 3, 617
	queries := newServiceQueries(1001, shapes, "")
	for name, answer := range pathologicalAnswers {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, server := newSamplerOfFakeServer(t, answerWithServiceNumbers)
				usual := runTick(t, s, server, queries, 0)
				server.setHandler(spoilQueriesAbout("s00617", answer.handler))
				runTick(t, s, server, queries, 0).assertServicesAnswered(t, shapes, culprit, 5*time.Second)

				got := runTick(t, s, server, queries, 0)
				got.assertServicesAnswered(t, shapes, culprit, 0)
				assertFailure(t, got.results[culprit*shapes], answer.want, "")
				if got.requestCount > usual.requestCount+shapes {
					t.Errorf("%d requests with known culprits, %d without", got.requestCount, usual.requestCount)
				}

				server.setHandler(answerWithServiceNumbers)
				runTick(t, s, server, queries, 0).assertServicesAnswered(t, shapes, -1, 0)
				<-time.After(5 * time.Minute)
				if got := runTick(t, s, server, queries, 0); got.requestCount != usual.requestCount {
					t.Errorf("%d requests after the recovery, %d before", got.requestCount, usual.requestCount)
				}
			})
		})
	}
}

func TestSlowQueriesThatCannotBeMergedLeaveSlotsForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queries := append(newDistinctQueries(12), newServiceQueries(10, 1, "")...)
		s, server := newSamplerOfFakeServer(t, spoilQueriesAbout("up", hangingHandler))
		for _, within := range []time.Duration{2 * time.Second, 0} {
			got := runTick(t, s, server, queries, 0)
			tickOutcome{results: got.results[12:], delays: got.delays[12:]}.assertServicesAnswered(t, 1, -1, within)
		}
	})
}

func TestServerOnWhichEverythingFailsIsNotAskedOneByOne(t *testing.T) {
	queries := newServiceQueries(5000, 1, "")
	for name, handler := range map[string]http.HandlerFunc{
		"partial": pathologicalAnswers["is partial"].handler, "down": newFixedReplyHandler(503, ""), "throttling": newFixedReplyHandler(429, ""),
		"hanging": hangingHandler, "only the probe works": spoilQueriesAbout("sum", newFixedReplyHandler(500, "")),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, server := newSamplerOfFakeServer(t, handler)
				runTick(t, s, server, queries, 0)
				got := runTick(t, s, server, queries, 0)
				for _, r := range got.results {
					if r.Err == nil || rules.VerdictForError(r.Err) != rules.VerdictBlind {
						t.Fatalf("got %+v", r)
					}
				}
				if got.requestCount > 400 {
					t.Errorf("%d requests in a tick", got.requestCount)
				}
				server.setHandler(answerWithServiceNumbers)
				<-time.After(time.Minute)
				if got = runTick(t, s, server, queries, 0); got.requestCount > 11 {
					t.Errorf("%d requests after the recovery", got.requestCount)
				}
				got.assertServicesAnswered(t, 1, -1, 0)
			})
		})
	}
}

func TestLateServerGetsNoSmallerBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, server := newSamplerOfFakeServer(t, func(w http.ResponseWriter, r *http.Request) {
			<-time.After(3 * time.Second)
			answerWithServiceNumbers(w, r)
		})
		queries := newServiceQueries(2000, 1, "")
		runTick(t, s, server, queries, 0).assertServicesAnswered(t, 1, -1, 3*time.Second)
		if got := runTick(t, s, server, queries, 0); got.requestCount != 4 {
			t.Errorf("%d requests", got.requestCount)
		}
	})
}

func TestLimitsOfTheServerAreLearned(t *testing.T) {
	queries := newServiceQueries(10_000, 1, strings.Repeat("n", 122))
	for name, refusal := range map[string]http.HandlerFunc{
		"VictoriaMetrics": newAPIErrorHandler(422, "422", "too long query; got 65000 bytes; mustn't exceed `-search.maxQueryLen=16384` bytes"),
		"URL too long":    newFixedReplyHandler(414, ""),
		"a terse proxy":   newFixedReplyHandler(400, "<html>"),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var refused atomic.Int64
				s, server := newSamplerOfFakeServer(t, func(w http.ResponseWriter, r *http.Request) {
					switch query := r.FormValue("query"); {
					case name == "URL too long" && r.Method == http.MethodPost:
						w.WriteHeader(http.StatusMethodNotAllowed)
					case len(query) > 16384:
						refused.Add(1)
						refusal(w, r)
					default:
						answerWithServiceNumbers(w, r)
					}
				})
				for tick := 0; tick == 0 || refused.Swap(0) > 0; tick++ {
					if runTick(t, s, server, queries, 0).assertServicesAnswered(t, 1, -1, time.Second); tick > 2 {
						t.Fatal("queries are still too long")
					}
					if tick == 0 && refused.Load() == 0 {
						t.Fatal("no query was too long")
					}
				}
			})
		})
	}
}

func TestSendingIsSpreadOnlyForManyQueries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, server := newSamplerOfFakeServer(t, answerWithServiceNumbers)
		runTick(t, s, server, newServiceQueries(10, 20, ""), tickInterval/2).assertServicesAnswered(t, 20, -1, 0)
		got := runTick(t, s, server, newServiceQueries(5000, 4, ""), tickInterval/2)
		got.assertServicesAnswered(t, 4, -1, tickInterval/2)
		for service := 0; service < 5000; service += 500 {
			for _, delay := range got.delays[4*service:][:4] {
				if want := tickInterval / 2 * time.Duration(service) / 5000; (delay - want).Abs() > time.Second {
					t.Fatalf("service %d got a result after %v, want about %v", service, delay, want)
				}
			}
		}
	})
}

func TestCatchingUpLeavesRoomForEvaluations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		running, mostRunning, mostInstants := 0, 0, 0
		s, server := newSamplerOfFakeServer(t, func(w http.ResponseWriter, r *http.Request) {
			if r.FormValue("start") != "" {
				start, _ := strconv.Atoi(r.FormValue("start"))
				end, _ := strconv.Atoi(r.FormValue("end"))
				mu.Lock()
				running++
				mostRunning, mostInstants = max(mostRunning, running), max(mostInstants, ((end-start)/15+1)*(strings.Count(r.FormValue("query"), "|")+1))
				mu.Unlock()
				<-time.After(time.Second)
				mu.Lock()
				running--
				mu.Unlock()
			}
			answerWithServiceNumbers(w, r)
		})
		queries := newServiceQueries(1000, 1, "")
		var catchingUp sync.WaitGroup
		catchingUp.Go(func() {
			for i, got := range s.QueryRange(t.Context(), time.Now().Add(-time.Hour), time.Now(), tickInterval, queries) {
				if len(got) != 241 || len(got[0].Samples) != 1 || got[0].Samples[0].Value != float64(i) || len(got[1].Samples) != 0 {
					t.Errorf("service %d got %v", i, got[:2])
				}
			}
		})
		synctest.Wait()
		runTick(t, s, server, queries, 0).assertServicesAnswered(t, 1, -1, 0)
		if catchingUp.Wait(); mostRunning != 2 || mostInstants > 20_000 {
			t.Errorf("%d range queries at a time, with up to %d instants", mostRunning, mostInstants)
		}
	})
}

func TestDuplicatesInAResponseReachTheirOwnerOnly(t *testing.T) {
	const series = `{"metric":{"job":"s0000%d"},"value":[1,"%[1]d"]}`
	s, _ := newSamplerOfFakeServer(t, newSuccessHandler("vector", "["+fmt.Sprintf(series, 1)+","+fmt.Sprintf(series, 0)+","+fmt.Sprintf(series, 1)+","+fmt.Sprintf(series, 9)+"]", ""))
	got := s.QueryInstant(t.Context(), time.Now(), newServiceQueries(3, 1, ""))
	if len(got[0].Samples) != 1 || len(got[1].Samples) != 2 || len(got[2].Samples) != 0 || got[2].Err != nil {
		t.Errorf("got %+v", got)
	}
}
