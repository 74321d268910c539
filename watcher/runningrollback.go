package watcher

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/rules"
)

// IsRollbackUnfinished reports whether the rollback with this key was intended and has no result yet.
func (l Lane) IsRollbackUnfinished(key string) bool {
	w := l.OpenWatch
	return w != nil && w.mayExecutorBeRunning() && w.RollbackIntent.IdempotencyKey == key
}

// CheckRollbackMayBeCalled returns why the executor must not be called with this key any more, or nil.
func (l Lane) CheckRollbackMayBeCalled(key string) error {
	switch {
	case !l.IsRollbackUnfinished(key):
		return errors.New("the journal has lost entries, or another replica has ended the rollback")
	case l.OpenWatch.WaitingDeploymentEntry != nil, l.Ledger.expectedVersion() != l.OpenWatch.Deployment.Version && !l.isOnlyRestLeft():
		return fmt.Errorf("%s was deployed in the meantime", l.newestDeployedVersion())
	case l.wouldCrossFloor():
		return errors.New(l.describeLateMark())
	}
	return nil
}

// WouldEventStopRollback reports whether the event, once recorded, is a newer deployment than the one being rolled back,
// or says that there is no way back.
func (l Lane) WouldEventStopRollback(d rules.Deployment, now time.Time) bool {
	e, _ := l.newEntryForEvent(LaneInput{Now: now, DeploymentEvent: &DeploymentEventWithPlan{Deployment: d, Plan: &rules.Plan{}}})
	return e.NoteTopic == NoteTopicNewerDeploymentWaits || e.NoteTopic == deployed.MarkedTooLate
}

// newRollbackDelayNote tells people once why a rollback hasn't ended. A target that isn't live yet is no news
// before the plan's `takes` is over.
func (l Lane) newRollbackDelayNote(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if in.RollbackDelay == 0 || w == nil || !w.mayExecutorBeRunning() {
		return Entry{}, false
	}
	rollback, _ := w.Plan.RollbackForStrategy(w.Deployment.Strategy)
	bad, target, age := w.Deployment.Version, w.RollbackIntent.Subject.TargetVersion, in.Now.Sub(w.RollbackIntendedAt)
	const advice = " Is auto-sync on? If so, turn it off or revert the change in Git."
	e := Entry{Kind: EntryNoted, NoteTopic: NoteTopicRollbackStalled}
	switch in.RollbackDelay {
	case actions.DelayInterrupted:
		e.NoteTopic, e.Text = NoteTopicRollbackInterrupted, fmt.Sprintf("The rollback to %s is still running, as far as Bakewatch can tell. The daemon that started it was interrupted.", target)
	case actions.DelayBadVersionBack:
		e.Text = fmt.Sprintf("Something deployed %s again during the rollback.", bad) + advice
	case actions.DelayHookRuns:
		e.Text = fmt.Sprintf("%s is still live, because a hook of its release is running. That may be a migration, so Bakewatch lets it finish, and nothing more is deployed. To roll back sooner, stop the hook.", bad)
		if whole := w.Ruling.Release; whole != nil && len(whole.Hooks) > 0 {
			e.Text += " Hooks so far: " + strings.Join(whole.Hooks, ", ") + "."
		}
	case actions.DelayStuck:
		e.NoteTopic = NoteTopicRollbackStuck
		e.Text = fmt.Sprintf("The rollback to %s is stuck. %s Remove that cause, or deploy a fix.", target, in.RollbackStall)
	case actions.DelayTargetNotLive:
		if age < time.Duration(rollback.ExpectedDuration) {
			return Entry{}, false
		}
		e.Text = fmt.Sprintf("The executor reported success, but %s is live. The rollback is slow, or something deployed %[1]s again.", bad) + advice
	}
	if left := (time.Duration(w.RollbackIntent.Timeout) - age).Round(time.Second); left > 0 {
		e.Text += fmt.Sprintf(" Bakewatch waits another %s for %s.", rules.Duration(left), target)
	}
	return e, !slices.Contains(w.RollbackDelayTopics, e.NoteTopic)
}

func applyRollbackDelayNote(w *Watch, e Entry) {
	w.RollbackDelayTopics = append(slices.Clip(w.RollbackDelayTopics), e.NoteTopic)
}

// NewLateRollbackNote returns the note for a call that returned after another replica had ended the rollback of
// that watch. There is none if the target should be live anyway, because people know that already.
func (l Lane) NewLateRollbackNote(of *Watch, now time.Time) (Entry, bool) {
	intent := of.RollbackIntent
	if l.IsRollbackUnfinished(intent.IdempotencyKey) || l.newestDeployedVersion() == intent.Subject.TargetVersion {
		return Entry{}, false
	}
	e := Entry{
		SchemaVersion: EntrySchemaVersion, Lane: l.ID, Kind: EntryNoted, NoteTopic: NoteTopicRollbackLate, At: now,
		Seq: l.LastEntrySeq, PreviousLaneEntryHash: l.LastEntryHash, Plan: of.Plan, NotedEndedWatchSeq: of.Seq,
		Text: fmt.Sprintf("The rollback of %s ended late, on a daemon that was frozen or cut off. Executor %s may have replaced %s. Check which version is live.",
			of.Deployment.Version, intent.ExecutorName, l.newestDeployedVersion()),
	}
	if l.OpenWatch != nil {
		e.WatchSeq = l.OpenWatch.Seq
	}
	return e, true
}
