package survey

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/probe"
	"github.com/bakewatch/bakewatch/rules"
)

const maxCountersNamed = 3

// findOtherJobs returns the scraped jobs that measure none of the services, each with the reason.
func (s Survey) findOtherJobs(ctx context.Context, services []Service, candidates map[string][]*Candidate) (others []Service) {
	listed := s.QueryInstant(ctx, s.Now, []rules.Query{{PrometheusName: s.PrometheusName, PromQLTemplate: "topk by (job) (1, up)"}})[0]
	if listed.Err != nil {
		return []Service{{Name: "other jobs", NoPlanReason: "they couldn't be listed: " + listed.Err.Error()}}
	}
	isUsed, reasons := map[string]bool{"": true}, map[string]string{}
	for _, service := range services {
		for _, c := range candidates[service.Name] {
			job := c.Labels[jobLabel]
			isUsed[job] = isUsed[job] || service.Err != nil || c == service.Candidates[0]
			reasons[job] = "it counts for " + service.Name + ", whose plan reads another job"
		}
	}
	targets := filter(listed.Samples, func(up rules.Sample) bool { return !isUsed[up.Labels[jobLabel]] })
	counters := s.findRequestCounters(ctx, targets)
	for _, up := range targets {
		job, reason := up.Labels[jobLabel], "it has no preset's requests; some libraries export none until the first request"
		if up.Value == 0 {
			reason = "all its targets are down"
		} else if names := counters[job]; len(names) > 0 {
			reason = "no preset fits; if you deploy it, add a [preset.NAME] for " + rules.JoinOr(names)
		}
		if reason = cmp.Or(reasons[job], reason); !rules.IsValidName(job) {
			job = quoteShortened(job)
		}
		others = append(others, Service{Name: job, NoPlanReason: reason})
	}
	slices.SortFunc(others, func(a, b Service) int { return cmp.Compare(a.Name, b.Name) })
	return others
}

// findRequestCounters reads one target of each job. If that fails, the job has no entry.
func (s Survey) findRequestCounters(ctx context.Context, targets []rules.Sample) map[string][]string {
	asked, byJob := make([]*Candidate, len(targets)), map[string][]string{}
	for i, up := range targets {
		asked[i] = &Candidate{Labels: map[string]string{jobLabel: up.Labels[jobLabel], "instance": up.Labels["instance"]}}
	}
	counters := probe.MetricsLike(conventions.Counters, conventions.OtherCounters)
	s.queryEachCandidate(ctx, s.Now, asked, func(b batch) string {
		return fmt.Sprintf("topk by (%s) (%d, count by (%s) (%s))", b.groupingWith(), maxCountersNamed, b.groupingWith(model.MetricNameLabel), b.narrow(counters))
	}, func(c *Candidate, samples []rules.Sample) {
		job := c.Labels[jobLabel]
		for _, sample := range samples {
			byJob[job] = append(byJob[job], sample.Labels[model.MetricNameLabel])
		}
		slices.Sort(byJob[job])
	})
	return byJob
}
