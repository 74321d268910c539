package settings

import (
	"slices"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/rules"
)

// listNeighbors returns the rollbacks in Git of all plans in force, derived ones included.
func (c *Current) listNeighbors(environment string) (all []proposal.Neighbor) {
	now := c.Load()
	anywhere := slices.Concat([]string{environment, "production"}, now.DaemonConfig.KnownEnvironments)
	slices.Sort(anywhere)
	anywhere = slices.Compact(anywhere)
	for _, plan := range now.PlansInForce {
		environments := plan.CoveredEnvironments
		if len(environments) == 0 {
			environments = anywhere
		}
		for _, environment := range environments {
			all = append(all, now.listGitRollbacks(plan.Rollbacks, actions.RollbackSubject{Service: plan.Service, Environment: environment})...)
		}
	}
	return all
}

func (f *Snapshot) listGitRollbacks(rollbacks []rules.RollbackSpec, subject actions.RollbackSubject) (all []proposal.Neighbor) {
	for _, r := range rollbacks {
		x := f.newExecutor(r.ExecutorName, r.ExecutorOptions, subject)
		sources, _ := x.(proposal.SourceFinder)
		if r.Then != nil {
			x = f.newExecutor(r.Then.ExecutorName, r.Then.ExecutorOptions, subject)
		}
		if proposer, isGit := x.(proposal.Proposer); isGit {
			all = append(all, proposal.Neighbor{Proposer: proposer, Sources: sources})
		}
	}
	return all
}

// newExecutor takes the name from a plan in force. It returns nil if the options don't fit the subject.
func (f *Snapshot) newExecutor(name string, with map[string]any, subject actions.RollbackSubject) actions.Executor {
	x, err := f.Executors[name].NewExecutor(with, subject)
	if err != nil {
		return nil
	}
	return x
}
