package watcher

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

const (
	// minProvenBake is how long a replaced version must have been judged for reports to call it healthy.
	minProvenBake = 10 * time.Minute
	// A test says little in its first minutes. Until then, it doubts a version with more bad events than both of these.
	maxUnprovenBadShare   = 0.01
	maxUnprovenBadToUsual = 2
	// fixesLabel is the event's label that names the version which this one repairs.
	fixesLabel = "fixes"
)

// ledgerAfterReplacement returns the ledger after a newer deployment ended the open watch. The replaced version becomes
// the rollback target if it served without harm, unless people went back from it or say that they fix it.
func (l Lane) ledgerAfterReplacement(in LaneInput, newer rules.Deployment, reason string) Ledger {
	w, replacedAt := l.OpenWatch, in.Now
	if !newer.OccurredAt.IsZero() && newer.OccurredAt.Before(in.Now) {
		replacedAt = newer.OccurredAt
	}
	past, last := w.toPastWatch(in.Now, w.outcomeIfSupersededNow(), reason), withVerdictsAtBakeEnd(w.lastEvaluations(in))
	wasSeen := w.wasSeenToServe(replacedAt, last)
	isProven := wasSeen && w.wouldPass(last) && replacedAt.Sub(w.BakeStartedAt) >= minProvenBake
	if newer.WasPreviousHealthy && newer.PreviousVersion == w.Deployment.Version {
		wasSeen, last = true, slices.DeleteFunc(last, w.isAboutStartingPods)
	}
	if !wasSeen || !l.isUndoubted(last) || l.Ledger.isReturnByPeople(newer) {
		return l.Ledger.withPastWatch(past)
	}
	past.IsUnproven = !isProven
	return l.Ledger.withUnpassedTarget(past).withoutTargetFixedBy(newer)
}

// newUnjudgedWatchClosedEntry ends a watch that had too little to judge. A quiet service needs a way back too.
func (l Lane) newUnjudgedWatchClosedEntry(in LaneInput, reason string) Entry {
	w, last := l.OpenWatch, withVerdictsAtBakeEnd(in.EvaluationRound.Evaluations)
	e := l.newWatchClosedEntry(in.Now, OutcomeUndecided, reason)
	if w.hasCountedRequests(last) && l.isUndoubted(last) {
		past := w.toPastWatch(in.Now, OutcomeUndecided, reason)
		past.IsUnproven = true
		e.Ledger = new(l.Ledger.withUnpassedTarget(past))
	}
	return e
}

func (l Ledger) withUnpassedTarget(past PastWatch) Ledger {
	past.BreachedRuleName = "" // a rule in shadow mode
	l = l.withPastWatch(past)
	l.HealthyVersions = withVersionLast(l.HealthyVersions, past.Version)
	return l
}

// isAboutStartingPods reports whether the evaluation is outdated once the cluster has seen all pods available.
func (w *Watch) isAboutStartingPods(e rules.Evaluation) bool {
	spec, _ := w.Plan.FindRule(e.RuleName)
	return spec.Kind == rules.KindPods && !e.EvaluatedInstant.After(w.BakeStartedAt)
}

func (w *Watch) wouldPass(last []rules.Evaluation) bool {
	breached, unjudged := w.OneBreachedAndOneUnjudgedReason(last)
	return breached == "" && unjudged == ""
}

// wasSeenToServe reports whether the rules saw the version at work. Evaluations from before a long gap say nothing.
func (w *Watch) wasSeenToServe(until time.Time, last []rules.Evaluation) bool {
	isRecent := func(e rules.Evaluation) bool {
		return until.Sub(e.EvaluatedInstant) <= time.Duration(w.Plan.MaxBlindDuration)
	}
	showsWork := func(e rules.Evaluation) bool {
		spec, _ := w.Plan.FindRule(e.RuleName)
		return e.Verdict == rules.VerdictHealthy && (spec.Kind == rules.KindWork || spec.Kind == rules.KindPods)
	}
	return slices.ContainsFunc(last, isRecent) && (w.wouldPass(last) || w.hasCountedRequests(last) || slices.ContainsFunc(last, showsWork))
}

// isUndoubted reports whether the watched version was fully rolled out, and neither rules nor people spoke against it.
func (l Lane) isUndoubted(last []rules.Evaluation) bool {
	w := l.OpenWatch
	isRolledOut := !w.BakeStartedAt.IsZero() && !w.failsToServe() && !l.Ledger.isEarlierVersionLiveInstead()
	wasAskedAbout := w.RollbackDecision != nil || w.hasOpenOrPausedQuestion() || !w.KeptByVoteAt.IsZero()
	wasBreached := w.isEnforcedRuleBreached() || !w.LastBreachEndedAt.IsZero()
	return isRolledOut && !wasAskedAbout && !wasBreached && !slices.ContainsFunc(last, w.isDoubtedBy)
}

// isDoubtedBy tells a rule that suspects the version, or can't look, from one that only needs more time or traffic.
func (w *Watch) isDoubtedBy(e rules.Evaluation) bool {
	switch spec, _ := w.Plan.FindRule(e.RuleName); {
	case spec.EnforcementMode == rules.ModeShadow, e.Sign == rules.SignNotJudged:
		return false
	case e.Sign == rules.SignDoubt, e.Sign == rules.SignColdStart:
		return true
	}
	switch e.Verdict {
	case rules.VerdictHealthy:
		return false
	case rules.VerdictLowTraffic, rules.VerdictNoData:
		return hasManyBadEvents(e)
	case rules.VerdictInconclusive:
		isStarting := e.MeasuredValue == nil && e.EvaluatedInstant.Sub(w.BakeStartedAt) < minProvenBake
		return !isStarting
	default:
		return true
	}
}

func hasManyBadEvents(e rules.Evaluation) bool {
	allowed := maxUnprovenBadShare
	for _, c := range e.Comparisons {
		if c.ControlKind == rules.ControlBeforeDeployment {
			allowed = max(allowed, maxUnprovenBadToUsual*c.ControlLevelOrLimit)
		}
	}
	return e.BadEvents > allowed*e.TotalEvents
}

// targetFixedBy returns the target that the deployment says it fixes, or "". A version that has passed stays a target:
// nearly every version is fixed some day.
func (l Ledger) targetFixedBy(d rules.Deployment) string {
	named := d.Labels[fixesLabel]
	for _, version := range slices.Backward(l.HealthyVersions) {
		isNamed := named != "" && version != d.Version && (named == version || l.VersionLabels.isNameOf(named, withoutConfiguration(version)))
		isPass := func(p PastWatch) bool { return p.Version == version && p.Outcome == OutcomePassed }
		if isNamed && l.hasWatchedVersion(version) && !slices.ContainsFunc(l.PastWatches, isPass) {
			return version
		}
	}
	return ""
}

func (l Ledger) withoutTargetFixedBy(d rules.Deployment) Ledger {
	return l.withoutTarget(l.targetFixedBy(d))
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
	l.Ledger = l.Ledger.withoutTarget(e.FixedTarget)
	newOpenWatchApplier(func(w *Watch, _ Entry) {
		if w.RollbackDecision == nil && w.RollbackTarget.Version == e.FixedTarget {
			w.RollbackTarget = l.Ledger.rollbackTarget(w.Deployment, *w.Plan)
		}
	})(l, e)
}
