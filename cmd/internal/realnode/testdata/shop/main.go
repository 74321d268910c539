// Command shop is all that runs in the test's images. Its image sets FAULT, and its workload sets the other variables.
// With ROLE=pause, it is a pod's sandbox. With ROLE=customer, it sends requests to the addresses in its arguments.
package main

import (
	"bytes"
	"context"
	"log"
	"math/rand/v2"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

const (
	requestInterval = 100 * time.Millisecond  // of a customer. The test's history has the same rate
	workTime        = 300 * time.Millisecond  // of a request, as in that history. A busy machine adds little to it
	leakInterval    = 1500 * time.Millisecond // for each MiB, so that a pod serves for over a minute within its 64 MiB
	drainTime       = 2 * time.Second         // kube-proxy takes a moment to stop sending requests
)

var fault = os.Getenv("FAULT")

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	switch os.Getenv("ROLE") {
	case "pause":
		<-ctx.Done()
	case "customer":
		sendRequests(os.Args[1:])
	default:
		checkSettings()
		go serve()
		<-ctx.Done()
		time.Sleep(drainTime)
	}
}

// checkSettings logs no value, so a value in a message must have come from Bakewatch.
func checkSettings() {
	switch {
	case fault == "crash":
		log.Fatal("ERROR DATABASE_URL is not set")
	case os.Getenv("DB_HOST") != "db.shop":
		log.Fatal("ERROR the database doesn't answer")
	}
}

func serve() {
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "http_requests_total"}, []string{"code"})
	duration := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "http_request_duration_seconds"}, []string{"code"})
	registry := prometheus.NewRegistry()
	registry.MustRegister(requests, duration)
	http.Handle("/metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	http.Handle("/{$}", promhttp.InstrumentHandlerCounter(requests, promhttp.InstrumentHandlerDuration(duration, http.HandlerFunc(sell))))
	http.HandleFunc("/ready", func(http.ResponseWriter, *http.Request) {})
	if fault != "probe" {
		http.HandleFunc("/alive", func(http.ResponseWriter, *http.Request) {})
	}
	if fault == "leak" {
		go leak()
	}
	log.Fatal(http.ListenAndServe(":8080", nil))
}

func sell(w http.ResponseWriter, _ *http.Request) {
	time.Sleep(workTime)
	isFaulty := fault == "errors" || os.Getenv("PAYMENTS_HOST") != "payments.shop"
	if isFaulty && rand.Float64() < 0.3 {
		log.Print("ERROR the payment failed")
		w.WriteHeader(http.StatusInternalServerError)
	}
}

var leaked [][]byte

func leak() {
	for range time.Tick(leakInterval) {
		leaked = append(leaked, bytes.Repeat([]byte{1}, 1<<20))
	}
}

// sendRequests opens a connection for each, so that the Service spreads them over its pods.
func sendRequests(addresses []string) {
	client := http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	for range time.Tick(requestInterval) {
		for _, address := range addresses {
			go func() {
				if response, err := client.Get("http://" + address); err == nil {
					response.Body.Close()
				}
			}()
		}
	}
}
