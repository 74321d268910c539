package lanes

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// Snapshot is a lane at one moment, for any goroutine. Views are large and rarely read, so they are built from it
// on demand.
type Snapshot struct {
	*watcher.Lane
	Evaluations []rules.Evaluation // nil: the open watch has none that are newer than the journal's
	curves      evaluate.Curves
	counts      OpenWatchCounts // so that a scrape needn't read all evaluations
}

// Snapshot returns the lane as it is now.
func (h *State) Snapshot() *Snapshot {
	snapshot := &Snapshot{Lane: h.Lane}
	if s := h.Current(); s != nil {
		snapshot.Evaluations, snapshot.curves = s.Evaluations, s.Curves()
	}
	snapshot.counts = snapshot.countOpenWatch()
	return snapshot
}

// Publish shows ListLanes the lane as it is now.
func (t *Table) Publish(h *State) {
	defer panics.Recover(nil) // a view must neither stop a rollback nor hide other lanes
	t.Environments.Put(h.Lane, true)
	t.snapshots.Store(h.ID, h.Snapshot())
}

// Snapshot returns a lane as it was published, or else an empty one.
func (t *Table) Snapshot(id rules.LaneID) (l *Snapshot, isKnown bool) {
	published, _ := t.snapshots.Load(id)
	if l, isKnown = published.(*Snapshot); !isKnown {
		l = &Snapshot{Lane: &watcher.Lane{ID: id}}
	}
	return l, isKnown
}

// Snapshots yields the published lanes.
func (t *Table) Snapshots(yield func(*Snapshot) bool) {
	for _, published := range t.snapshots.Range {
		if l, _ := published.(*Snapshot); !yield(l) {
			return
		}
	}
}

// View shows the lane.
func (l *Snapshot) View(disarmedReason string) watcher.LaneView {
	live := l.Ledger.History().Expected()
	blamed, cleared := l.Ledger.SplitQuarantine()
	view := watcher.LaneView{
		Lane: l.ID, LiveVersion: live.Version, IsLiveVersionUnwatched: live.IsUnwatched, QuarantinedVersions: blamed, ClearedVersions: cleared, PastWatches: l.Ledger.PastWatches,
		IsLiveVersionUnannounced: l.Ledger.IsUnannounced(live.Version), DisarmedReason: disarmedReason, PendingApprovals: l.ListPendingApprovals(), Candidates: l.Candidates,
		SuspendedReason: l.SuspendedReason, DamageReason: l.DamageReason, LiveMismatch: l.Ledger.Mismatch(), LiveSince: l.Ledger.LiveSince, LastEntrySeq: l.LastEntrySeq,
		Proposals: l.Ledger.Proposals,
	}
	if l.OpenWatch != nil {
		view.OpenWatch = new(l.WatchView(disarmedReason))
		view.OpenWatch.Evaluations = l.curves.AddTo(view.OpenWatch.Evaluations)
	}
	return view
}

// WatchView shows the open watch.
func (l *Snapshot) WatchView(disarmedReason string) watcher.WatchView {
	view := l.OpenWatch.ToView(l.ID)
	view.LaneSuspendedReason, view.LiveMismatch, view.DisarmedReason = l.SuspendedReason, l.Ledger.Mismatch(), disarmedReason
	if view.LaneSuspendedReason != "" && view.Stage != nil {
		view.Stage.PromotableSince = time.Time{}
	}
	if view.LaneSuspendedReason != "" {
		view.PassedEarlyAt = time.Time{}
	}
	view = view.WithEvaluations(l.evaluationsOfOpenWatch())
	view.GitText, view.AwaitedPullRequest = l.Ledger.DescribeProposal(view.WatchSeq)
	if next := l.Ledger.Queue.FindNext(); next.EventID != "" {
		view.QueuedEventID, view.QueuedText = next.EventID, next.Version+" was announced, and is watched as soon as it appears."
	}
	return view
}

func (l *Snapshot) evaluationsOfOpenWatch() []rules.Evaluation {
	if l.Evaluations != nil {
		return l.Evaluations
	}
	if journaled := l.OpenWatch.JournaledEvaluationsToShow(); journaled != nil {
		return journaled
	}
	pending := slices.Grow([]rules.Evaluation(nil), len(l.OpenWatch.Plan.Rules))
	for _, spec := range l.OpenWatch.Plan.Rules {
		pending = append(pending, judge.Pending(spec.Name))
	}
	return pending
}

// OpenWatchCounts counts open watches by their state. One watch may be in several.
type OpenWatchCounts struct {
	Asking int // with a question or a countdown
	Blind  int // with a rule that gets no usable answer
	Behind int // with a rule that isn't evaluated yet, reads its baseline or catches up
}

// CountOpenWatches doesn't wait for the loop.
func (t *Table) CountOpenWatches() (counts OpenWatchCounts) {
	for l := range t.Snapshots {
		counts.Asking += l.counts.Asking
		counts.Blind += l.counts.Blind
		counts.Behind += l.counts.Behind
	}
	return counts
}

// countOpenWatch returns the lane's share of the counts.
func (l *Snapshot) countOpenWatch() (counts OpenWatchCounts) {
	if l.OpenWatch == nil {
		return counts
	}
	if l.OpenWatch.Question != nil {
		counts.Asking = 1
	}
	for _, e := range l.evaluationsOfOpenWatch() {
		switch {
		case e.Verdict == rules.VerdictBlind:
			counts.Blind = 1
		case !evaluate.IsUpToDate(e):
			counts.Behind = 1
		}
	}
	return counts
}
