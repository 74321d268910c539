package loop_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func TestShowExplainsWhyThereIsNoWatch(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{}, nil, func(s *ownerHarness) {
		s.deployAndAnnounce("1")
		for ref, want := range map[watcher.WatchRef]string{
			{NumberEventIDOrService: "checkout"}:                         "production/checkout has no watch, because 1 was deployed without a plan",
			{NumberEventIDOrService: "checkout", Environment: "staging"}: "checkout was never deployed to staging, only to production",
			{NumberEventIDOrService: "nobody"}:                           `no watch, event or deployed service is called "nobody"`,
		} {
			if _, err := s.replicas[0].ShowWatch(s.t.Context(), ref); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%+v: got %v, want %q", ref, err, want)
			}
		}
	})
}

// memoryJournalWithHistoryReader implements loop.WatchHistoryReader.
type memoryJournalWithHistoryReader struct{ *memoryJournal }

func (m memoryJournalWithHistoryReader) ReadWatch(_ context.Context, lane rules.LaneID, watch, upTo uint64) ([]watcher.Entry, error) {
	m.Lock()
	defer m.Unlock()
	var of []watcher.Entry
	for _, e := range m.entries {
		if e.Lane == lane && e.Seq >= watch && e.Seq <= upTo {
			of = append(of, e)
		}
	}
	return of, nil
}

func TestShowReturnsDetailsOfEndedWatch(t *testing.T) {
	w := &fakeServiceAndPrometheus{reportsLiveVersion: true, badVersions: []string{"2"}}
	s := &ownerHarness{fakeServiceAndPrometheus: w, plan: watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout))}
	s.modifyConfigOfEveryReplica = func(c *loop.Config) { c.Journal = memoryJournalWithHistoryReader{s.journal} }
	runHarnessTest(t, s, func(s *ownerHarness) {
		s.deployAndPass("1")
		s.deployAndAnnounce("1.5")
		s.advanceFakeTime(5 * time.Minute)
		replaced := time.Now()
		s.deployAndAnnounce("2")
		s.advanceFakeTime(5 * time.Minute)
		desk, ref := s.replicas[0], watcher.WatchRef{NumberEventIDOrService: "checkout"}
		if _, err := desk.RecordVote(s.t.Context(), ref, authority.Vote{Proof: authority.NewClaimedLocalNameProof("ben"), Choice: authority.ChoiceRollBack, Reason: "ours"}); err != nil {
			t.Fatal(err)
		}
		s.advanceFakeTime(20 * time.Minute)
		s.deployAndAnnounce("3")
		if got, err := desk.ShowWatch(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: "event-1"}); err != nil || got.Outcome != watcher.OutcomePassed || len(got.Evaluations) != 1 || got.Evaluations[0].Verdict != rules.VerdictHealthy || got.Ruling != nil || got.Plan == nil {
			t.Errorf("passed watch: outcome %q, evaluations %+v, %v", got.Outcome, got.Evaluations, err)
		}
		if got, err := desk.ShowWatch(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: "event-1.5"}); err != nil || got.Outcome != watcher.OutcomeSuperseded || len(got.Evaluations) != 1 || replaced.Sub(got.Evaluations[0].EvaluatedInstant) > time.Minute {
			t.Errorf("superseded watch: outcome %q, evaluations %+v, %v", got.Outcome, got.Evaluations, err)
		}
		got, err := desk.ShowWatch(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: "event-2"})
		if err != nil || got.Outcome != watcher.OutcomeRolledBack || got.Phase != watcher.PhaseClosed || got.RollbackTarget != "1.5" {
			t.Fatalf("%+v, %v", got, err)
		}
		if got.RollbackDecision == nil || got.RollbackDecision.Votes[0].Reason != "ours" || got.RollbackResult == nil || got.VerificationText == "" {
			t.Errorf("decision %+v, result %+v, verification %q", got.RollbackDecision, got.RollbackResult, got.VerificationText)
		}
		if got.Question != nil || len(got.Evaluations) == 0 || got.Evaluations[0].Verdict != rules.VerdictBreached || got.Plan == nil {
			t.Errorf("question %+v, evaluations %+v", got.Question, got.Evaluations)
		}
	})
}

func TestUnprovenVoteIsRecordedOnlyForOpenQuestion(t *testing.T) {
	directory := authority.PeopleDirectory{PeopleByName: map[string]authority.PersonIdentifiers{"ben": {IsNameTrustedFromLocalhost: true}}}
	s := &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, plan: watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)), modifyConfigOfEveryReplica: func(c *loop.Config) {
		c.CurrentPeopleDirectory = func() authority.PeopleDirectory { return directory }
	}}
	runHarnessTest(t, s, func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(2 * time.Minute)
		owner, ctx := s.replicas[0], s.t.Context()
		question := s.journal.lastEntry().Seq
		forged := errors.New("its signature does not hold")
		unproved := func(ref string, answer watcher.UnprovenVote) error {
			answer.IdentityProofError = forged
			return owner.RecordUnprovenVote(ctx, watcher.WatchRef{NumberEventIDOrService: ref}, answer)
		}
		for _, c := range []struct {
			what   string
			answer func() error
			fails  error
			text   string // part of the entry; empty: no entry
		}{
			{"unknown watch", func() error { return unproved("nothing", watcher.UnprovenVote{}) }, watcher.ErrNotFound, ""},
			{"ended watch", func() error { return unproved("event-2.3.9", watcher.UnprovenVote{}) }, watcher.ErrRefused, ""},
			{"earlier question", func() error { return unproved("checkout", watcher.UnprovenVote{QuestionSeq: question - 1}) }, watcher.ErrRefused, ""},
			{"open question", func() error {
				return unproved("checkout", watcher.UnprovenVote{QuestionSeq: question, Choice: "no such", ClaimedProof: "the key U1"})
			}, nil, "by the key U1: its signature does not hold"},
			{"no question named", func() error { return unproved("checkout", watcher.UnprovenVote{Choice: authority.ChoiceKeepVersion}) }, nil, "its signature does not hold"},
			{"unproved name", func() error {
				_, err := owner.RecordVote(ctx, watcher.WatchRef{NumberEventIDOrService: "checkout"}, authority.Vote{Choice: authority.ChoiceKeepVersion, Reason: "zoe says so", Proof: authority.NewClaimedLocalNameProof("zoe")})
				return err
			}, authority.ErrIdentityNotProven, "only a name was given"},
		} {
			before := s.journal.entryCount()
			if err := c.answer(); !errors.Is(err, c.fails) {
				t.Errorf("%s: %v, want %v", c.what, err, c.fails)
			}
			e := s.journal.lastEntry()
			switch written := s.journal.entryCount() - before; {
			case c.text == "" && written == 0:
			case written != 1 || e.NoteTopic != watcher.NoteTopicVoteRefused || !strings.Contains(e.Text, c.text) || e.Vote.QuestionSeq != question:
				t.Errorf("%s: %d entries, %s %q", c.what, written, e.NoteTopic, e.Text)
			case *e.Vote != authority.Vote{QuestionSeq: question, Choice: e.Vote.Choice, At: e.Vote.At} || e.Vote.Choice == "no such":
				t.Errorf("%s: vote %+v", c.what, *e.Vote)
			}
		}
		if view, err := owner.ShowWatch(ctx, watcher.WatchRef{NumberEventIDOrService: "checkout"}); err != nil || view.Question == nil || len(view.Question.Votes) != 0 {
			t.Errorf("%+v, %v", view.Question, err)
		}
	})
}

func TestVoteIsRefusedUntilEscalationIsRecorded(t *testing.T) {
	s := &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, plan: watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), func(p *rules.Plan) {
		p.PeopleByGroup["managers"] = []string{"zoe", "max"}
		p.Authorities[0].Escalations = []rules.EscalationStep{{AddedGroup: "managers", VoteTimeout: watchertest.Minutes(15)}}
	})}
	runHarnessTest(t, s, func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(2*time.Minute + 10*time.Millisecond) // the voting time ends between two ticks
		s.confirmQuestionDelivery()
		mark := s.journal.summary()
		s.advanceFakeTime(10 * time.Minute)
		s.castVoteAndCheckError("zoe", authority.ChoiceRollBack, watcher.ErrRefused)
		s.expectJournalSince(mark, "reminded reminded refused reminded")
		s.castVoteAndCheckError("zoe", authority.ChoiceRollBack, nil)
	})
}

func TestPromotionAdviceIgnoresFeatureFlagWatches(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{}, watchertest.NewPlan(withCanaryStage), func(s *ownerHarness) {
		about := watcher.PromotionAdviceRequest{Service: "checkout"}
		flag := func(d *rules.Deployment) { d.Strategy, d.FeatureFlag = rules.StrategyFeatureToggle, "fast" }
		s.deployAndAnnounce("on", flag)
		s.advanceFakeTime(time.Minute)
		if advice, err := watcher.AdvisePromotion(s.t.Context(), s.replicas[0], about); !errors.Is(err, watcher.ErrNotFound) {
			t.Errorf("%+v, %v", advice, err)
		}
		s.deployAndAnnounce("2.4.0", func(d *rules.Deployment) { d.Step, d.StageName = rules.DeploymentStageReached, "5%" })
		s.advanceFakeTime(11 * time.Minute)
		if advice, err := watcher.AdvisePromotion(s.t.Context(), s.replicas[0], about); err != nil || advice.Version != "2.4.0" || advice.Verdict != watcher.PromotionVerdictPromote {
			t.Errorf("%+v, %v", advice, err)
		}
	})
}

func TestVoteIsRefusedAfterOtherReplicaClosedQuestion(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)), func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		s.deployAndAnnounce("2.4.0")
		s.advanceFakeTime(2 * time.Minute)
		other := s.startReplica("b")
		_, err := other.CancelWatch(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: "checkout"}, authority.NewClaimedLocalNameProof("eve"), "mine")
		if err != nil {
			t.Fatal(err)
		}
		s.castVoteAndCheckError("ben", authority.ChoiceRollBack, watcher.ErrRefused)
		if _, err := s.replicas[0].CancelWatch(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: "checkout"}, authority.NewClaimedLocalNameProof("zoe"), "again"); !errors.Is(err, watcher.ErrRefused) {
			t.Errorf("second cancellation: %v", err)
		}
	})
}

func TestWatchIsFoundByNumberThenEventThenService(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{}, watchertest.NewPlan(), func(s *ownerHarness) {
		id := func(id string) func(*rules.Deployment) { return func(d *rules.Deployment) { d.EventID = id } }
		service := func(name string) func(*rules.Deployment) { return func(d *rules.Deployment) { d.Service = name } }
		staging := func(d *rules.Deployment) { d.Environment = "staging" }
		s.deployAndAnnounce("1", id("first"))                        // watch 1
		s.deployAndAnnounce("2", id("1"))                            // watch 2; its event ID is the number of another watch
		s.deployAndAnnounce("3", id("checkout"), service("payment")) // watch 3; its event ID is the name of a service
		s.deployAndAnnounce("4", id("both"), service("shop"))
		s.deployAndAnnounce("4", id("both"), service("shop"), staging)
		for name, want := range map[string]struct {
			ref   watcher.WatchRef
			watch uint64
			err   error
		}{
			"number":                      {watcher.WatchRef{NumberEventIDOrService: "2"}, 2, nil},
			"number before event ID":      {watcher.WatchRef{NumberEventIDOrService: "1"}, 1, nil},
			"event ID":                    {watcher.WatchRef{NumberEventIDOrService: "first"}, 1, nil},
			"event ID before service":     {watcher.WatchRef{NumberEventIDOrService: "checkout"}, 3, nil},
			"service":                     {watcher.WatchRef{NumberEventIDOrService: "payment"}, 3, nil},
			"service in two environments": {watcher.WatchRef{NumberEventIDOrService: "shop"}, 0, watcher.ErrRefused},
			"service and environment":     {watcher.WatchRef{NumberEventIDOrService: "shop", Environment: "staging"}, 5, nil},
			"event ID and environment":    {watcher.WatchRef{NumberEventIDOrService: "both", Environment: "production"}, 4, nil},
			"nothing":                     {watcher.WatchRef{}, 0, watcher.ErrNotFound},
			"unknown name":                {watcher.WatchRef{NumberEventIDOrService: "nobody"}, 0, watcher.ErrNotFound},
		} {
			view, err := s.replicas[0].ShowWatch(s.t.Context(), want.ref)
			if !errors.Is(err, want.err) || view.WatchSeq != want.watch {
				t.Errorf("%s: watch %d, %v; want %d, %v", name, view.WatchSeq, err, want.watch, want.err)
			}
		}
	})
}
