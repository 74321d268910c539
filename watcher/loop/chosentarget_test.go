package loop_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// expectAnswer wants the order to be taken, or refused with these words.
func (s *ownerHarness) expectAnswer(person string, ref watcher.WatchRef, refusal string) {
	s.t.Helper()
	_, err := s.replicas[0].OpenRollbackQuestion(s.t.Context(), ref, authority.NewClaimedLocalNameProof(person), "so")
	if (err != nil || refusal != "") && (!errors.Is(err, watcher.ErrRefused) || refusal == "" || !strings.Contains(err.Error(), refusal)) {
		s.t.Errorf("%s orders %+v: got %v, want %q", person, ref, err, refusal)
	}
	s.advanceFakeTime(40 * time.Second)
}

func choosing(from, to string) watcher.WatchRef {
	return watcher.WatchRef{NumberEventIDOrService: "checkout", FromVersion: from, ToVersion: to, ChoosesTarget: true}
}

func (s lateOrders) expectLive(want string) {
	s.t.Helper()
	target := s.watchViewOfCheckout().RollbackTarget
	s.Lock()
	defer s.Unlock()
	if s.liveVersion != want || target != want {
		s.t.Errorf("%s is live, and the watch shows %s, want %s", s.liveVersion, target, want)
	}
}

func TestPersonChoosesAnotherVersionThatServed(t *testing.T) {
	t.Parallel()
	for _, age := range []time.Duration{time.Minute, 5 * time.Minute} { // during the watch, and after it
		runAfterPass(t, watchertest.NewPlan(), func(s lateOrders) {
			s.deployAndAnnounce("3")
			s.advanceFakeTime(age)
			s.expectRefused("checkout", "3", "1", "add --choose")
			s.expectAnswer("ben", choosing("3", "7"), "you can name 2 or 1")
			s.expectAnswer("ben", choosing("3", "1"), "")
			s.expectLive("1")
			s.expectAnswer("eve", choosing("3", "2"), "already rolled back to 1")

			s.deployAndAnnounce("4")
			s.advanceFakeTime(time.Minute)
			s.expectAnswer("ben", choosing("4", "3"), "quarantined")
			s.expectAnswer("ben", watcher.WatchRef{NumberEventIDOrService: "checkout"}, "")
			s.expectLive("1")
		})
	}
}

func TestNoOneChoosesAVersionBelowAMigration(t *testing.T) {
	t.Parallel()
	runAfterPass(t, watchertest.NewPlan(), func(s lateOrders) {
		s.deployAndAnnounce("3")
		s.advanceFakeTime(time.Minute)
		s.expectAnswer("ben", choosing("3", "1"), "1 is older than 2, which can't be undone")
	}, func(d *rules.Deployment) { d.IsReversible = new(false) })
}

func TestVotesAreForOneTarget(t *testing.T) {
	t.Parallel()
	plan := watchertest.NewPlan(asksOnCall, func(p *rules.Plan) { p.Authorities[0].RequiredVotesByGroup["oncall"] = 2 })
	runAfterPass(t, plan, func(s lateOrders) {
		s.Lock()
		s.badVersions = []string{"3"}
		s.Unlock()
		s.deployAndAnnounce("3")
		s.advanceFakeTime(2 * time.Minute)
		s.expectAnswer("zoe", choosing("3", "1"), "only the people asked")
		s.expectAnswer("ben", choosing("3", "1"), "")
		s.restartAfter(time.Second, func(all []watcher.Entry) []watcher.Entry { return all })
		s.expectAnswer("eve", choosing("3", "2"), "votes are for one target")
		if s.countCalls() != 0 {
			s.t.Error("one vote was enough")
		}
		s.expectAnswer("eve", choosing("3", "1"), "")
		s.expectLive("1")
	})
}

func TestOrderTakesAnotherOwnersPartOnlyIfItNamesIt(t *testing.T) {
	t.Parallel()
	s := &store{changes: planChanges{"cron": func(p *rules.Plan) { p.Owner = "other" }}}
	s.run(t, func() {
		s.release("2", s.services...)
		ref := watcher.WatchRef{NumberEventIDOrService: "web", WholeRelease: true}
		s.expectAnswer("ben", ref, "")
		s.expectAnswer("ben", ref, "add --with cron")
		ref.WithServices = "corn"
		s.expectAnswer("ben", ref, "no part of this release")
		s.expectLive("112")
		ref.WithServices = "cron"
		s.expectAnswer("ben", ref, "")
		s.expectLive("111")
	})
}
