package cause

import (
	"slices"

	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
)

const (
	// maxSample keeps the queries cheap. Of more services, every n-th is read: an outage that many share shows in these as well.
	maxSample = 50
	// maxDependencies are read for one service, the nearest first.
	maxDependencies = 20
)

// directory is what the plans say about an environment's services.
type directory struct {
	environment string
	plans       map[string]*rules.Plan
	callers     map[string][]string
	sample      []*rules.Plan
}

// newDirectory gives each group its own sample, so that a large partition doesn't crowd out the services of a small one.
func newDirectory(environment string, groups ...[]rules.Plan) *directory {
	d := &directory{environment: environment, plans: map[string]*rules.Plan{}, callers: map[string][]string{}}
	for _, plans := range groups {
		for i := range plans {
			p := &plans[i]
			d.plans[p.Service] = p
			for _, needed := range p.DependsOn {
				d.callers[needed] = append(d.callers[needed], p.Service)
			}
		}
		count := min(len(plans), maxSample)
		for i := range count {
			d.sample = append(d.sample, &plans[i*len(plans)/count])
		}
	}
	return d
}

// listDependencies includes those of dependencies, the nearest first.
func (d *directory) listDependencies(service string, direct []string) []string {
	all, _ := walk(service, func(name string) []string {
		if name == service {
			return direct
		}
		if p := d.plans[name]; p != nil {
			return p.DependsOn
		}
		return nil
	})
	return all[:min(len(all), max(len(direct), maxDependencies))]
}

func (d *directory) findCallers(service string) map[string]bool {
	_, all := walk(service, func(name string) []string { return d.callers[name] })
	return all
}

// walk returns the other names that links lead to, in order and as a set.
func walk(from string, links func(string) []string) ([]string, map[string]bool) {
	queue, seen := []string{from}, map[string]bool{}
	for i := 0; i < len(queue); i++ {
		for _, name := range links(queue[i]) {
			if !seen[name] && name != from {
				seen[name] = true
				queue = append(queue, name)
			}
		}
	}
	return queue[1:], seen
}

// findSources tries the caller's selectors for a dependency without a plan.
func (d *directory) findSources(dependency string, caller *rules.Plan) []*read.NeighborSource {
	if p := d.plans[dependency]; p != nil {
		return servicehealth.SourcesOf(*p, d.environment)
	}
	borrowed, own := *caller, servicehealth.SourcesOf(*caller, d.environment)
	borrowed.Service = dependency
	return slices.DeleteFunc(servicehealth.SourcesOf(borrowed, d.environment), func(s *read.NeighborSource) bool {
		return slices.ContainsFunc(own, s.SelectsSameAs)
	})
}
