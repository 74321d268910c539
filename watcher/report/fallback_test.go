package report_test

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/report"
)

func TestFailedFallbackIsNoFailedRollback(t *testing.T) {
	for _, outcome := range []watcher.WatchOutcome{watcher.OutcomeRollbackFailed, watcher.OutcomeRollbackResultUnknown} {
		r := report.Release{Remedy: report.RemedyFallback, Outcome: outcome}
		if s := r.State(); !strings.HasPrefix(s.Word, "Fallback") || strings.Contains(s.Predicate, "roll") {
			t.Errorf("%s: %+v", outcome, s)
		}
	}
}
