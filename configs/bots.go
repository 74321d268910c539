package configs

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// checkBots refuses the names of people, who could otherwise keep their own releases.
func (d *DaemonConfig) checkBots(root strict.Table) {
	people := slices.Collect(maps.Keys(d.People))
	for _, group := range d.VoterGroups {
		people = append(people, group.People...)
	}
	for i, bot := range d.Bots {
		if strings.TrimSpace(bot) == "" || slices.ContainsFunc(people, rules.BotNames{bot}.Contains) {
			root.AddError(fmt.Sprintf("bots.%d", i), fmt.Sprintf("bots: %q is empty or the name of a person", strict.ShortenText(bot)), "list only the names that pipelines pass to --by")
		}
	}
}

// ExplainQuorumsForCI says how many votes a deployment by a pipeline needs, for each quorum of the plan and its policies.
func ExplainQuorumsForCI(p rules.Plan) (lines []string) {
	add := func(condition string, needs map[string]int) {
		if line := "A vote to roll back takes " + condition + describeQuorumForCI(p, needs); len(needs) > 0 && !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	for _, a := range p.Authorities {
		if a.Power == rules.PowerAsk {
			add("", a.RequiredVotesByGroup)
		}
	}
	for _, policy := range p.PowerLimitPolicies {
		add("by policy at least ", policy.MinVotesPerQuestionByGroup)
	}
	return lines
}

func describeQuorumForCI(p rules.Plan, needs map[string]int) string {
	text, raised := rules.DescribeRequiredVotes(needs), rules.RaiseRequiredVotes(needs, p.PeopleByGroup)
	switch {
	case p.WaivesExtraVote:
		return text + "."
	case slices.ContainsFunc(slices.Collect(maps.Keys(needs)), func(group string) bool { return p.OnCallScheduleByGroup[group] != "" || p.PeopleByGroup[group] == nil }):
		text += ". Keeping a version takes one more of each group if its deployer is unknown, and that many are on call."
	case maps.Equal(raised, needs):
		return text + "."
	default:
		text += ". Keeping a version takes " + rules.DescribeRequiredVotes(raised) + " if its deployer and authors are unknown."
	}
	if len(p.NamesByPerson) > 0 {
		text += " A name that is no listed person or bot counts as unknown."
	}
	if len(p.Bots) == 0 {
		return text
	}
	return text + " Bots: " + rules.JoinAnd(p.Bots) + "."
}
