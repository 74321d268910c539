package control

import (
	"testing"
	"time"
)

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func TestTheLastRequestsOfAControlAreHiddenButNotCompared(t *testing.T) {
	run := Run{StartedAt: noon, EndedAt: noon.Add(3 * time.Minute), StoppedAt: noon.Add(4 * time.Minute)}
	for minute, want := range map[time.Duration]struct{ counts, mayShow bool }{0: {}, 1: {true, true}, 3: {true, true}, 5: {false, true}, 6: {}} {
		at := noon.Add(minute * time.Minute)
		if run.Counts(at) != want.counts || run.MayShow(at) != want.mayShow {
			t.Errorf("minute %d: counts %t, may show %t", minute, run.Counts(at), run.MayShow(at))
		}
	}
}

func TestAWatchHasOneAtATimeAndTwoInAll(t *testing.T) {
	ended := Run{EndedAt: noon}
	if !(Runs{}).AllowAnother() || !(Runs{ended}).AllowAnother() {
		t.Error("the first or the second is refused")
	}
	for _, runs := range []Runs{{{StartedAt: noon}}, {ended, ended}, {{EndedAt: noon, Result: Failed}}} {
		if runs.AllowAnother() {
			t.Errorf("another may follow %+v", runs)
		}
	}
}
