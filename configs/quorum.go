package configs

import (
	"fmt"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// groupMembersOrScheduleFallback returns the people of a group. For an on-call schedule, these are the
// people of its fallback.
func (d *DaemonConfig) groupMembersOrScheduleFallback(group string) []string {
	if d == nil {
		return nil
	}
	if g := d.VoterGroups[group]; g.OnCallSchedule == "" {
		return g.People
	}
	return d.VoterGroups[d.VoterGroups[group].GroupIfNoneOnCall].People
}

// checkRequiredVotes checks the votes at a key such as needs. If d is nil, it only checks the numbers.
func (d *DaemonConfig) checkRequiredVotes(t strict.Table, votesKey string, needs map[string]int) {
	enough := d != nil && len(needs) > 0
	for _, group := range slices.Sorted(maps.Keys(needs)) {
		key, n := votesKey+"."+group, needs[group]
		if n < 1 {
			t.AddError(key, fmt.Sprintf("%s must be 1 or more, not %d", key, n), "")
		}
		enough = d.checkGroupExistsAndSize(t, key, votesKey, group, n) && n > 0 && enough
	}
	if enough && !d.canReachQuorum(needs, treatEveryoneAsEligible) {
		t.AddError(votesKey, votesKey+": more different people are needed than the groups have together", "lower the numbers, or add people to the groups")
	}
}

func treatEveryoneAsEligible(string) bool { return true }

// canReachQuorum reports whether the groups have enough people for whom counts returns true.
func (d *DaemonConfig) canReachQuorum(needs map[string]int, counts func(string) bool) bool {
	groups := map[string][]string{}
	for group := range needs {
		groups[group] = d.groupMembersOrScheduleFallback(group)
	}
	return rules.HasEnoughEligibleVoters(needs, groups, counts)
}

// checkGroupExistsAndSize checks that the group exists and has at least n people.
func (d *DaemonConfig) checkGroupExistsAndSize(t strict.Table, key, label, name string, n int) bool {
	if d == nil {
		return false
	}
	group, known := d.VoterGroups[name]
	has := len(d.groupMembersOrScheduleFallback(name))
	switch {
	case !known:
		t.AddError(key, fmt.Sprintf("%s: there is no [group.%s] in the config file", label, strict.ShortenText(name)),
			strict.DidYouMeanHint(name, slices.Sorted(maps.Keys(d.VoterGroups))))
	case n > has && group.OnCallSchedule != "":
		t.AddError(key, fmt.Sprintf("%s: %d people of %s are needed, but its fallback [group.%s] has %d", label, n, name, group.GroupIfNoneOnCall, has), "lower the number, or add people to the fallback")
	case n > has:
		t.AddError(key, fmt.Sprintf("%s: %d people are needed, but [group.%s] has %d", label, n, name, has), "lower the number, or add people to the group")
	default:
		return true
	}
	return false
}

// checkVetoGroups checks the groups that can object.
func (d *DaemonConfig) checkVetoGroups(t strict.Table, needs map[string]int) {
	for _, group := range slices.Sorted(maps.Keys(needs)) {
		key := "needs." + group
		if needs[group] != 1 {
			t.AddError(key, fmt.Sprintf("needs.%s must be 1 with decide = \"veto\", not %d", group, needs[group]), "one objection is always enough")
		}
		d.checkGroupExistsAndSize(t, key, "needs", group, 1)
	}
}

// sufficientVoteSets lists the alternatives that decide: for a question, the required votes or those
// of an escalation; for a veto, one person of any group.
func sufficientVoteSets(a rules.AuthorityClause) (alternatives []map[string]int) {
	if a.Power == rules.PowerVeto {
		for group := range a.RequiredVotesByGroup {
			alternatives = append(alternatives, map[string]int{group: 1})
		}
		return alternatives
	}
	alternatives = append(alternatives, a.RequiredVotesByGroup)
	for _, e := range a.Escalations {
		alternatives = append(alternatives, map[string]int{e.AddedGroup: e.RequiredVotes})
	}
	return alternatives
}

// warnIfQuorumNeedsDeployer warns if too few people are left when one of them deployed, because
// deployers can't vote keep.
func (d *DaemonConfig) warnIfQuorumNeedsDeployer(t strict.Table, a rules.AuthorityClause) {
	people, alternatives := map[string]bool{}, sufficientVoteSets(a)
	for _, votes := range alternatives {
		for group := range votes {
			for _, person := range d.groupMembersOrScheduleFallback(group) {
				people[person] = true
			}
		}
	}
	var needed []string
	for _, person := range slices.Sorted(maps.Keys(people)) {
		others := func(other string) bool { return other != person }
		if !slices.ContainsFunc(alternatives, func(votes map[string]int) bool { return d.canReachQuorum(votes, others) }) {
			needed = append(needed, person)
		}
	}
	if len(needed) > 0 {
		t.AddWarning("needs", fmt.Sprintf("needs: deployers can't vote keep, so too few people are left to keep a version if %s deployed it", rules.JoinOr(needed)),
			"lower the numbers, or add people to the groups")
	}
}
