//go:build long && linux

package realnode

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/bakewatch/bakewatch/internal/testkit"
)

const (
	prometheusURL = "http://10.88.0.1:9090"
	// Bakewatch needs ten minutes of history to judge errors without asking. The test writes them, instead of waiting.
	historyLength  = 30 * time.Minute
	scrapeInterval = 15 * time.Second // as in prometheus.yaml
	podRequestRate = 5                // a second: the customer's ten, on two pods
	usualLatency   = 0.3              // seconds, as in testdata/shop
)

// target is a pod, for Prometheus's HTTP service discovery. Debian's build can't ask Kubernetes itself.
type target struct {
	Addresses []string          `json:"targets"`
	Labels    map[string]string `json:"labels"`
}

func (n *node) listTargets() ([]target, error) {
	pods, err := n.try(`kubectl get pods --namespace shop --field-selector status.phase=Running \
		--output 'jsonpath={range .items[*]}{.metadata.labels.app} {.metadata.name} {.status.podIP}{"\n"}{end}'`)
	targets := []target{}
	for line := range strings.Lines(pods) {
		var app, pod, ip string
		fmt.Sscan(line, &app, &pod, &ip)
		targets = append(targets, target{[]string{ip + ":8080"}, map[string]string{"job": app, "namespace": "shop", "pod": pod, "container": "app"}})
	}
	return targets, err
}

func (n *node) serveTargets(w http.ResponseWriter, _ *http.Request) {
	targets, err := n.listTargets()
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(targets)
}

func (n *node) startPrometheus(t *testing.T) {
	t.Helper()
	targets, err := n.listTargets()
	testkit.StopOn(t, err)
	testkit.WriteFile(t, n.folder+"/history.txt", formatHistory(targets, time.Now()))
	n.run(t, "TMPDIR=/var/tmp promtool tsdb create-blocks-from openmetrics history.txt /var/lib/prometheus")
	n.start(t, "prometheus --config.file prometheus.yaml --storage.tsdb.path /var/lib/prometheus --web.listen-address 10.88.0.1:9090")
}

// expectScrapes shows that the kubelet's series are there for Bakewatch to find.
func (n *node) expectScrapes(t *testing.T) {
	t.Helper()
	for _, metric := range []string{"container_memory_failures_total", "prober_probe_total"} {
		testkit.Poll(t, time.Second, testkit.Patience, "Prometheus has "+metric, func() bool {
			series, _ := n.try(fmt.Sprintf(`promtool query instant %s '%s{namespace="shop", pod!=""}'`, prometheusURL, metric))
			return series != ""
		})
	}
}

// formatHistory returns OpenMetrics in which the pods have answered all requests well.
func formatHistory(targets []target, end time.Time) string {
	var text strings.Builder
	for _, target := range targets {
		labels := fmt.Sprintf("instance=%q", target.Addresses[0])
		for name, value := range target.Labels {
			labels += fmt.Sprintf(",%s=%q", name, value)
		}
		for age := time.Duration(0); age <= historyLength; age += scrapeInterval {
			at, requests := end.Add(age-historyLength).Unix(), podRequestRate*age.Seconds()
			write := func(name, more string, value float64) {
				fmt.Fprintf(&text, "%s{%s%s} %g %d\n", name, labels, more, value, at)
			}
			write("up", "", 1)
			write("http_requests_total", `,code="200"`, requests)
			write("http_request_duration_seconds_count", `,code="200"`, requests)
			write("http_request_duration_seconds_sum", `,code="200"`, requests*usualLatency)
			write("http_request_duration_seconds_bucket", `,code="200",le="+Inf"`, requests)
			for _, bound := range prometheus.DefBuckets {
				within := requests
				if bound < usualLatency {
					within = 0
				}
				write("http_request_duration_seconds_bucket", fmt.Sprintf(`,code="200",le="%g"`, bound), within)
			}
		}
	}
	return text.String() + "# EOF\n"
}
