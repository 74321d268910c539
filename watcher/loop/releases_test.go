package loop_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestReleaseHasTheLeastPowerOfItsParts(t *testing.T) {
	t.Parallel()
	unplanned, stuck := byGit, byHelm
	unplanned.Others = []release.Workload{{Kind: "StatefulSet", Name: "db"}}
	stuck.Step, stuck.Obstacle = "", "It is pending-upgrade."
	for name, c := range map[string]struct {
		store   store
		allFail bool
		live    string   // web, worker, cron
		voters  []string // it takes all of them to get the rest back
		steps   int
	}{
		"healthy parts stay unless their plan says so": {live: "122"},
		"they follow if it does":                       {store: store{changes: planChanges{"*": goesWhole}}, live: "111"},
		"one plan can't say so for others":             {store: store{changes: planChanges{"web": goesWhole}}, live: "122"},
		"a plan opts out":                              {store: store{changes: planChanges{"*": goesWhole, "cron": goesAlone}}, live: "112"},
		"naming another owner's release moves nothing": {store: store{changes: planChanges{"*": goesWhole, "web": func(p *rules.Plan) { p.Owner = "other" }}}, live: "122"},
		"parts that fail each by itself count once":    {allFail: true, live: "111"},
		"a stricter part is asked afterwards":          {store: store{changes: planChanges{"*": goesWhole, "worker": asksZoe}}, live: "122", voters: []string{"ben", "zoe"}},
		"Helm takes all back":                          {store: store{reach: byHelm}, live: "111", steps: 1},
		"once, if all fail":                            {store: store{reach: byHelm}, allFail: true, live: "111", steps: 1},
		"not past a part that only notifies":           {store: store{reach: byHelm, changes: planChanges{"cron": onlyNotifies}}, live: "122"},
		"not past a disarmed part":                     {store: store{reach: byHelm, disarmed: "cron"}, live: "122"},
		"not if it is stuck":                           {store: store{reach: stuck}, live: "122"},
		"not if the survey fails":                      {store: store{reach: byHelm, broken: "survey"}, live: "122"},
		"if Helm fails, each goes alone":               {store: store{reach: byHelm, broken: "step"}, live: "111"},
		"risks need a person":                          {store: store{reach: byRiskyHelm}, live: "122", voters: []string{"ben"}, steps: 1},
		"also if all went alone":                       {store: store{reach: byRiskyHelm}, allFail: true, live: "111", voters: []string{"ben"}, steps: 1},
		"also with one workload":                       {store: store{reach: byRiskyHelm, services: []string{"web"}}, live: "1", voters: []string{"ben"}, steps: 1},
		"one tag moves all":                            {store: store{reach: byGit}, live: "111", steps: 1},
		"never an irreversible part":                   {store: store{reach: byGit, changes: planChanges{"cron": cannotGoBack}}, live: "222"},
		"a workload without a plan needs a person":     {store: store{reach: unplanned}, live: "222", voters: []string{"ben"}, steps: 1},
		"one question has each part's voters":          {store: store{reach: byGit, changes: planChanges{"*": asksOnCall, "cron": asksZoe}}, allFail: true, live: "222", voters: []string{"ben", "zoe"}, steps: 1},
	} {
		t.Run(name, func(t *testing.T) {
			s, bad := &c.store, []string{"web-2"}
			if c.allFail {
				bad = append(bad, "worker-2", "cron-2")
			}
			s.run(t, func() {
				s.releaseBad(bad...)
				s.expectLive(c.live)
				s.advanceFakeTime(3 * time.Minute) // healthy parts pass
				s.restart()
				for _, person := range c.voters {
					s.expectLive(c.live)
					s.answer(person, authority.ChoiceRollBack)
				}
				if s.advanceFakeTime(3 * time.Minute); c.voters != nil {
					s.expectLive(strings.Repeat("1", len(s.services)))
				}
				if len(s.budgetCharges()) > 1 || len(s.askers()) > 0 || s.moves["step"] != c.steps {
					t.Errorf("%d charges, questions in %q, moves %v", len(s.budgetCharges()), s.askers(), s.moves)
				}
			})
		})
	}
}

func TestOneRequestTakesTheRestBackAfterAllWatchesHaveEnded(t *testing.T) {
	t.Parallel()
	s := &store{services: []string{"web", "worker", "cron", "db", "api"}, changes: planChanges{"db": func(p *rules.Plan) {
		cannotGoBack(p)
		p.Rollbacks[0].ExecutorNameIfRollbackImpossible = "stop-writes"
	}}}
	s.run(t, func() {
		s.releaseBad("web-2")
		s.release("3", "api")
		s.advanceFakeTime(20 * time.Minute)
		s.restart()
		if err := s.requestRelease("ben"); err != nil {
			t.Error(err)
		}
		s.expectLive("11123")
		s.advanceFakeTime(3 * time.Minute)
		if err := s.requestRelease("ben"); !errors.Is(err, watcher.ErrRefused) {
			t.Errorf("second request: %v", err)
		}

		s.setBadVersions("worker-2", "cron-2") // they weren't quarantined, so they are protected like new versions
		s.release("2", "worker", "cron")
		s.advanceFakeTime(2 * time.Minute)
		s.expectLive("11123")
	})
}

func TestFailedPartIsReportedAndCanBeTriedAgain(t *testing.T) {
	t.Parallel()
	s := &store{changes: planChanges{"*": goesWhole}, broken: "worker"}
	s.run(t, func() {
		s.releaseBad("web-2")
		var told []string
		for _, e := range s.journal.entries {
			for _, p := range e.Release.Moving() {
				told = append(told, p.Live+" "+string(p.State))
			}
		}
		if want := []string{"web-1 verifying", "cron-1 verifying", "worker-2 failed"}; !slices.Equal(told, want) {
			t.Errorf("told %q, want %q", told, want)
		}
		s.set(&s.broken, "")
		s.advanceFakeTime(3 * time.Minute)
		s.expectLive("121")
		if err := s.requestRelease("ben"); err != nil {
			t.Error(err)
		}
		s.expectLive("111")
	})
}

func TestVotesDoNotMoveAPartThatChangedSinceTheQuestion(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		reach  release.Reach
		change func(*store)
		live   string
	}{
		"disarmed":                    {byGit, func(s *store) { s.set(&s.disarmed, "cron") }, "222"},
		"deployed again":              {release.Reach{}, func(s *store) { s.release("3", "cron") }, "113"},
		"deployed again, in one step": {byGit, func(s *store) { s.release("3", "cron") }, "223"},
	} {
		t.Run(name, func(t *testing.T) {
			s := &store{reach: c.reach, changes: planChanges{"*": func(p *rules.Plan) { asksOnCall(p); goesWhole(p) }}}
			s.run(t, func() {
				s.releaseBad("web-2")
				c.change(s)
				s.answer("ben", authority.ChoiceRollBack)
				s.expectLive(c.live)
			})
		})
	}
}

func TestFailingPartsAwaitTheOneQuestionAndRespectItsAnswer(t *testing.T) {
	t.Parallel()
	s := &store{reach: byHelm, changes: planChanges{"*": asksOnCall}}
	s.run(t, func() {
		s.releaseBad("web-2", "worker-2", "cron-2")
		s.advanceFakeTime(4 * time.Minute)
		for _, service := range s.services {
			if s.laneOf(service).OpenWatch == nil {
				t.Errorf("the watch of %s has ended", service)
			}
		}
		s.answer("ben", authority.ChoiceKeepVersion)
		s.advanceFakeTime(time.Minute)
		if askers := s.askers(); len(askers) > 0 {
			t.Errorf("%q ask again", askers)
		}
	})
}

func TestHealthyPartsDoNotGoWithoutARiskyStepThatFailed(t *testing.T) {
	t.Parallel()
	s := &store{reach: byRiskyHelm, broken: "step", changes: planChanges{"*": asksOnCall}}
	s.run(t, func() {
		s.releaseBad("web-2")
		s.answer("ben", authority.ChoiceRollBack)
		s.expectLive("122")
	})
}

func TestReopenedWatchLeavesTheLaneAsItWas(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*store){
		"kept":           func(s *store) { s.answer("ben", authority.ChoiceKeepVersion) },
		"unanswered":     func(s *store) { s.advanceFakeTime(11 * time.Minute) },
		"deployed again": func(s *store) { s.release("2", "web") },
	} {
		t.Run(name, func(t *testing.T) {
			s := &store{reach: byRiskyHelm, services: []string{"web"}}
			s.run(t, func() {
				s.releaseBad("web-2")
				s.advanceFakeTime(2 * time.Minute)
				end(s)
				l := s.laneOf("web").Ledger
				if len(s.askers()) > 0 || len(l.PastWatches) != 3 || l.PastWatches[2].Outcome != watcher.OutcomeRolledBack || l.History().Expected().Version != s.live["web"] {
					t.Errorf("%+v", l)
				}
			})
		})
	}
}

func TestUnfinishedRolloutIsLeftToItsToolUnlessUsersSuffer(t *testing.T) {
	t.Parallel()
	for kind, live := range map[string]string{"crash": "222", "query": "122"} {
		s := &store{reach: release.Reach{ID: "r2"}, changes: planChanges{"web": func(p *rules.Plan) { p.Rules[0].Kind = kind }}}
		s.run(t, func() {
			s.reach.LeftToToolUntil = time.Now().Add(6 * time.Minute)
			s.releaseBad("web-2")
			s.advanceFakeTime(4 * time.Minute)
			s.expectLive(live)
			if w := s.laneOf("web").OpenWatch; w != nil && !w.Ruling.IsNotifyOnlyDueToSafetyGuards() {
				t.Errorf("no one is paged: %+v", w.Ruling)
			}
			s.advanceFakeTime(time.Minute)
			s.expectLive("122")
		})
	}
}

func TestJournalGrowsLinearlyWithARelease(t *testing.T) {
	t.Parallel()
	rollBackLargeRelease(t, 30)
}

func rollBackLargeRelease(t *testing.T, size int) {
	for _, reach := range []release.Reach{{}, byHelm} {
		s, bad := &store{reach: reach}, []string(nil)
		for i := range size {
			s.services, bad = append(s.services, fmt.Sprint("s", i)), append(bad, fmt.Sprint("s", i, "-2"))
		}
		s.run(t, func() {
			s.releaseBad(bad...)
			s.expectLive(strings.Repeat("1", size))
			s.advanceFakeTime(2 * time.Minute)
			text, _ := json.Marshal(s.journal.entries)
			if n := strings.Count(string(text), `"state":`); n > 5*size || len(s.budgetCharges()) != 1 {
				t.Errorf("%d parts are listed %d times, and charged %d times", size, n, len(s.budgetCharges()))
			}
		})
	}
}

func TestReleasesFinishAfterCrashes(t *testing.T) {
	t.Parallel()
	simulateReleases(t, testsize.Seeds(reduceIfShort(20)))
}

// simulateReleases lets the journal fail after a few entries, again and again, and then restarts the daemon.
func simulateReleases(t *testing.T, seeds int) {
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 7))
			s := &store{reach: pickRandom(random, release.Reach{}, byHelm, byRiskyHelm, byGit), changes: planChanges{
				"*":      goesWhole,
				"web":    pickRandom(random, nil, nil, asksOnCall),
				"worker": pickRandom(random, nil, nil, asksZoe, asksOnCall),
				"cron":   pickRandom(random, nil, nil, nil, cannotGoBack, onlyNotifies, goesAlone),
			}}
			s.run(t, func() {
				s.setBadVersions("web-2", pickRandom(random, "", "worker-2"))
				s.release("2", s.services...)
				for range 20 {
					s.failJournalAfter(random.IntN(6), random.IntN(2) == 0)
					s.advanceFakeTime(time.Duration(1+random.IntN(25)) * time.Second)
					if random.IntN(5) == 0 {
						_ = s.requestRelease(pickRandom(random, "ben", "zoe", "mallory"))
					}
					s.restart()
				}
				s.failJournalAfter(-1, false)
				s.advanceFakeTime(5 * time.Minute)
				s.checkReleaseInvariants()
			})
		})
	}
}

func (s *store) failJournalAfter(entries int, losesLastAck bool) {
	j := s.journal
	j.Lock()
	defer j.Unlock()
	last := len(j.entries) + entries
	j.appendError = nil
	j.appendDelayAndAckLossFunc = func() (_, _ time.Duration, lost bool) {
		if entries >= 0 && j.entryCount() >= last {
			j.setAppendError(errors.New("the daemon is dying"))
		}
		return 0, 0, losesLastAck && j.entryCount() == last-1
	}
}

func (s *store) checkReleaseInvariants() {
	steps := 0
	for _, e := range s.journal.entries {
		if e.Kind != watcher.EntryRollbackDecided {
			continue
		}
		if e.Ruling.Release.ToolStep() != "" && e.RollbackDecision.DecisionMethod != watcher.DecidedWithRelease {
			steps++
		}
		for _, p := range append(e.Ruling.Release.Moving(), release.Part{Workload: release.Workload{Service: e.Lane.Service}}) {
			if l := s.laneOf(p.Service).Ledger; l.History().Expected().Version != p.Service+"-1" || l.PastWatches[len(l.PastWatches)-1].Outcome != watcher.OutcomeRolledBack {
				s.t.Errorf("entry %d moves %s, which didn't finish", e.Seq, p.Service)
			}
		}
	}
	for _, service := range s.services {
		l, isReversible := s.laneOf(service).Ledger, *s.planOf(rules.Deployment{Service: service}).Rollbacks[0].IsDeploymentReversible
		if s.moves[service] > 1 || l.History().Expected().Version != s.live[service] || !isReversible && l.History().Expected().Version != service+"-2" || l.Release != nil && l.Release.IsOpen {
			s.t.Errorf("%s runs after %d moves, and the lane says %s", s.live[service], s.moves[service], l.History().Expected().Version)
		}
	}
	if steps != s.moves["step"] || len(s.budgetCharges()) > 1 {
		s.t.Errorf("%d steps were decided, %d taken, %d charged", steps, s.moves["step"], len(s.budgetCharges()))
	}
}
