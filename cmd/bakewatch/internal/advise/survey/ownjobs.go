package survey

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
)

// This file finds what an application says of itself, if so far only a proxy counts for it.

// UnreadJob is zero if there is none.
type UnreadJob struct{ Name, Reason string }

// outermost returns the proxy's candidate if the plan reads two, and otherwise the best.
func (s Service) outermost() *Candidate { return cmp.Or(s.Candidates[0].Front, s.Candidates[0]) }

// addOwnJobs examines the targets that have the name of such a service.
func (s Survey) addOwnJobs(ctx context.Context, services map[string]Service, targets []*Candidate) {
	var own []*Candidate
	for _, target := range targets {
		if services[target.serviceName].hasOwnJobIn(target) {
			own = append(own, target.unexamined())
		}
	}
	for _, scopes := range groupByService(own) {
		dropAbsentLabels(scopes)
	}
	s.surveyOfTargets().findLiveInstances(ctx, own)
	own = filter(own, func(c *Candidate) bool { return c.hasExamples() || !s.isProbed(c) })
	s.examineOwnJobs(ctx, services, filter(own, (*Candidate).hasExamples))
	for name, scopes := range groupByService(own) {
		services[name] = services[name].withOwnJob(scopes)
	}
}

// hasOwnJobIn is true if another process counts for the service, and the target isn't that process.
func (s Service) hasOwnJobIn(target *Candidate) bool {
	if len(s.Candidates) == 0 {
		return false
	}
	best := s.Candidates[0]
	isProxyItself := target.ServiceLabel == jobLabel && target.Labels[jobLabel] == best.Labels[jobLabel]
	return best.Preset.IsShared && len(best.VersionSources) == 0 && !isProxyItself
}

// examineOwnJobs guesses only among counters of users' requests. A rule on another might keep a healthy version from passing.
func (s Survey) examineOwnJobs(ctx context.Context, services map[string]Service, own []*Candidate) {
	s.readInventories(ctx, own)
	for _, c := range own {
		c.isOwnJob = true
		maps.DeleteFunc(c.inventory.counters, func(name string, _ *counter) bool {
			return !wordsAfter(c.serviceName, name).has(shapes.Words.Requests)
		})
	}
	s.examineGuesses(ctx, own)
	withoutUsers := filter(own, func(c *Candidate) bool {
		missesRequests := c.RequestsPerSecond == 0 && services[c.serviceName].Candidates[0].RequestsPerSecond > 0
		hasNoUsers := c.HasOnlyProbes || missesRequests
		return c.Guess.Requests != "" && hasNoUsers
	})
	for _, c := range withoutUsers {
		*c = *c.unexamined()
		clear(c.inventory.counters)
	}
	s.examineGuesses(ctx, withoutUsers)
}

// withOwnJob puts the job first if it has a version or durations, because a plan's [select] tells versions apart
// only in the series that it selects.
func (s Service) withOwnJob(scopes []*Candidate) Service {
	front := s.Candidates[0]
	fitting := filter(scopes, front.mayBeInFrontOf)
	if reason := explainUnreadJob(front, fitting); reason != "" {
		s.UnreadJob = UnreadJob{Name: scopes[0].Labels[jobLabel], Reason: reason}
		return s
	}
	excludeOtherScopes(scopes)
	own := fitting[0]
	own.Front = front
	own.Owner = cmp.Or(own.Owner, front.Owner)
	own.ScrapeInterval = max(own.ScrapeInterval, front.ScrapeInterval)
	otherScopes := filter(scopes, func(c *Candidate) bool { return c != own })
	otherSources := filter(s.Candidates, func(c *Candidate) bool { return c.HasPreset() || c.Preset.IsShared })
	s.Candidates = slices.Concat(fitting, otherScopes, otherSources)
	return s
}

// mayBeInFrontOf ignores namespaces, unless they name an environment, because a proxy often has its own. A route has that of its pods.
func (c *Candidate) mayBeInFrontOf(own *Candidate) bool {
	namespace := own.Labels[firstLabel(own.Labels, conventions.NamespaceLabels)]
	if c.IsRoute() && namespace != "" && namespace != c.Route.Namespace {
		return false
	}
	scope := maps.Clone(own.Labels)
	maps.DeleteFunc(scope, func(name, _ string) bool { return slices.Contains(conventions.NamespaceLabels, name) })
	return c.FindTestWord() == own.FindTestWord() && !differInScope(c.Labels, scope)
}

// explainUnreadJob returns "" if a plan can read the job beside the proxy.
func explainUnreadJob(front *Candidate, fitting []*Candidate) string {
	isKnownProxy := slices.Contains(shapes.Proxies.Presets, front.Preset.Name) && !front.Preset.IsUserDefined
	switch {
	case front.HasPreset() && !isKnownProxy:
		return "init doesn't combine it with the preset " + front.Preset.Name
	case len(fitting) != 1:
		return "its labels don't tell which of its targets are behind the proxy"
	case fitting[0].err != nil:
		return "it couldn't be read: " + fitting[0].err.Error()
	case !fitting[0].hasExamples():
		return "all its targets are down"
	case !fitting[0].hasAnyVersion() && !fitting[0].HasHistogram:
		return "it has neither a version nor durations of requests"
	}
	return ""
}

// AddMatchers returns the selector with the values of a plan's select.match, for a rule that ignores [select].
func AddMatchers(selector string, match map[string]string) string {
	parsed, _ := probe.ParseSelector(selector) // the loader has checked it
	for _, name := range slices.Sorted(maps.Keys(match)) {
		if !parsed.HasMatcherFor(name) {
			parsed = parsed.With(probe.Equals(name, match[name]))
		}
	}
	return formatForPlan(parsed)
}
