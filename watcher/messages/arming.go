package messages

import (
	"slices"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/disarm"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// newArmingMessage pages if all services were disarmed by someone who can't undo that.
func newArmingMessage(e watcher.Entry) (actions.Message, []actions.Audience) {
	m, change := actions.Message{Topic: "armed", Level: actions.LevelInfo, At: e.At}, e.ArmingChange
	m.Title, m.Lines = SplitFirstSentence(e.Text)
	isOfAll := change.Service == watcher.AllServicesWildcard
	m.Owner = disarm.FindTeam(change.Service)
	if isOfAll {
		m.ProblemID = "disarmed" + prefixNonEmpty("-", e.Partition)
	} else if m.Owner == "" {
		m.Service = change.Service
	}
	if change.DisarmedReason == "" {
		if isOfAll {
			m.IncidentState, m.ProblemTopic = actions.AttentionResolved, "disarmed"
		}
		return m, chatAudienceOnly
	}
	m.Topic, m.Level, m.PageLines = "disarmed", actions.LevelWarning, slices.Clone(m.Lines)
	if change.ArmGroups != "" {
		addPageLines(&m, "Only someone in "+change.ArmGroups+" can undo this.")
	}
	addPageLines(&m, "Bakewatch keeps watching, but only notifies you. To allow rollbacks again: "+disarm.ArmCommand(change.Service))
	if !isOfAll || !change.IsByOutsider {
		return m, chatAudienceOnly
	}
	m.Level, m.IncidentState = actions.LevelUrgent, actions.AttentionNeeded
	return m, pageAndChatAudiences
}

// ChannelsForArmingChange returns the chats of the daemon and of every plan that the change affects. Only
// teams without a chat are paged.
func ChannelsForArmingChange(change watcher.ArmingChange, ofDaemon rules.NotificationChannels, plans []rules.Plan) (all rules.NotificationChannels) {
	add := func(n rules.NotificationChannels) {
		all.ChatChannels = append(all.ChatChannels, n.ChatChannels...)
		if len(n.ChatChannels) == 0 {
			all.ChatChannels = append(all.ChatChannels, n.PagingChannels...)
		}
	}
	add(ofDaemon)
	for _, plan := range plans {
		if slices.Contains([]string{disarm.AllKey, plan.Service, disarm.TeamKey(plan.Owner)}, change.Service) {
			add(plan.NotificationChannels)
		}
	}
	return all
}
