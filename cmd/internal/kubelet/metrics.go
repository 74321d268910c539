package kubelet

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"time"
)

const requestsPerSecond = 20 // of each ready pod

// ServeHTTP answers Prometheus' HTTP service discovery at /targets, and the scrapes that follow. Each pod with the label
// app is a target, with the labels job, namespace and pod. No label names a version.
func (k *Kubelet) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	targets := []object{}
	for _, p := range *cmp.Or(k.pods.Load(), new([]pod)) {
		path := "/pods/" + string(p.UID)
		if r.URL.Path == path {
			p.writeMetrics(w, time.Now())
			return
		}
		if p.Labels["app"] != "" && p.Spec.NodeName != "" {
			targets = append(targets, object{"targets": []string{r.Host}, "labels": object{
				"__metrics_path__": path, "job": p.Labels["app"], "namespace": p.Namespace, "pod": p.Name, "instance": p.UID[:8] + ":8080",
			}})
		}
	}
	if r.URL.Path != "/targets" {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(targets)
}

func (p pod) writeMetrics(w http.ResponseWriter, now time.Time) {
	c := p.Spec.Containers[0]
	s := p.stateAt(c, now)
	if s.runningSince.IsZero() {
		http.Error(w, "the container isn't running", http.StatusBadGateway)
		return
	}
	var requests, failed int
	if s.ready {
		requests = int(now.Sub(s.readyChanged).Seconds() * requestsPerSecond)
	}
	if c.behavior() == "errors" {
		failed = requests / 5
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	fmt.Fprintf(w, "process_start_time_seconds %d\nhttp_requests_total{code=\"200\"} %d\nhttp_requests_total{code=\"500\"} %d\n",
		s.runningSince.Unix(), requests-failed, failed)
}
