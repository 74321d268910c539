package intake

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestWatchAnswersOnlyOneChecksumWithoutTheCluster(t *testing.T) {
	var p pairing
	for _, step := range []struct {
		about, checksum string
		watch           uint64
		outcome         watcher.WatchOutcome
		want            watcher.PromotionVerdict
	}{
		{"a result from before the first hook", "a", 1, watcher.OutcomePassed, "hold"},
		{"a whole watch between two hooks", "a", 2, watcher.OutcomePassed, "promote"},
		{"an unannounced ConfigMap", "b", 2, watcher.OutcomePassed, "hold"},
		{"its watch", "b", 3, "", "hold"},
		{"its result", "b", 3, watcher.OutcomeRolledBack, "roll-back"},
		{"the fix", "c", 3, watcher.OutcomeRolledBack, "hold"},
		{"its watch", "c", 4, "", "hold"},
		{"the next is announced before it is applied", "c", 5, "", "hold"},
		{"it is applied", "d", 5, "", "hold"},
		{"its result", "d", 5, watcher.OutcomePassed, "promote"},
		{"the fix of a canary that never asked", "e", 6, watcher.OutcomeRolledBack, "hold"},
	} {
		var got watcher.PromotionAdvice
		if got, p = p.advise(watcher.WatchView{WatchSeq: step.watch, Outcome: step.outcome}, watcher.PromotionAdviceRequest{Revision: step.checksum}); got.Verdict != step.want {
			t.Fatalf("%+v: got %+v", step, got)
		}
	}
}

func TestOnlyTheCurrentCanaryGetsAVerdictWithoutAResult(t *testing.T) {
	now := time.Now()
	open, old := watcher.WatchView{WatchSeq: 1, Version: "2"}, watcher.WatchView{WatchSeq: 1, Version: "2", Outcome: watcher.OutcomeRolledBack, ClosedAt: now.Add(-time.Hour)}
	for name, c := range map[string]struct {
		view   watcher.WatchView
		canary rollouts.CanaryAttempt
		stage  string
		want   watcher.PromotionVerdict
	}{
		"first traffic":      {open, rollouts.CanaryAttempt{IsWaiting: true}, "next", "promote"},
		"more traffic":       {open, rollouts.CanaryAttempt{}, "next", "hold"},
		"promotion":          {open, rollouts.CanaryAttempt{IsWaiting: true}, "", "hold"},
		"an unwatched retry": {old, rollouts.CanaryAttempt{IsWaiting: true}, "next", "hold"},
		"a restart":          {old, rollouts.CanaryAttempt{IsStable: true}, "", "promote"},
		"a revert":           {open, rollouts.CanaryAttempt{IsWithdrawn: true}, "", "roll-back"},
	} {
		attempt := rollouts.Attempt{Version: "2", Revision: "a", StartedAt: now, Canary: c.canary}
		for checksum, want := range map[string]watcher.PromotionVerdict{"a": c.want, "b": "hold"} {
			if got := adviseOnCanary(c.view, attempt, watcher.PromotionAdviceRequest{Revision: checksum, Stage: c.stage}); got.Verdict != want {
				t.Errorf("%s with checksum %s: got %+v", name, checksum, got)
			}
		}
	}
}
