//go:build long

package draw

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/internal/judge/callers"
	"github.com/bakewatch/bakewatch/internal/judge/ownsigns"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/simulation"
)

// These days hold a pass to its meaning: the version was judged, and nothing that was found is open.

// passDay is a drawn service, and what the daemon has made of its releases.
type passDay struct {
	*testing.T
	dice     dice
	platform *platform
	daemon   *simulation.Simulation
	log      harness.Outcome
	open     *watcher.Watch // before the last entry

	passed, rolledBack, targets []string
	pages                       int
}

const timeOfDay = 50 * minute

func newPassDay(t *testing.T, seed uint64, change func(*service)) *passDay {
	t.Parallel()
	d := newDice(seed, "passes")
	s := drawService(d)
	for s.strategy != rules.StrategyRolling || s.instances > maxInstancesOfDays || s.rate < 10 {
		s = drawService(d)
	}
	s.drawDetails(d)
	s.shape, s.hasEarlierRelease = steady, false
	change(&s)
	day := &passDay{T: t, dice: d, platform: newPlatform(Days{seed: seed, service: s, past: history}, telling{}), log: harness.NewOutcome(watched)}
	day.platform.now = day.now
	plans, err := loadPlans(s, "")
	day.must(err)
	day.daemon, err = simulation.New(t.Context(), simulation.Config{
		Start: harness.DeployedAt, Plans: plans, Sampler: day.platform, BuildRules: ruleCache.BuildRules, OnEntry: day.record, OnMessage: day.hear,
		RollbackEndsAt: func(*watcher.Watch) time.Time { return harness.TimeOf(day.platform.world.rollout.endsAt) },
	})
	day.must(err)
	day.daemon.AssumePassed(watchedLane, oldVersion)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s\n%s", s, day.log.Story)
		}
	})
	return day
}

func (d *passDay) must(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d *passDay) now() int { return harness.SecondOf(d.daemon.Now()) }

func (d *passDay) hear(channel string, m actions.Message) {
	d.log.RecordMessage(channel, m)
	if channel == harness.Pager {
		d.pages++
	}
}

func (d *passDay) record(entries []watcher.Entry) {
	d.log.RecordEntry(entries)
	e, w := entries[len(entries)-1], d.open
	switch {
	case e.Lane != watchedLane:
		return
	case e.Kind == watcher.EntryRollbackDecided:
		d.rolledBack, d.targets = append(d.rolledBack, w.Deployment.Version), append(d.targets, e.Ruling.RollbackTarget.Version)
	case e.Outcome == watcher.OutcomePassed:
		d.passed = append(d.passed, w.Deployment.Version)
		if w.IsBreached() || len(callers.ListOpen(w.Callers))+len(ownsigns.ListClaims(w.OwnSigns)) > 0 {
			d.Errorf("%s passes over an open claim", w.Deployment.Version)
		}
	}
	var lane watcher.Lane
	for _, earlier := range entries {
		lane = lane.WithEntryApplied(earlier)
	}
	d.open = lane.OpenWatch
}

func (d *passDay) advance(seconds int) {
	for end := d.now() + seconds; d.now() < end; {
		d.platform.world.playUntil(d.now() + tick)
		d.must(d.daemon.AdvanceTo(d.Context(), harness.TimeOf(d.now()+tick)))
	}
}

// release rolls a version out, and announces it so long after that has ended.
func (d *passDay) release(name string, f fault, delay int, isJob bool) {
	v := version{name: name, intent: feature, fault: f, faultOf: name, life: delay + timeOfDay}
	if f.apply != nil {
		v.intent = mistake
	}
	d.platform.deploy(v)
	d.advance(d.platform.world.rollout.endsAt - d.now() + delay)
	d.announce(name, isJob)
	d.advance(timeOfDay)
}

func (d *passDay) announce(name string, isJob bool) {
	d.must(d.daemon.Announce(d.Context(), rules.Deployment{
		EventID: name, Service: watched, Environment: watchedLane.Environment, Version: name,
		Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: d.daemon.Now(), IsJob: isJob,
	}))
}

var billTask = &route{path: "Bill", status: "200", share: 0.002, slowness: 1}

func failBills(w *world, _ dice) {
	w.harm(watched, always, trouble{failing: 1}, func(f *flow) bool { return f.isNew && f.route == billTask })
}

func breakCaller(w *world, d dice) {
	w.harm(caller, span{w.rollout.firstWorkAt, forever}, trouble{failing: d.size(0.1, 0.5)}, everywhere)
}

func TestNoVersionPassesOverWhatWasFound(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*service)
		fault  fault
		delay  int
		// isUnjudged says that no rule sees requests, so that a healthy version needn't pass.
		isUnjudged bool
	}{
		"a task": {fault: fault{apply: failBills}, change: func(s *service) {
			s.isWorker, s.planLines, s.moreRoutes = true, "preset = 'sidekiq'\n", []*route{billTask}
			s.usualErrors, s.rate = 0.01, max(50, s.rate)
		}},
		"a caller":         {fault: fault{apply: breakCaller}, change: func(*service) {}},
		"the wrong preset": {fault: errorFault, change: func(s *service) { s.planLines = "preset = 'spring-boot'\n" }, isUnjudged: true},
		"an hour late":     {fault: errorFault, change: func(s *service) { s.hasVersions = true }, delay: hour},
	} {
		for seed := range testsize.Choose[uint64](2, 10) {
			t.Run(fmt.Sprint(name, " seed=", seed), func(t *testing.T) {
				day := newPassDay(t, seed, c.change)
				day.release("1.1", noFault, c.delay, false)
				if !c.isUnjudged && !slices.Contains(day.passed, "1.1") || day.pages > 0 {
					t.Errorf("the healthy 1.1: passed %q, %d pages", day.passed, day.pages)
				}
				day.release("1.2", c.fault, c.delay, false)
				if slices.Contains(day.passed, "1.2") || day.pages == 0 || c.delay > 0 && len(day.rolledBack) == 0 {
					t.Errorf("the bad 1.2: passed %q, %d pages, rolled back %q", day.passed, day.pages, day.rolledBack)
				}
			})
		}
	}
}

func TestVersionThatNeverRanIsNotTrustedAndNotBlamed(t *testing.T) {
	t.Parallel()
	for seed := range testsize.Choose[uint64](6, 30) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			day := newPassDay(t, seed, func(s *service) { s.lacksStartTimes = seed%3 == 0 && !s.isInPlace })
			var want []string
			if day.dice.chance(0.5) {
				day.release("1.1", noFault, 0, true)
				want = []string{"1.1"}
			}
			day.announce(ghostVersion, true)
			if seed%2 == 0 {
				from := day.now() + day.dice.seconds(0, 10*minute)
				day.platform.world.harm(watched, span{from, from + 10*minute}, trouble{failing: 0.3}, everywhere)
			}
			day.advance(day.dice.seconds(timeOfDay, 2*hour))
			if seed%2 == 1 && day.pages > 0 {
				t.Error("a job that has deployed nothing pages")
			}
			day.release("1.2", errorFault, 0, true)
			if !slices.Equal(day.passed, want) || !slices.Equal(day.rolledBack, []string{"1.2"}) || slices.Contains(day.targets, ghostVersion) {
				t.Errorf("passed %q, rolled back %q to %q", day.passed, day.rolledBack, day.targets)
			}
		})
	}
}
