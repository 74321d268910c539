package messages

import (
	"cmp"
	"fmt"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/internal/judge/callers"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/topic"
)

func renderNote(m *actions.Message, e messageContext) []actions.Audience {
	if e.Proposal != nil {
		return renderProposalNote(m, e)
	}
	if e.NoteTopic == watcher.NoteTopicReleaseEnded {
		return renderReleaseEnd(m, e)
	}
	if len(e.OwnSigns) > 0 && e.Text != "" && e.watchAfter != nil {
		return renderOwnSigns(m, e)
	}
	row := topic.Of(e.NoteTopic)
	if row.To == nil || e.Text == "" {
		return nil
	}
	headline, rest := SplitFirstSentence(e.Text)
	m.Version = cmp.Or(e.DiscoveredVersion, m.Version)
	subject := *m
	if phrase.NamesVersion(headline, m.Version, row.HasFigures) {
		subject.Version = ""
	}
	m.Level, m.Title = row.Level, formatTitleWithDeployment(&subject, ": %s", headline)
	if e.watchAfter != nil && row.Level == actions.LevelUrgent {
		fillPageOfNote(m, e)
	} else {
		addWholeLine(m, joinSentences(rest...))
		if row.Level == actions.LevelUrgent {
			addBackgroundOfNote(m, e)
		}
	}
	addPageLines(m, adviseOnNote(m, e.Entry))
	return row.To
}

// fillPageOfNote is for a note that needs a person during a watch.
func fillPageOfNote(m *actions.Message, e messageContext) {
	w := e.watchAfter
	headline, rest := SplitFirstSentence(e.Text)
	details := joinSentences(rest...)
	switch e.NoteTopic {
	case watcher.NoteTopicGraveHarm:
		addGraveHarm(m, e, rest)
	case serving.TopicWorse:
		m.Title = fmt.Sprintf("%s (%s): %s to %s", m.Service, describePlace(m), headline, m.Target)
		addWholeLine(m, details)
		addDeployment(m, w)
		addPageLines(m, explainWorsening(m, e.Lane, "Bakewatch keeps watching, and says how the rollback ends.")...)
		addPageLines(m, "Details: bakewatch show "+m.Watch)
	case watcher.NoteTopicQuestionUnanswered, watcher.NoteTopicQuestionUndelivered:
		addSituation(m, w, w.JournaledEvaluationsToShow(), details)
		symptom := rules.FirstSentenceWithoutPeriod(findLatestReason(*w.Ruling, w.JournaledEvaluationsToShow()))
		m.Title = formatTitleWithDeployment(m, ": %s. %s", symptom, headline)
		addWholeLine(m, details)
		if !w.Ruling.ExpectedAutoRollback.IsPossible { // or the note has the forecast
			addPageLines(m, describeNextStep(w, e.At))
		}
		addPageLines(m, rollbackCommandHint(m, w.Ruling))
	case watcher.NoteTopicAutoRollbackRescheduled: // its text has a newer view of the cause than the ruling
		addPageLines(m, prefixNonEmpty("Last finding: ", findLatestReason(*w.Ruling, w.JournaledEvaluationsToShow())))
		addImpact(m, w, findShownEvaluation(*w.Ruling, w.JournaledEvaluationsToShow()))
		addDeployment(m, w)
		if !phrase.NamesCause(details) {
			details = joinSentences(guard.MayBeCause, details)
		}
		addWholeLine(m, details)
		addPageLines(m, phrase.DropSaid(describeNextStep(w, e.At), details))
		addCommandsOfNote(m, w)
	case watcher.NoteTopicTrafficStopped:
		addWholeLine(m, details)
		addBackground(m, w)
		addCommandsOfNote(m, w)
	default:
		addWholeLine(m, details) // a tool's words can be long
		addBackgroundOfNote(m, e)
	}
}

// adviseOnNote returns a note's last line, or "".
func adviseOnNote(m *actions.Message, e watcher.Entry) string {
	switch e.NoteTopic {
	case watcher.NoteTopicAutoRollbackRescheduled:
		return "To see what is asked and what you can do: bakewatch show " + m.Watch
	case watcher.NoteTopicTrafficOnOtherVersions, watcher.NoteTopicTrafficStopped:
		return "Bakewatch keeps watching, and can't judge a version without requests. Check the rollout, and that Prometheus scrapes it. Details: bakewatch show " + m.Watch
	case deployed.MarkedTooLate:
		return "Details: bakewatch show " + cmp.Or(m.Watch, m.Service)
	case callers.Topic:
		return "Bakewatch doesn't roll back by itself for a caller. To roll back: bakewatch rollback " + m.Watch + " --reason …"
	case watcher.NoteTopicCannotJudge:
		return "Bakewatch keeps watching. To check the plan against the metrics: bakewatch check --live"
	case watcher.NoteTopicMetricsLost:
		if e.PagedByWatchSeq != 0 {
			return ""
		}
		return "Other watches may have this problem too. To see them: bakewatch list"
	case watcher.NoteTopicLiveVersionDiffers:
		return fmt.Sprintf("If %s should be live: %s", e.LiveMismatch.LiveVersion, e.LiveMismatch.AnnounceCommand)
	case watcher.NoteTopicVersionDiscovered:
		return "To watch it: " + watcher.AnnounceCommand(e.Lane, e.DiscoveredVersion)
	case watcher.NoteTopicRollbackUndone:
		return "Bakewatch doesn't roll back a second time by itself. To see how you can: bakewatch show " + m.Watch
	case watcher.NoteTopicRollbackInterrupted, watcher.NoteTopicRollbackStalled, watcher.NoteTopicRollbackStuck, watcher.NoteTopicRollbackLate:
		return "Details: bakewatch show " + m.Watch
	default:
		return ""
	}
}
