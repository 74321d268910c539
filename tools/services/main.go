// Command services is a small web service that the long tests deploy. express.js is a smaller one for Node.
//
// Usage: services client_golang|otel|grpc PORT VERSION good|errors|slow|hung|dead|crashing|route|median|leak
package main

import (
	"bytes"
	"io"
	"log"
	"net/http"
	"os"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
	"go.opentelemetry.io/otel/attribute"
	exporter "go.opentelemetry.io/otel/exporters/prometheus"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/resource"
)

func main() {
	if len(os.Args) != 5 {
		log.Fatal("usage: services LIBRARY PORT VERSION BEHAVIOR")
	}
	library, port, version, behavior := os.Args[1], os.Args[2], os.Args[3], os.Args[4]
	switch behavior {
	case "dead":
		log.Fatal("can't start")
	case "crashing":
		time.AfterFunc(8*time.Second, func() { log.Fatal("crashed") })
	case "leak":
		go leakMemory()
	}
	go func() { // so that it never outlives the test
		_, _ = io.Copy(io.Discard, os.Stdin)
		os.Exit(0)
	}()

	registry, instrument := prometheus.NewRegistry(), useClientGolang
	switch library {
	case "otel":
		instrument = useOpenTelemetry
	case "grpc":
		instrument = useGRPC
	}
	handle := instrument(registry, version)
	handle("/orders", serveOrders(behavior))
	handle("/pay", func(w http.ResponseWriter, _ *http.Request) {
		if behavior == "route" {
			w.WriteHeader(http.StatusInternalServerError)
		}
	})
	handle("/healthz", func(http.ResponseWriter, *http.Request) {})
	http.Handle("/metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{DisableCompression: true}))
	log.Fatal(http.ListenAndServe("127.0.0.1:"+port, nil))
}

func serveOrders(behavior string) http.HandlerFunc {
	var requests atomic.Uint64
	return func(w http.ResponseWriter, _ *http.Request) {
		switch n := requests.Add(1); {
		case behavior == "hung":
			select {}
		case behavior == "errors" && n%3 == 0:
			w.WriteHeader(http.StatusInternalServerError)
		case behavior == "slow" && n%2 == 0:
			time.Sleep(6 * time.Second)
		case n%20 == 0: // puts the usual p99 beyond the delays of a busy machine
			time.Sleep(1100 * time.Millisecond)
		case behavior == "median":
			time.Sleep(600 * time.Millisecond)
		default: // does the same for the mean
			time.Sleep(150 * time.Millisecond)
		}
	}
}

// leakMemory keeps 2MiB more each second, for five minutes.
func leakMemory() {
	var kept [300][]byte
	for i := range kept {
		kept[i] = bytes.Repeat([]byte{1}, 2<<20)
		time.Sleep(time.Second)
	}
	runtime.KeepAlive(&kept)
}

type handleFunc func(route string, h http.HandlerFunc)

// useClientGolang exports the version as a label, and the start of the process.
func useClientGolang(registry *prometheus.Registry, version string) handleFunc {
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "http_requests_total"}, []string{"handler", "code"})
	durations := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "http_request_duration_seconds"}, []string{"handler"})
	prometheus.WrapRegistererWith(prometheus.Labels{"version": version}, registry).MustRegister(requests, durations)
	registry.MustRegister(collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return func(route string, h http.HandlerFunc) {
		labels := prometheus.Labels{"handler": route}
		http.Handle(route, promhttp.InstrumentHandlerCounter(requests.MustCurryWith(labels), promhttp.InstrumentHandlerDuration(durations.MustCurryWith(labels), h)))
	}
}

// newMeters exports the version in target_info, and nothing about the process.
func newMeters(registry *prometheus.Registry, version string) *metric.MeterProvider {
	reader, err := exporter.New(exporter.WithRegisterer(registry))
	if err != nil {
		log.Fatal(err)
	}
	return metric.NewMeterProvider(metric.WithReader(reader), metric.WithResource(resource.NewSchemaless(attribute.String("service.version", version))))
}

func useOpenTelemetry(registry *prometheus.Registry, version string) handleFunc {
	meters := newMeters(registry, version)
	return func(route string, h http.HandlerFunc) {
		http.Handle(route, otelhttp.NewHandler(h, route, otelhttp.WithMeterProvider(meters)))
	}
}
