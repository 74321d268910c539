package messages

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/judge/ownsigns"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// Every message about a breach has the same order, in its title and again in its lines: the harm, what Bakewatch does and when,
// and what the reader can do.

// addPageLines adds lines that pagers get too.
func addPageLines(m *actions.Message, lines ...string) {
	lines = withoutEmpty(lines)
	m.Lines, m.PageLines = append(m.Lines, lines...), append(m.PageLines, lines...)
}

// addChatLines adds details that a page leaves out.
func addChatLines(m *actions.Message, lines ...string) {
	m.Lines = append(m.Lines, withoutEmpty(lines)...)
}

func withoutEmpty(lines []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return line == "" })
}

func joinSentences(sentences ...string) string { return strings.Join(withoutEmpty(sentences), " ") }

// addHarm returns the symptom, for the title. It adds what that is compared with, other breached rules, and the cause.
func addHarm(m *actions.Message, w *watcher.Watch, latest []rules.Evaluation) (symptom string) {
	r := w.Ruling
	symptom, comparison := SplitFirstSentence(findLatestReason(*r, latest))
	addPageLines(m, comparison...)
	if len(r.Reasons) > 1 {
		addChatLines(m, r.Reasons[1:]...)
	}
	for _, e := range r.Evaluations {
		if e.Sign.MeansNoWork() && e.RuleName != r.DecidingRuleName { // it may be why this pages
			m.PageLines = append(m.PageLines, e.Summarize())
		}
	}
	switch limit, _ := r.BindingLimit(); {
	case limit.IsOfCause(): // it follows as the reason for waiting
		addChatLines(m, findDoubtAboutHarm(r.DecidingEvaluation()))
	case r.IsLimitedByCause():
		addPageLines(m, r.BreachAttribution().String())
	case len(comparison) == 0, w.Controls.Last().Result == control.Fine:
		addPageLines(m, describeSignsOfBlame(r.BreachAttribution(), comparison))
	default:
		addChatLines(m, describeSignsOfBlame(r.BreachAttribution(), comparison))
	}
	addPageLines(m, describeRuleThatCannotCount(w))
	addPageLines(m, ownsigns.Summarize(w.OwnSigns))
	if spec, _ := w.Plan.FindRule(r.DecidingRuleName); spec.Name != spec.Kind && strings.HasPrefix(symptom, "The query ") {
		return spec.Name + ": " + symptom // "The query returns 30" alone says nothing
	}
	return symptom
}

// findDoubtAboutHarm returns why users may not suffer, or "".
func findDoubtAboutHarm(e rules.Evaluation) string {
	if e.Reasoning == nil || !strings.Contains(e.Reasoning.Harm, e.MaxPowerReason) {
		return ""
	}
	return e.MaxPowerReason
}

// findLatestReason prefers a later evaluation of the same breach, because a ruling keeps the figures of its own moment.
func findLatestReason(r authority.Ruling, latest []rules.Evaluation) string {
	if len(r.Reasons) == 0 {
		return ""
	}
	ruled := r.DecidingEvaluation()
	for _, e := range latest {
		if e.RuleName == r.DecidingRuleName && e.Verdict == rules.VerdictBreached && e.EvaluatedInstant.After(ruled.EvaluatedInstant) {
			return e.Summarize()
		}
	}
	return r.Reasons[0]
}

// describeSignsOfBlame doesn't repeat the old version's figures, which the guards count over other minutes than the rule.
func describeSignsOfBlame(cause rules.BreachAttribution, comparison []string) string {
	const ofControl = "same minutes"
	isCompared := strings.Contains(joinSentences(comparison...), ofControl)
	signs := slices.DeleteFunc(slices.Clone(cause.Reasons), func(sign string) bool { return isCompared && strings.Contains(sign, ofControl) })
	return joinSentences(signs...)
}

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
	return "To go back to " + version + " instead: " + watcher.ChooseCommand(w.Seq, w.Deployment.Version, version)
}

// describeCourse says what Bakewatch does about a breach that it only reports. It has no period.
func describeCourse(w *watcher.Watch, now time.Time) string {
	r := w.Ruling
	switch forecast := r.ExpectedAutoRollback.Describe(authority.FormatTimeInUTC); {
	case isLeftToTool(r):
		return "Leaving it to Helm until " + authority.FormatTimeInUTC(r.Release.LeftToToolUntil)
	case forecast != "":
		return strings.TrimSuffix(forecast, ".")
	case w.MayYetActAlone(now):
		return "Bakewatch keeps watching"
	}
	return "It stays live"
}

// addCommands says how to roll back, and how to prevent a rollback that is coming.
func addCommands(m *actions.Message, w *watcher.Watch) {
	r := w.Ruling
	if CanPeopleRequestRollback(r) {
		addPageLines(m, describeDoubtAboutTarget(*r), r.RollbackTarget.Remark, rollbackCommandHint(m, r), offerAlternative(w))
	} else {
		addPageLines(m, replaceByHandText(m))
	}
	if r.ExpectedAutoRollback.IsPossible {
		addPageLines(m, "To keep it live: bakewatch cancel "+m.Watch)
	}
	if r.RollbackTarget.Version == "" && w.Deployment.PreviousVersion == "" && m.Flag == "" && len(w.Plan.Rollbacks) > 0 {
		addChatLines(m, "To have a version to go back to next time, announce with --previous, or set the executor's live.")
	}
}

// insertBeforeCommands adds lines about what Bakewatch does to a finished message.
func insertBeforeCommands(m *actions.Message, lines ...string) {
	at := slices.IndexFunc(m.Lines, func(line string) bool { return strings.Contains(line, ": bakewatch ") || line == replaceByHandText(m) })
	if at < 0 {
		at = len(m.Lines)
	}
	m.Lines = slices.Insert(m.Lines, at, lines...)
}

// describeRuleThatCannotCount keeps people from taking the breach for all that is wrong.
func describeRuleThatCannotCount(w *watcher.Watch) string {
	deciding := w.Ruling.DecidingEvaluation()
	if deciding.Sign.MeansNoWork() || deciding.Sign == rules.SignCrashLoop { // that says why
		return ""
	}
	for _, e := range w.Ruling.Evaluations {
		spec, _ := w.Plan.FindRule(e.RuleName)
		isMissed := spec.EnforcementMode != rules.ModeShadow && !spec.IsSideRule() && !spec.WatchesLife() && (e.Sign != rules.SignNotJudged || spec.Kind == "error-rate")
		if isMissed && e.RuleName != deciding.RuleName && (e.Verdict == rules.VerdictNoData || e.Verdict == rules.VerdictBlind) {
			return fmt.Sprintf("Rule %q can't count, so more may be wrong. %s.", e.RuleName, rules.FirstSentenceWithoutPeriod(e.Reason))
		}
	}
	return ""
}
