// Package releasetable has the columns and sums that tables of releases share, on pages and in spreadsheets.
package releasetable

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/report"
)

// Title returns the first line of what the event says about the change.
func Title(r *report.Release) string {
	text := r.Change.Notes
	if text == "" && len(r.Change.Changes) > 0 {
		text = r.Change.Changes[0]
	}
	first, _, _ := strings.Cut(strings.TrimSpace(cmp.Or(text, r.Change.Goal)), "\n")
	return strings.TrimSpace(first)
}

// FailedRequests is how many requests failed while a release was in trouble.
type FailedRequests struct {
	Count        float64
	IsKnown      bool
	IsLowerBound bool
}

// CountFailedRequests returns the figure of the release's own report. Those during a false alarm weren't its doing.
func CountFailedRequests(r *report.Release) FailedRequests {
	if !r.HadTrouble() || r.IsFalseAlarm || r.IsCleared || r.Totals == nil || r.Totals.Failed == nil {
		return FailedRequests{}
	}
	failed := r.Totals.Failed
	if !failed.HadTrouble() {
		return FailedRequests{IsKnown: !failed.HasGaps}
	}
	return FailedRequests{math.Round(failed.Bad), true, failed.IsLowerBound()}
}

// TimeToRestore is that of the DORA figures.
func TimeToRestore(r *report.Release) (time.Duration, bool) {
	return max(0, r.RecoveredAt.Sub(r.DeployedAt)), r.HasFailed() && !r.RecoveredAt.IsZero()
}

// String returns "1,357", "1,357+" for a lower bound, or "".
func (f FailedRequests) String() string {
	if !f.IsKnown {
		return ""
	}
	text := quantity.FormatNumber(f.Count)
	if f.IsLowerBound {
		return text + "+"
	}
	return text
}

// Compare puts an unknown count before all others.
func (f FailedRequests) Compare(other FailedRequests) int { return cmp.Compare(f.rank(), other.rank()) }

func (f FailedRequests) rank() float64 {
	if !f.IsKnown {
		return -1
	}
	return f.Count
}

// WasRolledBack reports whether the release was bad, and Bakewatch or people have gone back from it.
func WasRolledBack(r *report.Release) bool {
	byBakewatch := r.Remedy == report.RemedyRollback && r.Outcome == watcher.OutcomeRolledBack
	isBack := byBakewatch || r.Remedy == report.RemedyRevert
	return isBack && r.HasFailed()
}

// FindLive returns the release that brought the lane's live version, or nil.
func FindLive(l *report.LaneHistory) *report.Release {
	live := l.Ledger.LastKnownLiveVersion()
	for _, r := range slices.Backward(l.Releases) {
		if r.Version == live && !r.IsRollback {
			return r
		}
	}
	return nil
}
