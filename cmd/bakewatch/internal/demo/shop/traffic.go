package shop

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxTrafficRequestsPerSecond  = 1000
	maxConcurrentTrafficRequests = 512 // so that one instance that hangs doesn't starve the others
)

// TrafficGenerator sends real requests at a steady rate to the instances in turn. If too many
// requests are running, it skips and counts the next one.
type TrafficGenerator struct {
	UsesRoutes bool // instead of the front page; set it before Run

	shop              *Shop
	requestsPerSecond int
	httpClient        *http.Client
	requestSlots      chan struct{}

	sentCount, failedCount, skippedCount atomic.Uint64
}

// NewTrafficGenerator takes the total requests per second, 1 to 1000.
func (s *Shop) NewTrafficGenerator(rate int) (*TrafficGenerator, error) {
	if rate < 1 || rate > maxTrafficRequestsPerSecond {
		return nil, fmt.Errorf("shop: the rate is %d requests per second, but must be 1 to %d", rate, maxTrafficRequestsPerSecond)
	}
	transport := &http.Transport{MaxIdleConnsPerHost: maxConcurrentTrafficRequests, IdleConnTimeout: time.Minute}
	return &TrafficGenerator{
		shop: s, requestsPerSecond: rate, requestSlots: make(chan struct{}, maxConcurrentTrafficRequests),
		httpClient: &http.Client{Transport: transport, Timeout: 5 * time.Second},
	}, nil
}

// Run sends requests until ctx ends, and returns after the last response.
func (t *TrafficGenerator) Run(ctx context.Context) {
	defer t.httpClient.CloseIdleConnections()
	var flight sync.WaitGroup
	defer flight.Wait()
	tick := time.NewTicker(time.Second / time.Duration(t.requestsPerSecond))
	defer tick.Stop()
	for n := 0; ; n++ {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		select {
		case t.requestSlots <- struct{}{}:
			addresses := t.shop.InstanceAddresses()
			flight.Go(func() {
				defer func() { <-t.requestSlots }()
				t.sendRequest(ctx, addresses[n%len(addresses)], t.chooseRoute(n/len(addresses)))
			})
		default:
			t.skippedCount.Add(1)
		}
	}
}

// chooseRoute returns the route of an instance's n-th request.
func (t *TrafficGenerator) chooseRoute(n int) route {
	switch {
	case t.shop.hasSale.Load() && BehaviorErrors.failsRequest(uint64(n)): // as many as fail in an outage
		return route{http.MethodGet, "/?coupon"}
	case !t.UsesRoutes:
		return route{http.MethodGet, "/"}
	case n%10 == 0:
		return payRoute
	}
	return browsingRoutes[n%len(browsingRoutes)]
}

func (t *TrafficGenerator) sendRequest(ctx context.Context, target string, r route) {
	t.sentCount.Add(1)
	request, err := http.NewRequestWithContext(ctx, r.method, "http://"+target+r.path, http.NoBody)
	if err != nil {
		t.failedCount.Add(1)
		return
	}
	response, err := t.httpClient.Do(request)
	if err != nil {
		if ctx.Err() == nil {
			t.failedCount.Add(1)
		}
		return
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.failedCount.Add(1)
	}
}

// TrafficRequestCounts are the requests so far. Skipped ones were not sent.
type TrafficRequestCounts struct{ Sent, Failed, Skipped uint64 }

// RequestCounts returns the counts so far.
func (t *TrafficGenerator) RequestCounts() TrafficRequestCounts {
	return TrafficRequestCounts{Sent: t.sentCount.Load(), Failed: t.failedCount.Load(), Skipped: t.skippedCount.Load()}
}
