package survey

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
)

// surveyOfTargets takes up for the requests, so it finds whatever is scraped.
func (s Survey) surveyOfTargets() presetSurvey {
	return presetSurvey{s, instrumentation{requests: probe.Selector{Metric: "up"}, serviceLabel: jobLabel, servicePattern: servicePlaceholder}}
}

// findServiceLabels has another label than job for a job whose targets are several services.
func findServiceLabels(targets []*Candidate) map[string]string {
	byJob := map[string]string{}
	for _, c := range targets {
		if job := c.Labels[jobLabel]; c.ServiceLabel != jobLabel || byJob[job] == "" {
			byJob[job] = c.ServiceLabel
		}
	}
	return byJob
}

// addScrapedServices adds those that no preset measures, each with a guess or with the reason why it gets no plan.
func (s Survey) addScrapedServices(ctx context.Context, services map[string]Service, targets []*Candidate) {
	uses := findUsesOfJobs(services)
	targets = filter(targets, func(c *Candidate) bool {
		if known, isKnown := services[c.serviceName]; isKnown {
			return known.hasNoStatus || known.hasOnlyProbes()
		}
		return !uses.of(c).isRead
	})
	for _, scopes := range groupByService(targets) {
		dropAbsentLabels(scopes)
	}
	s.surveyOfTargets().findLiveInstances(ctx, targets)
	targets = filter(targets, func(c *Candidate) bool { return c.hasExamples() || !s.isProbed(c) })
	s.readInventories(ctx, filter(targets, (*Candidate).hasExamples))

	var planned []*Candidate
	for _, c := range targets {
		known, isKnown := services[c.serviceName]
		if known.hasOnlyProbes() {
			c.inventory.dropProbes(known.Candidates[0].requestsMetric())
		}
		if reason := s.explainNoPlan(c, uses.of(c)); reason == "" {
			planned = append(planned, c)
		} else if !isKnown {
			services[c.serviceName] = Service{Name: c.serviceName, NoPlanReason: reason}
		}
	}
	s.examineGuesses(ctx, planned)
	s.replaceGuessedProbes(ctx, planned)
	for name, scopes := range groupByService(planned) {
		services[name] = services[name].withGuess(rankCandidates(name, scopes))
	}
}

func (s Service) hasOnlyProbes() bool { return len(s.Candidates) > 0 && s.Candidates[0].HasOnlyProbes }

// withGuess prefers a guess to a preset only if it sees work being done, and its results.
func (s Service) withGuess(guessed Service) Service {
	if len(s.Candidates) == 0 {
		return guessed
	}
	working := filter(guessed.Candidates, func(c *Candidate) bool {
		return c.RequestsPerSecond > 0 && c.Guess.Errors != ""
	})
	s.Candidates = append(working, s.Candidates...)
	sortByMerits(s.Candidates)
	return s
}

// explainNoPlan returns "" for a target that gets a plan, or that couldn't be read.
func (s Survey) explainNoPlan(c *Candidate, use jobUse) string {
	isMonitoring := shapes.MonitoringJobs.MatchString(c.serviceName) || len(c.inventory.findOthers(shapes.MonitoringMetrics)) > 0
	switch {
	case len(s.OnlyServices) > 0:
		return ""
	case use.service != "" && use.service != c.serviceName:
		return "it counts for " + use.service + ", whose plan reads another job"
	case isMonitoring:
		return "it is part of the monitoring; to get a plan anyway, run bakewatch init with its name"
	case c.err == nil && !c.hasExamples():
		return "all its targets are down; run bakewatch init again when one is up"
	}
	return ""
}

// jobUse is a service for which a job has a preset's requests.
type jobUse struct {
	service string
	isRead  bool // by that service's plan
}

type usesByJob map[string]jobUse

func findUsesOfJobs(services map[string]Service) usesByJob {
	uses := usesByJob{}
	for _, name := range slices.Sorted(maps.Keys(services)) {
		for i, c := range services[name].Candidates {
			job := c.Labels[jobLabel]
			uses[job] = jobUse{name, i == 0 || uses[job].isRead}
		}
	}
	return uses
}

// of finds none for a target that is one of several services in its job.
func (u usesByJob) of(target *Candidate) jobUse {
	if target.ServiceLabel != jobLabel {
		return jobUse{}
	}
	return u[target.Labels[jobLabel]]
}

// dropAbsentLabels is needed because a metric may have a label such as env that its target lacks.
func dropAbsentLabels(scopes []*Candidate) {
	isPresent := map[string]bool{}
	for _, c := range scopes {
		for name, value := range c.Labels {
			isPresent[name] = isPresent[name] || value != ""
		}
	}
	for _, c := range scopes {
		maps.DeleteFunc(c.Labels, func(name, _ string) bool { return !isPresent[name] })
	}
}

// findLiveInstances makes a few of them the targets' examples.
func (p presetSurvey) findLiveInstances(ctx context.Context, targets []*Candidate) {
	p.queryEachCandidate(ctx, p.Now, targets, func(b batch) string {
		return fmt.Sprintf("topk by (%s) (%d, %s > 0 %s)", b.groupingWith(), maxInstancesRead, b.narrow(p.requests), unlessProbed)
	}, addExamples(0))
}
