package cluster

import (
	"maps"
	"slices"
)

// AllEnvironments is claimed by a plan that names no environments.
const AllEnvironments = ""

// WantedService is what a partition's plans cover of one service.
type WantedService struct {
	Environments []string
	Aliases      []PlanAliases
}

// PlanAliases are those of one plan. What an alias of an environment means depends on the plan's environments.
type PlanAliases struct {
	Names        []string `json:"names"`
	Environments []string `json:"environments,omitempty"` // none: all
}

func (a PlanAliases) equals(b PlanAliases) bool {
	return slices.Equal(a.Names, b.Names) && slices.Equal(a.Environments, b.Environments)
}

// claimRecord is the fact about one service.
type claimRecord struct {
	Claims serviceClaims `json:"claims"`
	// AliasesByPartition let all partitions read an event alike.
	AliasesByPartition map[string][]PlanAliases `json:"aliases,omitempty"`

	seq uint64
}

// withWantedService returns the record with a partition's new claims, and whether that changes anything.
func (r claimRecord) withWantedService(partition string, wanted WantedService) (next claimRecord, isChanged bool) {
	next = r
	next.Claims = r.Claims.withEnvironments(partition, wanted.Environments)
	if slices.EqualFunc(r.AliasesByPartition[partition], wanted.Aliases, PlanAliases.equals) {
		return next, !slices.Equal(next.Claims, r.Claims)
	}
	next.AliasesByPartition = map[string][]PlanAliases{}
	maps.Copy(next.AliasesByPartition, r.AliasesByPartition)
	if next.AliasesByPartition[partition] = wanted.Aliases; len(wanted.Aliases) == 0 {
		delete(next.AliasesByPartition, partition)
	}
	return next, true
}

// claim says that a partition wants a service in an environment.
type claim struct {
	Partition   string `json:"partition"`
	Environment string `json:"environment,omitempty"`
}

func (c claim) covers(environment string) bool {
	return c.Environment == AllEnvironments || c.Environment == environment
}

// serviceClaims are all claims on one service, oldest first. The oldest one that covers an environment owns it.
type serviceClaims []claim

func (s serviceClaims) ownerOf(environment string) string {
	for _, c := range s {
		if c.covers(environment) {
			return c.Partition
		}
	}
	return ""
}

func (s serviceClaims) environmentsOf(partition string) (environments []string) {
	for _, c := range s {
		if c.Partition == partition {
			environments = append(environments, c.Environment)
		}
	}
	return environments
}

// withEnvironments replaces a partition's claims. What it claimed before keeps its rank, also if a plan goes from all
// environments to some, or back. So a partition never loses a lane that it still wants.
func (s serviceClaims) withEnvironments(partition string, wanted []string) (next serviceClaims) {
	add := func(c claim) {
		if !slices.ContainsFunc(next, func(old claim) bool { return old.Partition == c.Partition && old.covers(c.Environment) }) {
			next = append(next, c)
		}
	}
	for _, old := range s {
		if old.Partition != partition || slices.Contains(wanted, AllEnvironments) {
			add(old)
			continue
		}
		for _, environment := range wanted {
			if old.covers(environment) {
				add(claim{partition, environment})
			}
		}
	}
	for _, environment := range wanted {
		add(claim{partition, environment})
	}
	return next
}

// listPrevailingPartitions returns the partitions that own something that this one claims too.
func (s serviceClaims) listPrevailingPartitions(partition string) (others []string) {
	for _, own := range s {
		for _, c := range s {
			if own.Partition != partition || !own.covers(c.Environment) {
				continue
			}
			if owner := s.ownerOf(c.Environment); owner != partition && !slices.Contains(others, owner) {
				others = append(others, owner)
			}
		}
	}
	return others
}
