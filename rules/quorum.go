package rules

import (
	"maps"
	"slices"
)

// RaiseRequiredVotes returns one more vote of each group, as far as there are enough different people.
func RaiseRequiredVotes(needs map[string]int, groups map[string][]string) map[string]int {
	needs = maps.Clone(needs)
	for _, group := range slices.Sorted(maps.Keys(needs)) {
		needs[group]++
		if !HasEnoughEligibleVoters(needs, groups, func(string) bool { return true }) {
			needs[group]--
		}
	}
	return needs
}

// MaxRequiredVotes returns the larger number for each group. It changes neither map.
func MaxRequiredVotes(needs, least map[string]int) map[string]int {
	if len(least) == 0 {
		return needs
	}
	both := maps.Clone(needs)
	if both == nil {
		both = map[string]int{}
	}
	for group, n := range least {
		both[group] = max(both[group], n)
	}
	return both
}

// HasEnoughEligibleVoters reports whether enough people of each group may vote. Each person counts for one group
// only.
func HasEnoughEligibleVoters(needs map[string]int, groups map[string][]string, mayVote func(person string) bool) bool {
	a := quorumAssignment{groups, mayVote, map[string]string{}}
	for group, n := range needs {
		if n > len(groups[group]) {
			return false
		}
		for range n {
			if !a.assignVoter(group, map[string]bool{}) {
				return false
			}
		}
	}
	return true
}

// quorumAssignment is a bipartite matching of people and groups (Kuhn's algorithm).
type quorumAssignment struct {
	membersByGroup map[string][]string
	mayPersonVote  func(person string) bool
	groupByPerson  map[string]string
}

// assignVoter finds one more person for the group: one without a group, or one whose group can
// replace them.
func (a quorumAssignment) assignVoter(group string, tried map[string]bool) bool {
	for _, person := range a.membersByGroup[group] {
		if tried[person] || !a.mayPersonVote(person) {
			continue
		}
		tried[person] = true
		if other, taken := a.groupByPerson[person]; !taken || other != group && a.assignVoter(other, tried) {
			a.groupByPerson[person] = group
			return true
		}
	}
	return false
}

// IncludesRequiredVotes reports whether asked has at least the required votes of each group.
func IncludesRequiredVotes(asked, required map[string]int) bool {
	return maps.Equal(asked, MaxRequiredVotes(asked, required))
}
