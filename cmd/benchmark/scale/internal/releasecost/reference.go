package releasecost

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"
)

// timeToSettle lets Prometheus end the queries of the stopped daemon, and collect their garbage.
const timeToSettle = 10 * time.Second

const selector = `job="` + serviceName + `"`

var graphQueries = []string{
	`sum(rate(http_requests_total{` + selector + `,code!~"5.."}[10m])) / sum(rate(http_requests_total{` + selector + `}[10m]))`,
	`histogram_quantile(0.99, sum by (le) (rate(http_request_duration_seconds_bucket{` + selector + `}[10m])))`,
}

// reference is Prometheus' CPU for reading each sample of a full bake once, and for two graphs of the week before.
type reference struct{ samplesSeconds, graphsSeconds float64 }

func (r reference) secondsFor(watched time.Duration) float64 {
	return r.graphsSeconds + r.samplesSeconds*watched.Seconds()/fullBake.Seconds()
}

func (r Run) measureReference(ctx context.Context, from time.Time) (reference, error) {
	var samples, graphs []string
	formatTime := func(after time.Duration) string { return from.Add(after).Format(time.RFC3339) }
	newest := fmt.Sprintf("{%s}[%dms]", selector, scrapeInterval.Milliseconds()-1) // Prometheus 2 includes both ends
	for after := scrapeInterval; after <= fullBake; after += scrapeInterval {
		samples = append(samples, "query?"+url.Values{"query": {newest}, "time": {formatTime(after)}}.Encode())
	}
	for _, query := range graphQueries {
		graphs = append(graphs, "query_range?"+url.Values{"query": {query}, "start": {formatTime(-week)}, "end": {formatTime(0)}, "step": {"10m"}}.Encode())
	}
	if err := sleepUntil(ctx, time.Now().Add(timeToSettle)); err != nil {
		return reference{}, err
	}
	samplesSeconds, errSamples := r.measureRequests(ctx, samples)
	graphsSeconds, errGraphs := r.measureRequests(ctx, graphs)
	return reference{samplesSeconds, graphsSeconds}, errors.Join(errSamples, errGraphs)
}

func (r Run) measureRequests(ctx context.Context, requests []string) (cpuSeconds float64, err error) {
	before, errBefore := readUsage(r.Prometheus)
	for _, request := range requests {
		response, err := ask(ctx, http.MethodGet, r.Meter.PrometheusURL+"/api/v1/"+request, nil)
		if err != nil {
			return 0, err
		}
		answer, err := io.ReadAll(response.Body)
		if err := errors.Join(err, response.Body.Close()); err != nil {
			return 0, err
		}
		if response.StatusCode != http.StatusOK {
			return 0, fmt.Errorf("measure the reference: %s: %.200s", response.Status, answer)
		}
	}
	after, errAfter := readUsage(r.Prometheus)
	return after.cpuSeconds - before.cpuSeconds, errors.Join(errBefore, errAfter)
}
