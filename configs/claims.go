package configs

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/rules"
)

// claim is a workload, a name or a place in Git. Only one service can have it.
type claim struct{ kind, scope, name string }

const workloadClaim, nameClaim, gitClaim = "workload", "name", "place in Git"

// claimant is a plan that makes a claim at a key.
type claimant struct {
	plan *rules.Plan
	key  string
	git  proposal.Claim // zero for other kinds
}

// earlierPlans returns what was in force for a plan's file or service.
type earlierPlans func(rules.Plan) []rules.Plan

func noEarlierPlans(rules.Plan) []rules.Plan { return nil }

// listClaims returns the key at which the plan makes each claim.
func (d *DaemonConfig) listClaims(p rules.Plan) map[claim]string {
	keys := map[claim]string{}
	for i, alias := range p.Aliases {
		if !strings.HasPrefix(alias, yieldingPrefix) {
			keys[claim{nameClaim, "", strings.TrimLeft(alias, "/")}] = fmt.Sprint("aliases.", i)
		}
	}
	keys[claim{nameClaim, "", p.Service}] = "service"
	for _, use := range d.listExecutorUses(p) {
		if use.workload == "" {
			continue
		}
		name := use.namespace + "/" + use.workload
		keys[claim{workloadClaim, use.cluster, name}] = use.key
		for _, source := range d.Events.ClusterSources { // it finds the plan by the workload, whatever the executor's cluster is
			if slices.ContainsFunc(p.CoveredEnvironments, func(e string) bool { return source.MayAnnounce(rules.Deployment{Service: p.Service, Environment: e}) }) {
				keys[claim{workloadClaim, "events." + source.Name, name}] = use.key
			}
		}
	}
	for c, by := range d.listGitClaims(&p) {
		keys[c] = by.key
	}
	return keys
}

func (d *DaemonConfig) groupClaimants(plans []rules.Plan) map[claim][]claimant {
	claimants := map[claim][]claimant{}
	for i, p := range plans {
		inGit := d.listGitClaims(&plans[i])
		for c, key := range d.listClaims(p) {
			claimants[c] = append(claimants[c], claimant{&plans[i], key, inGit[c].git})
		}
	}
	return claimants
}

// settleClaims returns the files that must give way to another service, and the problems by file.
func (d *DaemonConfig) settleClaims(plans []rules.Plan, earlier earlierPlans) (refused map[string]bool, problems map[string]Problems) {
	refused, problems = map[string]bool{}, map[string]Problems{}
	for c, all := range d.groupClaimants(plans) {
		if !c.isContested(all) {
			continue
		}
		ranks := d.rankServices(c, all, earlier)
		slices.SortStableFunc(all, func(a, b claimant) int { return ranks[b.plan.Service] - ranks[a.plan.Service] })
		for _, own := range all {
			i := slices.IndexFunc(all, own.isRivalOf)
			if i < 0 {
				continue
			}
			rival := all[i]
			rank, rivalRank := ranks[own.plan.Service], ranks[rival.plan.Service]
			if rank > rivalRank {
				continue
			}
			p := d.describeConflict(c, own, rival)
			problems[own.plan.File] = append(problems[own.plan.File], p)
			// A plan that was in force with its claim keeps protecting, unless it could roll back the other service.
			if !p.IsWarning && (rank < rankOfHolder || rank < rivalRank && c.kind != nameClaim) {
				refused[own.plan.File] = true
			}
		}
	}
	return refused, problems
}

func (c claimant) isOfOtherService(other claimant) bool { return c.plan.Service != other.plan.Service }

// isRivalOf lets services have one place in Git if people merge their changes, or if the daemon's file says that they share it.
func (c claimant) isRivalOf(other claimant) bool {
	mayShare := c.git.Place != "" && !c.git.Overrides(other.plan.Service) && !other.git.Overrides(c.plan.Service)
	return c.isOfOtherService(other) && !mayShare
}

// isContested lets services share the name of an environment.
func (c claim) isContested(all []claimant) bool {
	return slices.ContainsFunc(all, all[0].isOfOtherService) && (c.kind != nameClaim || !looksLikeEnvironment(c.name) || slices.ContainsFunc(all, c.isNamedAfter))
}

func (c claim) isNamedAfter(by claimant) bool {
	if c.kind == workloadClaim {
		return path.Base(c.name) == by.plan.Service
	}
	return containsWholeWords(c.name, by.plan.Service)
}

const rankOfHolder = 4

// rankServices prefers who had the claim, and then whose name it has. The order of files never counts.
func (d *DaemonConfig) rankServices(c claim, all []claimant, earlier earlierPlans) map[string]int {
	ranks := map[string]int{}
	for _, one := range all {
		rank := 0
		if one.key == "service" {
			rank = 2
		} else if c.isNamedAfter(one) {
			rank = 1
		}
		if slices.ContainsFunc(earlier(*one.plan), func(p rules.Plan) bool { return d.listClaims(p)[c] != "" }) {
			rank += rankOfHolder
		}
		ranks[one.plan.Service] = max(ranks[one.plan.Service], rank)
	}
	return ranks
}

func (d *DaemonConfig) describeConflict(c claim, own, rival claimant) Problem {
	p, kind := d.LocatePlanKey(*own.plan, "", own.key), c.kind
	p.Hint = "only one service can have it, so change one of the plans"
	if c.kind == gitClaim {
		p.Hint = fmt.Sprintf("change path or key; if both really have one version, add shared_versions = [[%q, %q]] to the executor", rival.plan.Service, own.plan.Service)
	}
	if c.kind == nameClaim && own.key != "service" {
		kind, p.Hint = "alias", fmt.Sprintf("remove it from one plan, or write %q if it is an environment", yieldingPrefix+c.name)
		p.IsWarning = rival.key == "service" || looksLikeEnvironment(c.name) || !c.isNamedAfter(own) && !c.isNamedAfter(rival) // it may be a namespace or a cluster
	}
	p.Message = fmt.Sprintf("the %s %q is also claimed by %s in %s", kind, c.name, rival.plan.Service, rival.plan.File)
	return p
}

// dropRefusedPlans is for commands, which don't know what was in force. It reports nothing about the other plans.
func (d *DaemonConfig) dropRefusedPlans(plans, others []rules.Plan) (kept []rules.Plan, problems Problems) {
	refused, byFile := d.settleClaims(slices.Concat(plans, others), noEarlierPlans)
	for _, p := range plans {
		problems = append(problems, byFile[p.File]...)
	}
	return slices.DeleteFunc(plans, func(p rules.Plan) bool { return refused[p.File] }), problems
}
