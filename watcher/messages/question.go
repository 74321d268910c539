package messages

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/internal/release/describe"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/attention"
)

func renderQuestion(m *actions.Message, e messageContext) []actions.Audience {
	fillQuestionMessage(m, e)
	if e.JoinedQuestion == nil {
		return pageAndChatAudiences
	}
	m.Lines = append(m.Lines, describeSharedVote(e))
	if e.PagesOwner || len(e.watchAfter.Plan.NotificationChannels.ChatChannels) == 0 {
		return pageAndChatAudiences
	}
	return chatAudienceOnly // one page per release or outage is enough
}

// describeSharedVote returns "" if an answer is only about this version.
func describeSharedVote(e messageContext) string {
	isOfOutage := e.watchAfter.Ruling.BreachAttribution().SharedOutage != nil
	switch joined := e.JoinedQuestion; {
	case joined != nil && isOfOutage:
		return fmt.Sprintf("A vote on approval request %d about the same outage counts here too.", joined.QuestionSeq)
	case joined != nil:
		return fmt.Sprintf("A vote on approval request %d of the same release counts here too.", joined.QuestionSeq)
	case isOfOutage:
		return answerCountsForAll
	}
	return ""
}

const answerCountsForAll = "The answer counts for all deployments that this outage affects."

// renderReminderOrEscalation reminds the voters of a question, or asks further ones.
func renderReminderOrEscalation(m *actions.Message, e messageContext) []actions.Audience {
	if e.watchAfter.Question == nil {
		return nil
	}
	fillQuestionMessage(m, e)
	return pageAndChatAudiences
}

// isUnseen is true for a reminder of a breach that its rule doesn't see now.
func isUnseen(e messageContext) bool { return e.Reminder != nil && e.Text != "" }

func formatQuestionTitle(m *actions.Message, e messageContext) string {
	w, left := e.watchAfter, rules.Duration(findTimeToAnswer(e))
	symptom := describeSymptom(w, w.JournaledEvaluationsToShow())
	if isUnseen(e) {
		symptom = "Earlier: " + phrase.WithoutEarlier(symptom)
	} else {
		symptom = leadWithOutage(w, symptom)
	}
	switch fallback, target := w.Ruling.FallbackExecutorName, w.Ruling.RollbackTarget.Version+describe.Company(w.Ruling.Release); {
	case isUnseen(e) && w.Question.IsVetoCountdown:
		return formatTitleWithDeployment(m, ": %s. The rollback to %s waits until Bakewatch sees that again", symptom, target)
	case fallback != "" && w.Question.IsVetoCountdown:
		return formatTitleWithDeployment(m, ": %s. Running %s in %s unless someone objects", symptom, fallback, left)
	case fallback != "":
		return formatTitleWithDeployment(m, ": %s. Run %s?", symptom, fallback)
	case w.Question.IsVetoCountdown:
		return formatTitleWithDeployment(m, ": %s. Rolling back to %s in %s unless someone objects", symptom, target, left)
	case !w.Ruling.ExpectedAutoRollback.ExpectedAt.IsZero():
		return formatTitleWithDeployment(m, ": %s. Roll back to %s now?", symptom, target)
	default:
		return formatTitleWithDeployment(m, ": %s. Roll back to %s?", symptom, target)
	}
}

// fillQuestionMessage writes what is wrong, what is asked, what happens without an answer, and the details.
func fillQuestionMessage(m *actions.Message, e messageContext) {
	w := e.watchAfter
	addSituation(m, w, w.JournaledEvaluationsToShow(), explainWaiting(*w.Ruling))
	m.Level, m.Title = actions.LevelUrgent, formatQuestionTitle(m, e)
	addCourseOfQuestion(m, e, findTimeToAnswer(e))
	addPageLines(m, remarkOnTarget(*w.Ruling), offerAlternative(w))
	addChatLines(m, describeRollbackDuration(w, e.ledgerBefore))
	if votes := joinSentences(describeVoteCount(w.Question), explainBarredVoters(w.Question, w.Deployment.DeployedBy)); w.Question.IsVetoCountdown {
		addPageLines(m, votes)
	} else {
		addChatLines(m, votes)
	}
	addPageLines(m, explainLooking(w))
	m.Question = newMessageQuestion(w, e.At, isUnseen(e))
	if outage := w.Ruling.BreachAttribution().SharedOutage; outage != nil {
		putSharedOutageFirst(m, *outage, w.LinkedQuestion == nil || e.PagesOwner)
	}
}

// explainLooking is for the one answer whose name doesn't say what it does.
func explainLooking(w *watcher.Watch) string {
	text := fmt.Sprintf(`"looking" gives you %s more to answer`, rules.Duration(authority.ExtraVotingTime))
	switch {
	case w.Question.MoreTimeVote != nil:
		return ""
	case w.Ruling.ExpectedAutoRollback.IsPossible:
		return text + ", but doesn't delay an automatic rollback."
	}
	return text + "."
}

// addCourseOfQuestion says what happens without an answer, and why people are asked.
func addCourseOfQuestion(m *actions.Message, e messageContext, left time.Duration) {
	w := e.watchAfter
	course := explainWhatHappensWithoutAnswer(w, left, e.At)
	if isUnseen(e) {
		course = e.Text + " " + explainSilenceWhileUnseen(w, left, e.At)
	}
	addWholeLine(m, course)
	addWholeLine(m, explainWaiting(*w.Ruling))
	addPageLines(m, mentionControl(w), describeDoubtAboutTarget(*w.Ruling))
	addPageLines(m, explainOnCallFallbacks(*w.Ruling)...)
}

// putSharedOutageFirst makes the outage the headline. It promises nothing for the other services.
func putSharedOutageFirst(m *actions.Message, outage rules.SharedOutage, isFirstQuestion bool) {
	whatIsAsked := m.Title
	if isFirstQuestion {
		whatIsAsked += " " + answerCountsForAll
	}
	m.Title = m.Environment + ": " + strings.TrimSuffix(outage.String(), ".")
	for _, lines := range [][]string{m.Lines, m.PageLines, m.EssentialLines} {
		for i, line := range lines {
			lines[i] = phrase.Replace(line, outage.String(), "Other services are affected too.") // the title names them
		}
	}
	details := m.Lines
	m.Lines = nil
	addWholeLine(m, whatIsAsked)
	addPageLines(m, "First check what these services share, such as a database or a release. Each has its own plan, and this page says what happens to "+m.Service+".")
	addChatLines(m, "If only "+m.Service+" stays bad when the others have recovered, it is judged as usual.")
	m.Lines = append(m.Lines, details...)
}

// explainWhatHappensWithoutAnswer says what happens at the deadline, and whether Bakewatch rolls back by itself. If that
// comes first, or if the version would only stay live until then, the deadline doesn't matter.
func explainWhatHappensWithoutAnswer(w *watcher.Watch, left time.Duration, now time.Time) string {
	forecast, atDeadline := w.Ruling.ExpectedAutoRollback, ""
	_, escalates := w.Question.NextEscalationStep()
	staysLive := !escalates && w.Ruling.AnnouncedTimeoutAction() == rules.KeepOnVoteTimeout
	if forecast.ExpectedAt.IsZero() || forecast.ExpectedAt.After(now.Add(left)) && !staysLive {
		atDeadline = explainVoteTimeout(w, left, now, false)
	}
	if w.Question.IsVetoCountdown {
		atDeadline = "" // the title says it
	}
	return strings.TrimSpace(atDeadline + " " + attention.DescribeForecast(forecast, now))
}

const forecastWhileUnseen = "If it sees the breach again, Bakewatch may roll back by itself."

func explainSilenceWhileUnseen(w *watcher.Watch, left time.Duration, now time.Time) string {
	text := explainVoteTimeout(w, left, now, true)
	if w.Ruling.ExpectedAutoRollback.IsPossible {
		text += " " + forecastWhileUnseen
	}
	return text
}

// describeSilenceCondition says what a rollback needs besides silence, or returns "".
func describeSilenceCondition(r authority.Ruling, now time.Time, isUnseen bool) string {
	switch {
	case isUnseen:
		return "only if it sees the breach again"
	case r.SilenceNeedsEvidence && attention.IsAhead(findEndOfWait(r), now):
		return "if this goes on until " + authority.FormatTimeInUTC(findEndOfWait(r))
	case r.SilenceNeedsEvidence:
		return "if the evidence is strong enough by then"
	}
	return ""
}

// findEndOfWait returns until when a guard holds the rollback back, or zero.
func findEndOfWait(r authority.Ruling) time.Time {
	for _, e := range r.Evaluations {
		if e.RuleName == r.DecidingRuleName && e.Reasoning != nil && len(e.Reasoning.Guards) > 0 {
			return e.AutoRollbackExpectedAt
		}
	}
	return time.Time{}
}

// explainVoteTimeout says who may vote since the last escalation, and what happens if no one answers.
func explainVoteTimeout(w *watcher.Watch, left time.Duration, now time.Time, isUnseen bool) string {
	text := describeDeadline(w, left, now, isUnseen)
	if level := w.Question.EscalationLevel; level > 0 {
		return fmt.Sprintf("Too few answers so far, so %s may vote too. %s", w.Question.MatchedAuthority.Escalations[level-1].AddedGroup, text)
	}
	return text
}

func describeDeadline(w *watcher.Watch, left time.Duration, now time.Time, isUnseen bool) string {
	text := fmt.Sprintf("Without an answer within %s, ", rules.Duration(left))
	if next, more := w.Question.NextEscalationStep(); more {
		return text + "Bakewatch also asks " + next.AddedGroup + "."
	}
	if (w.Question.IsVetoCountdown || w.Ruling.AnnouncedTimeoutAction() == rules.RollBackOnVoteTimeout) && !w.Question.HasVoteForChoice(authority.ChoiceKeepVersion) {
		return text + "Bakewatch rolls back" + prefixNonEmpty(" ", describeSilenceCondition(*w.Ruling, now, isUnseen)) + "."
	}
	return text + describeWhatStays(w.Deployment.Version, *w.Ruling, findOutlook(w, now)) + "."
}

// explainOnCallFallbacks says why people are asked who aren't on call.
func explainOnCallFallbacks(ruling authority.Ruling) (lines []string) {
	for _, group := range slices.Sorted(maps.Keys(ruling.OnCallFallbackReasons)) {
		lines = append(lines, fmt.Sprintf("Asking the fallback for %s. %s", group, ruling.OnCallFallbackReasons[group]))
	}
	return lines
}

func explainBarredVoters(q *authority.Question, deployedBy string) string {
	needsMore := !q.IsVetoCountdown && !maps.Equal(q.ForChoice(authority.ChoiceKeepVersion).RequiredVotesByGroup(), q.MatchedAuthority.RequiredVotesByGroup)
	more := "so one more vote is needed."
	if q.IsExtraVoteOnlyToKeep {
		more = "so one more vote is needed to keep it."
	}
	barred := rules.JoinAnd(q.BarredVoters) + " can't vote to keep their own release."
	isByBot := len(q.BarredVoters) == 0 && deployedBy != ""
	switch {
	case isByBot && needsMore:
		return "The deployer is no known person, " + more
	case isByBot:
		return ""
	case len(q.BarredVoters) == 0 && needsMore:
		return "It isn't known who deployed it, " + more
	case len(q.BarredVoters) == 0:
		return "It isn't known who deployed it."
	case needsMore:
		return barred + " A name matches no known person, " + more
	}
	return barred
}

// describeRollbackDuration returns text such as "A rollback takes about 1m (last time: 40s)."
func describeRollbackDuration(w *watcher.Watch, ledger watcher.Ledger) string {
	rollback, _ := w.Plan.RollbackForStrategy(w.Deployment.Strategy)
	last := rules.Duration(0)
	for _, past := range ledger.PastWatches {
		if past.RollbackDuration > 0 {
			last = rules.Duration(time.Duration(past.RollbackDuration).Round(time.Second))
		}
	}
	switch {
	case rollback.ExpectedDuration > 0 && last > 0:
		return fmt.Sprintf("A rollback takes about %s (last time: %s).", rollback.ExpectedDuration, last)
	case rollback.ExpectedDuration > 0:
		return fmt.Sprintf("A rollback takes about %s.", rollback.ExpectedDuration)
	case last > 0:
		return fmt.Sprintf("The last rollback took %s.", last)
	}
	return ""
}

func describeVoteCount(q *authority.Question) string {
	if q.IsVetoCountdown {
		return "One objection stops it."
	}
	needed := 0
	for _, n := range q.RequiredVotesByGroup() {
		needed += n
	}
	toRollBack := 0
	for _, v := range q.Votes {
		if v.Choice == authority.ChoiceRollBack && q.IsPersonAsked(v.Person) {
			toRollBack++
		}
	}
	return fmt.Sprintf("%d of %d votes to roll back so far.", toRollBack, needed)
}

func newMessageQuestion(w *watcher.Watch, now time.Time, isUnseen bool) *actions.MessageQuestion {
	q := w.Question
	deadline, _ := q.CurrentLevelDeadline()
	question := &actions.MessageQuestion{
		WatchID: w.ID(), QuestionSeq: q.QuestionSeq, IsVetoCountdown: q.IsVetoCountdown, Needs: q.RequiredVotesByGroup(), Within: rules.Duration(q.CurrentLevelVoteTimeout()), Deadline: deadline,
		AlternativeVotes: q.AlternativeQuorums(), Silence: string(w.Ruling.AnnouncedTimeoutAction()), SnoozeDuration: rules.Duration(watcher.SnoozeDurationAfterKeep(q)),
	}
	choices := []authority.VoteChoice{authority.ChoiceRollBack, authority.ChoiceKeepVersion}
	if q.IsVetoCountdown {
		question.Silence, choices = string(rules.RollBackOnVoteTimeout), []authority.VoteChoice{authority.ChoiceKeepVersion}
	}
	if q.MoreTimeVote == nil {
		choices = append(choices, authority.ChoiceMoreVotingTime)
	}
	question.AutoRollbackExpectedAt, question.CanRollBackWithoutAnswer = w.Ruling.ExpectedAutoRollback.ExpectedAt, findOutlook(w, now) == attention.WithEvidence
	if isUnseen || question.AutoRollbackExpectedAt.Before(now) {
		question.AutoRollbackExpectedAt = time.Time{}
	}
	if question.Silence == string(rules.RollBackOnVoteTimeout) {
		question.RollbackCondition = describeSilenceCondition(*w.Ruling, now, isUnseen)
	}
	if w.LinkedQuestion != nil {
		question.WatchID, question.QuestionSeq = fmt.Sprint(w.LinkedQuestion.WatchSeq), w.LinkedQuestion.QuestionSeq
	}
	for _, choice := range choices {
		// The command names the question, so that an old one can't answer a newer question.
		question.Answers = append(question.Answers, actions.AnswerOption{
			Choice: string(choice), Command: fmt.Sprintf("bakewatch answer %s %s --question %d", question.WatchID, choice, question.QuestionSeq),
		})
	}
	return question
}

// PagingChannelsOfAskedGroups returns the channels that page the groups asked by the open question, in addition to
// those of the plan's [notify].
func PagingChannelsOfAskedGroups(entries []watcher.Entry) []string {
	if len(entries) == 0 {
		return nil
	}
	w := watcher.RebuildLane(entries[len(entries)-1].Lane, entries).OpenWatch
	if w == nil || w.Question == nil {
		return nil
	}
	var channels []string
	for group := range w.Question.MatchedAuthority.RequiredVotesByGroup {
		channels = append(channels, w.Plan.PagingChannelsByGroup[group]...)
	}
	for _, votes := range w.Question.AlternativeQuorums() {
		for group := range votes {
			channels = append(channels, w.Plan.PagingChannelsByGroup[group]...)
		}
	}
	if whole := w.Ruling.Release; whole != nil {
		for _, ofGroup := range whole.PagesByGroup {
			channels = append(channels, ofGroup...)
		}
	}
	slices.Sort(channels)
	return slices.Compact(channels)
}

func renderVote(m *actions.Message, e messageContext) []actions.Audience {
	m.Title = formatTitleWithDeployment(m, ": %s %s", e.Vote.Person, watcher.DescribeVoteChoice(e.Vote.Choice))
	if e.Vote.Reason != "" {
		m.Lines = []string{e.Vote.Reason}
	}
	if q := e.watchAfter.Question; q != nil && !q.IsPersonAsked(e.Vote.Person) {
		m.Lines = append(m.Lines, e.Vote.Person+" deployed or wrote it, but is in no group that is asked. "+describeVoteCount(q))
	}
	return chatAudienceOnly
}
