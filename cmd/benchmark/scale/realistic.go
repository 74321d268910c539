package main

import (
	"math"
	"strconv"
	"time"
)

const realisticPods, realisticRoutes, maxRealisticServices = 5, 20, 500

func (o options) plan() string {
	if o.isRealistic || o.hasDefaultRules {
		return realisticPlanFile
	}
	return planFile
}

func (o options) describeRules() string {
	if o.isRealistic || o.hasDefaultRules {
		return "default"
	}
	return strconv.Itoa(rulesPerPlan)
}

// realisticPlanFile lists no rule, so each binary takes its default ones.
const realisticPlanFile = `
service        = "<service>"
owner          = "platform"
preset         = "prometheus-http"
select.version = "version"
mode           = "enforce"
interval       = "15s"
bake           = "<bake>"
rollback       = [{ use = "deployer", reversible = true }]
authority      = [{ decide = "auto" }, { decide = "ask" }]
`

// The default buckets of client_golang, and the share of requests beyond each.
var (
	bucketEdges  = [...]string{"0.005", "0.01", "0.025", "0.05", "0.1", "0.25", "0.5", "1", "2.5", "5", "10", "+Inf"}
	sharesBeyond = [len(bucketEdges)]float64{1, 1, 0.5, 0.25, 1.0 / 16, 1.0 / 128, 1.0 / 1024}
)

// computeRealisticSeries gives a pod 18 requests a second, most of them to a few routes.
func computeRealisticSeries(startedAt time.Time, age, brokenFor time.Duration) []seriesValue {
	all := []seriesValue{
		{metric: "up", value: 1},
		{metric: "process_start_time_seconds", value: float64(startedAt.Unix())},
		{metric: "process_cpu_seconds_total", value: age.Seconds() / 10},
		{metric: "process_resident_memory_bytes", value: 200e6},
	}
	for i := range realisticRoutes {
		route, rate := "/route-"+strconv.Itoa(i), 5/float64(i+1)
		requests := math.Floor(rate * age.Seconds())
		failed := math.Floor(requests/1000) + math.Floor(rate/2*brokenFor.Seconds())
		all = append(all,
			seriesValue{"http_requests_total", route, "code", "200", requests - failed},
			seriesValue{"http_requests_total", route, "code", "500", failed},
			seriesValue{"http_request_duration_seconds_count", route, "", "", requests},
			seriesValue{"http_request_duration_seconds_sum", route, "", "", requests / 25})
		for j, edge := range bucketEdges {
			all = append(all, seriesValue{"http_request_duration_seconds_bucket", route, "le", edge, requests - math.Floor(requests*sharesBeyond[j])})
		}
	}
	return all
}
