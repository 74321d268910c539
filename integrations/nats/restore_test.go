package nats_test

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// restore stands for a backup and its restore a minute later.
func (s *keptStore) restore() {
	s.Helper()
	s.must(s.conn.MarkRestored(s.Context(), s.now))
	s.now = s.now.Add(time.Minute)
	s.must(s.load())
}

func (s *keptStore) expectTarget(got, want string) {
	s.Helper()
	if got != want {
		s.Errorf("went back to %q by itself, want %q", got, want)
	}
}

func TestRestoredStore(t *testing.T) {
	t.Parallel()
	for name, story := range map[string]func(*keptStore){
		"pages once, isn't damaged, and asks also after a restart": func(s *keptStore) {
			s.restore()
			s.expectTarget(s.deployBad("shop", "3-bad"), "")
			if pages := s.deliver(); strings.Count(pages, "need a person") != 1 || strings.Contains(pages, "disk") || len(s.verify()) > 0 {
				s.Errorf("pages %q, flaws %v", pages, s.verify())
			}
			s.must(s.load())
			s.expectTarget(s.deployBad("shop", "4-bad"), "")
			if pages := s.deliver(); pages != "" {
				s.Errorf("paged again: %q", pages)
			}
		},
		"trusts the next version that passes, and none before it": func(s *keptStore) {
			s.restore()
			s.pass("shop", "3")
			s.expectTarget(s.deployBad("shop", "4-bad"), "3")
			s.expectTarget(s.deployBad("shop", "3"), "")
		},
		"asks in a watch from the backup, until a person clears it": func(s *keptStore) {
			s.announce("shop", "2")
			s.restore()
			s.expectTarget(s.breach("shop"), "")
			s.drive("shop", 0, watcher.LaneInput{DamageClearance: &authority.Vote{Person: "ana", Choice: authority.OrderArm}})
			s.expectTarget(s.breach("shop"), "1")
		},
		"still asks after a watch from the backup has passed": func(s *keptStore) {
			s.announce("shop", "2")
			s.restore()
			if s.judge("shop", time.Hour, rules.VerdictHealthy) != nil {
				s.Fatal("2 didn't pass")
			}
			s.expectTarget(s.deployBad("shop", "4-bad"), "")
		},
		"doesn't repeat a rollback from the backup": func(s *keptStore) {
			s.announce("shop", "2-bad")
			s.judge("shop", time.Minute, rules.VerdictBreached)
			s.restore()
			if l := s.lanes[laneOf("shop")]; l.OpenWatch != nil || l.Ledger.PastWatches[1].Outcome != watcher.OutcomeRollbackResultUnknown {
				s.Errorf("want an unknown result: %+v", l)
			}
			s.expectTarget(s.deployBad("shop", "4-bad"), "")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newKeptStore(t)
			s.isScratch = true
			s.start()
			s.pass("shop", "1")
			story(s)
		})
	}
}

func TestSilenceRollsNothingBackAfterARestore(t *testing.T) {
	t.Parallel()
	for _, power := range []rules.Power{rules.PowerAsk, rules.PowerVeto} {
		for _, isRestored := range []bool{false, true} {
			s := newKeptStore(t)
			s.isScratch = true
			s.start()
			s.pass("shop", "1")
			s.askWithRollbackOnSilence(power)
			if isRestored {
				s.restore()
			}
			if w := s.judge("shop", 20*time.Minute, rules.VerdictBreached); (w == nil || w.RollbackDecision == nil) != isRestored {
				t.Errorf("%s, restored: %t: %+v", power, isRestored, w)
			}
		}
	}
}

func (s *keptStore) askWithRollbackOnSilence(power rules.Power) {
	plan := watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout))
	plan.Service, plan.Authorities[0].Power = "shop", power
	d := rules.Deployment{EventID: "2", Service: "shop", Environment: "production", Version: "2", Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: s.now}
	s.drive("shop", 0, watcher.LaneInput{DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d, Plan: plan}})
	asked := s.judge("shop", time.Minute, rules.VerdictBreached).Question.QuestionSeq
	s.drive("shop", 0, watcher.LaneInput{NotificationDelivery: &watcher.NotificationDelivery{Channel: "phone", Audience: actions.AudiencePage, NotifiedEntrySeq: asked, Receipt: "1"}})
}
