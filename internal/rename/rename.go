// Package rename says which services have got another name. It is pure, and copies nothing.
//
// Start reading at Plans, which finds renames, and Names, which follows them.
package rename

import (
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

// Topic is that of the note in the new lane.
const Topic = "renamed"

// Rename leads from a lane that has lost its plan to the one that goes on in its place.
type Rename struct {
	From, To rules.LaneID
	// KeepsTargets is for the same workload or owner. Anyone else gets only what limits rollbacks and releases.
	KeepsTargets bool
}

// Plans are those in force, by the names that lead to them.
type Plans struct {
	byService, byAlias map[string][]*rules.Plan
}

// IndexPlans leaves out aliases that are globs or may be environments, because those name no former service.
func IndexPlans(plans []rules.Plan) Plans {
	index := Plans{map[string][]*rules.Plan{}, map[string][]*rules.Plan{}}
	for i := range plans {
		p := &plans[i]
		index.byService[p.Service] = append(index.byService[p.Service], p)
		for _, alias := range p.Aliases {
			if !strings.ContainsAny(alias, "*?[{") && !strings.HasPrefix(alias, "/") {
				index.byAlias[alias] = append(index.byAlias[alias], p)
			}
		}
	}
	return index
}

// Find returns the lane's plan, or nil. A lane without an environment stands for the whole service.
func (ps Plans) Find(id rules.LaneID) *rules.Plan {
	for _, p := range ps.byService[id.Service] {
		if covers(p, id) {
			return p
		}
	}
	return nil
}

// FindSuccessor returns the plan whose alias names a lane without a plan. It returns nil if none does, or if those of several services do.
func (ps Plans) FindSuccessor(id rules.LaneID) (found *rules.Plan) {
	for _, p := range ps.byAlias[id.Service] {
		switch {
		case !covers(p, id):
		case found != nil && found.Service != p.Service, ps.Find(id) != nil:
			return nil
		default:
			found = p
		}
	}
	return found
}

// ListServiceRenames returns the names that no plan uses anymore, and that lead to one other service: by an alias, or
// because all its workloads have moved there.
func (ps Plans) ListServiceRenames(moves map[rules.LaneID]rules.LaneID) (renames []Rename) {
	successors := map[string][]string{}
	for from, to := range moves {
		successors[from.Service] = append(successors[from.Service], to.Service)
	}
	for alias := range ps.byAlias {
		if plan := ps.FindSuccessor(rules.LaneID{Service: alias}); plan != nil {
			successors[alias] = []string{plan.Service} // events go by the alias too
		}
	}
	for name, all := range successors {
		if len(ps.byService[name]) == 0 && slices.Min(all) == slices.Max(all) {
			renames = append(renames, Rename{From: rules.LaneID{Service: name}, To: rules.LaneID{Service: all[0]}})
		}
	}
	return renames
}

// FindOwner returns "" for a lane without a plan.
func (ps Plans) FindOwner(id rules.LaneID) string {
	if p := ps.Find(id); p != nil {
		return p.Owner
	}
	return ""
}

// ListOwners returns one for each plan of the service.
func (ps Plans) ListOwners(service string) (owners []string) {
	for _, p := range ps.byService[service] {
		owners = append(owners, p.Owner)
	}
	return owners
}

func covers(p *rules.Plan, id rules.LaneID) bool {
	return id.Environment == "" || p.CoversEnvironment(id.Environment)
}
