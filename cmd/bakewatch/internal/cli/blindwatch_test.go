package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestShowAndListClaimNothingForARuleThatCannotSee(t *testing.T) {
	for _, e := range []rules.Evaluation{
		{RuleName: "errors", Verdict: rules.VerdictBlind, Reason: "Prometheus is away."},
		{RuleName: "errors", Verdict: rules.VerdictInconclusive, MaxPower: rules.PowerNone, Reason: "Catching up with missed evaluations."},
	} {
		w := watcher.WatchView{Phase: watcher.PhaseBaking, Evaluations: []rules.Evaluation{e}}
		s := watchSummarizer{WatchStatus: newWatchStatus(w, time.Time{})}.summarizeWatch()
		if text := s.headline + strings.Join(s.details, " "); !strings.Contains(text, e.Reason) || strings.Contains(text, "No problem") || strings.Contains(text, "passes") {
			t.Error(text)
		}
		w.Phase, w.BreachedRuleName = watcher.PhaseVetoCountdown, e.RuleName
		if state := describeWatchState(w); state != "waits to see the breach again" {
			t.Error(state)
		}
	}
}

func TestListNamesAFailedFallback(t *testing.T) {
	past := watcher.PastWatch{Outcome: watcher.OutcomeRollbackFailed, FallbackExecutorName: "banner"}
	if state := describeWatchState(past.ToView(rules.LaneID{})); state != "fallback banner failed" {
		t.Error(state)
	}
}
