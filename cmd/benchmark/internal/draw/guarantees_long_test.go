//go:build long

package draw

import (
	"fmt"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/watcher"
)

func findWide(pattern string) []Release {
	return find(FirstWideSeed, testsize.Choose(6, 30), pattern+".* past=3h")
}

// newQuickDays has a plainly bad release, and more within minutes. The last one has time.
func newQuickDays(seed uint64, intents ...intent) Days {
	days, d := NewDays(seed), newDice(seed, "quick days")
	days.past, days.service.shape, days.isFirstKnown = history, steady, true
	days.service.rate = max(days.service.rate, 10)
	days.versions = nil
	f := pick(d, plainFaultsOfDays...)
	for _, i := range append([]intent{mistake}, intents...) {
		v := version{name: days.nextName(), intent: i, fault: f, faultOf: "1.1", distraction: noDistraction, life: d.seconds(minute, 4*minute)}
		if i == workingFix {
			v.fault = noFault
		}
		if d.chance(0.5) {
			v.daemonDown = span{tick, minute}
		}
		days.versions = append(days.versions, v)
	}
	days.versions[len(intents)].life = timeToGoBack
	return days
}

func TestNewReleaseNeitherHidesTroubleNorInheritsBlame(t *testing.T) {
	t.Parallel()
	for seed := range uint64(testsize.Choose(4, 20)) {
		for _, intents := range [][]intent{{failingFix}, {failingFix, failingFix}, {workingFix}, {failingFix, workingFix}} {
			t.Run(fmt.Sprint("seed=", seed, intents), func(t *testing.T) {
				t.Parallel()
				result, err := newQuickDays(seed, intents...).Judge(t.Context(), "")
				if err != nil || result.Mistake() != "" {
					t.Errorf("%v %s\n%s", err, result, result.Story())
				}
			})
		}
	}
}

func TestHarmlessChangeNeverHidesAHarmfulOne(t *testing.T) {
	// The change draws other random numbers, which may move a proof by some evaluations.
	const byChance = 3 * minute
	releases := append(findWide(`fault=slow-payments distraction=none .*median=\dms`), findWide(`fault=(errors|slowdown|route-errors|tripled-mean) distraction=none`)...)
	checkEach(t, releases, func(t *testing.T, r Release) {
		r.also = distraction{}
		alone := judge(t, newWorld(r))
		for _, change := range harmlessChanges {
			r.also = change
			if got := judge(t, newWorld(r)); got.outcome.RolledBackAt > alone.outcome.RolledBackAt+byChance || got.hasPassed() {
				t.Errorf("got %s\n%s\nwithout the change: %s", got, got.Story(), alone)
			}
		}
	})
}

func TestWhatWasNotMeasuredIsNoFact(t *testing.T) {
	checkEach(t, findWide(`fault=none distraction=scrape-gap`), func(t *testing.T, r Release) {
		if got := judge(t, newWorld(r)); got.outcome.FoundAt < forever || !got.hasPassed() {
			t.Errorf("%s\n%s", got, got.Story())
		}
	})
}

func TestInstancesThatBreakOneAfterAnotherGetNoWait(t *testing.T) {
	const timeToProve = 4 * minute
	checkEach(t, findWide(`fault=pool-runs-out distraction=none`), func(t *testing.T, r Release) {
		if got := judge(t, newWorld(r)); got.outcome.RolledBackAt > got.faultAt+timeToProve {
			t.Errorf("%s\n%s", got, got.Story())
		}
	})
}

func TestWhatPeopleAcceptStaysAccepted(t *testing.T) {
	t.Parallel()
	for seed := range uint64(testsize.Choose(5, 40)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			got, err := NewAcceptedDays(seed).Judge(t.Context(), "")
			if err != nil {
				t.Fatal(err)
			}
			wasFound := got.releases[0].outcome != watcher.OutcomePassed
			keeper, bad := got.releases[len(got.releases)-2], got.releases[len(got.releases)-1]
			if wasFound && !got.isAccepted || len(got.pagesAfterAcceptance) > 0 || keeper.wasRolledBack || !bad.wasRolledBack {
				t.Errorf("accepted: %v, then paged: %q\n%s\n%s", got.isAccepted, got.pagesAfterAcceptance, got, got.Story())
			}
		})
	}
}

// ladders have a rule with one open key, and its values from strict to loose.
var ladders = []struct {
	keys   string
	values []string
}{
	{"kind = 'error-rate', worse_by = %q", []string{"1.1x", "1.25x", "2x", "10x", "100x"}},
	{"kind = 'error-rate', worse_by = %q", []string{"+0.01pp", "+0.5pp", "+10pp"}},
	{"kind = 'error-rate', max = %q", []string{"0.5%", "3%", "20%"}},
	{"kind = 'error-rate', window = '10m', max = %q", []string{"0.5%", "3%", "20%"}},
	{"kind = 'error-rate', compare_to = [], max = %q", []string{"0.5%", "3%", "20%"}},
	{"kind = 'error-rate', judge = 'threshold', max = %q", []string{"0.5%", "3%", "20%"}},
	{"kind = 'error-rate', judge = 'threshold', max = '3%%', for = %q", []string{"0s", "2m", "10m"}},
	{"kind = 'latency', worse_by = %q", []string{"1.1x", "1.25x", "2x", "10x"}},
	{"kind = 'latency', max = %q", []string{"100ms", "500ms", "2.5s"}},
}

func TestLooseningALimitNeverMakesItDoMore(t *testing.T) {
	releases := find(0, testsize.Choose(16, 150), `fault=(errors|slowdown|route-errors|late-errors) |distraction=(few-milliseconds|blip|unseen-outage|cold-start|fading-start) `)
	checkEach(t, releases, func(t *testing.T, r Release) {
		d := newDice(r.seed, "ladder")
		ladder := pick(d, ladders...)
		judgeAt := func(rung int) Result {
			got, err := newWorld(r).judge(t.Context(), "rule = [{ "+fmt.Sprintf(ladder.keys, ladder.values[rung])+" }]")
			if err != nil {
				t.Fatal(err)
			}
			return got
		}
		rung := d.IntN(len(ladder.values) - 1)
		strict, loose := judgeAt(rung), judgeAt(rung+1)
		if loose.outcome.RolledBackAt < strict.outcome.RolledBackAt || loose.outcome.FoundAt < strict.outcome.FoundAt || strict.hasPassed() && !loose.hasPassed() {
			t.Errorf("%s, from %s:\n%s\n%s\nto %s:\n%s\n%s", ladder.keys, ladder.values[rung], strict, strict.Story(), ladder.values[rung+1], loose, loose.Story())
		}
	})
}
