package messages

import (
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/disarm"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/attention"
)

// addPageLines adds lines that pagers get too.
func addPageLines(m *actions.Message, lines ...string) {
	lines = withoutEmpty(lines)
	m.Lines, m.PageLines = append(m.Lines, lines...), append(m.PageLines, lines...)
}

// addWholeLine adds one that pagers get uncut.
func addWholeLine(m *actions.Message, line string) {
	if line != "" {
		addPageLines(m, line)
		m.EssentialLines = append(m.EssentialLines, line)
	}
}

// addChatLines adds details that a page leaves out.
func addChatLines(m *actions.Message, lines ...string) {
	m.Lines = append(m.Lines, withoutEmpty(lines)...)
}

func withoutEmpty(lines []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return line == "" })
}

func joinSentences(sentences ...string) string { return strings.Join(withoutEmpty(sentences), " ") }

// explainWaiting gives the one reason why Bakewatch does less than roll back, or "" if the plan wants just that.
func explainWaiting(r authority.Ruling) string {
	limit, isLimited := r.BindingLimit()
	if !isLimited || limit.MaxPower > r.Power && r.Power != rules.PowerNotify {
		return ""
	}
	limit.MaxPower = r.Power // "asking first" only if someone is asked
	return DescribePowerLimit(limit)
}

// describeDoubtAboutTarget warns whoever may order the rollback, unless that doubt is the reason for waiting.
func describeDoubtAboutTarget(r authority.Ruling) string {
	if limit, _ := r.BindingLimit(); limit.Reason == r.RollbackTarget.DoubtReason || r.FallbackExecutorName != "" {
		return ""
	}
	return r.RollbackTarget.DoubtReason
}

// remarkOnTarget names skipped versions and open doubts, unless something else runs instead of a rollback.
func remarkOnTarget(r authority.Ruling) string {
	if r.FallbackExecutorName != "" {
		return ""
	}
	return r.RollbackTarget.Remark
}

// offerAlternative says how to go back to a version that was live for long, although the rollback would skip it.
func offerAlternative(w *watcher.Watch) string {
	version := w.Ruling.RollbackTarget.Alternative
	if version == "" {
		return ""
	}
	return "To roll back to " + version + " instead: " + watcher.ChooseCommand(w.Seq, w.Deployment.Version, version)
}

// describeCourse says what Bakewatch does about a breach that it only reports. It has no period.
func describeCourse(w *watcher.Watch, now time.Time) string {
	r := w.Ruling
	switch forecast, outlook := attention.DescribeForecast(r.ExpectedAutoRollback, now), findOutlook(w, now); {
	case isLeftToTool(r):
		return "Leaving it to Helm until " + authority.FormatTimeInUTC(r.Release.LeftToToolUntil)
	case forecast != "":
		return strings.TrimSuffix(forecast, ".")
	case outlook == attention.WithEvidence:
		return "Bakewatch keeps watching"
	case outlook == attention.IfWorse:
		return "It stays live" + unlessWorse
	}
	return "It stays live"
}

// unlessWorse continues "It stays live", where only another breach could lead to a rollback.
const unlessWorse = " unless more goes wrong"

func findOutlook(w *watcher.Watch, now time.Time) attention.Outlook {
	return attention.FindOutlook(w.Ruling, authority.RulingInput{Plan: *w.Plan, Deployment: w.Deployment, RollbackTarget: w.RollbackTarget, Now: now, WatchEndsAt: w.BakeEndsAt()})
}

// describeNextStep says what happens if the reader of a note does nothing.
func describeNextStep(w *watcher.Watch, now time.Time) string {
	switch forecast, outlook := attention.DescribeForecast(w.Ruling.ExpectedAutoRollback, now), findOutlook(w, now); {
	case w.Question != nil:
		return joinSentences("The approval request is open.", explainSilenceAt(w, now))
	case forecast != "":
		return forecast
	case w.RollbackTarget.Version == "":
		return joinSentences("Bakewatch can't roll back.", w.RollbackTarget.MissingReason)
	case outlook == attention.WithEvidence:
		return "Bakewatch keeps watching, and may roll back once this deployment is clearly the cause."
	case outlook == attention.IfWorse:
		return "It stays live" + unlessWorse + "."
	}
	return "Bakewatch keeps watching, but won't roll back by itself."
}

func explainSilenceAt(w *watcher.Watch, now time.Time) string {
	left := w.Question.CurrentLevelVoteTimeout()
	if deadline, runs := w.Question.CurrentLevelDeadline(); runs {
		left = max(0, deadline.Sub(now).Round(time.Second))
	}
	if w.Question.IsVetoCountdown {
		return explainVoteTimeout(w, left, now, false)
	}
	return explainWhatHappensWithoutAnswer(w, left, now)
}

// addCommandsOfNote repeats those of an open question, because a note has no buttons.
func addCommandsOfNote(m *actions.Message, w *watcher.Watch) {
	switch {
	case w.Question != nil:
		purposes := map[authority.VoteChoice]string{authority.ChoiceRollBack: "To roll back", authority.ChoiceKeepVersion: "To keep it"}
		for _, a := range newMessageQuestion(w, m.At, false).Answers {
			if purpose := purposes[authority.VoteChoice(a.Choice)]; purpose != "" {
				addPageLines(m, purpose+": "+a.Command)
			}
		}
	case w.IsBreached() && CanPeopleRequestRollback(w.Ruling):
		addPageLines(m, rollbackCommandHint(m, w.Ruling))
	case !w.IsBreached() && allowsRollbackCommand(w.Plan, w.Deployment, w.RollbackTarget, m.At) && !w.IsRollbackDeployment:
		addPageLines(m, "To roll back to "+w.RollbackTarget.Version+": bakewatch rollback "+m.Watch+" --reason …")
	}
}

// allowsRollbackCommand reports whether the plan lets people roll back a version that no ruling is about.
func allowsRollbackCommand(plan *rules.Plan, d rules.Deployment, target authority.RollbackTarget, now time.Time) bool {
	request := &authority.PersonRollbackRequest{At: now}
	ruling := authority.DecideRulingOnRequest(authority.RulingInput{Plan: *plan, Deployment: d, RollbackTarget: target, RollbackRequest: request, Now: now})
	return ruling.Power >= rules.PowerAsk && ruling.FallbackExecutorName == ""
}

// addCommands says how to roll back, and how to prevent a rollback that is coming.
func addCommands(m *actions.Message, w *watcher.Watch) {
	r := w.Ruling
	if CanPeopleRequestRollback(r) {
		addPageLines(m, describeDoubtAboutTarget(*r), r.RollbackTarget.Remark, rollbackCommandHint(m, r), offerAlternative(w))
	} else {
		addPageLines(m, replaceByHandText(m), "Details: bakewatch show "+m.Watch)
	}
	if limit, _ := r.BindingLimit(); limit.Name == authority.DisarmedPowerLimitName {
		addPageLines(m, disarm.HowToArm)
	}
	if r.ExpectedAutoRollback.IsPossible {
		addPageLines(m, "To keep it live: bakewatch cancel "+m.Watch)
	}
	if r.RollbackTarget.Version == "" && w.Deployment.PreviousVersion == "" && m.Flag == "" && len(w.Plan.Rollbacks) > 0 {
		addChatLines(m, "To have a version to roll back to next time, announce with --previous, or set the executor's live.")
	}
}

// insertBeforeCommands adds lines about what Bakewatch does to a finished message.
func insertBeforeCommands(m *actions.Message, lines ...string) {
	at := slices.IndexFunc(m.Lines, func(line string) bool { return phrase.HasCommand(line) || line == replaceByHandText(m) })
	if at < 0 {
		at = len(m.Lines)
	}
	m.Lines = slices.Insert(m.Lines, at, lines...)
}
