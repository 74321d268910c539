package watcher

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/rules"
)

// A rollback that only changes Git has no result while its pull request is open. No executor runs in that time, and
// no timeout applies.

func (w *Watch) awaitsMerge() bool {
	return w != nil && w.hasOpenedPullRequest && w.mayExecutorBeRunning()
}

func (w *Watch) awaitsMergeOf(watchSeq uint64) bool { return w.awaitsMerge() && w.Seq == watchSeq }

func (w *Watch) newAwaitedMergeNote(status proposal.Status) (Entry, bool) {
	text := fmt.Sprintf("%s stays live until a pull request is merged. %s", w.Deployment.Version, status.Text)
	return Entry{Kind: EntryNoted, NoteTopic: NoteTopicRollbackWaits, Proposal: &status, Text: text}, !w.awaitsMerge()
}

// AwaitsMerge reports whether the bad version stays live until a pull request is merged.
func (v WatchView) AwaitsMerge() bool {
	return v.Phase == PhaseRollingBack && v.AwaitedPullRequest != ""
}

// newAwaitedMergeEndEntry ends the wait. If the pull request is still open then, its proposal goes on.
func (l Lane) newAwaitedMergeEndEntry(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if !w.awaitsMerge() {
		return Entry{}, false
	}
	p, _ := l.Ledger.findProposal(w.Seq)
	result := actions.RollbackResult{IdempotencyKey: w.RollbackIntent.IdempotencyKey, Status: actions.ResultDone}
	withdrawn := func(why string) actions.RollbackResult {
		return result.WithProposal(proposal.Status{State: proposal.Withdrawn, Text: why})
	}
	switch report := in.FalseAlarmReport; {
	case w.TargetLiveEventID != "":
	case p.Status.State == proposal.Withdrawn && w.WaitingDeploymentEntry == nil: // Git names a fix, which may never be deployed
		result.Status, result.FailureOrDoubtReason = actions.ResultFailed, p.Status.Text
	case !p.Status.State.IsUnderWay():
		result = result.WithProposal(p.Status)
	case report != nil && report.FalseAlarmWatchSeq == w.Seq && l.CheckFalseAlarmReport(in) == nil:
		result = withdrawn(report.RequestedBy + " stopped the rollback.")
	case w.WaitingDeploymentEntry != nil && p.Status.Problem != "": // otherwise the next step tells whether it is the merge
		result = withdrawn(l.newestDeployedVersion() + " was deployed in the meantime.")
	default:
		return Entry{}, false
	}
	return Entry{Kind: EntryRollbackEnded, RollbackResult: &result}, true
}

// wasRollbackWithdrawn reports whether a person or a newer deployment has ended the wait, so that nothing has failed.
func (w *Watch) wasRollbackWithdrawn() bool {
	return w.RollbackResult != nil && w.RollbackResult.Proposal.State == proposal.Withdrawn && !w.HasRollbackOrFallbackSucceeded()
}

// awaitsSync reports whether the rollback has only changed Git, and no event has said that the target is live.
func (w *Watch) awaitsSync() bool {
	return w.RollbackResult != nil && w.RollbackResult.Proposal.State == proposal.Agreed && w.TargetLiveEventID == ""
}

// wasNeverSeenToSync reports whether no recovery has shown it either. A commit alone restores nothing.
func (w *Watch) wasNeverSeenToSync() bool {
	return w.awaitsSync() && w.VerificationEntry != nil && !w.VerificationEntry.ServiceRecovered
}

func (w *Watch) describeMissingSync() string {
	return fmt.Sprintf("Git names %s again, but nothing shows that it was deployed, so %s may still be live. Check that your deployment tool has synced.",
		w.RollbackIntent.Subject.TargetVersion, w.Deployment.Version)
}

// newUnsyncedWatchClosedEntry counts the bad version as live, as after any unknown result. It stays quarantined.
func (l Lane) newUnsyncedWatchClosedEntry(now time.Time) Entry {
	e := l.newWatchClosedEntry(now, OutcomeRollbackResultUnknown, l.OpenWatch.describeMissingSync())
	e.Ledger = new(e.Ledger.withVersionBack(l.OpenWatch.Deployment.Version, l.OpenWatch.RollbackEndedAt).withUnclearLiveVersion())
	return e
}

// isRolloutBeforeSync reports whether the event is a step of the bad rollout, which goes on until the tool reads Git again.
func (w *Watch) isRolloutBeforeSync(d rules.Deployment) bool {
	return w.awaitsSync() && d.EventID == w.Deployment.EventID
}

// awaitsRolloutOfCommit is for a workload whose cluster reports each rollout. Healthy rules prove nothing there: the old pods
// may have served all along.
func (w *Watch) awaitsRolloutOfCommit() bool {
	judgesPods := slices.ContainsFunc(w.Plan.Rules, func(s rules.RuleSpec) bool { return s.Kind == rules.KindPods })
	return w.awaitsSync() && (judgesPods || strings.HasPrefix(w.Deployment.DeployedBy, rules.FieldManagerPrefix))
}
