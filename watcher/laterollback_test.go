package watcher_test

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// Orders name random versions, are repeated, and are cut off by crashes after any entry.
func TestConfirmedOrderOnlyEverDoesWhatItNamesAndOnlyOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := drawRandomPlan(t)
		l := &laneHarness{t: t, Lane: watcher.Lane{ID: watchertest.CheckoutLaneID}, now: time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC), plan: watchertest.NewPlan()}
		l.deployAndPass("1").deployAndPass("2") // random inputs alone seldom get this far
		deployment := l.Ledger.Ended.WatchSeq
		var order *watcher.PersonRequest
		var orderedIn, lastTriedDeployment uint64
		var target, live string
		for range rapid.IntRange(1, 60).Draw(t, "inputs") {
			l.now = l.now.Add(time.Duration(rapid.SampledFrom([]int{1, 60, 1900, 200_000}).Draw(t, "seconds")) * time.Second)
			in := drawRandomInput(t, l.Lane, l.now, p)
			if rapid.IntRange(0, 2).Draw(t, "orders") == 0 {
				order = drawOrder(t, l.Lane, order)
				in = watcher.LaneInput{RollbackRequest: order, PlanToReopen: p, ActiveSafetyGuards: in.ActiveSafetyGuards}
			}
			in.Now = l.now
			for range rapid.SampledFrom([]int{1, 100, 100}).Draw(t, "entries until a crash") {
				e, ok := l.NextEntry(in)
				if !ok {
					break
				}
				e = l.appendToJournal(e)
				switch {
				case e.Kind == watcher.EntryWatchOpened && e.ReopensWatchSeq == 0:
					deployment = e.Seq
				case e.Kind == watcher.EntryWatchOpened:
					orderedIn, live, target = e.Seq, order.Version, order.Target
					if live != l.Ledger.History().Expected().Version || e.IsRollbackDeployment || in.ActiveSafetyGuards.DisarmedReason != "" || lastTriedDeployment == deployment {
						t.Fatalf("%+v reopened a watch while %s is live, with %+v; tried before: %t", order, l.Ledger.History().Expected().Version, in.ActiveSafetyGuards, lastTriedDeployment == deployment)
					}
				case e.Kind == watcher.EntryRollbackIntended:
					lastTriedDeployment = deployment
					if s := e.RollbackIntent.Subject; e.WatchSeq == orderedIn && (s.FromVersion != live || s.TargetVersion != target) {
						t.Fatalf("rollback from %s to %s, but the order was from %s to %s", s.FromVersion, s.TargetVersion, live, target)
					}
				}
				l.Lane = l.WithEntryApplied(e)
			}
			assertSameLane(t, "fold of what a restart reads", l.Lane, watcher.RebuildLane(l.ID, watchertest.SelectEntriesReadOnRestart(l.entries)))
		}
	})
}

func drawOrder(t *rapid.T, l watcher.Lane, last *watcher.PersonRequest) *watcher.PersonRequest {
	versions := rapid.SampledFrom([]string{"1", "2", "3", "4", "9"})
	order := &watcher.PersonRequest{RequestedBy: "ben", IsConfirmed: true, Version: versions.Draw(t, "from"), Target: versions.Draw(t, "to")}
	switch kind, ended := rapid.IntRange(0, 4).Draw(t, "order"), l.LastWatched(); {
	case kind == 0 && last != nil:
		return last
	case kind == 1 && ended != nil:
		order.Version = ended.Deployment.Version
	case kind > 2 && ended != nil && ended.RollbackTarget.Version != "" && ended.Deployment.Step != rules.DeploymentCancelled:
		order.Version, order.Target = ended.Deployment.Version, ended.RollbackTarget.Version
	}
	return order
}
