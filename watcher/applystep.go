package watcher

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/deployed"
	"github.com/bakewatch/bakewatch/rules"
)

func applyDeploymentStep(l *Lane, e Entry) {
	switch {
	case l.OpenWatch == nil:
	case e.RenamedFrom != "":
		applyRenamingStep(l, e)
	case e.IsCompanionEvent: // what it says counts for the watched version
		l.addCompanion(*e.Deployment)
		e.Deployment = new(*e.Deployment)
		e.Deployment.Version = l.OpenWatch.Deployment.Version
	}
	applyFixedTarget(l, e)
	wasIrreversible := l.OpenWatch != nil && deployed.IsIrreversible(l.OpenWatch.Deployment)
	newOpenWatchApplier(func(w *Watch, e Entry) {
		d := *e.Deployment
		w.SeenDeploymentEvents = append(slices.Clip(w.SeenDeploymentEvents), toSeenDeploymentEvent(d))
		switch {
		case w.isIntendedRollbackTarget(d.Version):
			w.hasTargetArrived = true
			if isFullyLiveStep(d.Step) {
				w.TargetLiveEventID = d.EventID
			}
		case d.Version == w.Deployment.Version:
			w.applyLaterDeploymentStep(d, e.At)
		}
	})(l, e)
	if w := l.OpenWatch; w != nil && w.RollbackDecision == nil && e.Deployment.Step == rules.DeploymentRolledBackToVersion && w.Deployment.Version == e.Deployment.Version {
		l.Ledger = l.Ledger.withQuarantinedVersion(l.Ledger.predecessor())
		newOpenWatchApplier(func(w *Watch, _ Entry) { w.RollbackTarget = l.Ledger.rollbackTarget(w.Deployment, *w.Plan) })(l, e)
	}
	if w := l.OpenWatch; w != nil && w.Deployment.Version == e.Deployment.Version {
		l.Ledger = w.ledgerWithUpdatedRollbackFloor(l.Ledger, wasIrreversible)
	}
}

// ledgerWithUpdatedRollbackFloor returns the ledger after a step of the watched deployment. The step may be
// the first to say that the deployment is irreversible, or may have finished it.
func (w *Watch) ledgerWithUpdatedRollbackFloor(ledger Ledger, wasIrreversible bool) Ledger {
	if !wasIrreversible {
		ledger = ledger.withRollbackFloorIfIrreversible(w.Deployment)
	}
	if w.BakeStartedAt.IsZero() {
		return ledger
	}
	return ledger.withRollbackFloorWentLive(w.Deployment.Version)
}

// applyLaterDeploymentStep applies a later step of the watched deployment.
func (w *Watch) applyLaterDeploymentStep(d rules.Deployment, at time.Time) {
	w.Deployment = mergeDeploymentStep(w.Deployment, d)
	w.Change = w.Change.With(d)
	w.IsRollbackDeployment = w.IsRollbackDeployment || d.Step == rules.DeploymentRolledBackToVersion
	w.startStageIfNew(d, at)
	endWaitAtStage(w)
	w.startBakeIfLive(d, at)
	w.resumeFailedRollout(d)
	// Only older versions of Bakewatch journaled new names during a question.
	if w.Question != nil && len(w.barredVoters()) > len(w.Question.BarredVoters) {
		q := w.Question.WithVotersBarredAndVotesRemoved(w.barredVoters())
		w.Question = &q
	}
}

// storeWaitingDeployment stores a deployment that is watched after the rollback, or merges a later step of it.
func storeWaitingDeployment(w *Watch, e Entry) {
	step, before := *e.Deployment, w.WaitingDeploymentEntry
	e.StepReachedAt = e.At
	if !step.OccurredAt.IsZero() && step.OccurredAt.Before(e.At) {
		e.StepReachedAt = step.OccurredAt
	}
	if before != nil && before.Deployment.Version == step.Version {
		d := mergeDeploymentStep(*before.Deployment, step)
		if before.isWaitingDeploymentPastStep(step, e.StepReachedAt) {
			d.Step, d.StageName, e.StepReachedAt = before.Deployment.Step, before.Deployment.StageName, before.StepReachedAt
		}
		e.Deployment = &d
	}
	w.WaitingDeploymentEntry = &e
}

// isWaitingDeploymentPastStep reports whether the waiting deployment is past the given step, which then came late.
func (e Entry) isWaitingDeploymentPastStep(step rules.Deployment, reached time.Time) bool {
	return !isFullyLiveStep(step.Step) && !step.ShouldWatchAgain && (isFullyLiveStep(e.Deployment.Step) || reached.Before(e.StepReachedAt))
}

// isFullyLiveStep reports whether the version is live once this step is reported.
func isFullyLiveStep(step rules.DeploymentStep) bool {
	return step == rules.DeploymentFinished || step == rules.DeploymentRolledBackToVersion
}

// startBakeIfLive starts the bake when the deployment goes live.
func (w *Watch) startBakeIfLive(d rules.Deployment, at time.Time) {
	if !w.BakeStartedAt.IsZero() || !isFullyLiveStep(d.Step) {
		return
	}
	if w.start.holdsBake {
		w.start.isFinished = true
		return
	}
	w.BakeStartedAt = at
	if !d.OccurredAt.IsZero() && d.OccurredAt.Before(at) {
		w.BakeStartedAt = d.OccurredAt
	}
	if w.BakeStartedAt.Before(w.Deployment.OccurredAt) {
		w.BakeStartedAt = w.Deployment.OccurredAt
	}
}

// mergeDeploymentStep moves the deployment on to a later step. In every journal, a step's entry brings only these fields.
// An amendment before it has the others.
func mergeDeploymentStep(d, step rules.Deployment) rules.Deployment {
	d.Step, d.StageName, d.Slot = step.Step, cmp.Or(step.StageName, d.StageName), cmp.Or(step.Slot, d.Slot)
	return deployed.Merge(d, rules.Deployment{
		DeployedBy: step.DeployedBy, Authors: step.Authors, Release: step.Release, Repairs: step.Repairs, IsReversible: step.IsReversible,
	})
}
