package messages

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/topic"
)

func newStoreDamageMessage(e watcher.Entry) (actions.Message, []actions.Audience) {
	m := actions.Message{
		Topic: string(e.NoteTopic), Level: actions.LevelUrgent, Service: "bakewatch", At: e.At,
		ProblemID: fmt.Sprintf("%s-%d", e.NoteTopic, e.Seq), IncidentState: actions.AttentionNeeded,
	}
	title, rest := SplitFirstSentence(e.Text)
	effect, details := SplitFirstSentence(strings.Join(rest, " "))
	next := "Check the disk of NATS and the limits of its streams. The daemon's log says what is damaged."
	switch {
	case e.NoteTopic == watcher.NoteTopicStoreRestored:
		next = "To allow automatic rollbacks sooner, announce what bakewatch list lacks, and run: bakewatch arm --after-damage --service NAME"
	case len(e.DamagedServices) > 0:
		next = "Check the disk of NATS and the limits of its streams, and announce what bakewatch list lacks. Then, to allow automatic rollbacks sooner: bakewatch arm --after-damage --service NAME"
	}
	m.Title, m.Lines = title, append([]string{effect + ".", next}, details...)
	return m, []actions.Audience{actions.AudiencePage, actions.AudienceChat}
}

func newUpgradeMessage(e watcher.Entry) (actions.Message, []actions.Audience) {
	row := topic.Of(e.NoteTopic)
	m := actions.Message{Topic: string(e.NoteTopic), Level: row.Level, Service: "bakewatch", At: e.At}
	m.Title, m.Lines = SplitFirstSentence(e.Text)
	return m, row.To
}

// ChannelsForStoreDamage returns the channels of the daemon and of the services' plans. If none of them pages, it
// returns those of all plans.
func ChannelsForStoreDamage(services []string, ofDaemon rules.NotificationChannels, plans []rules.Plan) rules.NotificationChannels {
	all := rules.NotificationChannels{PagingChannels: slices.Clone(ofDaemon.PagingChannels), ChatChannels: slices.Clone(ofDaemon.ChatChannels)}
	isForAll := slices.Contains(services, watcher.AllServicesWildcard)
	for _, plan := range plans {
		if isForAll || slices.Contains(services, plan.Service) {
			all.PagingChannels = append(all.PagingChannels, plan.NotificationChannels.PagingChannels...)
			all.ChatChannels = append(all.ChatChannels, plan.NotificationChannels.ChatChannels...)
		}
	}
	if len(all.PagingChannels) == 0 && !isForAll {
		return ChannelsForStoreDamage([]string{watcher.AllServicesWildcard}, ofDaemon, plans)
	}
	return all
}
