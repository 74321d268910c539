package messages

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// AdaptToAudience shortens a message for pagers and rewrites it for stakeholders. Chats get all of it, unless it is a question.
func AdaptToAudience(m actions.Message, to actions.Audience, about watcher.Entry) actions.Message {
	m.Audience = to
	if to != actions.AudienceStakeholders && m.Question != nil && len(m.Question.Summary) > 0 {
		return shortenQuestion(m)
	}
	switch to {
	case actions.AudiencePage:
		return shortenMessageForPager(m)
	case actions.AudienceStakeholders:
		return rewriteForStakeholders(m, about)
	case actions.AudienceChat:
	}
	return m
}

const (
	maxFirstLinesKeptInPage = 2
	maxPageLineLength       = 240 // characters
	maxEssentialLineLength  = 1000
)

// shortenMessageForPager keeps the lines that are meant for it, in their order.
func shortenMessageForPager(m actions.Message) actions.Message {
	var lines []string
	isAnyCut := false
	for i, line := range m.Lines {
		limit := maxPageLineLength
		switch {
		case slices.ContainsFunc(m.EssentialLines, func(essential string) bool { return phrase.Quotes(line, essential) }):
			limit = maxEssentialLineLength
		case slices.Contains(m.PageLines, line), len(m.PageLines) == 0 && i < maxFirstLinesKeptInPage:
		default:
			continue
		}
		if phrase.HasCommand(line) { // two image digests are longer than a line
			limit = maxEssentialLineLength
		}
		if runes := []rune(line); len(runes) > limit {
			line, isAnyCut = endAtSentence(string(runes[:limit])), true
		}
		lines = append(lines, line)
	}
	namesDetails := slices.ContainsFunc(lines, func(line string) bool { return phrase.OffersDetails(line, m.Watch) })
	isShorter := isAnyCut || len(lines) < len(m.Lines)
	if m.Watch != "" && isShorter && !namesDetails {
		lines = append(lines, "More: bakewatch explain "+m.Watch)
	}
	m.Lines = lines
	return m
}

// endAtSentence drops the part of a sentence that a cut has left, unless that is most of the text.
func endAtSentence(cut string) string {
	if end := strings.LastIndex(cut, ". "); end > len(cut)/2 {
		return cut[:end+1]
	}
	return cut + "…"
}

func rewriteForStakeholders(m actions.Message, about watcher.Entry) actions.Message {
	text, ok := textForStakeholders(m, about)
	if !ok {
		return m
	}
	m.Title, m.Lines, m.Question, m.Plot = m.Service+": "+text.title, text.lines, nil, nil
	if m.Level == actions.LevelUrgent {
		m.Level = actions.LevelWarning // they needn't do anything
	}
	removeLinksOfOnCall(&m)
	return m
}

// addOrRemoveStakeholders adds stakeholders to the audiences if there is a text for them, and removes them if not.
// Of a release that goes well they hear only if the plan asks for it.
func addOrRemoveStakeholders(audiences []actions.Audience, m actions.Message, about messageContext) []actions.Audience {
	_, hasText := textForStakeholders(m, about.Entry)
	if w := about.watchAfter; about.Kind == watcher.EntryWatchOpened || about.Kind == watcher.EntryWatchClosed {
		hasText = hasText && w != nil && w.Plan.FindReadyRequirements(w.Deployment, w.OpenedAt).TellsStakeholdersAtRelease
	}
	if isHealthyPart(about.watchAfter) { // all texts about a rollback speak of a problem
		hasText = false
	}
	switch {
	case len(audiences) == 0 || hasText == slices.Contains(audiences, actions.AudienceStakeholders):
		return audiences
	case hasText:
		return append(slices.Clone(audiences), actions.AudienceStakeholders)
	}
	return slices.DeleteFunc(slices.Clone(audiences), func(a actions.Audience) bool { return a == actions.AudienceStakeholders })
}

type stakeholderTitleAndLines struct {
	title string
	lines []string
}

// textForStakeholders describes what happened without rules, figures and commands.
func textForStakeholders(m actions.Message, e watcher.Entry) (stakeholderTitleAndLines, bool) {
	informed := []string{"The team has been notified."}
	if m.Owner != "" {
		informed = []string{m.Owner + " has been notified."}
	}
	live := fmt.Sprintf("Version %s is live in %s.", cmp.Or(m.Target, m.Version), m.Environment)
	text := func(lines []string, format string, args ...any) (stakeholderTitleAndLines, bool) {
		return stakeholderTitleAndLines{fmt.Sprintf(format, args...), lines}, true
	}
	switch {
	case e.Kind == watcher.EntryWatchOpened:
		return openedTextForStakeholders(e), true
	case e.NoteTopic == watcher.NoteTopicReleasePlanned && e.Candidate != nil:
		return text(describeRelease(e.Candidate.Deployment), "version %s is planned for %s", m.Version, m.Environment)
	case e.Kind == watcher.EntryRollbackDecided && m.Target == "":
		return text(informed, "version %s has a problem in %s. A countermeasure is running", m.Version, m.Environment)
	case e.Kind == watcher.EntryRollbackDecided:
		return text(informed, "version %s has a problem, so %s is going back to %s", m.Version, m.Environment, m.Target)
	case e.Kind == watcher.EntryRollbackEnded && m.Level == actions.LevelUrgent:
		return text(informed, "the problem with version %s isn't solved yet", m.Version)
	case e.Kind == watcher.EntryRollbackEnded && m.Target == "":
		return text([]string{"We are checking whether it helped."}, "a countermeasure has run")
	case e.Kind == watcher.EntryRollbackEnded:
		return text([]string{"We are checking that the problem is gone."}, "%s is back on version %s", m.Environment, m.Target)
	case e.HasOlderProblem:
		return text([]string{live}, "the new problem is solved, and an older one remains")
	case e.Kind == watcher.EntryRollbackVerification && e.ServiceRecovered:
		return text([]string{live}, "the problem is solved")
	case e.Kind == watcher.EntryRollbackVerification && (e.Recovery != "" || hasBreach(e.Evaluations)):
		return text([]string{live, informed[0]}, "the problem is still there")
	case e.Kind == watcher.EntryRollbackVerification:
		return text([]string{live, informed[0]}, "it isn't clear yet whether the problem is solved")
	case e.Kind == watcher.EntryNoted && e.NoteTopic == watcher.NoteTopicRollbackUndone:
		return text(informed, "the version with the problem is live again in %s", m.Environment)
	case e.Kind == watcher.EntryWatchClosed && e.Outcome == watcher.OutcomePassed && !endedWatch(e).Record.PassedOnlyInShadow():
		return text(nil, "version %s works well in %s", m.Version, m.Environment)
	}
	return stakeholderTitleAndLines{}, false
}

func openedTextForStakeholders(e watcher.Entry) stakeholderTitleAndLines {
	d, state := e.Deployment, "is live"
	if d.Step == rules.DeploymentStarted {
		state = "is being rolled out"
	}
	text := stakeholderTitleAndLines{
		fmt.Sprintf("version %s %s in %s", d.Version, state, d.Environment),
		[]string{fmt.Sprintf("It is being watched for %s.", durationInWords(time.Duration(e.Plan.BakeDuration)))},
	}
	if e.Text != "" {
		text.lines = append(text.lines, "It replaces a version that may have had a problem.")
	}
	described := *d
	if e.Candidate != nil { // it has what the pipeline said before, too
		described = e.Candidate.Deployment
	}
	described.PlannedAt = time.Time{}
	text.lines = append(text.lines, describeRelease(described)...)
	return text
}

func hasBreach(evaluations []rules.Evaluation) bool {
	return slices.ContainsFunc(evaluations, func(e rules.Evaluation) bool { return e.Verdict == rules.VerdictBreached })
}

// durationInWords returns text such as "30 minutes".
func durationInWords(d time.Duration) string {
	switch {
	case d < time.Minute:
		return formatCountWithNoun(int(d/time.Second), "second")
	case d%time.Hour == 0:
		return formatCountWithNoun(int(d/time.Hour), "hour")
	}
	return formatCountWithNoun(int(d.Round(time.Minute)/time.Minute), "minute")
}

func formatCountWithNoun(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}
