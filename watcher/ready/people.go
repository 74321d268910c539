package ready

import (
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

func (r release) checkOnCall() finding {
	var findings []finding
	for _, needs := range authority.ListPossibleQuorums(r.Preview.RulingInput) {
		findings = append(findings, r.checkQuorum(needs))
	}
	if len(findings) == 0 {
		return r.unknownIfDemanded(rules.ConditionOnCall, "No [[authority]] of the plan names people to ask.")
	}
	return joinWorstFindings(findings)
}

// checkQuorum doesn't count who wrote or deploys the version, because they couldn't vote to keep it.
func (r release) checkQuorum(needs map[string]int) finding {
	in := r.Preview.RulingInput
	var findings []finding
	for _, group := range slices.Sorted(maps.Keys(needs)) {
		switch reason, isFallback := in.OnCallFallbackReasons[group]; {
		case slices.Contains(r.GroupsWithUnreadSchedule, group):
			findings = append(findings, newUnknown("Who is on call in %s is unknown. %s", group, reason))
		case isFallback:
			findings = append(findings, newNotMet("Too few people are on call in %s. %s", group, reason))
		}
	}
	if len(findings) > 0 {
		return joinWorstFindings(findings)
	}
	if !rules.HasEnoughEligibleVoters(needs, in.OnCallPeopleByGroup, func(person string) bool { return !rules.ContainsPerson(in.BarredVoters, person) }) {
		return newNotMet("A rollback needs %s, but too few of them may vote. Who wrote or deploys a version can't vote to keep it.", rules.DescribeRequiredVotes(needs))
	}
	return newMet("A rollback would ask %s, and enough of them may vote.", rules.DescribeRequiredVotes(needs))
}

// ListChannels returns the channels that would hear of a breach or of the release, sorted.
func ListChannels(plan rules.Plan) []string {
	n := plan.NotificationChannels
	names := slices.Concat(n.PagingChannels, n.ChatChannels, n.StakeholderChannels)
	for _, ofGroup := range plan.PagingChannelsByGroup {
		names = append(names, ofGroup...)
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

func (r release) checkChannels() finding {
	var findings []finding
	names := ListChannels(r.Plan)
	for _, name := range names {
		found := r.ChannelsByName[name].toFinding("[channel." + name + "]")
		if found.state != rules.ConditionMet {
			found.text += " To try it: bakewatch notify test " + name + "."
			findings = append(findings, found)
		}
	}
	switch {
	case len(names) == 0:
		return newNotMet("The plan has no channel. Add [notify] to it.")
	case len(findings) > 0:
		return joinWorstFindings(findings)
	}
	return newMet("Bakewatch can reach %s.", rules.JoinAnd(names))
}
