package draw

import (
	"fmt"
	"slices"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

func TestDrawnReleasesAreJudgedRight(t *testing.T) { checkEach(t, find(0, 12, ""), checkNoMistake) }

const (
	routeMixes = `fault=none distraction=route-mix`
	// Instances can't tell a toggle's cohorts apart.
	labelled    = `fault=none distraction=(old-instances|both-versions|one-instance|began-before|\w+-start) strategy=(rolling|blue-green|canary) .*versions=true`
	plainFaults = `fault=(errors|slowdown|crashes) distraction=none`
)

func checkEach(t *testing.T, releases []Release, check func(*testing.T, Release)) {
	t.Parallel()
	if len(releases) == 0 {
		t.Fatal("no release matches")
	}
	for _, r := range testsize.List(releases) {
		t.Run(fmt.Sprint("seed=", r.seed), func(t *testing.T) {
			t.Parallel()
			check(t, r)
		})
	}
}

func checkNoMistake(t *testing.T, r Release) {
	if got := judge(t, newWorld(r)); got.Mistake() != "" {
		t.Errorf("%s\n%s", got, got.Story())
	}
}

// checkWithoutVersions judges the same requests twice, because labels draw no random numbers.
func checkWithoutVersions(t *testing.T, r Release) {
	bare := r
	bare.service.hasVersions = false
	if got := judge(t, newWorld(bare)); got.isRolledBack() && !judge(t, newWorld(r)).isRolledBack() {
		t.Errorf("only without the label: %s\n%s", got, got.Story())
	}
}

// checkWithTroubleElsewhere gives two other services another symptom at the same time, or the same one much earlier.
func checkWithTroubleElsewhere(t *testing.T, r Release) {
	w, d := newWorld(r), newDice(r.seed, "elsewhere")
	other, from := drawTrouble(d, anySymptom), w.rollout.firstWorkAt
	if (other.symptom == slow) == (r.fault.symptom == slow) { // between services, failing and being down are one symptom
		from -= d.seconds(2*likeOnset, 20*minute)
	}
	w.notef("elsewhere from %s", duration(from))
	w.strike(stranger, span{from, forever}, other)
	w.strike(otherStranger, span{from, forever}, other)

	want, got := judge(t, newWorld(r)), judge(t, w)
	areRulingsSame := slices.Equal(slices.Compact(got.outcome.Rulings), slices.Compact(want.outcome.Rulings))
	if !areRulingsSame || got.outcome.RolledBackAt != want.outcome.RolledBackAt || got.outcome.PagedAt > want.outcome.PagedAt {
		t.Errorf("got %s\n%s\nwant %s\n%s", got, got.Story(), want, want.Story())
	}
}
