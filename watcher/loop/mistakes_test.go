package loop_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/planorigin"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// listPagesOfLastWatch returns them as a pager gets them.
func (s *ownerHarness) listPagesOfLastWatch() (pages []actions.Message) {
	s.journal.Lock()
	defer s.journal.Unlock()
	var watch []watcher.Entry
	for _, e := range s.journal.entries {
		switch {
		case e.Lane != watchertest.CheckoutLaneID:
			continue
		case e.Kind == watcher.EntryWatchOpened:
			watch, pages = nil, nil
		}
		watch = append(watch, e)
		if m, to := messages.BuildMessageAboutLastEntry(watch); slices.Contains(to, actions.AudiencePage) {
			pages = append(pages, messages.AdaptToAudience(m, actions.AudiencePage, e))
		}
	}
	return pages
}

func newAskingClause(power rules.Power, votes int) rules.AuthorityClause {
	return rules.AuthorityClause{Power: power, RequiredVotesByGroup: map[string]int{"oncall": votes}, VoteTimeout: watchertest.Minutes(5), OnVoteTimeout: rules.RollBackOnVoteTimeout}
}

func newPlanWithOnCall(clause rules.AuthorityClause) *rules.Plan {
	return watchertest.NewPlan(func(p *rules.Plan) {
		p.Authorities, p.PeopleByGroup = []rules.AuthorityClause{clause}, map[string][]string{"oncall": {"ben", "cy", "di"}}
	})
}

func TestAPlanWithAMistakePagesAndNeverRollsBackByItself(t *testing.T) {
	for _, clause := range []rules.AuthorityClause{{Power: rules.PowerAuto}, newAskingClause(rules.PowerVeto, 1), newAskingClause(rules.PowerAsk, 1)} {
		plan := newPlanWithOnCall(clause)
		plan.Origin = planorigin.Origin{Mistake: "a typo", Changes: `bake = "1h"`}
		runOwnerTest(t, &fakeServiceAndPrometheus{badVersions: []string{"2"}}, plan, func(s *ownerHarness) {
			s.deployAndPass("1")
			s.deployAndAnnounce("2", func(d *rules.Deployment) { d.Labels = map[string]string{planorigin.ChangeLabel: "true"} })
			s.advanceFakeTime(3 * time.Minute)
			if q := s.watchViewOfCheckout().Question; q != nil { // so that its time runs
				told := watcher.NotificationDelivery{Channel: "pager", Audience: actions.AudiencePage, NotifiedEntrySeq: q.QuestionSeq, Receipt: "1"}
				if err := s.replicas[0].RecordDeliveryResult(s.t.Context(), watchertest.CheckoutLaneID, told); err != nil {
					t.Fatal(err)
				}
			}
			s.advanceFakeTime(time.Hour)
			pages := s.listPagesOfLastWatch()
			if len(s.rollbackIdempotencyKeys) > 0 || len(pages) == 0 {
				t.Fatalf("%s: %s", clause.Power, s.journal.summary())
			}
			text := pages[0].PlainText()
			if strings.Count(text, "until this is fixed: a typo.") != 1 || !strings.Contains(text, `changed together with this release, and now sets bake = "1h"`) {
				t.Errorf("%s: the page says %s", clause.Power, text)
			}
		})
	}
}

func TestACommandPagesAQuestionOnlyIfItNeedsAnotherVote(t *testing.T) {
	for _, c := range []struct {
		person string
		votes  int
		asks   bool
	}{{"ben", 1, false}, {"ben", 2, true}, {"kim", 1, true}} {
		runOwnerTest(t, &fakeServiceAndPrometheus{}, newPlanWithOnCall(newAskingClause(rules.PowerAsk, c.votes)), func(s *ownerHarness) {
			s.deployAndPass("1")
			s.deployAndAnnounce("2")
			s.advanceFakeTime(time.Minute)
			_, err := s.replicas[0].OpenRollbackQuestion(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: "checkout"}, authority.NewClaimedLocalNameProof(c.person), "wrong prices")
			s.advanceFakeTime(time.Second)
			asks := slices.ContainsFunc(s.listPagesOfLastWatch(), func(m actions.Message) bool { return m.Question != nil })
			if err != nil || asks != c.asks || (len(s.rollbackIdempotencyKeys) == 0) != c.asks {
				t.Errorf("%+v: it asks: %t, %v: %s", c, asks, err, s.journal.summary())
			}
		})
	}
}
