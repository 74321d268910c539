package prometheus_test

import (
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/prometheus"
	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	"github.com/bakewatch/bakewatch/rules"
)

// rangeCheckingTransport reports ranges that a query frontend would change.
type rangeCheckingTransport struct {
	t    *testing.T
	next http.RoundTripper
	now  time.Time
}

func (c rangeCheckingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	body, _ := r.GetBody()
	text, _ := io.ReadAll(body)
	form, _ := url.ParseQuery(string(text))
	number := func(name string) float64 {
		value, _ := strconv.ParseFloat(form.Get(name), 64)
		return value
	}
	if form.Has("step") && (math.Mod(number("start"), number("step")) != 0 || number("end") > float64(c.now.Unix())) {
		c.t.Errorf("a range is unaligned, or ends in the future: %v", form)
	}
	response, err := c.next.RoundTrip(r)
	if err == nil {
		response.Header.Del("Date")
	}
	return response, err
}

func TestRangesStartOnAMultipleOfTheirStepWithTheSameResults(t *testing.T) {
	t.Parallel()
	g, p := expressionGenerator{rand.New(rand.NewPCG(1, 0))}, newSamplerPair(t)
	addRandomSeries(t, g, p)
	p.naive = newSampler(t, prometheus.Config{URL: p.archive.URL(), TransportOverride: p.archive.Transport(), MaxQueriesPerSecond: 1e9, MaxQueriesPerBatch: 1, IsArchive: true})
	for range 250 {
		from := dataStart.Add(time.Duration(g.IntN(60))*5*time.Second + pick(g, 0, 0, 250*time.Millisecond, 123_456_789))
		now := from.Add(2*time.Minute + pick(g, time.Second, time.Hour))
		p.wide = newSampler(t, prometheus.Config{URL: p.archive.URL(), TransportOverride: rangeCheckingTransport{t, p.archive.Transport(), now}, Now: func() time.Time { return now }})
		template := fmt.Sprintf(pick(g, "%s", "%s", "%s", "timestamp((%s)) %% 1000", "(%s) * scalar(minute())", "(%s) + time() %% 60",
			"round(predict_linear((%s)[3m:20s], 60), 0.37)", "rate((%s)[2m:] offset 7s)", "quantile(time() %% 60 / 60, %s)"), g.vector(g.IntN(3)))
		queries := make([]rules.Query, pick(g, 1, 4))
		for i := range queries {
			queries[i] = rules.Query{PrometheusName: "main", PromQLTemplate: template, PlaceholderValues: map[string]string{"service": pick(g, hostileNames...), "version": "1", "previous": "2"}}
		}
		if difference, _ := p.findDifference(t, from, 3, queries); difference != "" {
			t.Fatalf("from %v: %s", from, difference)
		}
	}
}
