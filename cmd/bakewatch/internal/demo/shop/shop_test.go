package shop_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/demo/shop"
)

// openShop closes the shop when the test ends.
func openShop(t *testing.T, config shop.Config) *shop.Shop {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	s, err := shop.OpenShopWithoutVersion(ctx, config)
	if err != nil {
		cancel()
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cancel()
		s.WaitUntilStopped()
	})
	return s
}

func deployVersion(t *testing.T, s *shop.Shop, version string, behavior shop.VersionBehavior) {
	t.Helper()
	if err := s.Deploy(version, behavior); err != nil {
		t.Fatal(err)
	}
}

// sendGET uses a new connection.
func sendGET(t *testing.T, url string) (status int, body string, err error) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Do(request)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return response.StatusCode, string(text), err
}

// scrapeMetrics returns nil if the instance is down.
func scrapeMetrics(t *testing.T, target string) map[string]*dto.MetricFamily {
	t.Helper()
	_, text, err := sendGET(t, "http://"+target+"/metrics")
	if err != nil {
		return nil
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return families
}

// findMetric fails the test if there is no metric with this name and these labels.
func findMetric(t *testing.T, families map[string]*dto.MetricFamily, name string, labels ...string) *dto.Metric {
	t.Helper()
	for _, m := range families[name].GetMetric() {
		have := map[string]string{}
		for _, label := range m.GetLabel() {
			have[label.GetName()] = label.GetValue()
		}
		fits := true
		for i := 0; i < len(labels); i += 2 {
			fits = fits && have[labels[i]] == labels[i+1]
		}
		if fits {
			return m
		}
	}
	t.Fatalf("no %s with %q", name, labels)
	return nil
}

func waitUntil(t *testing.T, what string, condition func() bool) {
	t.Helper()
	deadline := time.After(20 * time.Second)
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for !condition() {
		select {
		case <-deadline:
			t.Fatalf("timeout while waiting for: %s", what)
		case <-tick.C:
		}
	}
}

func TestGoodVersionServesAndCountsRequests(t *testing.T) {
	s := openShop(t, shop.Config{InstanceCount: 1})
	deployVersion(t, s, "1.0.0", shop.BehaviorGood)
	target := s.InstanceAddresses()[0]
	for range 30 {
		if status, body, err := sendGET(t, "http://"+target+"/"); err != nil || status != http.StatusOK || !strings.Contains(body, `"1.0.0"`) {
			t.Fatalf("got %d %q, %v", status, body, err)
		}
	}
	families := scrapeMetrics(t, target)
	if n := findMetric(t, families, "http_requests_total", "code", "200", "method", "get", "version", "1.0.0", "service", "shop").GetCounter().GetValue(); n != 30 {
		t.Errorf("%v requests counted, want 30", n)
	}
	if n := findMetric(t, families, "http_request_duration_seconds", "version", "1.0.0").GetHistogram().GetSampleCount(); n != 30 {
		t.Errorf("%d durations counted, want 30", n)
	}
	if n := findMetric(t, families, "http_requests_total", "code", "500").GetCounter().GetValue(); n != 0 {
		t.Errorf("%v errors counted", n)
	}
	findMetric(t, families, "shop_build_info", "version", "1.0.0")
}

func TestBadVersionsFailAsDescribed(t *testing.T) {
	t.Run("8 of 100 responses are errors", func(t *testing.T) {
		s := openShop(t, shop.Config{InstanceCount: 1})
		deployVersion(t, s, "2", shop.BehaviorErrors)
		for range 100 {
			if _, _, err := sendGET(t, "http://"+s.InstanceAddresses()[0]+"/"); err != nil {
				t.Fatal(err)
			}
		}
		families := scrapeMetrics(t, s.InstanceAddresses()[0])
		if n := findMetric(t, families, "http_requests_total", "code", "500").GetCounter().GetValue(); n != 8 {
			t.Errorf("%v errors, want 8", n)
		}
	})
	t.Run("3 of 10 responses are slow", func(t *testing.T) {
		s := openShop(t, shop.Config{InstanceCount: 1, SlowResponseTime: 300 * time.Millisecond})
		deployVersion(t, s, "2", shop.BehaviorSlow)
		var visits sync.WaitGroup
		for range 10 {
			visits.Go(func() {
				if _, _, err := sendGET(t, "http://"+s.InstanceAddresses()[0]+"/"); err != nil {
					t.Error(err)
				}
			})
		}
		visits.Wait()
		histogram := findMetric(t, scrapeMetrics(t, s.InstanceAddresses()[0]), "http_request_duration_seconds", "code", "200").GetHistogram()
		for _, bucket := range histogram.GetBucket() {
			if bucket.GetUpperBound() == 0.25 && bucket.GetCumulativeCount() > 7 {
				t.Errorf("%d of 10 responses within 250ms, want at most 7", bucket.GetCumulativeCount())
			}
		}
	})
	t.Run("an instance restarts after a crash and counts only its restarts", func(t *testing.T) {
		s := openShop(t, shop.Config{InstanceCount: 1, RestartDelay: time.Millisecond})
		deployVersion(t, s, "2", shop.BehaviorCrash)
		lost := 0
		for range 110 {
			if _, _, err := sendGET(t, "http://"+s.InstanceAddresses()[0]+"/"); err != nil {
				lost++
			}
		}
		if lost == 0 {
			t.Error("no request failed")
		}
		waitUntil(t, "the restart", func() bool { return scrapeMetrics(t, s.InstanceAddresses()[0]) != nil })
		families := scrapeMetrics(t, s.InstanceAddresses()[0])
		if n := findMetric(t, families, "shop_restarts_total", "version", "2").GetCounter().GetValue(); n != 1 {
			t.Errorf("%v restarts, want 1", n)
		}
		if n := findMetric(t, families, "http_requests_total", "code", "200").GetCounter().GetValue(); n > 10 {
			t.Errorf("%v requests counted after a crash", n)
		}
	})
	t.Run("a crashed instance refuses connections until it restarts", func(t *testing.T) {
		s := openShop(t, shop.Config{InstanceCount: 1, RestartDelay: time.Hour})
		deployVersion(t, s, "2", shop.BehaviorCrash)
		for range 100 {
			_, _, _ = sendGET(t, "http://"+s.InstanceAddresses()[0]+"/")
		}
		if scrapeMetrics(t, s.InstanceAddresses()[0]) != nil {
			t.Error("a crashed instance serves metrics")
		}
		deployVersion(t, s, "3", shop.BehaviorGood)
		if scrapeMetrics(t, s.InstanceAddresses()[0]) == nil {
			t.Error("the next version doesn't respond")
		}
	})
	t.Run("a scanner found critical vulnerabilities", func(t *testing.T) {
		s := openShop(t, shop.Config{InstanceCount: 1})
		deployVersion(t, s, "2", shop.BehaviorVulnerable)
		families := scrapeMetrics(t, s.InstanceAddresses()[0])
		if n := findMetric(t, families, "shop_scan_findings", "severity", "critical", "version", "2").GetGauge().GetValue(); n != 2 {
			t.Errorf("%v findings, want 2", n)
		}
		scanned := findMetric(t, families, "shop_scan_timestamp_seconds", "version", "2").GetGauge().GetValue()
		if age := time.Since(time.UnixMilli(int64(scanned * 1000))); age < 0 || age > time.Minute {
			t.Errorf("scanned %s ago", age)
		}
	})
}

func TestDeploymentReplacesInstances(t *testing.T) {
	s := openShop(t, shop.Config{InstanceCount: 2})
	deployVersion(t, s, "1", shop.BehaviorGood)
	targets := s.InstanceAddresses()
	if _, _, err := sendGET(t, "http://"+targets[0]+"/"); err != nil {
		t.Fatal(err)
	}
	deployVersion(t, s, "2", shop.BehaviorErrors)

	if got := s.InstanceAddresses(); got[0] != targets[0] || got[1] != targets[1] || s.LiveVersion() != "2" {
		t.Errorf("live %q at %q, want 2 at %q", s.LiveVersion(), got, targets)
	}
	for _, target := range targets {
		families := scrapeMetrics(t, target)
		if n := findMetric(t, families, "http_requests_total", "version", "2", "code", "200").GetCounter().GetValue(); n != 0 {
			t.Errorf("the new version starts with %v requests", n)
		}
		if len(families["shop_build_info"].GetMetric()) != 1 {
			t.Error("the old version still serves metrics")
		}
	}
	t.Run("it can be rolled back", func(t *testing.T) {
		if err := s.SwitchAllToKnownVersion("1"); err != nil || s.LiveVersion() != "1" {
			t.Fatalf("live %q, %v", s.LiveVersion(), err)
		}
		findMetric(t, scrapeMetrics(t, targets[1]), "shop_build_info", "version", "1")
	})
	t.Run("switching to the live version changes nothing", func(t *testing.T) {
		if _, _, err := sendGET(t, "http://"+targets[0]+"/"); err != nil {
			t.Fatal(err)
		}
		if err := s.SwitchAllToKnownVersion("1"); err != nil {
			t.Fatal(err)
		}
		if n := findMetric(t, scrapeMetrics(t, targets[0]), "http_requests_total", "code", "200").GetCounter().GetValue(); n != 1 {
			t.Errorf("%v requests, want 1", n)
		}
	})
	t.Run("switching to an unknown version fails", func(t *testing.T) {
		if err := s.SwitchAllToKnownVersion("9"); err == nil || s.LiveVersion() != "1" {
			t.Errorf("live %q, %v", s.LiveVersion(), err)
		}
	})
}

func TestControlServesTheOldVersionUntilItIsStopped(t *testing.T) {
	s := openShop(t, shop.Config{InstanceCount: 1})
	deployVersion(t, s, "1", shop.BehaviorGood)
	deployVersion(t, s, "2", shop.BehaviorCoupons)
	if err := s.StartControl("1"); err != nil {
		t.Fatal(err)
	}
	addresses := s.InstanceAddresses()
	for i, want := range []int{http.StatusInternalServerError, http.StatusOK} {
		if status, _, err := sendGET(t, "http://"+addresses[i]+"/?coupon"); status != want {
			t.Errorf("instance %d: status %d, %v", i, status, err)
		}
	}
	s.StopControl()
	if _, _, err := sendGET(t, "http://"+addresses[1]); err == nil || len(s.InstanceAddresses()) != 1 {
		t.Error("it still serves")
	}
}

func TestNoRequestFailsDuringDeployment(t *testing.T) {
	s := openShop(t, shop.Config{})
	deployVersion(t, s, "1", shop.BehaviorGood)
	traffic, err := s.NewTrafficGenerator(200)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { traffic.Run(ctx) })
	for range 3 {
		before := traffic.RequestCounts().Sent
		waitUntil(t, "50 more requests", func() bool { return traffic.RequestCounts().Sent >= before+50 })
		deployVersion(t, s, "2", shop.BehaviorGood)
		if err := s.SwitchAllToKnownVersion("1"); err != nil {
			t.Fatal(err)
		}
	}
	cancel()
	running.Wait()
	if count := traffic.RequestCounts(); count.Failed != 0 {
		t.Errorf("%+v", count)
	}
}

func TestIdleConnectionIsServedDuringDeployment(t *testing.T) {
	s := openShop(t, shop.Config{InstanceCount: 1, DrainTimeout: 10 * time.Second})
	deployVersion(t, s, "1", shop.BehaviorGood)
	var dialer net.Dialer
	conn, err := dialer.DialContext(t.Context(), "tcp", s.InstanceAddresses()[0])
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	scrapeMetrics(t, s.InstanceAddresses()[0]) // when this returns, the first connection was accepted

	var deploying sync.WaitGroup
	deploying.Go(func() { deployVersion(t, s, "2", shop.BehaviorGood) })
	waitUntil(t, "version 2", func() bool {
		_, body, err := sendGET(t, "http://"+s.InstanceAddresses()[0]+"/")
		return err == nil && strings.Contains(body, `"2"`)
	})
	if _, err := io.WriteString(conn, "GET / HTTP/1.0\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	answer, err := io.ReadAll(conn)
	if err != nil || !strings.Contains(string(answer), `"version":"1"`) {
		t.Errorf("got %q, %v", answer, err)
	}
	deploying.Wait()
}

func TestTrafficGeneratorLeavesNoGoroutines(t *testing.T) {
	s := openShop(t, shop.Config{})
	deployVersion(t, s, "1", shop.BehaviorGood)
	before := runtime.NumGoroutine()
	traffic, err := s.NewTrafficGenerator(500)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { traffic.Run(ctx) })
	waitUntil(t, "some traffic", func() bool { return traffic.RequestCounts().Sent > 50 })
	cancel()
	running.Wait()
	// There must not be one goroutine per request.
	waitUntil(t, "the goroutines to end", func() bool { return runtime.NumGoroutine() <= before+3 })
}

func TestTrafficIsLimited(t *testing.T) {
	s := openShop(t, shop.Config{InstanceCount: 1})
	for _, rate := range []int{0, -1, 1001} {
		if _, err := s.NewTrafficGenerator(rate); err == nil {
			t.Errorf("a rate of %d was accepted", rate)
		}
	}
	deployVersion(t, s, "1", shop.BehaviorHang)
	traffic, err := s.NewTrafficGenerator(1000)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { traffic.Run(ctx) })
	waitUntil(t, "skipped requests", func() bool { return traffic.RequestCounts().Skipped > 0 })
	cancel()
	running.Wait()
}

func TestShopStopsWithContext(t *testing.T) {
	before := runtime.NumGoroutine()
	for _, behavior := range shop.AllBehaviors() {
		ctx, cancel := context.WithCancel(t.Context())
		s, err := shop.OpenShopWithoutVersion(ctx, shop.Config{RestartDelay: time.Millisecond})
		if err != nil {
			t.Fatal(err)
		}
		deployVersion(t, s, "1", shop.BehaviorGood)
		deployVersion(t, s, "2", behavior)
		traffic, err := s.NewTrafficGenerator(500)
		if err != nil {
			t.Fatal(err)
		}
		var running sync.WaitGroup
		running.Go(func() { traffic.Run(ctx) })
		waitUntil(t, "some traffic", func() bool { return traffic.RequestCounts().Sent > 100 })
		cancel()
		running.Wait()
		s.WaitUntilStopped()
		if err := s.Deploy("3", shop.BehaviorGood); err == nil {
			t.Error("a closed shop accepted a deployment")
		}
		if _, _, err := sendGET(t, "http://"+s.InstanceAddresses()[0]+"/"); err == nil {
			t.Error("a closed shop responded")
		}
	}
	waitUntil(t, "the goroutines to end", func() bool { return runtime.NumGoroutine() <= before })
}

func TestInvalidArgumentsAreRefused(t *testing.T) {
	if _, err := shop.OpenShopWithoutVersion(t.Context(), shop.Config{InstanceCount: 17}); err == nil {
		t.Error("17 instances were accepted")
	}
	s := openShop(t, shop.Config{})
	if err := s.Deploy("", shop.BehaviorGood); err == nil {
		t.Error("a version without a name was accepted")
	}
	if err := s.Deploy("1", "haunted"); err == nil {
		t.Error("an unknown behavior was accepted")
	}
	if s.LiveVersion() != "" {
		t.Errorf("live: %q", s.LiveVersion())
	}
}
