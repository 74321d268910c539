package promql_test

import (
	"fmt"
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
	"github.com/bakewatch/bakewatch/rules/promql"
)

const observedSeconds = 20 * 60 // since promtest.DeploymentTime

type counterSamples []promtest.Sample

// expectedIncrease returns the increase in (from, to] by the raw samples. It is lossy if a query
// that only sees the last sample before and the last one within can miss some of it.
func (r counterSamples) expectedIncrease(from, to float64) (increase float64, lossy bool) {
	var last *promtest.Sample
	within := 0
	for i := range r {
		s := r[i]
		if math.IsNaN(s.Value) || (last != nil && s.SecondsAfterDeployment == last.SecondsAfterDeployment) {
			continue // a staleness marker; a second sample at one time, which is dropped
		}
		if s.SecondsAfterDeployment > to {
			break
		}
		if s.SecondsAfterDeployment > from {
			within++
			switch {
			case last == nil:
				increase += s.Value
			case s.Value < last.Value:
				increase += s.Value
				lossy = lossy || within > 1
			default:
				increase += s.Value - last.Value
			}
			lossy = lossy || (last != nil && s.SecondsAfterDeployment-last.SecondsAfterDeployment > 300 && s.Value >= last.Value)
		}
		last = &r[i]
	}
	if within > 1 && increase > 0 { // the counter may be higher than before a reset
		lossy = lossy || r.hasResetWithin(from, to)
	}
	return increase, lossy
}

func (r counterSamples) hasResetWithin(from, to float64) bool {
	last := math.Inf(-1)
	for _, s := range r {
		if math.IsNaN(s.Value) {
			continue
		}
		if s.SecondsAfterDeployment > from && s.SecondsAfterDeployment <= to && s.Value < last {
			return true
		}
		last = s.Value
	}
	return false
}

// drawCounterSamples draws a counter with resets, gaps, jitter, staleness markers and duplicate
// samples.
func drawCounterSamples(t *rapid.T) counterSamples {
	second := float64(rapid.IntRange(-600, 300).Draw(t, "born"))
	spacing := float64(rapid.SampledFrom([]int{5, 15, 30, 60}).Draw(t, "scraped every"))
	value := float64(rapid.IntRange(0, 1000).Draw(t, "first"))
	samples := counterSamples{{SecondsAfterDeployment: second, Value: value}}
	for range rapid.IntRange(0, 60).Draw(t, "samples") {
		switch rapid.SampledFrom([]string{"scrape", "scrape", "scrape", "scrape", "late", "gap", "long gap", "long gap and reset", "double", "stale", "reset"}).Draw(t, "event") {
		case "scrape":
			second += spacing
		case "late":
			second += spacing * float64(rapid.IntRange(800, 1200).Draw(t, "jitter")) / 1000
			second = math.Round(second*1000) / 1000 // the precision of the TSDB
		case "gap":
			second += float64(rapid.IntRange(60, 300).Draw(t, "gap"))
		case "long gap":
			second += float64(rapid.IntRange(301, 700).Draw(t, "gap"))
		case "long gap and reset":
			second += float64(rapid.IntRange(301, 700).Draw(t, "gap"))
			value = 0
		case "double":
		case "stale":
			second++
			samples = append(samples, promtest.Sample{SecondsAfterDeployment: second, Value: promtest.StaleMarker})
			second += spacing
		case "reset":
			second += spacing
			value = 0
		}
		value += float64(rapid.IntRange(0, 50).Draw(t, "growth"))
		if samples[len(samples)-1].SecondsAfterDeployment == second {
			value = max(value, samples[len(samples)-1].Value)
		}
		samples = append(samples, promtest.Sample{SecondsAfterDeployment: second, Value: value})
		if endsWithDuplicateTime(samples) {
			value = samples[len(samples)-2].Value
		}
	}
	return samples
}

// endsWithDuplicateTime reports whether the TSDB will drop the last sample.
func endsWithDuplicateTime(r counterSamples) bool {
	return len(r) > 1 && r[len(r)-1].SecondsAfterDeployment == r[len(r)-2].SecondsAfterDeployment
}

// countAndCheckShortcut fails if the shortcut claims to be valid, and has another result.
func countAndCheckShortcut(t *rapid.T, server *promtest.InProcessServer, second int, count promql.Expr) float64 {
	at := promtest.TimeAfterDeployment(float64(second))
	full, shortcut := server.RunQuery(t, at, count.Template), server.RunQuery(t, at, count.Shortcut)
	if promql.IsShortcutValid(shortcut) && fmt.Sprint(shortcut) != fmt.Sprint(full) {
		t.Fatalf("after %ds: the shortcut has %v instead of %v", second, shortcut, full)
	}
	return sumSamples(full)
}

func sumSamples(samples []rules.Sample) float64 {
	sum := 0.0
	for _, s := range samples {
		sum += s.Value
	}
	return sum
}

// With one scrape for each interval.
func TestTotalIncrease(t *testing.T) {
	scrapes := func(values ...float64) counterSamples { // every 15s; a negative value is a missed scrape
		var r counterSamples
		for i, v := range values {
			if v >= 0 {
				r = append(r, promtest.Sample{SecondsAfterDeployment: float64(15*i) + 3, Value: v})
			}
		}
		return r
	}
	missed := func(n int) []float64 {
		gap := make([]float64, n)
		for i := range gap {
			gap[i] = -1
		}
		return gap
	}
	for name, test := range map[string]struct {
		samples counterSamples
		want    float64
	}{
		"a new series":                           {scrapes(41, 43), 43},
		"an existing series":                     {append(counterSamples{{SecondsAfterDeployment: -40, Value: 1000}}, scrapes(1001, 1005)...), 5},
		"a reset":                                {scrapes(100, 3, 5), 105},
		"a gap of 4 minutes":                     {scrapes(append(append([]float64{10}, missed(15)...), 25, 30)...), 30},
		"a gap of 9 minutes loses its increase":  {scrapes(append(append([]float64{10}, missed(36)...), 25, 30)...), 15},
		"a reset in a gap of 9 minutes":          {scrapes(append(append([]float64{10}, missed(36)...), 7, 9)...), 19},
		"a series that ends":                     {append(scrapes(10, 20), promtest.Sample{SecondsAfterDeployment: 20, Value: promtest.StaleMarker}), 20},
		"a series that comes back after its end": {append(append(scrapes(10, 20), promtest.Sample{SecondsAfterDeployment: 20, Value: promtest.StaleMarker}), promtest.Sample{SecondsAfterDeployment: 65, Value: 24}), 24},
	} {
		t.Run(name, func(t *testing.T) {
			server := promtest.NewInProcessServer(t)
			server.AddSamples(t, "x_total", test.samples...)
			selector, err := promql.ParseSelector("x_total")
			if err != nil {
				t.Fatal(err)
			}
			query := promql.SeriesScope{}.SeriesOfDeployment(selector, rules.Deployment{}).SummedIncreaseExpr(rules.Duration(15 * time.Second))
			got := 0.0
			for second := 15; second <= observedSeconds; second += 15 {
				got += sumSamples(server.RunQuery(t, promtest.TimeAfterDeployment(float64(second)), query))
			}
			if got != test.want {
				t.Errorf("counted %v, want %v", got, test.want)
			}
		})
	}
}

func TestSeriesSecondsExpr(t *testing.T) {
	server := promtest.NewInProcessServer(t)
	for _, pod := range []string{"a", "b", "c"} {
		samples := []promtest.Sample{{SecondsAfterDeployment: 5, Value: 7}, {SecondsAfterDeployment: 20, Value: 7}}
		if pod == "c" {
			samples[1].Value = promtest.StaleMarker
		}
		server.AddSamples(t, `x_total{pod="`+pod+`"}`, samples...)
	}
	selector, err := promql.ParseSelector("x_total")
	if err != nil {
		t.Fatal(err)
	}
	for interval, want := range map[time.Duration][]float64{15 * time.Second: {45, 30}, time.Minute: {180, 120}, 500 * time.Millisecond: {1.5, 1}} {
		query := promql.SeriesScope{}.SeriesOfDeployment(selector, rules.Deployment{}).SeriesCountTimesIntervalExpr(rules.Duration(interval))
		for i, second := range []float64{15, 30} {
			if got := sumSamples(server.RunQuery(t, promtest.TimeAfterDeployment(second), query)); got != want[i] {
				t.Errorf("interval %s, after %vs: %v, want %v", interval, second, got, want[i])
			}
		}
		if got := server.RunQuery(t, promtest.TimeAfterDeployment(900), query); len(got) > 0 {
			t.Errorf("interval %s: got %v without series", interval, got)
		}
	}
}
