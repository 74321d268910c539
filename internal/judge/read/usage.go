package read

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// The metrics of Prometheus' client libraries, OpenTelemetry and Micrometer. The first that exists is read.
var (
	cpuMetrics       = []string{"process_cpu_seconds_total", "process_cpu_time_seconds_total", "dotnet_process_cpu_time_seconds_total", "process_cpu_time_ns_total"}
	memoryMetrics    = []string{"process_resident_memory_bytes", "process_memory_usage_bytes", "dotnet_process_memory_working_set_bytes"}
	handleMetrics    = []string{"process_open_fds", "process_files_open_files"}
	maxHandleMetrics = []string{"process_max_fds", "process_files_max_files"}
)

const (
	// maxNamespaces keeps a query for containers from reading a whole cluster.
	maxNamespaces = 10
	// minContainerSpan holds two samples of cAdvisor, which updates them seldom.
	minContainerSpan = 2 * time.Minute
)

var namespacePattern = regexp.MustCompile(`^[a-z0-9-]{1,63}$`)

// usageLayout is which metrics of CPU, memory and handles exist.
type usageLayout struct {
	cpu, memory         *promql.Selector
	handles, maxHandles *promql.Selector
	namespaces          []string // of its pods
}

func (v *survey) usageFeeds() (feeds []feed) {
	if v.Usage == nil {
		return nil
	}
	found := &v.layout.usage
	look := func(named *promql.Selector, usual []string, chosen **promql.Selector) {
		var candidates []*promql.Selector
		if named != nil {
			candidates = append(candidates, named)
		} else if !v.Usage.ContainersOnly {
			for _, name := range usual {
				candidates = append(candidates, v.processSelector().WithMetricName(name))
			}
		}
		for i, c := range candidates {
			feeds = append(feeds, feed{topic: topic{subject: aboutUsage}, expr: countRecent(v.all(c), nil), add: func(rules.Sample) {
				if !slices.Contains(candidates[:i], *chosen) {
					*chosen = c
				}
			}})
		}
	}
	look(v.Usage.CPU, cpuMetrics, &found.cpu)
	look(v.Usage.Memory, memoryMetrics, &found.memory)
	look(nil, handleMetrics, &found.handles)
	look(nil, maxHandleMetrics, &found.maxHandles)
	if v.Requests == nil {
		pods := countRecent(v.all(v.Targets), []string{"namespace", "pod"})
		feeds = append(feeds, feed{topic: topic{subject: aboutUsage}, expr: pods, add: func(one rules.Sample) { found.addNamespace(one.Labels) }})
	}
	return feeds
}

// processSelector has the labels that the metrics of a process have too.
func (s *service) processSelector() *promql.Selector { return cmp.Or(s.Requests, s.Targets) }

func (s *service) hasUsage() bool {
	return s.cpuExpr(s.Usage.Span) != "" || s.memoryExpr(selection.String) != "" || s.layout.usage.handles != nil
}

func (u *usageLayout) addNamespace(series map[string]string) {
	if name := series["namespace"]; series["pod"] != "" && namespacePattern.MatchString(name) {
		u.namespaces = union(u.namespaces, []string{name})
	}
}

func (s *stream) usageFeeds() (feeds []feed) {
	if s.Usage == nil {
		return nil
	}
	add := func(expr string, field func(*picture.Usage) *float64) {
		if expr == "" {
			return
		}
		deployed := s.values(version)["version"]
		feeds = append(feeds, s.instanceFeed(aboutUsage, expr, func(i *sighting, one rules.Sample) {
			// A process that was replaced in place may leave its series for minutes.
			if value := field(&i.Usage); *value == 0 || one.Labels[s.Selection.VersionLabel] == deployed {
				*value = one.Value
			}
		}))
	}
	add(s.cpuExpr(s.Usage.Span), func(u *picture.Usage) *float64 { return &u.Cores })
	add(s.memoryExpr(selection.String), func(u *picture.Usage) *float64 { return &u.Bytes })
	add(s.ofProcesses(s.layout.usage.handles, selection.String), func(u *picture.Usage) *float64 { return &u.Handles })
	if !s.isPast {
		add(s.ofProcesses(s.layout.usage.maxHandles, selection.String), func(u *picture.Usage) *float64 { return &u.MaxHandles })
	}
	return feeds
}

func (s *service) cpuExpr(span time.Duration) string {
	found := s.layout.usage.cpu
	if found == nil {
		return s.ofPods(s.Usage.CPU, s.containers("container_cpu_usage_seconds_total").over("rate", max(span, minContainerSpan)))
	}
	expr := aggregate("sum", s.ownerLabels, s.all(found).over("rate", span))
	if strings.HasSuffix(found.MetricName(), "_ns_total") {
		return expr + " / 1e9"
	}
	return expr
}

func (s *service) memoryExpr(value func(selection) string) string {
	if found := s.layout.usage.memory; found != nil {
		return s.ofProcesses(found, value)
	}
	return s.ofPods(s.Usage.Memory, value(s.containers("container_memory_working_set_bytes")))
}

// ofProcesses returns "" if the gauge wasn't found.
func (s *service) ofProcesses(gauge *promql.Selector, value func(selection) string) string {
	if gauge == nil {
		return ""
	}
	return aggregate("sum", s.ownerLabels, value(s.all(gauge)))
}

func (s *service) containers(metric string) selection {
	return selection{metric: metric}.with(pattern("namespace", strings.Join(s.layout.usage.namespaces, "|")), &labels.Matcher{Type: labels.MatchNotRegexp, Name: "container", Value: "|POD"})
}

// ofPods gives each instance the usage of its pod, unless the plan names a metric. A container that restarted has two series for a while.
func (s *service) ofPods(named *promql.Selector, usage string) string {
	if n := len(s.layout.usage.namespaces); named != nil || n == 0 || n > maxNamespaces {
		return ""
	}
	pods := aggregate("group", []string{"instance", "namespace", "pod"}, s.all(s.processSelector()).String())
	return pods + " * on (namespace, pod) group_left () sum by (namespace, pod) (max by (namespace, pod, container) (" + usage + "))"
}

// load is an instance's requests over the span of its CPU's rate.
type load []loadPoint

type loadPoint struct{ stamp, requests float64 } // the requests are those since the point before

// add returns the requests a second; 0: unknown.
func (l *load) add(now loadPoint, span time.Duration) float64 {
	if n := len(*l); n == 0 || now.stamp > (*l)[n-1].stamp {
		*l = append(*l, now)
	}
	for len(*l) > 2 && now.stamp-(*l)[0].stamp > span.Seconds() {
		*l = slices.Delete(*l, 0, 1)
	}
	sum, took := 0.0, now.stamp-(*l)[0].stamp
	for _, point := range (*l)[1:] {
		sum += point.requests
	}
	if took <= 0 {
		return 0
	}
	return sum / took
}
