package standing

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/versionstate"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func hour(n int) time.Time { return time.Time{}.Add(time.Duration(n) * time.Hour) }

// newLane takes watches as VERSION:OUTCOME[:TARGET]. Each takes an hour, and the next begins an hour later.
func newLane(story string) *watcher.Lane {
	var l watcher.Ledger
	for i, word := range strings.Fields(story) {
		parts := strings.Split(word+":", ":")
		p := watcher.PastWatch{
			WatchSeq: uint64(i + 1), Version: parts[0], Outcome: watcher.WatchOutcome(parts[1]), AttemptedRollbackTarget: parts[2], OpenedAt: hour(2 * i), ClosedAt: hour(2*i + 1),
		}
		l.LiveVersion, l.LiveSince = p.Version, p.OpenedAt
		switch parts[1] {
		case "wrong":
			p.Outcome, p.IsFalseAlarm = watcher.OutcomeRolledBack, true
		case "reverted":
			p.Outcome, l.ManuallyRevertedVersions = watcher.OutcomePassed, append(l.ManuallyRevertedVersions, p.Version)
		case "rolled-back":
			l.LiveVersion, l.LiveSince = p.AttemptedRollbackTarget, p.ClosedAt
		}
		l.PastWatches = append(l.PastWatches, p)
	}
	return &watcher.Lane{Ledger: l}
}

func TestWhereVersion2Stands(t *testing.T) {
	for story, want := range map[string]versionstate.State{
		"1:passed":                                  versionstate.Absent,
		"v2:passed 3:passed 2:superseded":           versionstate.Passed,
		"2:undecided":                               versionstate.NotPassed,
		"2:passed 2:left":                           versionstate.Troubled,
		"2:passed 2:rolled-back:1":                  versionstate.RolledBack,
		"2:reverted 1:passed":                       versionstate.RolledBack,
		"2:rollback-failed:1 2:cancelled":           versionstate.RollbackNeeded,
		"2:unknown:1":                               versionstate.RollbackNeeded,
		"2:superseded:1 3:passed":                   versionstate.RollbackNeeded,
		"2:wrong:1":                                 versionstate.FalseAlarm,
		"2:wrong:1 2:rolled-back:1":                 versionstate.RolledBack,
		"2:rolled-back:1 2:passed":                  versionstate.Passed,
		"2:rolled-back:1 2+config.a:passed":         versionstate.Passed,
		"2:passed 2+config.a:rolled-back:2":         versionstate.Passed,
		"2:passed 2+config.a:reverted 2:superseded": versionstate.Passed,
		"2:superseded 2+config.a:rolled-back:1":     versionstate.RolledBack,
		"2:passed 2+config.a:reverted 1:passed":     versionstate.RolledBack,
	} {
		if got := Of(newLane(story), "2").State; got != want {
			t.Errorf("%s: it %s, want: it %s", story, got, want)
		}
	}
	if got := Of(&watcher.Lane{Ledger: watcher.Ledger{QuarantinedVersions: []string{"2"}}}, "2").State; got != versionstate.RolledBack {
		t.Errorf("after its watch is forgotten, it %s", got)
	}
}

func TestSoakCountsOnlyTimeLiveAfterThePass(t *testing.T) {
	for story, hours := range map[string]time.Duration{"2:passed": 9, "2:passed 2+config.a:passed": 9, "2:passed 3:passed": 1, "2:passed 3:rolled-back:2": 7} {
		l := newLane(story)
		if got, _ := Soak(l, "2", Of(l, "2"), hour(10)); got != hours*time.Hour {
			t.Errorf("%s: %s", story, got)
		}
	}
}

func TestOnlyAPassPassesAndRevisionMissesNoRollback(t *testing.T) {
	random, outcomes := rand.New(rand.NewPCG(1, 2)), strings.Fields("passed rolled-back:0 rollback-failed:0 unknown:0 wrong reverted left kept undecided superseded cancelled")
	for range 300 {
		story := ""
		for range 8 {
			before := newLane(story)
			story += []string{" 1:", " 2:", " 3:"}[random.IntN(3)] + outcomes[random.IntN(len(outcomes))]
			l := newLane(story)
			state := Of(l, "2").State
			if state == versionstate.Passed && strings.LastIndex(story, "2:passed") <= max(strings.LastIndex(story, "2:r"), strings.LastIndex(story, "2:unknown")) {
				t.Fatalf("%s passes", story)
			}
			if state.IsRollback() != Of(before, "2").State.IsRollback() && Revision(l) == Revision(before) {
				t.Fatalf("%s keeps its revision", story)
			}
			if l.Ledger.DamagedEntrySeq = 1; Of(l, "2").State == versionstate.Passed {
				t.Fatalf("%s passes after damage", story)
			}
		}
	}
}

func TestWhichLanesAreOfOneService(t *testing.T) {
	for pair, want := range map[[2]rules.LaneID]bool{
		{{Service: "cart.shop-staging", Environment: "staging"}, {Service: "cart.shop", Environment: "production"}}:      true,
		{{Service: "cart.eu-west", Environment: "eu-west"}, {Service: "cart.prod", Environment: "production"}}:           true,
		{{Service: "cart.eu", Environment: "eu"}, {Service: "cart.eu", Environment: "us"}}:                               true,
		{{Service: "cart.blog-staging", Environment: "staging"}, {Service: "cart.shop", Environment: "production"}}:      false,
		{{Service: "cart", Environment: "eu", FeatureFlag: "a"}, {Service: "cart", Environment: "us", FeatureFlag: "a"}}: true,
		{{Service: "cart", Environment: "eu", FeatureFlag: "a"}, {Service: "cart", Environment: "us", FeatureFlag: "b"}}: false,
	} {
		if got := slices.ContainsFunc(Keys(pair[0]), func(key rules.LaneID) bool { return slices.Contains(Keys(pair[1]), key) }); got != want {
			t.Errorf("%v: %t", pair, got)
		}
	}
}
