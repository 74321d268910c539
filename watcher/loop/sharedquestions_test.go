package loop_test

import (
	"slices"
	"strings"
	"testing"
	"time"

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
				if len(audiences) != 1 || m.Question.QuestionSeq != leader.Seq || !strings.Contains(m.PlainText(), "about the same outage") {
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
