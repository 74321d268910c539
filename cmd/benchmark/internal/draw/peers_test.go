package draw

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

// newPlainRelease switches 100 requests a second to a healthy version, at an evaluation.
func newPlainRelease() Release {
	return Release{fault: noFault, distraction: noDistraction, service: service{
		instances: 1, rate: 100, median: 0.01, startTime: 25, strategy: rules.StrategyBlueGreen, hasVersions: true, shape: steady,
	}}
}

func withTroubleAfter(delay int, t trouble) func(*Release) {
	return withFault(fault{name: "late", apply: func(w *world, _ dice) {
		w.lateFaultAt = w.rollout.endsAt + delay
		w.harm(watched, span{w.lateFaultAt, forever}, t, onNew)
	}})
}

func TestPeersRollBackAtKnownTimes(t *testing.T) {
	const never = "never | unbounded"
	for name, c := range map[string]struct {
		change func(*Release)
		want   []string // the time and the failed requests, in the order of Peers
	}{
		"20% fail from the start":           {withSteadyErrors, []string{"6m | 7200", "6m | 7200", "3m | 3600", "3m | 3600", "10m15s | 12300", "2m15s | 2700", "15s | 300"}},
		"flagger has promoted after 5m":     {withTroubleAfter(5*minute, trouble{failing: 1}), []string{never, "6m | 36000", "3m | 18000", "3m | 18000"}},
		"the fast one has after 10m":        {withTroubleAfter(10*minute, trouble{failing: 1}), []string{never, "6m | 36000", never, "3m | 18000"}},
		"a breach extends the bake":         {withTroubleAfter(29*minute, trouble{failing: 1}), []string{never, "6m | 36000", never, "3m | 18000", "10m15s | 61500", "2m15s | 13500", "15s | 1500"}},
		"only the oracle outlasts the bake": {withTroubleAfter(30*minute+30, trouble{failing: 1}), []string{never, never, never, never, never, never, "15s | 1500"}},
		"the tools also check latency":      {withTroubleAfter(0, trouble{delay: 1}), []string{"6m | 0", "6m | 0", "3m | 0", "3m | 0", "10m15s | 0", "2m15s | 0"}},
	} {
		r := newPlainRelease()
		c.change(&r)
		scrapes := []Scrapes{r.Scrape()}
		for i, want := range c.want {
			if row := FormatPeer(Story{Name: name, change: c.change}, Peers[i], scrapes); !strings.Contains(row, "| "+want+" |") {
				t.Errorf("want %s in %s", want, row)
			}
		}
	}
}

func TestAFlaggerForTheWholeBakeAlsoCoversTheRollout(t *testing.T) {
	r := newPlainRelease()
	r.service.strategy, r.service.instances = rules.StrategyCanary, 4
	withTroubleAfter(28*minute, trouble{failing: 1})(&r)
	if at := newBakingFlagger(documentedLimit, documentedFlagger)(r.Scrape()); at == forever {
		t.Error("it promotes before the bake ends")
	}
}

func TestPeersKeepAHealthyVersion(t *testing.T) {
	for name, change := range map[string]func(*Release){
		"the first instance takes 9m": func(r *Release) { r.service.startTime = 9 * minute },
		"5% of errors are usual":      func(r *Release) { r.service.usualErrors = 0.05 },
		"a route usually takes 750ms": func(r *Release) { r.service.median = 0.15 },
		"probes fail": func(r *Release) {
			r.service.rate, r.distraction = 1, distraction{when: withVersion, apply: failOddProbe}
		},
		"the old version fails beside the canary": func(r *Release) {
			r.service.strategy, r.trouble = rules.StrategyCanary, trouble{failing: 1}
			r.distraction = distraction{when: withVersion, apply: harmOldInstances}
		},
	} {
		r := newPlainRelease()
		change(&r)
		scrapes := r.Scrape()
		for _, peer := range Peers {
			if at := peer.findRollback(scrapes); at != forever {
				t.Errorf("%s: %s rolls back after %s", name, peer.Name, duration(at))
			}
		}
	}
}

func TestBakewatchIsChargedLikeItsPeers(t *testing.T) {
	const failedPerSecond = 20
	r := newPlainRelease()
	r.service.strategy, r.service.isInPlace = rules.StrategyRolling, true // the restart fails requests before the onset
	withSteadyErrors(&r)
	result, err := r.Judge(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	delay := result.outcome.RolledBackAt - result.firstWorkAt
	want := fmt.Sprintf("| 1 of 1 | 0 | %s | %d |", duration(delay), failedPerSecond*delay)
	if row := FormatStory(Story{change: withSteadyErrors}, Setting{}, []Result{result}, nil); !strings.Contains(row, want) {
		t.Errorf("want %s in %s", want, row)
	}
}

func TestMissesAndFalseAlarmsCountAsTheWorst(t *testing.T) {
	fast, late := exposure{minute, 2 * minute, 10}, exposure{minute, 4 * minute, 30}
	missed, early := exposure{minute, forever, 5}, exposure{minute, minute, 0}
	bad, good := Story{change: withSteadyErrors}, Story{change: withAnyDistraction}
	for want, got := range map[string]string{
		"2 of 3 | 0 | 3m | 30":           bad.formatRollbacks([]exposure{late, missed, fast}),
		"2 of 3 | 1 | 3m | 30":           bad.formatRollbacks([]exposure{late, early, fast}),
		"1 of 3 | 1 | never | unbounded": bad.formatRollbacks([]exposure{missed, early, fast}),
		"2 of 3":                         good.formatRollbacks([]exposure{missed, early, fast}),
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
