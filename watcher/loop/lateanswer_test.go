package loop_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func TestLateAnswerRollsBackUnlessSomeoneObjected(t *testing.T) {
	for _, late := range []time.Duration{time.Minute, 3 * time.Hour} {
		for _, hasObjected := range []bool{false, true} {
			t.Run(fmt.Sprint(late, " late, objected: ", hasObjected), func(t *testing.T) {
				s := &ownerHarness{fakeServiceAndPrometheus: &fakeServiceAndPrometheus{badVersions: []string{"2.4.0"}}, plan: watchertest.NewPlan(asksOnCall)}
				runHarnessTest(t, s, func(s *ownerHarness) {
					s.advanceFakeTime(s.deployBadVersionAndDeliverQuestion() + late)
					s.castVoteAndCheckError("zoe", authority.ChoiceRollBack, watcher.ErrRefused)
					var refusal error
					if hasObjected {
						refusal = watcher.ErrRefused
						s.castVoteAndCheckError("eve", authority.ChoiceKeepVersion, refusal)
					}
					lateOrders{ownerHarness: s}.restartAfter(time.Second, slices.Clip[[]watcher.Entry])
					s.castVoteAndCheckError("ben", authority.ChoiceRollBack, refusal)
					s.advanceFakeTime(15 * time.Minute)
					if isBack := s.lastOutcomeOfCheckout() == watcher.OutcomeRolledBack; isBack == hasObjected {
						t.Errorf("journal: %s", s.journal.summary())
					}
				})
			})
		}
	}
}
