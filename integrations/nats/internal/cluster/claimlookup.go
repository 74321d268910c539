package cluster

import (
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// OwnerOf returns the partition that owned the lane when its claims were last seen, or "". It doesn't block.
func (r *ClaimRegistry) OwnerOf(lane rules.LaneID) string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.claimsByService[lane.Service].Claims.ownerOf(lane.Environment)
}

// ChangeCount increases whenever a claim changes.
func (r *ClaimRegistry) ChangeCount() uint64 {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.changeCount
}

// ListConflicts returns the services that this partition claims in vain, sorted, by the partition that owns them.
func (r *ClaimRegistry) ListConflicts() map[string][]string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	conflicts := map[string][]string{}
	for service, record := range r.claimsByService {
		for _, owner := range record.Claims.listPrevailingPartitions(r.partition) {
			conflicts[owner] = append(conflicts[owner], service)
		}
	}
	for _, services := range conflicts {
		slices.Sort(services)
	}
	return conflicts
}

// ListPlansToResolveName returns the plans of all partitions that an event with this service's name may mean. They have
// only their names, aliases and environments.
func (r *ClaimRegistry) ListPlansToResolveName(name string) (plans []rules.Plan) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if record := r.claimsByService[name]; len(record.Claims) > 0 {
		return record.appendPlans(nil, name)
	}
	for service, record := range r.claimsByService {
		if len(record.AliasesByPartition) > 0 {
			plans = record.appendPlans(plans, service)
		}
	}
	return plans
}

// appendPlans appends a plan that names the claimed environments, and those with aliases. A plan that two partitions
// have, as during a move, is there once: otherwise its aliases would be ambiguous.
func (r claimRecord) appendPlans(plans []rules.Plan, service string) []rules.Plan {
	claimed := rules.Plan{Service: service}
	for _, c := range r.Claims {
		if !slices.Contains(r.Claims, claim{c.Partition, AllEnvironments}) { // beside it, a name may be left from an old plan
			claimed.CoveredEnvironments = append(claimed.CoveredEnvironments, c.Environment)
		}
	}
	plans = append(plans, claimed)
	first := len(plans)
	for _, all := range r.AliasesByPartition {
		for _, a := range all {
			i := slices.IndexFunc(plans[first:], func(p rules.Plan) bool { return slices.Equal(p.CoveredEnvironments, a.Environments) })
			if i < 0 {
				plans = append(plans, rules.Plan{Service: service, Aliases: a.Names, CoveredEnvironments: a.Environments})
			} else {
				plans[first+i].Aliases = slices.Concat(plans[first+i].Aliases, a.Names)
			}
		}
	}
	return plans
}

// ListPartitions returns this partition and all that claim something.
func ListPartitions(r *ClaimRegistry) []string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	found := map[string]bool{r.partition: true}
	for _, record := range r.claimsByService {
		for _, c := range record.Claims {
			found[c.Partition] = true
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// ListOwners returns who owns the service in the environment or, if that is empty, in any.
func ListOwners(r *ClaimRegistry, service, environment string) []string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	claims, found := r.claimsByService[service].Claims, map[string]bool{}
	for _, c := range claims {
		if environment == "" {
			found[claims.ownerOf(c.Environment)] = true
		} else if c.covers(environment) {
			return []string{c.Partition}
		}
	}
	return slices.Sorted(maps.Keys(found))
}
