package prometheus_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/rules"
)

// With two services, each query is sent alone. Afterwards there are three, which are merged unless they are culprits.
func TestQueriesAreNoCulpritsIfAnyOtherWouldHaveFailed(t *testing.T) {
	const shapes = 20
	for name, c := range map[string]struct {
		afterFirstAnswer http.HandlerFunc
		queriesPerSecond float64
	}{
		"the server hangs":     {afterFirstAnswer: hangingHandler},
		"the server goes down": {afterFirstAnswer: newFixedReplyHandler(503, "")},
		"the server throttles": {afterFirstAnswer: newFixedReplyHandler(429, "")},
		"the server gets slow": {afterFirstAnswer: func(w http.ResponseWriter, r *http.Request) {
			<-time.After(3 * time.Second)
			answerWithServiceNumbers(w, r)
		}},
		"the limits are used up": {afterFirstAnswer: answerWithServiceNumbers, queriesPerSecond: 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var hasAnswered atomic.Bool
				server := newFakeServerTransport(func(w http.ResponseWriter, r *http.Request) {
					if hasAnswered.Swap(true) {
						c.afterFirstAnswer(w, r)
					} else {
						answerWithServiceNumbers(w, r)
					}
				})
				s := newSampler(t, prometheus.Config{URL: "http://fake", TransportOverride: server, MaxQueriesPerSecond: c.queriesPerSecond})
				runTick(t, s, server, newServiceQueries(2, shapes, ""), 0)
				server.setHandler(answerWithServiceNumbers)
				<-time.After(time.Minute)
				if got := runTick(t, s, server, newServiceQueries(3, shapes, ""), 0); got.requestCount > shapes+1 {
					t.Errorf("%d requests for %d shapes", got.requestCount, shapes)
				}
			})
		})
	}
}

// cancelingTransport ends the evaluation just as a response arrives.
type cancelingTransport struct {
	next   http.RoundTripper
	cancel func()
}

func (c cancelingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	defer c.cancel()
	return c.next.RoundTrip(r)
}

func TestBatchThatFailsAtTheDeadlineMayBeAskedAgain(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	server := newFakeServerTransport(pathologicalAnswers["matches twice"].handler)
	s := newSampler(t, prometheus.Config{URL: "http://fake", TransportOverride: cancelingTransport{server, cancel}})
	for _, got := range s.QueryInstant(ctx, time.Now(), newServiceQueries(10, 1, "")) {
		if failed, ok := errors.AsType[*rules.QueryError](got.Err); !ok || !failed.Reason.IsTransient() || !strings.Contains(failed.Error(), "duplicate series") {
			t.Fatalf("got %+v", got)
		}
	}
}

func TestServerThatIsSilentForAnHourIsNotStampeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, server := newSamplerOfFakeServer(t, answerWithServiceNumbers)
		queries := newServiceQueries(100, 3, "")
		usual := runTick(t, s, server, queries, 0)
		server.setHandler(hangingHandler)
		for tick := range time.Hour / tickInterval {
			got := runTick(t, s, server, queries, 0)
			for _, r := range got.results {
				if failed, ok := errors.AsType[*rules.QueryError](r.Err); !ok || !failed.Reason.IsTransient() {
					t.Fatalf("tick %d: %+v", tick, r)
				}
			}
			if tick > 2 && got.requestCount > 2 {
				t.Fatalf("tick %d: %d requests", tick, got.requestCount)
			}
		}
		server.setHandler(answerWithServiceNumbers)
		<-time.After(time.Minute)
		got := runTick(t, s, server, queries, 0)
		if got.assertServicesAnswered(t, 3, -1, 0); got.requestCount > usual.requestCount+1 {
			t.Errorf("%d requests afterwards, %d before", got.requestCount, usual.requestCount)
		}
	})
}
