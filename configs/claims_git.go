package configs

import (
	"fmt"

	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/rules"
)

// gitClaimer is implemented by the options of an executor that changes Git.
type gitClaimer interface {
	ListClaims(service, environment string, with map[string]any) []proposal.Claim
}

// listGitClaims returns the places in Git that the plan names exactly.
func (d *DaemonConfig) listGitClaims(p *rules.Plan) map[claim]claimant {
	claims := map[claim]claimant{}
	add := func(key, executor string, with map[string]any) {
		claimer, isGit := d.Executors[executor].Options.(gitClaimer)
		if !isGit {
			return
		}
		for _, environment := range d.listLikelyEnvironments(p) {
			for _, place := range claimer.ListClaims(p.Service, environment, with) {
				if c := (claim{gitClaim, place.Branch, place.Place}); !claims[c].git.IsUnattended {
					claims[c] = claimant{p, key, place}
				}
			}
		}
	}
	for i, r := range p.Rollbacks {
		add(fmt.Sprintf("rollback.%d.with", i), r.ExecutorName, r.ExecutorOptions)
		if r.Then == nil {
			continue
		}
		if isBranchFromCluster := d.workloadFinders[r.ExecutorName] != nil && r.Then.ExecutorOptions["branch"] == nil; !isBranchFromCluster {
			add(fmt.Sprintf("rollback.%d.then.with", i), r.Then.ExecutorName, r.Then.ExecutorOptions)
		}
	}
	return claims
}

func (d *DaemonConfig) listLikelyEnvironments(p *rules.Plan) []string {
	switch {
	case len(p.CoveredEnvironments) > 0:
		return p.CoveredEnvironments
	case len(d.KnownEnvironments) > 0:
		return d.KnownEnvironments
	}
	return []string{"production"}
}
