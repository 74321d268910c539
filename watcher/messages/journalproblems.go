package messages

import (
	"cmp"
	"fmt"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/watcher"
)

// newJournalProblemMessage belongs to no watch, so that the end of the problem doesn't resolve the watch's incident.
func newJournalProblemMessage(l watcher.Lane, topic string) actions.Message {
	m := newMessageWithCommonFields(l.OpenWatch, watcher.Entry{Lane: l.ID})
	m.Topic, m.Level, m.Watch = topic, actions.LevelUrgent, ""
	return m
}

// BuildDamagedLaneMessage returns the page about a lane with an entry that this version can't read.
func BuildDamagedLaneMessage(l watcher.Lane) actions.Message {
	m := newJournalProblemMessage(l, "lane-damaged")
	m.Title = formatTitleWithDeployment(&m, ": A journal entry can't be read")
	switch {
	case l.SuspendedReason != "":
		m.Lines = []string{l.SuspendedReason, "This service isn't watched until you upgrade Bakewatch."}
	case l.OpenWatch != nil:
		m.Lines = []string{l.DamageReason, "The watch goes on without it. To check the other entries: bakewatch journal verify"}
	default:
		command := fmt.Sprintf("bakewatch announce --service %s --environment %s --version %s --retry", l.ID.Service, l.ID.Environment, cmp.Or(l.Ledger.History().Expected().Version, "VERSION"))
		if l.ID.FeatureFlag != "" {
			command += " --strategy feature-toggle --flag " + l.ID.FeatureFlag
		}
		m.Lines = []string{l.DamageReason, "Nothing is watched here until the next deployment. Check which version is live, then watch it: " + command}
	}
	return m
}

// BuildDamageMessageWithoutService returns the page about a damaged entry that no plan's channels can be told of.
func BuildDamageMessageWithoutService(entryOf, reason, effect string) actions.Message {
	return actions.Message{
		Topic: "lane-damaged", Level: actions.LevelUrgent, Service: "bakewatch", Title: "A journal entry of " + entryOf + " can't be read",
		Lines: []string{reason, effect + " To check the other entries: bakewatch journal verify"},
	}
}

// BuildUnwrittenEntryMessage returns the page about an entry that the journal refuses.
func BuildUnwrittenEntryMessage(l watcher.Lane, e watcher.Entry, err error) actions.Message {
	m := newJournalProblemMessage(l, "journal-failed")
	state, next := " can't be rolled back", "If you can't fix that now, check the service and roll it back yourself."
	switch {
	case e.Kind == watcher.EntryWatchOpened:
		m.Version, m.Target, m.Links = e.Deployment.Version, "", nil
		state, next = " isn't being watched", "Until then, check yourself whether it works."
	case e.Kind == watcher.EntryRollbackEnded, e.Kind == watcher.EntryRollbackVerification:
		state, next = ": The rollback can't be confirmed", "Check yourself which version is live, and whether it works."
	case e.NoteTopic == watcher.NoteTopicRollbackUndone:
		state, next = ": The undone rollback can't be recorded", e.Text
	}
	m.Title = formatTitleWithDeployment(&m, "%s, because Bakewatch can't write its journal", state)
	m.Lines = []string{fmt.Sprintf("Cause: %v.", err), "Bakewatch keeps trying. " + next}
	if e.Ruling != nil {
		m.Lines = append(m.Lines, e.Ruling.Reasons...)
	}
	return m
}
