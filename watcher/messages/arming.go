package messages

import (
	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func newArmingMessage(e watcher.Entry) actions.Message {
	m := actions.Message{Topic: "armed", Level: actions.LevelInfo, At: e.At}
	m.Title, m.Lines = SplitFirstSentence(e.Text)
	command := "bakewatch arm"
	if service := e.ArmingChange.Service; service != watcher.AllServicesWildcard {
		m.Service, command = service, command+" --service "+service
	}
	if e.ArmingChange.DisarmedReason != "" {
		m.Topic, m.Level = "disarmed", actions.LevelWarning
		m.Lines = append(m.Lines, "Bakewatch keeps watching, but only notifies you. To allow rollbacks again: "+command)
	}
	return m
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
		if change.Service == watcher.AllServicesWildcard || change.Service == plan.Service {
			add(plan.NotificationChannels)
		}
	}
	return all
}
