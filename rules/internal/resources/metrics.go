package resources

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// The results of a survey, and of an evaluation. Both begin with CPU and memory.
const (
	cpuResult, memoryResult                   = 0, 1
	startResult, podsResult                   = 2, 3
	restartsResult, requestsResult, ownResult = 2, 3, 4
)

// known has the metrics of Prometheus' client libraries, OpenTelemetry, Micrometer and cAdvisor.
var known = [2]struct {
	key         string
	ofProcess   []string
	ofContainer string
}{
	{"cpu", []string{"process_cpu_seconds_total", "process_cpu_time_seconds_total", "dotnet_process_cpu_time_seconds_total", "process_cpu_time_ns_total"}, "container_cpu_usage_seconds_total"},
	{"memory", []string{"process_resident_memory_bytes", "process_memory_usage_bytes", "dotnet_process_memory_working_set_bytes"}, "container_memory_working_set_bytes"},
}

// nothing stands for a metric that doesn't exist, so that every result keeps its place.
const nothing = "vector(0) > 0"

func (r *rule) all(s *promql.Selector) promql.Series {
	all, _ := r.scope.SeriesOfAllVersions(s)
	return all
}

func (r *rule) startTimes() promql.Series {
	return r.all(r.requests.WithMetricName("process_start_time_seconds"))
}

func (r *rule) queries(d rules.Deployment, exprs ...string) []rules.Query {
	queries := r.scope.BuildQueriesFromTemplates(r.settings.PrometheusName, d, exprs...)
	for i := range queries {
		queries[i].IsOptional = true
	}
	return queries
}

// surveyExprs ask for the index of the first candidate that exists, for start times and for pods.
func (r *rule) surveyExprs() []string {
	exprs := []string{nothing, nothing, r.startTimes().AggregatedExpr("max", "instance"), r.all(r.requests).AggregatedExpr("count", "namespace", "pod")}
	for i, candidates := range r.candidates {
		var each []string
		for index, s := range candidates {
			each = append(each, fmt.Sprintf("count(%s) * 0 + %d", r.all(s).OverTimeExpr("count_over_time", rules.Duration(maxGap)), index))
			exprs[i] = strings.Join(each, " or ")
		}
	}
	return exprs
}

// metrics is what a survey found.
type metrics struct {
	*rule
	ofProcess  [2]*promql.Selector
	namespaces []string
	starts     []time.Time
}

var namespacePattern = regexp.MustCompile(`^[a-z0-9-]{1,63}$`)

const maxNamespaces = 10

func (m *metrics) add(_ time.Time, got []rules.QueryResult) {
	for i, candidates := range m.candidates {
		for _, s := range got[i].Samples {
			if s.Value >= 0 && s.Value < float64(len(candidates)) {
				m.ofProcess[i] = candidates[int(s.Value)]
			}
		}
	}
	for _, s := range got[startResult].Samples {
		if isUsable(s.Value) {
			m.starts = append(m.starts, time.Unix(int64(s.Value), 0).UTC())
		}
	}
	for _, s := range got[podsResult].Samples {
		if s.Labels["pod"] != "" && namespacePattern.MatchString(s.Labels["namespace"]) {
			m.namespaces = append(m.namespaces, s.Labels["namespace"])
		}
	}
	slices.Sort(m.namespaces)
	m.namespaces = slices.Compact(m.namespaces)
}

// exprs returns the queries of an evaluation, by instance. Restarts are those of the last span.
func (m *metrics) exprs(d rules.Deployment, span time.Duration) []string {
	restarts := m.sumOver("resets", m.all(m.requests), span)
	switch {
	case len(m.starts) > 0:
		restarts = m.sumOver("changes", m.startTimes(), span)
	case m.ofProcess[cpuResult] != nil:
		restarts = m.sumOver("resets", m.all(m.ofProcess[cpuResult]), span)
	}
	return []string{
		m.usageExpr(cpuResult), m.usageExpr(memoryResult), restarts + " > 0",
		m.sumOver("rate", m.all(m.requests), m.span), m.scope.SeriesOfDeployment(m.requests, d).AggregatedExpr("count", m.by...),
	}
}

func (r *rule) sumOver(function string, s promql.Series, span time.Duration) string {
	return s.SummedOverTimeExpr(function, rules.Duration(span), r.by...)
}

func (m *metrics) usageExpr(resource int) string {
	switch s := m.ofProcess[resource]; {
	case s == nil:
		return m.containersExpr(resource)
	case resource == memoryResult:
		return m.all(s).AggregatedExpr("sum", m.by...)
	case strings.HasSuffix(s.MetricName(), "_ns_total"):
		return m.sumOver("rate", m.all(s), m.span) + " / 1e9"
	default:
		return m.sumOver("rate", m.all(s), m.span)
	}
}

// containersExpr gives each instance the usage of its pod. A container that restarted has two series for a while.
func (m *metrics) containersExpr(resource int) string {
	if m.isNamed[resource] || len(m.namespaces) == 0 || len(m.namespaces) > maxNamespaces {
		return nothing
	}
	usage := fmt.Sprintf(`%s{namespace=~%q,container!~"|POD"}`, known[resource].ofContainer, strings.Join(m.namespaces, "|"))
	if resource == cpuResult {
		usage = fmt.Sprintf("rate(%s[%s])", usage, rules.Duration(max(m.span, 2*time.Minute)))
	}
	pods := m.all(m.requests).AggregatedExpr("group", append([]string{"namespace", "pod"}, m.by...)...)
	return fmt.Sprintf("%s * on (namespace, pod) group_left () sum by (namespace, pod) (max by (namespace, pod, container) (%s))", pods, usage)
}
