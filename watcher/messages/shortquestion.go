package messages

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/internal/release/describe"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/attention"
)

// A question is read in bed. Before its link, it says what is wrong, what happens without an answer, and what speaks against
// a rollback. After the link come the votes, what changes the meaning of an answer, and the commit. All else is on the
// watch's page, and in the question's details.

// maxWordsBeforeLink includes the title. It leaves four of 60 for what a channel adds, such as "Urgent:".
const maxWordsBeforeLink = 56

// shortenQuestion swaps the lines of a question whether to roll back for its summary.
func shortenQuestion(m actions.Message) actions.Message {
	q := *m.Question
	q.Details, m.Lines, m.Question = m.Lines, q.Summary, &q
	return m
}

// summarizeQuestion takes the finished message.
func summarizeQuestion(m *actions.Message, e messageContext) {
	w := e.watchAfter
	if m.Question == nil || w.Question == nil {
		return
	}
	var lead string
	if w.Ruling.BreachAttribution().SharedOutage != nil { // the title is about the outage
		lead = formatQuestionTitle(m, e)
	}
	course, caution := summarizeSilence(e), describeCaution(*w.Ruling)
	notes := []string{describeNeededVotes(w.Question)}
	if countWords(m.Title, lead, course, caution) > maxWordsBeforeLink {
		notes, caution = append(notes, caution), ""
	}
	facts := chooseFacts(e, maxWordsBeforeLink-countWords(m.Title, lead, course, caution))
	m.Question.Summary = withoutEmpty([]string{lead, facts, course, caution})
	content := deployed.DescribeContent(w.Deployment, w.Change)
	m.Question.Notes = withoutEmpty(slices.Concat(notes, listWarnings(m, e), []string{content}))
}

func countWords(texts ...string) int { return len(strings.Fields(strings.Join(texts, " "))) }

// chooseFacts fills the room with the sentences that matter most, and returns them in the order of the other pages.
func chooseFacts(e messageContext, room int) string {
	w, latest := e.watchAfter, e.watchAfter.JournaledEvaluationsToShow()
	_, rest := SplitFirstSentence(findLatestReason(*w.Ruling, latest))
	figures := phrase.Sentences(joinSentences(rest...))
	cause := phrase.Sentences(phrase.DropSaid(describeCause(*w.Ruling), joinSentences(rest...)))
	if w.Ruling.BreachAttribution().SharedOutage != nil {
		cause = []string{"First check what these services share."}
	}
	var unseen []string
	if isUnseen(e) {
		unseen = phrase.Sentences(e.Text)[:1]
	}
	terms := phrase.Sentences(describeInPlanTerms(findShownEvaluation(*w.Ruling, latest), w.Plan))
	deployment := []string{deployed.DescribeBriefly(w.Deployment.DeployedBy, e.At.Sub(cmp.Or(w.Deployment.OccurredAt, w.OpenedAt)))}

	groups := [][]string{unseen, figures, terms, deployment, cause}
	taken := make([]int, len(groups))
	for _, group := range []int{0, 4, 3, 1, 4, 1, 2, 4, 1} { // a group's next sentence, if it fits
		if rest := groups[group][taken[group]:]; len(rest) > 0 && countWords(rest[0]) <= room {
			room -= countWords(rest[0])
			taken[group]++
		}
	}
	var chosen []string
	for i, group := range groups {
		chosen = append(chosen, group[:taken[i]]...)
	}
	return joinSentences(chosen...)
}

// summarizeSilence says in one sentence what happens if the reader sleeps on.
func summarizeSilence(e messageContext) string {
	w, left := e.watchAfter, findTimeToAnswer(e)
	forecast := w.Ruling.ExpectedAutoRollback
	_, escalates := w.Question.NextEscalationStep()
	actsAtDeadline := attention.RollsBackOnSilence(w.Ruling) && !w.Question.HasVoteForChoice(authority.ChoiceKeepVersion)
	isDueFirst := !actsAtDeadline || escalates || !forecast.ExpectedAt.After(e.At.Add(left))
	switch {
	case isUnseen(e) && (actsAtDeadline || forecast.IsPossible):
		return "Without an answer, Bakewatch rolls back only if it sees the breach again."
	case attention.IsAhead(forecast.ExpectedAt, e.At) && isDueFirst:
		return "Without an answer, Bakewatch rolls back by itself at " + authority.FormatTimeInUTC(forecast.ExpectedAt) + " at the latest."
	case w.Question.IsVetoCountdown:
		return "To stop that, answer keep."
	case escalates, actsAtDeadline:
		return describeDeadline(w, left, e.At, false)
	case forecast.ExpectedAt.After(e.At):
		return "Without an answer, Bakewatch rolls back by itself within 1m."
	case findOutlook(w, e.At) == attention.WithEvidence:
		return "Without an answer, Bakewatch rolls back only if it finds clearer evidence."
	}
	return "Without an answer, " + describeWhatStays(w.Deployment.Version, *w.Ruling, findOutlook(w, e.At)) + "."
}

// describeNeededVotes gives the number for each answer.
func describeNeededVotes(q *authority.Question) string {
	voters := func(q authority.Question) string {
		ways := []string{rules.DescribeRequiredVotes(q.RequiredVotesByGroup())}
		for _, needs := range q.AlternativeQuorums() {
			ways = append(ways, rules.DescribeRequiredVotes(needs))
		}
		return strings.Join(ways, ", or ")
	}
	if q.IsVetoCountdown {
		return fmt.Sprintf("One objection from %s is enough.", rules.JoinOr(slices.Sorted(maps.Keys(q.MatchedAuthority.RequiredVotesByGroup))))
	}
	toRollBack, toKeep := voters(*q), voters(q.ForChoice(authority.ChoiceKeepVersion))
	text := "Either answer needs " + toRollBack + "."
	if toKeep != toRollBack {
		text = fmt.Sprintf("Rolling back needs %s. Keeping it needs %s, because the deployer is no known person.", toRollBack, toKeep)
	}
	if len(q.Votes) > 0 {
		text += " " + watcher.DescribeVotes(q.Votes)
	}
	return text
}

// listWarnings has what a person must know before answering.
func listWarnings(m *actions.Message, e messageContext) (lines []string) {
	w := e.watchAfter
	r := *w.Ruling
	lines = append(lines, describeFailingPods(w), describeRollbackDoubt(w), describeDoubtAboutTarget(r), remarkOnTarget(r), offerAlternative(w), describeSharedVote(e))
	lines = append(lines, explainOnCallFallbacks(r)...)
	lines = append(lines, w.Plan.Origin.DescribeChange(w.Deployment.Labels))
	if r.Release != nil {
		lines = append(lines, describe.Scope(r.Release)...)
	}
	if slices.ContainsFunc(m.Question.Answers, func(a actions.AnswerOption) bool { return a.Choice == string(authority.ChoiceAccept) }) {
		lines = append(lines, DescribeAcceptance(&r)+".")
	}
	return lines
}

// describeCaution names what speaks against the rollback itself, such as a calendar or a doubtful target. It leaves out doubts
// about the breach.
func describeCaution(r authority.Ruling) string {
	limit, _ := r.BindingLimit()
	if !limit.IsSafetyGuard || limit.IsForCause() {
		return ""
	}
	return explainWaiting(r)
}

// findTimeToAnswer is for an entry that asks or reminds.
func findTimeToAnswer(e messageContext) time.Duration {
	q := e.watchAfter.Question
	isReminder := e.Reminder != nil && e.Reminder.Occasion != watcher.ReminderOnEscalation
	deadline, runs := q.CurrentLevelDeadline()
	if runs && (e.KeepsQuestion || isReminder) {
		return max(0, deadline.Sub(e.At).Round(time.Second))
	}
	return q.CurrentLevelVoteTimeout()
}
