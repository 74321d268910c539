package watcher_test

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// withAutoRollbackElseVoting lets Bakewatch roll back by itself, and asks while the evidence is weak.
func withAutoRollbackElseVoting(p *rules.Plan) {
	watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)(p)
	p.Authorities = append([]rules.AuthorityClause{{Power: rules.PowerAuto}}, p.Authorities...)
}

// submitWeakBreach submits a breach whose evidence allows an automatic rollback at the given time; zero: unknown.
func (l *laneHarness) submitWeakBreach(certainAt time.Time) string {
	l.t.Helper()
	return strings.TrimSuffix(l.submitInput(watcher.LaneInput{EvaluationRound: &watcher.EvaluationRound{WatchSeq: l.OpenWatch.Seq, Evaluations: []rules.Evaluation{{
		RuleName: "errors", Verdict: rules.VerdictBreached, MaxPower: rules.PowerAsk, AutoRollbackExpectedAt: certainAt, Reason: typicalReasonsByVerdict[rules.VerdictBreached],
	}}}}), " verdicts")
}

// deployAndBreachWeakly opens a question that turns into an automatic rollback in three minutes.
func (l *laneHarness) deployAndBreachWeakly() (certainAt time.Time) {
	l.t.Helper()
	l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
	l.advanceClock(time.Minute)
	certainAt = l.now.Add(3 * time.Minute)
	if got := l.submitWeakBreach(certainAt); got != "ruled" {
		l.t.Fatalf("%q", got)
	}
	return certainAt
}

func TestQuestionSaysWhenBakewatchRollsBackByItself(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(withAutoRollbackElseVoting))
	certainAt := l.deployAndBreachWeakly()
	if view := l.OpenWatch.ToView(l.ID); !view.AutoRollbackExpectedAt.Equal(certainAt) {
		t.Errorf("the view says %s, want %s", view.AutoRollbackExpectedAt, certainAt)
	}
	m, _ := messages.BuildMessageAboutLastEntry(entriesOfLastWatch(l.entries))
	if want := "If this goes on, Bakewatch rolls back by itself at 03:36 UTC at the latest."; !strings.Contains(m.PlainText(), want) || strings.Contains(m.PlainText(), "stays live") {
		t.Errorf("%q is missing or contradicted in:\n%s", want, m.PlainText())
	}
	page := messages.AdaptToAudience(m, actions.AudiencePage, l.entries[len(l.entries)-1])
	if !strings.Contains(strings.Join(page.Lines, "\n"), "03:36 UTC") {
		t.Errorf("the page doesn't say it: %q", page.Lines)
	}
	l.now = certainAt
	assertEntryLabelsOfSteps(t, "certain", l.submitVerdicts(rules.VerdictBreached), "decided intended")
	if view := l.OpenWatch.ToView(l.ID); !view.AutoRollbackExpectedAt.IsZero() {
		t.Errorf("during the rollback, the view still says %s", view.AutoRollbackExpectedAt)
	}
}

func TestPeopleDecideBeforeTheExpectedRollback(t *testing.T) {
	for choice, want := range map[authority.VoteChoice]string{authority.ChoiceRollBack: "voted decided intended", authority.ChoiceKeepVersion: "voted kept"} {
		l := newLaneHarness(t, watchertest.NewPlan(withAutoRollbackElseVoting))
		l.deployAndBreachWeakly()
		assertEntryLabelsOfSteps(t, string(choice), l.castVote("ben", choice), want)
		if view := l.OpenWatch.ToView(l.ID); !view.AutoRollbackExpectedAt.IsZero() {
			t.Errorf("after %s, a rollback is still expected at %s", choice, view.AutoRollbackExpectedAt)
		}
		if choice == authority.ChoiceKeepVersion {
			assertEntryLabelsOfSteps(t, "certain, but kept", l.advanceClock(3*time.Minute).submitVerdicts(rules.VerdictBreached), "")
			if text := l.lastNoteOfTopic(watcher.NoteTopicVersionKeptByVotes).Text; !strings.HasSuffix(text, "If a rule is still breached then, Bakewatch may roll back by itself.") {
				t.Errorf("%q", text)
			}
		}
	}
}

func TestNewForecastEditsOldMessagesWithoutNewOnes(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(withAutoRollbackElseVoting))
	certainAt := l.deployAndBreachWeakly()
	question, watch := l.OpenWatch.Question.QuestionSeq, l.OpenWatch.Seq
	l.recordDelivery("chat", question, "1")
	assertEntryLabelsOfSteps(
		t, "the same time", l.advanceClock(15*time.Second).submitWeakBreach(certainAt), "",
		"a little later", l.advanceClock(15*time.Second).submitWeakBreach(certainAt.Add(30*time.Second)), "",
		"later", l.advanceClock(15*time.Second).submitWeakBreach(certainAt.Add(2*time.Minute)), "rescheduled",
	)
	if l.OpenWatch.Question == nil || l.OpenWatch.Question.QuestionSeq != question {
		t.Error("the question was asked again")
	}
	rescheduled := l.entries[len(l.entries)-1]
	if _, audiences := messages.BuildMessageAboutLastEntry(entriesOfLastWatch(l.entries)); audiences != nil || !rescheduled.OutdatesEarlierNotifications() {
		t.Errorf("a new message goes to %v; old ones are outdated: %v", audiences, rescheduled.OutdatesEarlierNotifications())
	}
	edited := messages.BuildMessageThreadOfChannel(watch, l.entries, "chat").DeliveredMessages[0]
	if text := edited.Message.PlainText(); !edited.HasNewText || !strings.Contains(text, "at 03:38 UTC") || strings.Contains(text, "03:36") {
		t.Errorf("edited: %v\n%s", edited.HasNewText, text)
	}

	assertEntryLabelsOfSteps(t, "no longer expected", l.advanceClock(15*time.Second).submitWeakBreach(time.Time{}), "rescheduled")
	m, audiences := messages.BuildMessageAboutLastEntry(entriesOfLastWatch(l.entries))
	if len(audiences) != 1 || !strings.Contains(m.Title, "Bakewatch won't roll back by itself as announced") {
		t.Errorf("a rollback is still possible, so only chat is told. To %v: %s", audiences, m.PlainText())
	}
}

func TestRollbackThatIsOverduePages(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(withAutoRollbackElseVoting))
	l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
	l.submitWeakBreach(l.now.Add(2 * time.Minute))
	l.advanceClock(time.Minute).submitWeakBreach(time.Time{})
	assertEntryLabelsOfSteps(t, "overdue", l.advanceClock(3*time.Minute).submitWeakBreach(time.Time{}), "rescheduled")
	m, audiences := messages.BuildMessageAboutLastEntry(entriesOfLastWatch(l.entries))
	if len(audiences) != 2 {
		t.Errorf("people rely on a rollback that doesn't come. To %v: %s", audiences, m.PlainText())
	}
}

func TestUnansweredQuestionSaysThatARollbackMayFollow(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(withAutoRollbackElseVoting))
	l.deployAndBreachWeakly()
	l.submitWeakBreach(l.now.Add(20 * time.Minute))
	l.confirmQuestionDelivery()
	l.advanceClock(10 * time.Minute).submitInput(watcher.LaneInput{})
	want := "No answer in time. If this goes on, Bakewatch rolls back by itself at 03:53 UTC at the latest."
	if got := l.lastNoteOfTopic(watcher.NoteTopicQuestionUnanswered).Text; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestTroubleThatDiesAwayRevokesItsForecastOnce(t *testing.T) {
	t.Parallel()
	l := newLaneHarness(t, watchertest.NewPlan(withAutoRollbackElseVoting))
	certainAt := l.deployAndBreachWeakly()
	ended := rules.Evaluation{RuleName: "errors", Verdict: rules.VerdictBreached, MaxPower: rules.PowerAsk, Reasoning: &rules.Reasoning{Guards: []string{"ended"}}}
	for range 3 {
		round := &watcher.EvaluationRound{WatchSeq: l.OpenWatch.Seq, Evaluations: []rules.Evaluation{ended}}
		l.advanceClock(15 * time.Second).submitInput(watcher.LaneInput{EvaluationRound: round})
		l.advanceClock(15 * time.Second).submitWeakBreach(certainAt)
	}
	told := 0
	for _, e := range l.entries {
		told += strings.Count(e.Text, "won't roll back")
	}
	if told != 1 {
		t.Errorf("people were told %d times, want once", told)
	}
}

func TestPageWaitsForARollbackThatIsDueButNoLonger(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(withAutoRollbackElseVoting))
	l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
	l.submitWeakBreach(l.now.Add(45 * time.Second))
	if _, audiences := messages.BuildMessageAboutLastEntry(entriesOfLastWatch(l.entries)); len(audiences) != 1 {
		t.Errorf("the question goes to %v", audiences)
	}
	l.advanceClock(75 * time.Second).submitInput(watcher.LaneInput{})
	if m, audiences := messages.BuildMessageAboutLastEntry(entriesOfLastWatch(l.entries)); len(audiences) != 2 || m.Question == nil {
		t.Errorf("without a rollback, %v get: %s", audiences, m.PlainText())
	}
}

func TestChangedSuspicionKeepsTheQuestionOfThePage(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(withAutoRollbackElseVoting))
	l.deployAndBreachWeakly()
	l.confirmQuestionDelivery()
	before := *l.OpenWatch.Question
	unclear := rules.Evaluation{RuleName: "errors", Verdict: rules.VerdictBreached, MaxPower: rules.PowerAsk}
	unclear.Attribution = rules.BreachAttribution{Cause: rules.CauseUnknown, SharedOutage: &rules.SharedOutage{Since: l.now, Services: []string{"checkout", "mail"}}}
	round := &watcher.EvaluationRound{WatchSeq: l.OpenWatch.Seq, Evaluations: []rules.Evaluation{unclear}}
	wrote := l.advanceClock(time.Minute).submitInput(watcher.LaneInput{EvaluationRound: round})
	q := l.OpenWatch.Question
	if !strings.Contains(wrote, "ruled") || q.QuestionSeq != before.QuestionSeq || !q.CurrentLevelDeliveredAt.Equal(before.CurrentLevelDeliveredAt) {
		t.Errorf("after %q, the question is %+v", wrote, q)
	}
}
