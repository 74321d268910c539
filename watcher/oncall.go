package watcher

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// OnCallPeople says who is on call now, for groups that have an on-call schedule.
type OnCallPeople struct {
	PeopleByGroup          map[string][]string // groups that are missing here are as in the plan
	FallbackReasonsByGroup map[string]string   // by group: why the people in the plan are asked instead
}

// onCallOrPlanPeopleByGroup returns the people to ask, by group, and why some groups use the people in the plan
// instead of those on call. That happens if too few people on call may vote keep.
func (r OnCallPeople) onCallOrPlanPeopleByGroup(p rules.Plan, barred []string) (groups map[string][]string, fallbackReasons map[string]string) {
	if len(r.PeopleByGroup) == 0 {
		return p.PeopleByGroup, r.FallbackReasonsByGroup
	}
	groups, fallbackReasons = map[string][]string{}, map[string]string{}
	maps.Copy(groups, p.PeopleByGroup)
	maps.Copy(fallbackReasons, r.FallbackReasonsByGroup)
	isBarred := func(person string) bool {
		return rules.ContainsPerson(barred, person)
	}
	for group, people := range r.PeopleByGroup {
		mayVote := slices.DeleteFunc(slices.Clone(people), isBarred)
		if needed := maxVotesNeededFromGroup(p, group); len(mayVote) < needed {
			fallbackReasons[group] = fmt.Sprintf("On call and allowed to vote keep: %s. Votes needed: %d.", cmp.Or(rules.JoinAnd(mayVote), "no one"), needed)
			for _, person := range people {
				if isBarred(person) && !slices.Contains(groups[group], person) { // they may still roll back
					groups[group] = append(slices.Clip(groups[group]), person)
				}
			}
			continue
		}
		groups[group] = people
	}
	return groups, fallbackReasons
}

// maxVotesNeededFromGroup returns the most votes that any authority, approval or policy of the plan wants from the group.
func maxVotesNeededFromGroup(p rules.Plan, group string) int {
	needed := max(1, p.MaxReadyVotesByGroup()[group])
	for _, a := range p.Authorities {
		needed = max(needed, a.RequiredVotesByGroup[group])
		for _, e := range a.Escalations {
			if e.AddedGroup == group {
				needed = max(needed, e.RequiredVotes)
			}
		}
	}
	for _, policy := range p.PowerLimitPolicies {
		needed = max(needed, policy.MinVotesPerQuestionByGroup[group])
	}
	return needed
}
