package messages

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/internal/release/describe"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/attention"
)

// addRelease names the other parts in each message that reports a breach, asks, or announces a rollback.
func addRelease(m *actions.Message, e messageContext) {
	w := e.watchAfter
	if w == nil || w.Ruling.Release == nil || w.Ruling.Power == rules.PowerNone || e.Ruling == nil && e.Reminder == nil {
		return
	}
	whole := w.Ruling.Release
	lines := describe.Scope(whole)
	if whole.AsksAboutRest {
		lines = append(lines, "After this rollback, Bakewatch asks about the rest of the release.")
	}
	addEssentialCourse(m, describe.Unsaid(nil, lines)...)
	canGoBack := w.Ruling.Power >= rules.PowerAsk || CanPeopleRequestRollback(w.Ruling)
	if canGoBack && whole.Lead.WatchSeq == 0 && !isLeftToTool(w.Ruling) {
		addEssentialLines(m, formatCommands(describe.Commands(whole, describe.Staying(whole), w.Seq))...)
	}
	if e.RollbackDecision == nil && isLimitedByRelease(w.Ruling) { // it names a part, and must not be cut off
		addEssentialCourse(m, explainWaiting(*w.Ruling))
	}
}

func isLimitedByRelease(r *authority.Ruling) bool {
	limit, _ := r.BindingLimit()
	return limit.Name == release.PartLimit || limit.Name == release.ToolLimit
}

// addEssentialCourse is addEssentialLines for what Bakewatch does, which comes before the commands.
func addEssentialCourse(m *actions.Message, lines ...string) {
	lines = withoutEmpty(lines)
	m.EssentialLines = append(m.EssentialLines, lines...)
	insertBeforeCommands(m, describe.Unsaid(m.Lines, lines)...)
}

func addEssentialLines(m *actions.Message, lines ...string) {
	m.EssentialLines = append(m.EssentialLines, lines...)
	m.Lines = append(m.Lines, describe.Unsaid(m.Lines, lines)...)
}

func formatCommands(commands []describe.Command) (lines []string) {
	for _, c := range commands {
		lines = append(lines, c.String())
	}
	return lines
}

func isLeftToTool(r *authority.Ruling) bool {
	return r.Release != nil && slices.ContainsFunc(r.PowerLimits, func(l authority.PowerLimit) bool { return l.Name == release.ToolLimit })
}

// describeWhatStays continues "Without an answer, ". In a question about the rest, the asking part may be back already.
func describeWhatStays(version string, r authority.Ruling, outlook attention.Outlook) string {
	if request := r.PersonRollbackRequest; r.Release != nil && request != nil && request.After.WatchSeq != 0 {
		return "the rest of " + describe.Title(r.Release) + " stays as it is"
	}
	switch {
	case r.ExpectedAutoRollback.IsPossible: // the forecast follows
		return "the approval request ends"
	case outlook == attention.WithEvidence:
		return "Bakewatch rolls back only if it finds clearer evidence"
	case outlook == attention.IfWorse:
		return version + " stays live" + unlessWorse
	}
	return version + " stays live"
}

// isHealthyPart reports whether the version only goes back for the sake of its release. The watch may be nil.
func isHealthyPart(w *watcher.Watch) bool {
	return w != nil && w.Ruling.Release != nil && w.Ruling.Release.IsHealthy
}

// isBystander reports whether a healthy part follows its release, and has a chat to say so in.
func isBystander(w *watcher.Watch) bool {
	follows := w.RollbackDecision != nil && w.RollbackDecision.DecisionMethod == watcher.DecidedWithRelease
	return follows && isHealthyPart(w) && len(w.Plan.NotificationChannels.ChatChannels) > 0
}

// addSameImage calls no service healthy in the first page, because most are judged a moment later.
func addSameImage(m *actions.Message, e messageContext) {
	switch names := describe.Names(e.SameImage); {
	case len(e.SameImage) == 0:
	case e.Kind == watcher.EntryRollbackVerification:
		addEssentialLines(m, "Still on the same image, without a breach: "+names+". To roll one back: bakewatch rollback "+e.SameImage[0]+" -e "+e.Lane.Environment+" --reason …")
	default:
		addEssentialCourse(m, names+" got the same image at the same time. Each is judged by itself, and stays live if it is healthy.")
	}
}

// renderReleaseEnd speaks for all parts that went back together.
func renderReleaseEnd(m *actions.Message, e messageContext) []actions.Audience {
	whole := e.Release
	if whole == nil || len(whole.Parts) < 2 { // a single part has said it all
		return nil
	}
	back := 0
	for _, p := range whole.Parts {
		if p.State == release.RolledBack || p.State == release.Verifying || p.State == "" && p.Moves && !whole.HasMissedStep && len(describe.Failed(whole)) == 0 {
			back++
		}
	}
	watchSeq := cmp.Or(e.NotedEndedWatchSeq, e.WatchSeq)
	addEssentialLines(m, slices.Concat(describe.RunsWhere(whole), formatCommands(describe.Commands(whole, describe.Left(whole), watchSeq)))...)
	subject := fmt.Sprintf("%s (%s)", describe.Title(whole), m.Environment)
	count := fmt.Sprintf("%d of %d parts went back", back, len(whole.Parts))
	switch failed := describe.Failed(whole); {
	case len(failed) > 0:
		m.Level, m.Title = actions.LevelUrgent, subject+" could NOT be rolled back as a whole: "+count
		decided := actions.Message{At: m.At}
		addBackgroundOfNote(&decided, e)
		addEssentialCourse(m, prefixNonEmpty("The rollback began with "+e.Lane.Service+". ", joinSentences(decided.PageLines...)))
		// Pagers keep one incident for each watch, and another part's recovery must not resolve this one.
		if p := failed[0]; p.WatchSeq != 0 {
			m.Service, m.Version, m.Target, m.Watch = p.Service, p.From, p.To, fmt.Sprint(p.WatchSeq)
		}
		return pageAndChatAudiences
	case whole.HasMissedStep:
		m.Level, m.Title = actions.LevelWarning, subject+" is NOT back itself, although "+count
		addEssentialLines(m, "Until you finish the rollback, the next upgrade can bring the bad version again.")
	case back < len(whole.Parts):
		m.Level, m.Title = actions.LevelWarning, subject+": "+count
	default:
		m.Title = fmt.Sprintf("%s: All %d parts are back", subject, back)
		m.Lines = append(m.Lines, "Bakewatch notifies you if a watched part isn't healthy afterwards.")
	}
	return chatAudienceOnly
}

// isBookkeeping reports whether the entry only opens or closes a watch that serves to take an ended one's version back.
func isBookkeeping(e messageContext) bool {
	hadQuestion := e.watchBefore != nil && e.watchBefore.Question != nil
	return e.ReopensWatchSeq != 0 && (e.Kind == watcher.EntryWatchOpened || e.Outcome == watcher.OutcomeCancelled && !hadQuestion)
}

// canRollBackLater reports whether an order would be taken now that the watch ends with its version live.
func canRollBackLater(w *watcher.Watch) bool {
	return w.RollbackDecision == nil && w.Ruling.FallbackExecutorName == "" && w.RollbackTarget.Version != "" && CanPeopleRequestRollback(w.Ruling)
}
