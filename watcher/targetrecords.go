package watcher

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

// This file writes down how each version served. target.go chooses by that.

// usualAnnouncementDelay is how long before a pipeline's only event its version may have run.
const usualAnnouncementDelay = 2 * time.Minute

// successor is the deployment that ends a watch. The zero value is none.
type successor struct {
	rules.Deployment
	knownBy history.Witness
}

// recordEndedWatch completes the ledger, whose last past watch is the lane's open one.
func recordEndedWatch(l Lane, ledger Ledger, in LaneInput, newer successor) Ledger {
	l = l.asIfEnforced()
	w := l.OpenWatch
	if w.RollbackResult != nil && w.VerificationEntry == nil && w.HasRollbackOrFallbackSucceeded() && in.Serving.Rollback.IsWorse { // a fix has cut its check short
		return ledger.withHarmOfRestored(w, w.newRecordOfWorsening(ledger, in.Now))
	}
	if w.RollbackDecision != nil || w.reopens != nil {
		return ledger
	}
	past := *ledger.lastWatch()
	seen := describeWatch(l, in, newer)
	seen.HasServed = seen.HasServed || past.hasPassed()
	record := target.Record{DeployedAt: w.Deployment.OccurredAt, Replaced: l.Ledger.predecessor(), IsOfShadow: past.Record.PassedOnlyInShadow()}.WithWatch(seen)
	record.WasRollbackWithheld = w.withheldRollback != objection{}
	if record.Harm == "" {
		record.HiddenHarm = w.findHiddenHarm(in.Serving)
	}
	if past.hasPassed() && record.Harm == "" && record.HiddenHarm == "" {
		return ledger
	}
	isWithdrawn := ledger.expectedVersion() != past.Version
	record.IsPartial = w.BakeStartedAt.IsZero() || isWithdrawn
	record.NeverStarted = record.NeverStarted || w.HasRolloutFailed() || w.mayNotHaveCome() || l.Ledger.isEarlierVersionLiveInstead() ||
		w.LastTrafficNoteTopic == NoteTopicTrafficOnOtherVersions
	if request := w.Ruling.PersonRollbackRequest; request != nil && w.hasOpenOrPausedQuestion() {
		record.Harm, record.Rule = request.RequestedBy+" requested a rollback.", authority.ManualRequestRuleName
	}
	wasHealthy := l.Ledger.isHealthy(past.Version)
	record.HadPassed = wasHealthy && (l.Ledger.hasPassed(past.Version) || !l.Ledger.hasWatchedVersion(past.Version))
	past.Kept = w.listKept()
	if past.Outcome == OutcomeBreachedButLeftLive {
		past.Page = findPageToLeave(w, past.ClosedAt)
	}
	past.DidNotServe = past.DidNotServe && (record.Harm != "" || record.NeverStarted)

	wasCutShort := past.Outcome == OutcomeSuperseded || past.Outcome == OutcomeUndecided || record.IsOfShadow
	hadFinding := record.Describe(target.Version{}) != target.Version{} || w.isEnforcedRuleBreached() || !w.LastBreachEndedAt.IsZero() || record.WasRollbackWithheld
	if wasCutShort && !hadFinding && (newer.Version == "" || !l.Ledger.isReturnByPeople(newer.Deployment)) {
		past.BreachedRuleName = "" // a rule in shadow mode
		past.IsUnproven = !wouldPass(w, seen.Evaluations) || record.At.Sub(seen.LiveAt) < target.StartTime
		ledger = ledger.withMark(history.Healthy, past.Version)
		if l.Ledger.hasProvenItselfAgain(w, seen) {
			ledger = ledger.withoutSuspicion(past.Version)
		}
	}
	return ledger.withLastWatch(func(p *PastWatch) { *p = past }).withRecordOfWatch(past, &record)
}

// findHiddenHarm returns the symptom of trouble that all instances were replaced after, where no label says by what.
func (w *Watch) findHiddenHarm(now serving.Now) string {
	if len(w.harmSeen) == 0 || now.LabelsTellVersion {
		return ""
	}
	harm := w.harmSeen[0]
	if !now.OldestStart.After(harm.EvaluatedInstant) || !now.OldestStart.After(w.BakeStartedAt) {
		return ""
	}
	return target.FirstSentence(harm.Reason)
}

// followHarm keeps the last breaches that the version may have caused, in any mode.
func (w *Watch) followHarm(evaluations []rules.Evaluation) {
	plan := serving.AsIfEnforced(w.Plan)
	harm := slices.DeleteFunc(slices.Clone(evaluations), func(e rules.Evaluation) bool {
		return !stopsPass(plan, e) || guard.HasEnded(e.Reasoning) || guard.HasOtherCause(e.Reasoning)
	})
	if len(harm) > 0 {
		w.harmSeen = EvaluationsWithoutCurves(harm)
	}
}

func describeWatch(l Lane, in LaneInput, newer successor) target.Watch {
	w := l.OpenWatch
	before := l.Ledger.findLastWord(l.Ledger.predecessor())
	seen := target.Watch{
		Plan: w.Plan, Evaluations: lastMeasurements(l, in), LiveAt: w.BakeStartedAt, EndedAt: cmp.Or(newer.OccurredAt, in.Now),
		FollowsHarm: before.Record != nil && before.Record.Harm != "",
		Kept: func(e rules.Evaluation) bool {
			now := authority.Ruling{DecidingRuleName: e.RuleName, Evaluations: []rules.Evaluation{e}}
			return evaluationOfRule(e.RuleName, w.EvaluationsWhenVersionKept).Verdict == rules.VerdictBreached && !w.isClearlyWorseThanWhenKept(now)
		},
	}
	if before.Record != nil && !before.Record.IsKept && w.Deployment.Labels[target.FixesLabel] == "" {
		seen.LeakBefore = before.Record.Leak
	}
	if l.Ledger.Queue.Due > 0 {
		seen.Evaluations = measuredBeforeSuccessor(w, seen.Evaluations, in.Now)
	}
	if newer.knownBy == history.Executor { // the rules have been measuring its successor for minutes
		for i, e := range seen.Evaluations {
			if harm := evaluationOfRule(e.RuleName, w.harmSeen); harm.Verdict == rules.VerdictBreached {
				seen.Evaluations[i] = harm
			}
		}
	}
	seen.HasServed = wouldPass(w, seen.Evaluations) || w.hasCountedRequests(seen.Evaluations) || slices.ContainsFunc(seen.Evaluations, func(e rules.Evaluation) bool {
		spec, _ := w.Plan.FindRule(e.RuleName)
		isAtWork := e.Verdict == rules.VerdictHealthy && (spec.Kind == rules.KindWork || spec.Kind == rules.KindPods)
		return isAtWork || e.Verdict == rules.VerdictBreached && !spec.WatchesLife()
	})
	if isFullyLiveStep(newer.Step) {
		seen.SuccessorFrom = seen.EndedAt.Add(-usualAnnouncementDelay)
	}
	if newer.WasPreviousHealthy && newer.PreviousVersion == w.Deployment.Version {
		seen.HasServed = true
		seen.Evaluations = slices.DeleteFunc(seen.Evaluations, func(e rules.Evaluation) bool {
			spec, _ := w.Plan.FindRule(e.RuleName)
			return spec.Kind == rules.KindPods && !e.EvaluatedInstant.After(w.BakeStartedAt) // the cluster has seen them available since
		})
	}
	return seen
}

// lastMeasurements falls back on the journal for a rule that can't measure now, because missing data isn't a recovery.
func lastMeasurements(l Lane, in LaneInput) []rules.Evaluation {
	w := l.OpenWatch
	last := slices.Clone(l.currentEvaluations(in))
	for i, e := range last {
		hasVerdict := e.Verdict == rules.VerdictHealthy || e.Verdict == rules.VerdictBreached || e.Reasoning != nil
		ruled, journaled := evaluationOfRule(e.RuleName, w.Ruling.Evaluations), evaluationOfRule(e.RuleName, w.LastJournaledEvaluations)
		switch {
		case hasVerdict, e.Verdict == rules.VerdictInconclusive && e.MeasuredValue != nil:
		case ruled.Verdict == rules.VerdictBreached:
			last[i] = ruled
		case e.MeasuredValue == nil && journaled.MeasuredValue != nil:
			last[i] = journaled
		}
	}
	return withVerdictsAtBakeEnd(last)
}

func wouldPass(w *Watch, last []rules.Evaluation) bool {
	breached, unjudged := w.OneBreachedAndOneUnjudgedReason(last)
	return breached == "" && unjudged == ""
}

// ledgerAfterReplacement returns the ledger after a newer deployment ended the open watch.
func (l Lane) ledgerAfterReplacement(in LaneInput, newer successor, reason string) Ledger {
	w := l.OpenWatch
	ledger := l.Ledger.withPastWatch(w.toPastWatch(in.Now, w.outcomeIfSupersededNow(), reason))
	ledger = withoutOvertakenEvents(ledger, w, newer, in.Now)
	return recordEndedWatch(l, ledger, in, newer).withoutTargetFixedBy(newer.Deployment)
}

// findRowToRecord returns the row that speaks for the version, or else the last in which it served.
func (l Ledger) findRowToRecord(version string) history.Row {
	if row := l.findLastWord(version).Row; row.Version != "" {
		return row
	}
	return l.History().Last(func(r history.Row) bool { return r.Version == version && r.HasServed() })
}

func (l Ledger) withRecord(version string, r target.Record) Ledger {
	l = l.withHistory(l.History().WithRecord(l.findRowToRecord(version).Is, &r))
	if r.Harm != "" && !l.hasPassed(version) {
		l = l.withoutTarget(version)
	}
	return l
}

func (l Ledger) hasPassed(version string) bool {
	return slices.ContainsFunc(l.PastWatches, func(p PastWatch) bool { return p.Version == version && p.hasPassed() })
}

// targetFixedBy returns the version that the deployment says it fixes, or "". A version that has passed stays a target:
// nearly every version is fixed some day.
func (l Ledger) targetFixedBy(d rules.Deployment) string {
	for _, p := range slices.Backward(l.PastWatches) {
		if l.isNamedAsFixed(p.Version, d) && !l.hasPassed(p.Version) {
			return p.Version
		}
	}
	return ""
}

func (l Ledger) isNamedAsFixed(version string, d rules.Deployment) bool {
	named := d.Labels[target.FixesLabel]
	return named != "" && version != d.Version && (named == version || l.VersionLabels.isNameOf(named, versionname.Code(version)))
}

func (l Ledger) withoutTargetFixedBy(d rules.Deployment) Ledger {
	return l.withFixedVersion(l.targetFixedBy(d))
}

func (l Ledger) withFixedVersion(version string) Ledger {
	if row := l.findLastWord(version).Row; row.Record != nil {
		fixed := *row.Record
		fixed.IsFixed = true
		l = l.withRecord(version, fixed)
	}
	return l.withoutTarget(version)
}

func (l Ledger) withoutTarget(version string) Ledger { return l.withoutMark(history.Healthy, version) }

// applyFixedTarget is for a later step that is the first to say what the deployment fixes.
func applyFixedTarget(l *Lane, e Entry) {
	if e.FixedTarget == "" {
		return
	}
	l.Ledger = l.Ledger.withFixedVersion(e.FixedTarget)
	newOpenWatchApplier(func(w *Watch, _ Entry) {
		if w.RollbackDecision == nil && w.RollbackTarget.Version == e.FixedTarget {
			w.RollbackTarget = l.Ledger.rollbackTarget(w.Deployment, *w.Plan)
		}
	})(l, e)
}
