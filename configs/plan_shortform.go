package configs

import (
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// defaultVoterGroup is asked if the plan's owner has no group.
const defaultVoterGroup = "oncall"

func (c ComponentCatalog) areRuleOptionsComplete(kindName string, values map[string]any) bool {
	kind, ok := findKind(c.RuleKinds, kindName)
	if !ok {
		return false
	}
	empty, _ := strict.ParseTOMLFileContent("", nil)
	options := kind.NewDefaultOptions()
	empty.RootTable().WithDefaults(values, "").Decode(options)
	return options.Check() == nil
}

// fillMissingQuestionKeys completes decide = "ask". If silence leads to a rollback, the plan must itself
// say who is asked and for how long.
func (l *planLoader) fillMissingQuestionKeys(t strict.Table, a *rules.AuthorityClause) {
	if a.Power != rules.PowerAsk || a.OnVoteTimeout == rules.RollBackOnVoteTimeout {
		return
	}
	a.OnVoteTimeout = rules.KeepOnVoteTimeout
	if !t.HasKey("within") {
		a.VoteTimeout = minutesToDuration(15)
	}
	if group := l.chooseDefaultVoterGroup(); !t.HasKey("needs") && group != "" {
		a.RequiredVotesByGroup = map[string]int{group: 1}
	}
}

// chooseDefaultVoterGroup returns "" if the daemon's file has no group that fits.
func (l *planLoader) chooseDefaultVoterGroup() string {
	if l.daemonConfig == nil {
		return defaultVoterGroup
	}
	for _, name := range []string{l.resolvedPlan.Owner, defaultVoterGroup} {
		if _, known := l.daemonConfig.VoterGroups[name]; known {
			return name
		}
	}
	return ""
}

func (l *planLoader) useDaemonChannelsIfNone() {
	p := &l.resolvedPlan
	if l.team != nil {
		p.NotificationChannels = fillMissingAudiences(p.NotificationChannels, l.daemonConfig.ChannelsForMessagesWithoutPlan)
		return
	}
	if l.rootTable.HasKey("notify") || !hasNoNotificationChannels(p.NotificationChannels) {
		return
	}
	p.NotificationChannels = rules.NotificationChannels{ChatChannels: []string{LogChannelName}}
	if l.daemonConfig != nil {
		p.NotificationChannels = l.daemonConfig.ChannelsForMessagesWithoutPlan
	}
}

func asksPeople(p rules.Plan) bool {
	return slices.ContainsFunc(p.Authorities, func(a rules.AuthorityClause) bool { return len(a.RequiredVotesByGroup) > 0 })
}
