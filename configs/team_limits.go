package configs

import (
	"fmt"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/rules"
)

// reserveForTeams notes what belongs to whom. A channel of the company is open to all, even if a team lists it too.
func (d *DaemonConfig) reserveForTeams() {
	d.reservedForTeams, d.channelsOfTeams = newReservations(), map[string][]string{}
	company := slices.Concat(listChannels(d.ChannelsForMessagesWithoutPlan), listChannels(d.PlanDefaults.NotificationChannels), []string{LogChannelName})
	for _, name := range slices.Sorted(maps.Keys(d.teams)) {
		t, holder := d.teams[name], []string{name}
		d.reservedForTeams.services.add(t.Services, holder)
		d.reservedForTeams.executors.add(t.Executors, holder)
		d.reservedForTeams.namespaces.add(t.Namespaces, holder)
		for _, channel := range listChannels(t.Channels) {
			if !slices.Contains(company, channel) {
				d.channelsOfTeams[channel] = append(d.channelsOfTeams[channel], name)
			}
		}
	}
}

func listChannels(n rules.NotificationChannels) []string {
	return slices.Concat(n.PagingChannels, n.ChatChannels, n.StakeholderChannels)
}

// teamOfFile goes by the folder first, so that another owner is no way out of a team's limits. It returns "" for the platform's own files.
func (d *DaemonConfig) teamOfFile(file, owner string) string {
	inFolder := d.listTeams(func(t *team) bool { return t.hasFile(file) })
	switch {
	case len(inFolder) > 0 && !slices.Contains(inFolder, owner):
		return inFolder[0]
	case d.teams[owner] != nil:
		return owner
	}
	return ""
}

// teamProblem is a problem without its position.
type teamProblem struct {
	key, message, hint string
	isWarning          bool
	// losesProtection is for a warning that people must hear of, although the plan is valid.
	losesProtection bool
}

func (p teamProblem) addTo(t strict.Table) {
	if p.isWarning {
		t.AddWarning(p.key, p.message, p.hint)
	} else {
		t.AddError(p.key, p.message, p.hint)
	}
}

// findTeamProblems looks at the resolved plan, so it also serves a last good version.
func (d *DaemonConfig) findTeamProblems(p rules.Plan) (problems []teamProblem) {
	if len(d.teams) == 0 {
		return nil
	}
	author, isDerived := d.teamOfFile(p.File, p.Owner), WorkloadNameOf(p) != ""
	if !isDerived {
		problems = d.checkOwnerOfFile(p, author)
	}
	if author != "" {
		if key, reason := d.findUseOf(d.reservedForTeams, p, author, "another team"); reason != "" {
			problems = append(problems, teamProblem{key: key, message: reason, hint: fmt.Sprintf("use your own, or add it to [team.%s] in the config file", author)})
		}
	}
	if author != "" || p.Origin.Changes != "" {
		problems = append(problems, d.checkChannelsOfOtherTeams(p, author)...)
	}
	return problems
}

func (d *DaemonConfig) checkOwnerOfFile(p rules.Plan, author string) []teamProblem {
	t, problem := d.teams[p.Owner], teamProblem{key: "owner", isWarning: true}
	similar := userfile.FindSimilarWord(p.Owner, slices.Sorted(maps.Keys(d.teams)))
	switch {
	case t != nil && !d.mayBeNamedBy(t, p):
		problem.message, problem.isWarning = fmt.Sprintf("owner: %s can't be named in this file", t), false
		problem.hint = "move the file, or add its folder to that team's folders in the config file"
	case t != nil && author != t.name:
		problem.message, problem.isWarning = fmt.Sprintf("owner: this folder belongs to [team.%s], not to %s", author, t), false
		problem.hint = "move the file, or change its owner"
	case t != nil, p.Owner == "":
		return nil
	case author != "":
		problem.message = fmt.Sprintf("owner: there is no [team.%s], so the plan gets no team's channels, people or template", strict.ShortenText(p.Owner))
		problem.hint = fmt.Sprintf("this folder belongs to %q", author)
		problem.losesProtection = similar == author && len(p.Rollbacks) == 0
	case similar != "" && len(p.Owner) >= minOwnerLengthForGuess:
		problem.message = fmt.Sprintf("owner: there is no [team.%s], so the plan gets no team's channels, people or template", strict.ShortenText(p.Owner))
		problem.hint = fmt.Sprintf("did you mean %q?", similar)
	default:
		return nil
	}
	return []teamProblem{problem}
}

// minOwnerLengthForGuess keeps "ops" from being taken for a typo of "ios".
const minOwnerLengthForGuess = 5

// mayBeNamedBy lets a team that has only namespaces write plan files for the workloads there.
func (d *DaemonConfig) mayBeNamedBy(t *team, p rules.Plan) bool {
	if !t.isBound() || t.hasFile(p.File) {
		return true
	}
	uses := slices.DeleteFunc(d.listExecutorUses(p), func(u executorUse) bool { return u.workload == "" })
	isElsewhere := func(u executorUse) bool { return !t.hasNamespace(u.namespace) }
	return len(t.Folders) == 0 && len(uses) > 0 && !slices.ContainsFunc(uses, isElsewhere)
}

// checkChannelsOfOtherTeams only warns about a team that isn't bound, because any plan could name it as its owner.
func (d *DaemonConfig) checkChannelsOfOtherTeams(p rules.Plan, author string) (problems []teamProblem) {
	for _, channel := range listChannels(p.NotificationChannels) {
		holders := d.channelsOfTeams[channel]
		if len(holders) == 0 || slices.Contains(holders, author) {
			continue
		}
		holder := d.teams[holders[0]]
		problems = append(problems, teamProblem{
			key: "notify", isWarning: !holder.isBound(), message: fmt.Sprintf("the channel %q belongs to %s", channel, holder),
			hint: "use your own, or list it in your team's notify in the config file",
		})
	}
	return problems
}
