package course

import (
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

func failing(share float64) picture.Counts {
	return picture.Counts{Answers: picture.Answers{All: 1000, Failed: 1000 * share, HasSeries: true}}
}

func TestHabitIsThatOfGoodVersionsWhichGotWarm(t *testing.T) {
	for name, c := range map[string]struct {
		mark        picture.Mark
		coldMinutes int
		want        ColdStart
	}{
		"clean":         {picture.Starting, 0, ColdStart{IsClean: true}},
		"cold":          {picture.Starting, 4, ColdStart{Share: 0.2, Duration: 7 * time.Minute}},
		"never warm":    {picture.Usual, 20, ColdStart{}},
		"a bad version": {picture.Bad, 4, ColdStart{}},
	} {
		start := &picture.Start{Mark: c.mark, Minutes: slices.Repeat([]picture.Counts{failing(0)}, 20)}
		for i := range c.coldMinutes {
			start.Minutes[i] = failing(0.1)
		}
		past := &picture.Past{Fleet: picture.FleetPast{Starts: [][]*picture.Start{{start, start}, {start}}}}
		if got := LearnStart(EarlierStarts{Past: past, Counter: CountFailures, WarmShare: 0.01}).Cold; got != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestALaterRestartOfABackendIsNoPartOfItsProxysStart(t *testing.T) {
	start := &picture.Start{Mark: picture.Starting, Minutes: slices.Repeat([]picture.Counts{failing(0)}, 25)}
	start.Minutes[0], start.Minutes[13] = failing(0.2), failing(0.3)
	past := &picture.Past{Fleet: picture.FleetPast{Starts: [][]*picture.Start{{start}}}}
	want := ColdStart{Share: 0.4, Duration: 150 * time.Second}
	if got := LearnStart(EarlierStarts{Past: past, Counter: CountFailures, WarmShare: 0.01}).Cold; got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestOnlyTheFirstRestartIsAColdStart(t *testing.T) {
	f := Warming{Counters: []Counter{CountFailures}, Interval: time.Minute, Duration: 3 * time.Minute}
	for minute := 1; minute <= 30; minute++ {
		shares := []picture.Share{{ID: "a", IsVersion: true, Counts: failing(0)}, {ID: "b", IsVersion: true, Counts: failing(0)}}
		if minute%10 == 0 {
			shares[1].HasRestarted, shares[1].Counts = true, failing(0.5)
		}
		f.Add(&picture.Step{At: time.Unix(60*int64(minute), 0), Fleet: picture.Fleet{Shares: shares}})
		if cold := f.Cold(0, 0.01); cold.IsAlone != (minute == 10) {
			t.Errorf("minute %d: %+v", minute, cold)
		}
	}
}

func TestACanaryThatComesWithTheDeploymentIsNoLaterStart(t *testing.T) {
	f := Warming{Counters: []Counter{CountFailures}, Interval: 15 * time.Second, Duration: 5 * time.Minute}
	shares := []picture.Share{{ID: "old", IsVersion: true, Counts: failing(0)}, {ID: "canary", IsVersion: true, Counts: failing(0.5)}}
	f.Add(&picture.Step{At: time.Unix(15, 0), Fleet: picture.Fleet{Shares: shares[:1]}})
	f.Add(&picture.Step{At: time.Unix(45, 0), Fleet: picture.Fleet{Shares: shares}})
	if cold := f.Cold(0, 0.01); cold != (Cold{}) {
		t.Errorf("its errors are left out: %+v", cold)
	}
}
