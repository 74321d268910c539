package loop_test

import (
	"errors"
	"fmt"
	"slices"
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

// deployReleaseOfThreeServices deploys three services as one release. The map says who deploys them.
func (s *ownerHarness) deployReleaseOfThreeServices(version string, by map[string]string) {
	for _, service := range []string{"checkout", "payment", "search"} {
		s.deployAndAnnounce(version, func(d *rules.Deployment) {
			d.Service, d.Release, d.EventID, d.DeployedBy = service, "2026-47", service+version, by[service]
		})
	}
}

func TestOneVoteCountsForAllLanesOfARelease(t *testing.T) {
	plans := watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), func(p *rules.Plan) { p.NotificationChannels.ChatChannels = []string{"chat"} })
	runOwnerTest(t, &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, plans, func(s *ownerHarness) {
		s.deployReleaseOfThreeServices("2.3.9", map[string]string{"checkout": "ana", "payment": "ana", "search": "ana"})
		s.advanceFakeTime(31 * time.Minute)
		from := s.journal.entryCount()
		s.deployReleaseOfThreeServices("2.4.0", map[string]string{"checkout": "ana", "payment": "ana", "search": "ben"})
		s.advanceFakeTime(2 * time.Minute)
		var leader, lone watcher.Entry
		joined := 0
		for i, e := range s.journal.entries[from:] {
			switch {
			case e.Kind != watcher.EntryRulingChanged:
			case e.JoinedQuestion == nil && leader.Seq == 0:
				leader = e
			case e.JoinedQuestion == nil:
				lone = e
			case e.JoinedQuestion.QuestionSeq == leader.Seq:
				joined++
				own := slices.DeleteFunc(slices.Clone(s.journal.entries[:from+i+1]), func(other watcher.Entry) bool {
					return other.WatchSeq != e.WatchSeq && other.Seq != e.WatchSeq
				})
				m, audiences := messages.BuildMessageAboutLastEntry(own)
				if len(audiences) != 1 || m.Question.QuestionSeq != leader.Seq || !strings.Contains(m.PlainText(), "of the same release") {
					t.Errorf("notification to %v: %s", audiences, m.PlainText())
				}
			}
		}
		if joined != 2 || lone.Seq != 0 {
			t.Fatalf("%d questions joined question %d; journal: %s", joined, leader.Seq, s.journal.summary())
		}
		_, err := s.replicas[0].RecordVote(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: leader.Lane.Service}, authority.Vote{Proof: authority.NewClaimedLocalNameProof("eve"), Choice: authority.ChoiceRollBack})
		if err != nil {
			t.Fatal(err)
		}
		s.advanceFakeTime(10 * time.Minute)
		if len(s.rollbackIdempotencyKeys) != 3 {
			t.Errorf("%d rollbacks; journal: %s", len(s.rollbackIdempotencyKeys), s.journal.summary())
		}
	})
}

func TestLaterEventDoesNotTakeALaneOutOfAReleaseVote(t *testing.T) {
	runOwnerTest(t, &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)), func(s *ownerHarness) {
		s.deployReleaseOfThreeServices("2.3.9", map[string]string{"checkout": "ana", "payment": "ana", "search": "ana"})
		s.advanceFakeTime(31 * time.Minute)
		from := s.journal.entryCount()
		s.deployReleaseOfThreeServices("2.4.0", map[string]string{"checkout": "ana", "payment": "ana", "search": "ana"})
		s.advanceFakeTime(2 * time.Minute)
		var leader watcher.Entry
		for _, e := range s.journal.entries[from:] {
			if e.Kind == watcher.EntryRulingChanged && e.JoinedQuestion == nil {
				leader = e
			}
		}
		var other rules.LaneID // ben deploys its next stage
		for _, service := range []string{"checkout", "payment", "search"} {
			if service != leader.Lane.Service {
				other = rules.LaneID{Environment: "production", Service: service}
			}
		}
		s.deployAndAnnounce("2.4.0", func(d *rules.Deployment) {
			d.Service, d.EventID, d.DeployedBy, d.Step, d.StageName = other.Service, "late", "ben", rules.DeploymentStageReached, "50%"
		})
		if _, err := s.replicas[0].RecordVote(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: leader.Lane.Service}, authority.Vote{Proof: authority.NewClaimedLocalNameProof("ben"), Choice: authority.ChoiceRollBack}); err != nil {
			t.Fatal(err)
		}
		s.advanceFakeTime(5 * time.Minute)
		if len(s.rollbackIdempotencyKeys) != 3 {
			t.Errorf("%d rollbacks; journal: %s", len(s.rollbackIdempotencyKeys), s.journal.summary())
		}
	})
}

// runJoinedQuestionsTest breaks a release. The question of the first service was joined by all others, and was delivered.
func runJoinedQuestionsTest(t *testing.T, services int, clause rules.AuthorityClause, play func(s *ownerHarness, asked []watcher.Entry)) {
	t.Helper()
	plan := watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), func(p *rules.Plan) {
		p.Authorities, p.BakeDuration, p.NotificationChannels.ChatChannels = []rules.AuthorityClause{clause}, watchertest.Minutes(2), []string{"chat"}
	})
	rule := scriptedRule{name: "errors", callLog: &evidenceCallLog{}, evaluate: func(at time.Time, value float64) rules.Evaluation {
		e := evaluateValueAboveOneAsBreach(at, value)
		// A healthy control group rules out a shared outage, in which there is no countdown.
		e.BadEvents, e.TotalEvents = 100*value, 1000
		e.Comparisons = []rules.ComparisonResult{{ControlKind: rules.ControlPreviousVersion, ControlTotalEvents: 1000}}
		return e
	}}
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{badVersions: []string{"bad"}}, plan: plan, modifyConfigOfEveryReplica: withRulesInsteadOfPlan(rule)}, func(s *ownerHarness) {
		for _, version := range []string{"1", "bad"} {
			for i := range services {
				s.deployAndAnnounce(version, func(d *rules.Deployment) {
					d.Service, d.Release, d.EventID = fmt.Sprint("s", i), version, fmt.Sprint(i, "@", version)
				})
			}
			s.advanceFakeTime(map[string]time.Duration{"1": 3 * time.Minute, "bad": 75 * time.Second}[version])
		}
		asked := s.journal.entriesOfKind(watcher.EntryRulingChanged)
		if len(asked) != services || slices.ContainsFunc(asked[1:], func(e watcher.Entry) bool { return e.JoinedQuestion == nil || e.Ruling.Power != clause.Power }) {
			s.t.Fatalf("journal: %s", s.journal.summary())
		}
		for _, e := range asked {
			s.confirmDeliveryOf(e)
		}
		play(s, asked)
	})
}

func (s *ownerHarness) confirmDeliveryOf(e watcher.Entry) {
	told := watcher.NotificationDelivery{Channel: "pager", Audience: actions.AudiencePage, NotifiedEntrySeq: e.Seq, Receipt: "ok"}
	if err := s.replicas[len(s.replicas)-1].RecordDeliveryResult(s.t.Context(), e.Lane, told); err != nil {
		s.t.Fatal(err)
	}
}

func (s *ownerHarness) voteOn(asked watcher.Entry, person string, choice authority.VoteChoice) {
	s.t.Helper()
	vote := authority.Vote{Proof: authority.NewClaimedLocalNameProof(person), Choice: choice}
	if _, err := s.replicas[len(s.replicas)-1].RecordVote(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: asked.Lane.Service}, vote); err != nil {
		s.t.Fatal(err)
	}
}

// crashAndRestart loses all entries but the first ones, as if the process had died before it wrote them.
func (s *ownerHarness) crashAndRestart(keptEntries int, downtime time.Duration) {
	s.replicas[len(s.replicas)-1].stopAndWait()
	s.journal.entries = s.journal.entries[:min(keptEntries, len(s.journal.entries))]
	s.advanceFakeTime(downtime)
	s.startReplica(fmt.Sprint("replica ", len(s.replicas)))
}

var oneMinuteCountdown = rules.AuthorityClause{Power: rules.PowerVeto, RequiredVotesByGroup: map[string]int{"oncall": 1}, VoteTimeout: watchertest.Minutes(1)}

func TestObjectionStopsAllJoinedCountdownsWhereverTheDaemonDies(t *testing.T) {
	const services = 3
	for written := 1; written <= 2*services; written++ { // a vote and a note for each
		runJoinedQuestionsTest(t, services, oneMinuteCountdown, func(s *ownerHarness, asked []watcher.Entry) {
			s.advanceFakeTime(time.Second)
			before := s.journal.entryCount()
			s.voteOn(asked[0], "ben", authority.ChoiceKeepVersion)
			s.crashAndRestart(before+written, 2*time.Minute)
			s.advanceFakeTime(time.Minute)
			if votes := len(s.journal.entriesOfKind(watcher.EntryVoted)); len(s.rollbackIdempotencyKeys) > 0 || votes != services {
				t.Errorf("after %d entries: %d rollbacks, %d votes", written, len(s.rollbackIdempotencyKeys), votes)
			}
		})
	}
}

func TestObjectionWhileTheJournalIsDownStopsAllJoinedCountdowns(t *testing.T) {
	runJoinedQuestionsTest(t, 3, oneMinuteCountdown, func(s *ownerHarness, asked []watcher.Entry) {
		full := errors.New("the disk is full")
		s.journal.setAppendError(full)
		vote := authority.Vote{Proof: authority.NewClaimedLocalNameProof("ben"), Choice: authority.ChoiceKeepVersion}
		if _, err := s.replicas[0].RecordVote(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: asked[0].Lane.Service}, vote); !errors.Is(err, full) {
			t.Errorf("the voter got %v", err)
		}
		s.advanceFakeTime(2 * time.Minute)
		s.journal.setAppendError(nil)
		s.advanceFakeTime(time.Minute)
		if len(s.rollbackIdempotencyKeys) > 0 {
			t.Errorf("%d rollbacks", len(s.rollbackIdempotencyKeys))
		}
	})
}

func TestRestartForwardsWithdrawalsAndRevivesNoWithdrawnVote(t *testing.T) {
	twoVotes := rules.AuthorityClause{Power: rules.PowerAsk, RequiredVotesByGroup: map[string]int{"oncall": 2}, VoteTimeout: watchertest.Minutes(10)}
	for withdrawnAt, wantRollbacks := range []int{0, 1} {
		runJoinedQuestionsTest(t, 2, twoVotes, func(s *ownerHarness, asked []watcher.Entry) {
			s.advanceFakeTime(time.Second)
			s.voteOn(asked[0], "ben", authority.ChoiceRollBack)
			s.advanceFakeTime(time.Second)
			before := s.journal.entryCount()
			s.voteOn(asked[withdrawnAt], "ben", authority.ChoiceWithdrawVote)
			s.crashAndRestart(before+1, time.Second)
			s.voteOn(asked[0], "eve", authority.ChoiceRollBack)
			s.advanceFakeTime(time.Second)
			if len(s.rollbackIdempotencyKeys) != wantRollbacks {
				t.Errorf("withdrawn at question %d: %d rollbacks", withdrawnAt, len(s.rollbackIdempotencyKeys))
			}
		})
	}
}
