package messages

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/ownsigns"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/topic"
)

// IsPage reports whether the message about an entry goes to the pagers of the watch that is open before it.
func IsPage(before watcher.Lane, e watcher.Entry) bool {
	render, known := renderersByEntryKind[e.Kind]
	if !known || before.OpenWatch == nil || e.PagedByWatchSeq != 0 || e.IsOnlyForChat || !MayAskOrPage(e) {
		return false
	}
	before.DamageReason = ""
	after := before.WithEntryApplied(e)
	if after.SuspendedReason != "" || after.DamageReason != "" {
		return false
	}
	w := cmp.Or(after.OpenWatch, before.OpenWatch)
	return slices.Contains(render(&actions.Message{}, messageContext{before.OpenWatch, w, before.Ledger, e}), actions.AudiencePage)
}

func describeEarlierPage(e watcher.Entry) string {
	if e.PagedByWatchSeq == e.WatchSeq {
		return "This watch has paged already."
	}
	return fmt.Sprintf("Watch %d has paged about the same problem.", e.PagedByWatchSeq)
}

// followRoute takes the pager out of the audiences where package attention or another watch's page has decided so.
func followRoute(m *actions.Message, audiences []actions.Audience, e watcher.Entry) []actions.Audience {
	if len(audiences) == 0 || e.PagedByWatchSeq == 0 && !e.IsOnlyForChat {
		return audiences
	}
	if e.PagedByWatchSeq != 0 {
		m.Lines = append(m.Lines, describeEarlierPage(e))
	}
	if m.Level == actions.LevelUrgent {
		m.Level = actions.LevelWarning
	}
	return chatAudienceOnly
}

// addGraveHarm is for harm that no ruling speaks of.
func addGraveHarm(m *actions.Message, e messageContext, figures []string) {
	w, blame := e.watchAfter, "It isn't known yet whether this deployment is the cause."
	blame = cmp.Or(describeFineControl(w, e.Evaluations), blame)
	for _, evaluation := range e.Evaluations {
		if harm := evaluation.GraveHarm; harm != nil {
			figures = append(figures, "Seen since "+authority.FormatTimeInUTC(harm.Since)+".")
		}
		if why := evaluation.Reasoning; why != nil {
			blame = why.Blame
		}
	}
	addPageLines(m, joinSentences(figures...), ownsigns.Summarize(w.OwnSigns))
	addDeployment(m, w)
	addWholeLine(m, blame)
	addWholeLine(m, w.Deployment.RollbackDoubt)
	addPageLines(m, describeNextStep(w, e.At))
	addCommandsOfNote(m, w)
	addPageLines(m, "To see what you can do: bakewatch show "+w.ID())
}

// ListTopics returns those of the messages about a watch, sorted.
func ListTopics() []string {
	var topics []string
	for kind := range renderersByEntryKind {
		if kind != watcher.EntryNoted {
			topics = append(topics, string(kind))
		}
	}
	for name, row := range topic.All() {
		if row.To != nil || row.HasOwnMessage {
			topics = append(topics, name)
		}
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}
