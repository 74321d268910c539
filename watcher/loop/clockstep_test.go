package loop_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/audit"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func runWithLastingClockSteps(t *testing.T, plan *rules.Plan, play func(s *ownerHarness, stepClock func())) {
	for _, by := range []time.Duration{time.Hour, -time.Hour} {
		t.Run(by.String(), func(t *testing.T) {
			var offset atomic.Int64
			runHarnessTest(t, &ownerHarness{
				fakeServiceAndPrometheus: &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, plan: plan,
				modifyConfigOfEveryReplica: func(c *loop.Config) {
					c.Now = func() time.Time { return time.Now().UTC().Add(time.Duration(offset.Load())) }
				},
			}, func(s *ownerHarness) {
				play(s, func() { s.replicas[0].StepClock(s.t.Context(), by, func() { offset.Store(int64(by)) }) })
			})
		})
	}
}

func TestBakeKeepsItsLengthAfterClockStepAndRestart(t *testing.T) {
	runWithLastingClockSteps(t, watchertest.NewPlan(), func(s *ownerHarness, stepClock func()) {
		s.deployAndAnnounce("2.3.9")
		s.advanceFakeTime(10 * time.Minute)
		stepClock()
		s.replicas[0].stopAndWait()
		s.startReplica("b")
		s.advanceFakeTime(19 * time.Minute)
		s.expectJournalSince("", "opened clock-set")
		s.advanceFakeTime(2 * time.Minute)
		s.expectJournalSince("", "opened clock-set passed")
	})
}

func TestQuestionKeepsItsTimeAfterClockStep(t *testing.T) {
	plan := watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout))
	runWithLastingClockSteps(t, plan, func(s *ownerHarness, stepClock func()) {
		left := s.deployBadVersionAndDeliverQuestion()
		stepClock()
		s.advanceFakeTime(left - time.Second)
		isEarly := s.watchViewOfCheckout().RollbackDecision != nil
		s.advanceFakeTime(2 * time.Second)
		if isEarly || s.watchViewOfCheckout().RollbackDecision == nil {
			s.t.Errorf("not decided at the deadline: %s", s.journal.summary())
		}
		if findings := audit.CheckEntries(s.journal.entries).Findings; len(findings) > 0 {
			s.t.Error(findings)
		}
	})
}

func (s *ownerHarness) deployBadVersionAndDeliverQuestion() (timeLeft time.Duration) {
	s.deployAndPass("2.3.9")
	s.deployAndAnnounce("2.4.0")
	s.advanceFakeTime(2 * time.Minute)
	s.replicas[0].RecordDeliveryResult(s.t.Context(), watchertest.CheckoutLaneID, watcher.NotificationDelivery{
		Channel: "pager", NotifiedEntrySeq: s.watchViewOfCheckout().Question.QuestionSeq, Receipt: "ok",
	})
	return time.Until(s.watchViewOfCheckout().Question.CurrentLevelDeadline)
}

func TestUndoIsNoticedAfterClockStepInIdleLane(t *testing.T) {
	runWithLastingClockSteps(t, watchertest.NewPlan(), func(s *ownerHarness, stepClock func()) {
		s.deployAndPass("2.3.9")
		s.deployAndAnnounce("2.4.0")
		s.keepLiveFor("2.4.0", 5*time.Minute)
		stepClock()
		s.keepLiveFor("2.4.0", 15*time.Second)
		if e := s.journal.lastEntry(); e.NoteTopic != watcher.NoteTopicRollbackUndone || !strings.Contains(e.Text, "at most 4m") {
			s.t.Errorf("%q, journal: %s", e.Text, s.journal.summary())
		}
	})
}
