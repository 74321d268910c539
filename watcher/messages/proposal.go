package messages

import (
	"fmt"
	"maps"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/watcher"
)

// renderProposalNote pages only if the bad version is live, or about to be.
func renderProposalNote(m *actions.Message, e messageContext) []actions.Audience {
	status, w := e.Proposal, e.watchAfter
	if w != nil && w.Seq == e.NotedEndedWatchSeq && w.RollbackResult == nil && !status.State.IsUnderWay() {
		return nil // the end of the rollback follows, and says it
	}
	headline, rest := SplitFirstSentence(e.Text)
	m.Level, m.Title, m.Lines = actions.LevelWarning, fmt.Sprintf("%s (%s): %s", m.Service, describePlace(m), headline), rest
	if status.URL != "" {
		links := map[string]string{}
		maps.Copy(links, m.Links)
		links["Pull request"], m.Links = status.URL, links
	}
	switch {
	case e.NoteTopic == watcher.NoteTopicRollbackWaits:
		m.Level, m.PageLines = actions.LevelUrgent, rest
		addBackgroundOfNote(m, e)
		addPageLines(m, fmt.Sprintf("If it is a false alarm: bakewatch false-alarm %s --reason …", m.Watch))
		return pageAndChatAudiences
	case status.State == proposal.Undone:
		m.Level, m.PageLines = actions.LevelUrgent, rest
		addBackgroundOfNote(m, e)
		addPageLines(m, "Details: bakewatch show "+m.Watch)
		return pageAndChatAudiences
	case status.State == proposal.Agreed:
		m.Level = actions.LevelGood
	case status.State == proposal.Withdrawn:
		m.Level = actions.LevelInfo
	}
	return chatAudienceOnly
}
