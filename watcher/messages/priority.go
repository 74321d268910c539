package messages

import (
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/topic"
)

// MayAskOrPage reports whether the entry's message can be a question or a page. It doesn't know the
// watch, so in doubt it says yes.
func MayAskOrPage(e watcher.Entry) bool {
	if e.IsToldByLead {
		return false
	}
	if e.ArmingChange != nil { // its end too, or a second page could overtake the end of the first
		return e.ArmingChange.Service == watcher.AllServicesWildcard
	}
	switch e.Kind {
	case watcher.EntryWatchOpened:
		return e.Text != ""
	case watcher.EntryNoted:
		return e.PagedByWatchSeq == 0 && slices.Contains(topic.Of(e.NoteTopic).To, actions.AudiencePage)
	case watcher.EntryNotificationDeliveryEnded:
		return e.NotificationDelivery != nil && e.NotificationDelivery.FailureReason != "" && !e.NotificationDelivery.IsAboutCandidate
	case watcher.EntryCandidatePrepared:
		return false
	case watcher.EntryWatchClosed:
		return e.Outcome != watcher.OutcomePassed
	case watcher.EntryRulingChanged: // the deadline of a joined question starts with its message too
		return true
	default:
		return e.PagedByWatchSeq == 0
	}
}

// BelongsInSummary reports whether the entry is about an event that concerns no watch.
func BelongsInSummary(e watcher.Entry) bool {
	return e.Kind == watcher.EntryNoted && e.WatchSeq == 0 && topic.Of(e.NoteTopic).IsSummarized
}

const maxNotesListedInSummary = 10

// BuildSummaryMessage returns one chat message about several notes. See BelongsInSummary.
func BuildSummaryMessage(notes []watcher.Entry) actions.Message {
	m := actions.Message{
		Topic: string(notes[0].NoteTopic), Level: actions.LevelInfo, Audience: actions.AudienceChat, At: notes[len(notes)-1].At,
		Title: fmt.Sprintf("%d deployment events opened no watch", len(notes)),
	}
	withoutPlan := 0
	for i, e := range notes {
		if e.NoteTopic == watcher.NoteTopicNoPlan {
			withoutPlan++
		}
		if i < maxNotesListedInSummary {
			m.Lines = append(m.Lines, fmt.Sprintf("%s (%s): %s", e.Lane.Service, e.Lane.Environment, e.Text))
		}
	}
	if more := len(notes) - len(m.Lines); more > 0 {
		m.Lines = append(m.Lines, fmt.Sprintf("And %d more.", more))
	}
	if withoutPlan > 0 {
		m.Topic, m.Level = string(watcher.NoteTopicNoPlan), actions.LevelWarning
		m.Title = formatCountWithNoun(withoutPlan, "deployment") + " went live without a rollback plan"
	}
	m.Lines = append(m.Lines, "To see all services: bakewatch list")
	return m
}
