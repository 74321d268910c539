package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/lapse"
)

// maxBakeExtensions limits how often a bake is extended because rules have no verdict.
const maxBakeExtensions = 2

// maxBreachWaitAfterBake is how long a watch stays open after its bake because of a breach. A lasting breach is decided
// within minutes. One that comes and goes for longer needs people.
const maxBreachWaitAfterBake = 30 * time.Minute

// minHealthyTimeAfterBreach is how long a breach must be over before the version passes, or the length of the bake
// if that is shorter.
const minHealthyTimeAfterBreach = 10 * time.Minute

// Phase returns the current state of the watch.
func (w *Watch) Phase() WatchPhase {
	switch {
	case w.RollbackResult != nil:
		return PhaseVerifyingRollback
	case w.RollbackDecision != nil:
		return PhaseRollingBack
	case w.Question != nil && w.Question.IsVetoCountdown:
		return PhaseVetoCountdown
	case w.Question != nil:
		return PhaseAwaitingVotes
	case w.BakeStartedAt.IsZero():
		return PhaseRollingOut
	}
	return PhaseBaking
}

// BakeEndsAt returns when the bake is over, or zero while the version is still rolling out.
func (w *Watch) BakeEndsAt() time.Time {
	if w.BakeStartedAt.IsZero() {
		return time.Time{}
	}
	if w.BakeExtensionCount > 0 {
		return w.BakeExtendedAt.Add(time.Duration(w.Plan.BakeDuration))
	}
	return w.BakeStartedAt.Add(time.Duration(w.Plan.BakeDuration))
}

// CurrentlyJudgedDeployment returns the deployment that the rules evaluate now: the watched one or, after a
// rollback, its target. Its versions are named as in the metrics, or as announced if pods tell them apart.
func (w *Watch) CurrentlyJudgedDeployment() rules.Deployment {
	d, labelOf := w.deploymentWithoutConfigurations(), w.VersionLabels.labelOf
	if w.Plan != nil && w.Plan.SeriesSelection.PodLabel != "" {
		d, labelOf = w.Deployment, func(name string) string { return name }
	}
	d.Revision, d.PreviousRevision = w.Deployment.Version, w.Deployment.PreviousVersion
	name, previousName := d.Version, d.PreviousVersion
	d.Version, d.PreviousVersion = labelOf(d.Version), cmp.Or(w.controlLabel, labelOf(d.PreviousVersion))
	if d.Version == d.PreviousVersion && !versionname.IsSameDeployment(name, previousName) { // last, because it parses, and every tick comes here
		d.PreviousVersion = "" // earlier watches gave both one label, and a version is no control for itself
	}
	if !w.movedStart().IsZero() && w.RollbackResult == nil {
		d.Step = rules.DeploymentStarted // no instance before that time is the version's
	}
	if w.RollbackResult == nil || w.RollbackIntent == nil || w.RollbackIntent.RunsFallbackInsteadOfRollback {
		return d
	}
	d.Revision, d.PreviousRevision = w.RollbackIntent.Subject.TargetVersion, w.RollbackIntent.Subject.FromVersion
	d.Version, d.PreviousVersion, d.OccurredAt = labelOf(d.Revision), labelOf(d.PreviousRevision), w.RollbackEndedAt
	d.Slot = oppositeSlot(w.Plan.SeriesSelection.SlotMatchers, d.Slot)
	if d.Strategy == rules.StrategyFeatureToggle && w.isIntendedRollbackTarget(flagOff) {
		d.Cohort = flagOff // the cohort that had the flag on has no users anymore
	}
	return d
}

// oppositeSlot returns the other of two slots, or "" if there aren't exactly two.
func oppositeSlot(slots map[string]map[string]string, slot string) string {
	if len(slots) != 2 {
		return ""
	}
	for name := range slots {
		if name != slot {
			return name
		}
	}
	return ""
}

// ID returns the watch's number as text.
func (w *Watch) ID() string { return fmt.Sprint(w.Seq) }

func (w *Watch) isRollbackDecidedAndUnfinished() bool {
	return w.RollbackDecision != nil && w.RollbackResult == nil
}

// mayExecutorBeRunning reports whether an executor may be running now.
func (w *Watch) mayExecutorBeRunning() bool {
	return w.RollbackIntent != nil && w.RollbackResult == nil
}

func (w *Watch) isIntendedRollbackTarget(version string) bool {
	return w.RollbackIntent != nil && w.RollbackIntent.Subject.TargetVersion == version
}

// HasRollbackOrFallbackSucceeded reports whether the rollback worked. If the executor doesn't report success, an event
// that reports the target live is enough, unless the executor sees another version.
func (w *Watch) HasRollbackOrFallbackSucceeded() bool {
	if w.RollbackIntent != nil && w.RollbackIntent.RunsFallbackInsteadOfRollback {
		return w.RollbackResult.Status == actions.ResultDone
	}
	order := w.releaseOrder()
	isTargetEnough := order.Step == "" || order.Follows
	proved := isTargetEnough && w.TargetLiveEventID != "" && (w.RollbackResult.LiveVersion == "" || w.isIntendedRollbackTarget(w.RollbackResult.LiveVersion))
	return w.RollbackResult.Status == actions.ResultDone || proved
}

// hasRecordedEvent reports whether the event, or the same step of the watched version, was recorded before.
func (w *Watch) hasRecordedEvent(d rules.Deployment) bool {
	sameDeployment := d.Version == w.Deployment.Version && !d.ShouldWatchAgain && w.RollbackResult == nil
	return slices.ContainsFunc(w.SeenDeploymentEvents, func(r SeenDeploymentEvent) bool {
		return r.Step == d.Step && r.Stage == d.StageName && (r.EventID == d.EventID || sameDeployment)
	})
}

// toPastWatch returns what the ledger keeps of the watch.
func (w *Watch) toPastWatch(at time.Time, outcome WatchOutcome, reason string) PastWatch {
	if w.onlyAsks() {
		unchanged := *w.reopens
		unchanged.WatchSeq, unchanged.Startups, unchanged.Lapsed = w.Seq, nil, lapse.Question{}
		return unchanged
	}
	line := PastWatch{
		WatchSeq: w.Seq, EventID: w.Deployment.EventID, Version: w.Deployment.Version, OpenedAt: w.OpenedAt, ClosedAt: at, OtherEventIDs: w.OtherEventIDs(),
		Outcome: outcome, BreachedRuleName: w.Ruling.DecidingRuleName, Reason: reason, Strategy: w.Deployment.Strategy, Slot: w.Deployment.Slot,
		Image: parseDeployedName(w.Deployment).Image, Build: w.build(), Commit: w.Deployment.Commit, RollbackJob: w.jobRun(at), MayBeRollbackJob: w.mayBeRollbackJob,
		DidNotServe: outcome != OutcomePassed && w.failsToServe(), FallbackExecutorName: w.decidedFallback(),
	}
	line.WasUnconfirmedJob = w.isUnconfirmedJob()
	line.IsWorse, line.StartedAt = w.isWorse, w.movedStart()
	if slices.Contains(outcomesThatKeepEarlyPass, outcome) {
		line.PassedEarlyAt = w.passedEarlyAt()
	}
	line.Release, line.WasHealthyPart = w.Deployment.Release, w.goesBackHealthy()
	if result := w.RollbackResult; result != nil && result.Status != actions.ResultDone && w.Ruling.Release != nil {
		line.LiveAfterFailure = result.LiveVersion
		if result.Status == actions.ResultFailed && w.reopens == nil && !w.mayHaveStopped() {
			line.LiveAfterFailure = cmp.Or(result.LiveVersion, w.Deployment.Version)
		}
	}
	if outcome == OutcomeRolledBack {
		line.RolledBackAt, line.UndoCheckEndsAt = w.RollbackEndedAt, w.undoCheckEndsAt()
	}
	if w.VerificationEntry != nil {
		line.Recovery, line.WasSeenGone = w.VerificationEntry.Recovery, w.VerificationEntry.WasSeenGone
		line.IsCleared = w.VerificationEntry.IsCleared && outcome == OutcomeRolledBack
	}
	if outcome == OutcomeBreachedButLeftLive && w.RollbackDecision == nil {
		line.Lapsed = w.lapsed
	}
	if w.RollbackIntent != nil {
		line.AttemptedRollbackTarget = w.RollbackIntent.Subject.TargetVersion
		if w.RollbackResult != nil && w.HasRollbackOrFallbackSucceeded() {
			line.RollbackDuration = rules.Duration(max(0, w.RollbackEndedAt.Sub(w.RollbackIntendedAt))) // two replicas, two clocks
		}
	}
	if reason == "" {
		line.Reason = strings.Join(w.Ruling.Reasons, " ")
	}
	if len(line.Reason) > maxPastWatchReasonBytes {
		line.Reason = strings.ToValidUTF8(line.Reason[:maxPastWatchReasonBytes], "") + "…"
	}
	return line
}

func (w *Watch) decidedFallback() string {
	if w.RollbackDecision == nil {
		return ""
	}
	return w.Ruling.FallbackExecutorName
}

// outcomeIfSupersededNow returns the outcome if a newer deployment ends the watch now.
func (w *Watch) outcomeIfSupersededNow() WatchOutcome {
	switch {
	case w.RollbackResult == nil, w.wasRollbackWithdrawn() && w.WaitingDeploymentEntry != nil:
		return OutcomeSuperseded
	case w.wasRollbackWithdrawn():
		return OutcomeCancelled
	case w.RollbackUndoneText != "":
		return OutcomeRollbackFailed
	case w.HasRollbackOrFallbackSucceeded() && w.RollbackIntent.RunsFallbackInsteadOfRollback:
		return OutcomeBreachedButLeftLive // the version is still live
	case w.HasRollbackOrFallbackSucceeded():
		return OutcomeRolledBack
	}
	return outcomeByRollbackResult[w.RollbackResult.Status]
}

var outcomeByRollbackResult = map[actions.RollbackResultStatus]WatchOutcome{
	actions.ResultDone:    OutcomeRolledBack,
	actions.ResultFailed:  OutcomeRollbackFailed,
	actions.ResultUnknown: OutcomeRollbackResultUnknown,
}

// IsBreached reports whether a rule is breached, by data and not by a lack of it.
func (w *Watch) IsBreached() bool {
	return w.Ruling.DecidingRuleName != "" && !w.Ruling.IsForMissingData
}

// isEnforcedRuleBreached reports whether a rule that isn't in shadow mode was breached at the last ruling.
func (w *Watch) isEnforcedRuleBreached() bool {
	return w.hasBreachIn(w.Ruling.Evaluations)
}

// hasJustRecovered reports whether the last breach ended too recently for a pass.
func (w *Watch) hasJustRecovered(now time.Time) bool {
	return !w.LastBreachEndedAt.IsZero() && now.Sub(w.LastBreachEndedAt) < w.neededTimeAfterBreach()
}

func (w *Watch) neededTimeAfterBreach() time.Duration {
	return min(minHealthyTimeAfterBreach, time.Duration(w.Plan.BakeDuration))
}

// hasBreachJustFaded is hasJustRecovered for a breach that has only turned inconclusive, so that its ruling still stands.
func (w *Watch) hasBreachJustFaded(now time.Time) bool {
	return w.isEnforcedRuleBreached() && now.Sub(cmp.Or(w.breachFadedAt, now)) < w.neededTimeAfterBreach()
}

func (w *Watch) hasBreachIn(evaluations []rules.Evaluation) bool {
	return slices.ContainsFunc(evaluations, func(e rules.Evaluation) bool { return stopsPass(w.Plan, e) })
}

// followFadingBreach takes an entry with verdicts.
func (w *Watch) followFadingBreach(e Entry) {
	if w.isEnforcedRuleBreached() && !w.hasBreachIn(e.Evaluations) {
		w.breachFadedAt = cmp.Or(w.breachFadedAt, e.At)
	} else {
		w.breachFadedAt = time.Time{}
	}
}

// IsLikelyCauseOfBreach reports whether a rule is breached and this deployment is the likely cause.
func (w *Watch) IsLikelyCauseOfBreach() bool {
	return w.IsBreached() && w.Ruling.BreachAttribution().Cause.MaxPower() >= rules.PowerAsk
}

// CanChangeWithoutEvaluations reports whether the watch can change without new evaluations: a question and a
// rollback have deadlines.
func (w *Watch) CanChangeWithoutEvaluations() bool {
	return w.Question != nil || w.onlyAsks() || w.isRollbackDecidedAndUnfinished()
}

// AreRulesEvaluatedNow reports whether the rules are evaluated now. During a rollback, only the check for grave harm goes on.
func (w *Watch) AreRulesEvaluatedNow() bool {
	return !w.isRollbackDecidedAndUnfinished() && !w.onlyAsks()
}
