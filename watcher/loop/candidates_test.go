package loop_test

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func newPlanWithApproval() *rules.Plan {
	return watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), func(p *rules.Plan) {
		p.Ready = &rules.ReadySpec{Phases: []rules.ReleasePhase{{Name: "release", RequiredVotesByGroup: map[string]int{"oncall": 1}}}}
	})
}

func (s *ownerHarness) askReady(environment, version string) watcher.Candidate {
	s.t.Helper()
	d := rules.Deployment{Service: "checkout", Environment: environment, Version: version, DeployedBy: "ana"}
	c, err := s.replicas[len(s.replicas)-1].Prepare(s.t.Context(), watcher.Preparation{Deployment: d, IsReadyRequest: true})
	if err != nil {
		s.t.Fatal(err)
	}
	return c
}

func TestVotesNeverCrossBetweenApprovalsAndRollbacks(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{}, newPlanWithApproval(), func(s *ownerHarness) {
		s.deployAndPass("2.3.9")
		s.deployAndAnnounce("2.4.0")
		service := watcher.WatchRef{NumberEventIDOrService: "checkout"}
		asked, err := s.replicas[0].OpenRollbackQuestion(s.t.Context(), service, authority.NewClaimedLocalNameProof("support"), "customers call")
		if err != nil {
			t.Fatal(err)
		}
		c := s.askReady("production", "2.4.1")
		number := func(seq uint64) watcher.WatchRef {
			return watcher.WatchRef{NumberEventIDOrService: strconv.FormatUint(seq, 10)}
		}
		vote := func(ref watcher.WatchRef, question uint64, choice authority.VoteChoice) error {
			_, err := s.replicas[0].RecordVote(s.t.Context(), ref, authority.Vote{QuestionSeq: question, Choice: choice, Proof: authority.NewClaimedLocalNameProof("ben")})
			return err
		}
		approval, rollback := c.Approvals[0].QuestionSeq, asked.Question.QuestionSeq
		for name, err := range map[string]error{
			"approve on the rollback's question":     vote(service, rollback, authority.ChoiceApprove),
			"approve on the watch":                   vote(number(asked.WatchSeq), 0, authority.ChoiceApprove),
			"approve on the watch, with the number":  vote(number(asked.WatchSeq), approval, authority.ChoiceApprove),
			"keep on the approval's question":        vote(service, approval, authority.ChoiceKeepVersion),
			"roll back on the candidate":             vote(number(c.Seq), 0, authority.ChoiceRollBack),
			"roll back on it with the right number":  vote(number(c.Seq), rollback, authority.ChoiceRollBack),
			"approve on it with the rollback number": vote(number(c.Seq), rollback, authority.ChoiceApprove),
		} {
			if !errors.Is(err, watcher.ErrRefused) && !errors.Is(err, watcher.ErrNotFound) {
				t.Errorf("%s: %v", name, err)
			}
		}
		if err := vote(service, 0, authority.ChoiceApprove); err != nil {
			t.Fatal(err)
		}
		if q := s.watchViewOfCheckout().Question; q == nil || len(q.Votes) > 0 {
			t.Errorf("the rollback's question is %+v", q)
		}
	})
}

func TestApprovalSurvivesOtherWatchesAndATakeoverInItsEnvironmentOnly(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{}, newPlanWithApproval(), func(s *ownerHarness) {
		s.askReady("staging", "2.4.0")
		s.askReady("production", "2.4.0")
		ref, approve := watcher.WatchRef{NumberEventIDOrService: "checkout"}, authority.Vote{Choice: authority.ChoiceApprove, Proof: authority.NewClaimedLocalNameProof("ben")}
		if _, err := s.replicas[0].RecordVote(s.t.Context(), ref, approve); err == nil || !strings.Contains(err.Error(), "several releases") {
			t.Errorf("an ambiguous vote: %v", err)
		}
		ref.Environment = "production"
		mark := s.journal.summary()
		if _, err := s.replicas[0].RecordVote(s.t.Context(), ref, authority.Vote{Choice: authority.ChoiceApprove, Proof: authority.IdentityProof{Method: authority.AuthSlack, Subject: "U1"}}); !errors.Is(err, authority.ErrIdentityNotProven) || s.journal.summary() == mark {
			t.Errorf("a stranger's vote: %v; journal: %s", err, s.journal.summary())
		}
		if _, err := s.replicas[0].RecordVote(s.t.Context(), ref, approve); err != nil {
			t.Fatal(err)
		}
		s.deployAndPass("2.3.9")
		s.replicas[0].stopAndWait()
		next := s.startReplica("b")
		s.advanceFakeTime(time.Second)
		for environment, wantApproved := range map[string]bool{"production": true, "staging": false} {
			c, err := next.FindCandidate(s.t.Context(), rules.LaneID{Service: "checkout", Environment: environment}, "2.4.0")
			if err != nil || len(c.Approvals) != 1 || c.Approvals[0].IsOpen() == wantApproved {
				t.Errorf("%s: %+v, %v", environment, c, err)
			}
		}
	})
}

func TestNothingIsPreparedWithoutAPlan(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{}, nil, func(s *ownerHarness) {
		_, err := s.replicas[0].Prepare(s.t.Context(), watcher.Preparation{Deployment: rules.Deployment{Service: "made-up", Environment: "production", Version: "1"}})
		if lanes, _ := s.replicas[0].ListLanes(s.t.Context()); !errors.Is(err, watcher.ErrRefused) || len(lanes) > 0 {
			t.Errorf("%v, lanes: %v", err, lanes)
		}
	})
}

func TestRequestsAndVotesReachOneCandidateUnderAnySpelling(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{}, newPlanWithApproval(), func(s *ownerHarness) {
		s.askReady("production", "3.0.0")
		ref := watcher.WatchRef{NumberEventIDOrService: "checkout", CandidateVersion: "checkout:3.0.0"}
		if _, err := s.replicas[0].RecordVote(s.t.Context(), ref, authority.Vote{Choice: authority.ChoiceReject, Proof: authority.NewClaimedLocalNameProof("ben")}); err != nil {
			t.Fatal(err)
		}
		if c := s.askReady("production", "v3.0.0"); c.Approvals[0].RejectedAt.IsZero() {
			t.Errorf("%+v", c)
		}
	})
}
