package loop_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// kindRefusingJournal refuses one kind of entry, and records which failures the loop counts.
type kindRefusingJournal struct {
	loop.Journal
	recordedMetrics
	kind                   watcher.EntryKind
	isRepaired, wasCounted atomic.Bool
}

func (j *kindRefusingJournal) AppendIfLaneUnchanged(ctx context.Context, e watcher.Entry) (watcher.Entry, error) {
	if e.Kind == j.kind && !j.isRepaired.Load() {
		return e, errors.New("the stream is full")
	}
	return j.Journal.AppendIfLaneUnchanged(ctx, e)
}

func (j *kindRefusingJournal) CountFailedAppend(kind watcher.EntryKind) {
	j.wasCounted.Store(kind == j.kind)
}

func TestRefusedEntryOfRollbackIsLoggedCountedAndReported(t *testing.T) {
	for _, kind := range []watcher.EntryKind{"spent", "decided", "intended", "done", "verified"} {
		t.Run(string(kind), func(t *testing.T) {
			var log bytes.Buffer
			journal := &kindRefusingJournal{kind: kind}
			runHarnessTest(t, &ownerHarness{
				fakeServiceAndPrometheus: &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, plan: watchertest.NewPlan(withOneUnattendedRollbackPerDay),
				modifyConfigOfEveryReplica: func(c *loop.Config) {
					journal.Journal, c.Journal, c.MetricsRecorder, c.Logger = c.Journal, journal, journal, slog.New(slog.NewTextHandler(&log, nil))
				},
			}, func(s *ownerHarness) {
				s.deployAndPass("2.3.9")
				s.deployAndAnnounce("2.4.0")
				s.advanceFakeTime(4 * time.Minute)
				for range 60 { // a gap would page again
					s.advanceFakeTime(time.Second)
					if got := s.replicas[0].JournalProblems(); len(got) != 1 || !strings.Contains(fmt.Sprint(got[0].Message.Lines), "the stream is full") {
						s.t.Fatalf("problems: %+v", got)
					}
				}
				journal.isRepaired.Store(true)
				s.advanceFakeTime(5 * time.Minute)
				if got := s.replicas[0].JournalProblems(); len(got) != 0 || len(s.rollbackIdempotencyKeys) != 1 {
					s.t.Errorf("after the repair: %+v, journal: %s", got, s.journal.summary())
				}
			})
			if lines := strings.Count(log.String(), "the stream is full"); lines < 1 || lines > 31 || !journal.wasCounted.Load() {
				t.Errorf("logged %d times in 5m, counted: %t", lines, journal.wasCounted.Load())
			}
		})
	}
}

func TestKeepVoteCountsAlthoughJournalWasDownUntilAfterDeadline(t *testing.T) {
	plan := watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout))
	runOwnerTest(t, &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, plan, func(s *ownerHarness) {
		left := s.deployBadVersionAndDeliverQuestion()
		mark := s.journal.summary()
		s.journal.setAppendError(errors.New("no space left on device"))
		s.replicas[0].RecordVote(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: "checkout"},
			authority.Vote{Proof: authority.NewClaimedLocalNameProof("ben"), Choice: authority.ChoiceKeepVersion})
		s.advanceFakeTime(left + time.Minute)
		s.journal.setAppendError(nil)
		s.advanceFakeTime(time.Minute)
		s.expectJournalSince(mark, "voted kept")
	})
}

func TestDamagedChargeIsReportedWhileItCounts(t *testing.T) {
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{}, modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.CurrentOverallBudgetLimit = func() rules.OverallBudget {
			return rules.OverallBudget{Limit: &rules.UnattendedRollbackBudget{MaxUnattendedRollbacks: 1, Period: watchertest.Minutes(1)}}
		}
	}}, func(s *ownerHarness) {
		s.journal.AppendIfLaneUnchanged(s.t.Context(), watcher.Entry{Lane: watcher.BudgetJournalLaneID, Kind: watcher.EntryBudgetCharged, At: time.Now()})
		s.restartLastReplica()
		during := s.replicas[1].JournalProblems()
		s.advanceFakeTime(2 * time.Minute)
		if after := s.replicas[1].JournalProblems(); len(during) != 1 || len(after) != 0 {
			s.t.Errorf("while it counts: %+v, afterwards: %+v", during, after)
		}
	})
}
