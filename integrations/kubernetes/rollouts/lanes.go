package rollouts

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// Plan is a rollback plan with the workload that it rolls back.
type Plan struct {
	*rules.Plan
	Workload  workload.ID // zero if its executor isn't "kubernetes"
	Container string
}

// laneMatch says to which lane a workload belongs. The lane is zero if no plan is about the workload.
type laneMatch struct {
	lane           rules.LaneID
	container      string
	mismatchReason string // why it has no lane, although it is named like a service

	readsVersionLabel bool

	candidate   *Candidate
	isDerived   bool
	hasLostPlan bool
}

func (m laneMatch) hasLane() bool { return m.lane.Service != "" }

// matchPlanFile never gives a lane another workload than its plan rolls back: a namesake in another namespace could cause that rollback.
func (c Config) matchPlanFile(w workload.Workload) laneMatch {
	id, d := w.ID(), c.nameServiceAndEnvironment(w)
	i := slices.IndexFunc(c.Plans, func(p Plan) bool { return p.Service == d.Service && p.CoversEnvironment(d.Environment) })
	switch {
	case !slices.ContainsFunc(c.Plans, func(p Plan) bool { return p.Service == d.Service }):
		return laneMatch{}
	case i < 0 || !rules.IsValidName(d.Environment):
		return laneMatch{mismatchReason: fmt.Sprintf("%s has no plan for the environment %q", d.Service, d.Environment)}
	case !c.Source.MayAnnounce(d):
		return laneMatch{mismatchReason: fmt.Sprintf("the source may not announce %s in %s", d.Service, d.Environment)}
	case c.Plans[i].Workload != workload.ID{} && c.Plans[i].Workload != id:
		return laneMatch{mismatchReason: fmt.Sprintf("the plan of %s rolls back %s", d.Service, c.Plans[i].Workload)}
	}
	selection := c.Plans[i].SeriesSelection
	return laneMatch{lane: d.LaneID(), container: c.Plans[i].Container, readsVersionLabel: selection.VersionLabel != "" || selection.VersionJoin != nil}
}

func (c Config) nameServiceAndEnvironment(w workload.Workload) rules.Deployment {
	id := w.ID()
	guess := rules.Deployment{Service: id.Name, Environment: c.guessEnvironment(w)}
	var stated []rules.Deployment // by the plans that name the workload
	for _, p := range c.Plans {
		if p.Workload != id {
			continue
		}
		guess.Service = p.Service
		for _, environment := range p.CoveredEnvironments {
			if d := (rules.Deployment{Service: p.Service, Environment: environment}); c.Source.MayAnnounce(d) {
				stated = append(stated, d)
			}
		}
	}
	if len(stated) == 1 {
		return stated[0]
	}
	return c.ResolveAliases(guess)
}

func (c Config) guessEnvironment(w workload.Workload) string {
	labels, namespace, fallback := w.GetLabels(), w.GetNamespace(), "production"
	ofNamespace := eventsource.FindTestEnvironment(namespace)
	if slices.ContainsFunc(c.Plans, func(p Plan) bool { return slices.Contains(p.CoveredEnvironments, namespace) }) {
		ofNamespace = namespace
	}
	if len(c.Source.Environments) == 1 {
		fallback = c.Source.Environments[0]
	}
	return cmp.Or(labels["environment"], labels["env"], ofNamespace, fallback)
}
