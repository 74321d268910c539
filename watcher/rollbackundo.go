package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/acceptance"
)

// minUndoCheckDuration covers a rollback late in its bake: GitOps tools commonly sync every three to ten minutes.
const minUndoCheckDuration = 15 * time.Minute

// undoCheckEndsAt returns until when the return of the bad version means that the rollback failed.
func (w *Watch) undoCheckEndsAt() time.Time {
	restOfBake := time.Duration(w.Plan.BakeDuration)
	if !w.BakeStartedAt.IsZero() {
		restOfBake = w.BakeEndsAt().Sub(w.RollbackEndedAt)
	}
	return w.RollbackEndedAt.Add(max(restOfBake, minUndoCheckDuration))
}

// looksForUndo reports whether the newest watch ended with a rollback that must still hold. After a false alarm or an acceptance,
// people are expected to deploy the version again.
func (l Lane) looksForUndo(newest PastWatch, now time.Time) bool {
	a, _ := l.Ledger.Accepted.Find(rules.Deployment{Version: newest.Version, Commit: newest.Commit}, newest.BreachedRuleName, acceptance.Agreed)
	isCleared := newest.IsFalseAlarm || a.At.After(newest.RolledBackAt)
	return newest.Outcome == OutcomeRolledBack && !isCleared && newest.AttemptedRollbackTarget == l.Ledger.expectedVersion() &&
		(l.OpenWatch != nil || now.Before(newest.UndoCheckEndsAt))
}

// gitOpsFieldManagers are those of Argo CD and Flux.
var gitOpsFieldManagers = []string{"argocd-controller", "argocd-application-controller", "kustomize-controller", "helm-controller"}

func isByGitOps(d rules.Deployment) bool {
	manager, isManager := strings.CutPrefix(d.DeployedBy, rules.FieldManagerPrefix)
	return isManager && slices.Contains(gitOpsFieldManagers, manager)
}

// isUndoneWhileRunning reports whether a controller has replaced the target before the executor has returned. Such an event
// looks like a repeat of the one that opened the watch.
func (w *Watch) isUndoneWhileRunning(d rules.Deployment) bool {
	if w == nil || !w.mayExecutorBeRunning() || w.awaitsMerge() || w.RollbackUndoneText != "" || slices.Contains(w.SeenDeploymentEvents, toSeenDeploymentEvent(d)) {
		return false
	}
	isNewRollout := d.Step == rules.DeploymentStarted && d.StageName == "" && d.OccurredAt.After(w.Deployment.OccurredAt)
	return isNewRollout && isByGitOps(d) && d.Version == w.Deployment.Version && w.hasTargetArrived
}

// isUndoByGitOps reports whether the cluster shows a controller bringing the bad version back. Unlike an announcement,
// such an event doesn't mean that a person wants it.
func (l Lane) isUndoByGitOps(d rules.Deployment, now time.Time) bool {
	if !isByGitOps(d) {
		return false
	}
	last := l.newestWatch(now)
	return d.Version == last.Version && l.looksForUndo(last, now)
}

func (l Lane) newUndoneByGitOpsNote(in LaneInput) Entry {
	last := l.newestWatch(in.Now)
	last.RolledBackAt = cmp.Or(last.RolledBackAt, in.Now)
	e := Entry{Kind: EntryNoted, NoteTopic: NoteTopicRollbackUndone, Text: describeUndo(last, in.Now)}
	if l.OpenWatch == nil {
		e.Plan, e.NotedEndedWatchSeq = in.DeploymentEvent.Plan, last.WatchSeq
	}
	return e
}

// UndoCheckInterval returns how often the executor is asked after a rollback. Together with undoGracePeriod,
// people are paged within one evaluation interval.
func UndoCheckInterval(plan *rules.Plan) time.Duration {
	return max(time.Second, time.Duration(plan.EvaluationInterval)/3)
}

// undoGracePeriod is the time that a deliberate deployment of the bad version has for its announcement.
func undoGracePeriod(plan *rules.Plan) time.Duration {
	return time.Duration(plan.EvaluationInterval) * 2 / 5
}

func describeUndo(p PastWatch, firstSeenAt time.Time) string {
	after := rules.Duration(max(time.Second, firstSeenAt.Sub(p.RolledBackAt).Round(time.Second)))
	if p.Strategy == rules.StrategyFeatureToggle {
		return fmt.Sprintf("Something switched the flag on again, at most %s after the rollback. Find out what did, then switch it off.", after)
	}
	if p.IsWorse {
		return fmt.Sprintf("Something deployed %s again, after its rollback had made things worse. If that is intended, announce it, so that it is watched.", p.Version)
	}
	return fmt.Sprintf("Something deployed %s again, at most %s after the rollback. Is auto-sync on? If so, turn it off or revert the change in Git. Then deploy %s.",
		p.Version, after, p.AttemptedRollbackTarget)
}

// withRollbackUndone makes the bad version live again. If its watch has ended, it corrects the outcome.
func (l Ledger) withRollbackUndone(undone PastWatch, reason string, at time.Time) Ledger {
	l = l.withVersionBack(undone.Version, at).withUnclearLiveVersion()
	if last := l.lastWatch(); last != nil && last.WatchSeq == undone.WatchSeq {
		l = l.withLastWatch(func(p *PastWatch) { p.Outcome, p.Reason = OutcomeRollbackFailed, reason })
	}
	return l
}
