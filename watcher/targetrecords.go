package watcher

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

// This file writes down how each version served. target.go chooses by that.

// usualAnnouncementDelay is how long before a pipeline's only event its version may have run.
const usualAnnouncementDelay = 2 * time.Minute

// recordEndedWatch completes the ledger, whose last past watch is the lane's open one. newer is zero unless it ends that watch.
func recordEndedWatch(l Lane, ledger Ledger, in LaneInput, newer rules.Deployment) Ledger {
	w := l.OpenWatch
	if w.RollbackDecision != nil || w.reopens != nil {
		return ledger
	}
	ledger.PastWatches = slices.Clone(ledger.PastWatches)
	past := &ledger.PastWatches[len(ledger.PastWatches)-1]
	seen := describeWatch(l, in, newer)
	seen.HasServed = seen.HasServed || past.Outcome == OutcomePassed
	record := target.Record{DeployedAt: w.Deployment.OccurredAt, Replaced: l.Ledger.ReplacedVersion}.WithWatch(seen)
	if past.Outcome == OutcomePassed && record.Harm == "" {
		return ledger
	}
	isWithdrawn := ledger.LiveVersion != past.Version
	record.IsPartial = w.BakeStartedAt.IsZero() || isWithdrawn
	record.NeverStarted = record.NeverStarted || w.HasRolloutFailed() || l.Ledger.isEarlierVersionLiveInstead() ||
		w.LastTrafficNoteTopic == NoteTopicTrafficOnOtherVersions
	if request := w.Ruling.PersonRollbackRequest; request != nil && w.hasOpenOrPausedQuestion() {
		record.Harm, record.Rule = request.RequestedBy+" requested a rollback.", authority.ManualRequestRuleName
	}
	wasHealthy := slices.Contains(l.Ledger.HealthyVersions, past.Version)
	record.HadPassed = wasHealthy && (l.Ledger.hasPassed(past.Version) || !l.Ledger.hasWatchedVersion(past.Version))
	past.Record, past.Kept = &record, w.listKept()
	if past.Outcome == OutcomeBreachedButLeftLive {
		past.Page = findPageToLeave(w)
	}
	past.DidNotServe = past.DidNotServe && (record.Harm != "" || record.NeverStarted)

	wasCutShort := past.Outcome == OutcomeSuperseded || past.Outcome == OutcomeUndecided
	hadFinding := record.Describe(target.Version{}) != target.Version{} || w.isEnforcedRuleBreached() || !w.LastBreachEndedAt.IsZero()
	if wasCutShort && !hadFinding && (newer.Version == "" || !l.Ledger.isReturnByPeople(newer)) {
		past.BreachedRuleName = "" // a rule in shadow mode
		past.IsUnproven = !wouldPass(w, seen.Evaluations) || record.At.Sub(seen.LiveAt) < target.StartTime
		ledger.HealthyVersions = withVersionLast(ledger.HealthyVersions, past.Version)
	}
	return ledger
}

func describeWatch(l Lane, in LaneInput, newer rules.Deployment) target.Watch {
	w := l.OpenWatch
	before, _ := l.Ledger.lastWatchOf(l.Ledger.ReplacedVersion)
	seen := target.Watch{
		Plan: w.Plan, Evaluations: lastMeasurements(l, in), LiveAt: w.BakeStartedAt, EndedAt: cmp.Or(newer.OccurredAt, in.Now),
		FollowsHarm: before.Record != nil && before.Record.Harm != "",
		Kept: func(e rules.Evaluation) bool {
			now := authority.Ruling{DecidingRuleName: e.RuleName, Evaluations: []rules.Evaluation{e}}
			return evaluationOfRule(e.RuleName, w.EvaluationsWhenVersionKept).Verdict == rules.VerdictBreached && !w.isClearlyWorseThanWhenKept(now)
		},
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
		ruled, journaled := evaluationOfRule(e.RuleName, w.Ruling.Evaluations), evaluationOfRule(e.RuleName, w.LastJournaledEvaluations.Unpack())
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
func (l Lane) ledgerAfterReplacement(in LaneInput, newer rules.Deployment, reason string) Ledger {
	w := l.OpenWatch
	ledger := l.Ledger.withPastWatch(w.toPastWatch(in.Now, w.outcomeIfSupersededNow(), reason))
	return recordEndedWatch(l, ledger, in, newer).withoutTargetFixedBy(newer)
}

// withOldWatchesRecorded gives a record to the watches that an older Bakewatch ended without one. The fold never calls it,
// so that old entries keep their meaning.
func (l Ledger) withOldWatchesRecorded() Ledger {
	l.PastWatches = slices.Clone(l.PastWatches)
	for i, p := range slices.Backward(l.PastWatches) {
		if p.Outcome == OutcomePassed && !slices.Contains(l.HealthyVersions, p.Version) {
			break // the lane has forgotten this time, as after damage
		}
		if p.Record == nil && !slices.Contains(l.HealthyVersions, p.Version) {
			l.PastWatches[i].Record = guessRecord(p)
		}
	}
	return l
}

// guessRecord returns nil unless the watch ran to its end. Of others, it is unknown whether their rollout finished.
func guessRecord(p PastWatch) *target.Record {
	hasRunToEnd := slices.Contains([]WatchOutcome{OutcomeKeptByVotes, OutcomeBreachedButLeftLive, OutcomeUndecided}, p.Outcome)
	if !hasRunToEnd || p.FallbackExecutorName != "" || p.DidNotServe && p.BreachedRuleName == "" {
		return nil
	}
	r := target.Record{DeployedAt: p.OpenedAt, At: p.ClosedAt, IsGuess: true}
	symptom := target.FirstSentence(p.Reason)
	switch {
	case p.Outcome == OutcomeKeptByVotes:
		r.IsKept, r.IsExcused = true, true
	case p.BreachedRuleName == "", strings.HasPrefix(symptom, "Earlier: "):
		r.Doubt = symptom
		r.WasBrief = p.ClosedAt.Sub(p.OpenedAt) < target.TimeToShow // damage may have ended the watch
	default:
		r.Harm, r.Rule = symptom, p.BreachedRuleName
	}
	return &r
}

// withRecord replaces the record of the watch that speaks for the version.
func (l Ledger) withRecord(version string, r target.Record) Ledger {
	i := l.findWatchThatServed(version)
	if i < 0 {
		return l
	}
	l.PastWatches = slices.Clone(l.PastWatches)
	l.PastWatches[i].Record = &r
	if r.Harm != "" && !l.hasPassed(version) {
		l.HealthyVersions = withoutVersion(l.HealthyVersions, version)
	}
	return l
}

func (l Ledger) hasPassed(version string) bool {
	return slices.ContainsFunc(l.PastWatches, func(p PastWatch) bool { return p.Version == version && p.Outcome == OutcomePassed })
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
	if i := l.findWatchThatServed(version); i >= 0 && l.PastWatches[i].Record != nil {
		fixed := *l.PastWatches[i].Record
		fixed.IsFixed = true
		l = l.withRecord(version, fixed)
	}
	return l.withoutTarget(version)
}

func (l Ledger) withoutTarget(version string) Ledger {
	l.HealthyVersions = withoutVersion(l.HealthyVersions, version)
	return l
}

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
