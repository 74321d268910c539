package survey

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// Workload is the pods of a namespace whose names match a regular expression.
type Workload struct{ Namespace, Pods string }

// FindWorkloads returns how to measure the workloads whose pods count requests now. An error means that others may too.
func (s Survey) FindWorkloads(ctx context.Context, workloads []Workload) (_ map[Workload]configs.WorkloadMetrics, failed error) {
	all := map[Workload][]*Candidate{}
	for _, p := range s.surveysOfPods() {
		pods, err := p.listPods(ctx, workloads)
		if err != nil {
			return nil, err
		}
		examples := chooseExamplePods(workloads, pods)
		candidates := slices.Collect(maps.Values(examples))
		p.findErrorsSelectors(ctx, candidates)
		candidates = filter(candidates, func(c *Candidate) bool { return c.ErrorsSelector != "" })
		for _, step := range []func(context.Context, []*Candidate){p.findHistograms, p.measureTraffic, p.findRoutes, p.findUsers, p.measureScrapeIntervals} {
			step(ctx, candidates)
		}
		for w, c := range examples {
			all[w], failed = append(all[w], c), cmp.Or(failed, c.err)
		}
	}
	found := map[Workload]configs.WorkloadMetrics{}
	for w, candidates := range all {
		if service := rankCandidates("", candidates); service.Err == nil {
			found[w] = service.Candidates[0].toMetrics()
		}
	}
	return found, failed
}

// GuessWorkloads returns the metrics that look like the requests of scraped pods. An error means that there may be more.
func (s Survey) GuessWorkloads(ctx context.Context, workloads []Workload) (map[Workload]configs.WorkloadMetrics, error) {
	p := s.surveyOfTargets()
	pods, err := p.listPods(ctx, workloads)
	examples := chooseExamplePods(workloads, pods)
	candidates := slices.Collect(maps.Values(examples))
	for _, c := range candidates {
		c.serviceName = c.Labels[c.ServiceLabel] // a pod's name begins with it
	}
	s.readInventories(ctx, candidates)
	p.measureScrapeIntervals(ctx, candidates)
	found := map[Workload]configs.WorkloadMetrics{}
	for w, c := range examples {
		err = cmp.Or(err, c.err)
		if g := c.inventory.guess(); g.Requests != "" && c.err == nil {
			m := c.toMetrics()
			m.Requests, m.Errors, m.Histogram = g.Requests, g.Errors, g.Histogram
			m.RequestsExcludeErrors = g.RequestsExcludeErrors()
			found[w] = m
		}
	}
	return found, err
}

// surveysOfPods leaves out proxies, whose series name their own pods.
func (s Survey) surveysOfPods() (all []presetSurvey) {
	for _, preset := range s.Presets {
		if i, err := parseInstrumentation(preset); err == nil && !preset.IsShared && !i.isServiceInSelector {
			all = append(all, presetSurvey{s, i})
		}
	}
	return all
}

// listPods returns, by namespace, one pod of each ReplicaSet or other owner, once for each job that scrapes it.
func (p presetSurvey) listPods(ctx context.Context, workloads []Workload) (_ map[string][]*Candidate, err error) {
	expr := fmt.Sprintf("count by (%s) (%s)", probe.LabelList(conventions.NamespaceLabels...), p.requests)
	listed := p.QueryInstant(ctx, p.Now, []rules.Query{{PrometheusName: p.PrometheusName, PromQLTemplate: expr}})[0]
	var namespaces []*Candidate
	for _, count := range listed.Samples {
		names := slices.Collect(maps.Values(count.Labels))
		if slices.ContainsFunc(workloads, func(w Workload) bool { return slices.Contains(names, w.Namespace) }) {
			namespaces = append(namespaces, &Candidate{Labels: count.Labels, seriesCount: count.Value})
		}
	}
	byNamespace, pods := map[string][]*Candidate{}, probe.LabelList(slices.Concat(conventions.NamespaceLabels, conventions.PodLabels)...)
	p.queryEachCandidate(ctx, p.Now, namespaces, func(b batch) string {
		counts := fmt.Sprintf("count by (job, exported_job, %s) (%s)", pods, b.narrow(p.requests))
		stems := fmt.Sprintf("sum by (%s) (%s)", pods, counts)
		for _, label := range slices.Backward(conventions.PodLabels) {
			stems = fmt.Sprintf(`label_replace(%s, "stem", "$1", %q, "(.+)-[^-]*")`, stems, label)
		}
		return fmt.Sprintf("%s and on (%s) topk by (%s, stem) (1, %s)", counts, pods, probe.LabelList(conventions.NamespaceLabels...), stems)
	}, func(_ *Candidate, rows []rules.Sample) {
		for _, row := range rows {
			pod := firstLabel(row.Labels, conventions.PodLabels)
			namespace := firstLabel(row.Labels, append([]string{promql.NamespaceLabelOf(pod)}, conventions.NamespaceLabels...))
			if pod == "" || row.Labels[exportedPrefix+jobLabel] != "" && !slices.Contains(conventions.OwnPodLabels, pod) {
				continue // a collector's pod has other pods' requests
			}
			own := map[string]string{namespace: row.Labels[namespace], pod: row.Labels[pod], jobLabel: row.Labels[jobLabel]}
			c := &Candidate{Preset: p.preset, Labels: own, ServiceLabel: pod, Match: map[string]string{}, seriesCount: row.Value, examples: seriesHistory{{own}}}
			byNamespace[own[namespace]] = append(byNamespace[own[namespace]], c)
		}
	})
	for _, c := range namespaces {
		err = cmp.Or(err, c.err)
	}
	return byNamespace, cmp.Or(listed.Err, err)
}

// chooseExamplePods names a job only if a pod would be counted twice. The shortest is likely to have canaries too.
func chooseExamplePods(workloads []Workload, byNamespace map[string][]*Candidate) map[Workload]*Candidate {
	chosen, podOf := map[Workload]*Candidate{}, func(c *Candidate) string { return c.Labels[c.ServiceLabel] }
	for _, w := range filter(workloads, func(w Workload) bool { return byNamespace[w.Namespace] != nil }) {
		pattern := regexp.MustCompile("^(?:" + w.Pods + ")$")
		own := filter(byNamespace[w.Namespace], func(c *Candidate) bool { return pattern.MatchString(podOf(c)) })
		if len(own) == 0 {
			continue
		}
		best := slices.MinFunc(own, func(a, b *Candidate) int {
			return cmp.Or(len(a.Labels[jobLabel])-len(b.Labels[jobLabel]), cmp.Compare(a.Labels[jobLabel], b.Labels[jobLabel]), cmp.Compare(b.seriesCount, a.seriesCount))
		})
		if slices.ContainsFunc(own, func(c *Candidate) bool { return podOf(c) == podOf(best) && c.Labels[jobLabel] != best.Labels[jobLabel] }) {
			best.Match[jobLabel] = promql.EscapeDollars(best.Labels[jobLabel])
		}
		chosen[w] = best
	}
	return chosen
}

func (c *Candidate) toMetrics() configs.WorkloadMetrics {
	m := configs.WorkloadMetrics{
		Preset: c.Preset.Name, NamespaceLabel: firstLabel(c.Labels, conventions.NamespaceLabels), PodLabel: c.ServiceLabel,
		Job: c.Match[jobLabel], ScrapeInterval: rules.Duration(c.ScrapeInterval),
	}
	if c.ErrorsSelector != c.Preset.ErrorsSelector {
		m.Errors = c.ErrorsSelector
	}
	return m
}

func firstLabel(set map[string]string, names []string) string {
	return cmp.Or(filter(names, func(name string) bool { return set[name] != "" })...)
}

// NewAbsenceQuery returns a builder of PromQL that has a result only if no pod with such a name counts requests.
func (s Survey) NewAbsenceQuery() func(pods string) string {
	var metrics []string
	for _, p := range s.surveysOfPods() {
		metrics = append(metrics, promql.EscapeDollars(regexp.QuoteMeta(p.requests.Metric)))
	}
	names := strings.Join(slices.Compact(slices.Sorted(slices.Values(metrics))), "|")
	return func(pods string) string {
		var counts []string
		for _, label := range conventions.PodLabels {
			counts = append(counts, fmt.Sprintf("count(last_over_time({__name__=~%q, %s=~%q}[1h]))", names, label, pods))
		}
		return "absent(" + strings.Join(counts, " or ") + ") and on () count(up offset 90s)" // after its start, a server has nothing until it has scraped
	}
}
