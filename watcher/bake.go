package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

// healthyRoundsToVerify is how many consecutive rounds must be healthy to verify a rollback.
const healthyRoundsToVerify = 4

func (l Lane) newWatchClosedEntry(at time.Time, outcome WatchOutcome, reason string) Entry {
	ledger := l.Ledger.withPastWatch(l.OpenWatch.toPastWatch(at, outcome, reason))
	if outcome == OutcomePassed {
		ledger = ledger.withDoubtEndedBy(l.OpenWatch).withPassedVersion(l.OpenWatch.Deployment.Version)
	}
	return Entry{Kind: EntryWatchClosed, Outcome: outcome, Text: reason, Ledger: &ledger}
}

// newWatchClosedAfterRollbackEntry returns the entry that closes the watch once its rollback
// has failed or is verified.
func (l Lane) newWatchClosedAfterRollbackEntry(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	switch {
	case w == nil || w.RollbackResult == nil:
		return Entry{}, false
	case w.RollbackUndoneText != "":
		return l.newWatchClosedEntry(in.Now, OutcomeRollbackFailed, w.RollbackUndoneText), true
	case !w.HasRollbackOrFallbackSucceeded():
		e := l.newWatchClosedEntry(in.Now, w.outcomeIfSupersededNow(), w.RollbackResult.FailureOrDoubtReason)
		ledger := e.Ledger.withUnclearLiveVersion()
		e.Ledger = &ledger
		return e, true
	case w.wasNeverSeenToSync():
		return l.newUnsyncedWatchClosedEntry(in.Now), true
	case w.VerificationEntry != nil:
		reason := firstOrEmpty(w.Ruling.Reasons)
		if w.RollbackIntent.RunsFallbackInsteadOfRollback {
			reason = w.describeRollback("") + " " + reason
		}
		return l.newWatchClosedEntry(in.Now, w.outcomeIfSupersededNow(), reason), true
	}
	return Entry{}, false
}

// newRollbackVerificationEntry records whether the service recovered. The target must be live and every limit
// kept before the plan's `verify` is over.
func (l Lane) newRollbackVerificationEntry(in LaneInput) (Entry, bool) {
	w, round := l.OpenWatch, in.EvaluationRound
	if w == nil || w.RollbackResult == nil || round == nil || !round.VerifiesRollback || round.WatchSeq != w.Seq {
		return Entry{}, false
	}
	rollback, _ := w.Plan.RollbackForStrategy(w.Deployment.Strategy)
	e := Entry{Kind: EntryRollbackVerification, Evaluations: round.Evaluations}
	breached, unjudged := w.OneBreachedAndOneUnjudgedReason(round.Evaluations)
	seen, live := cmp.Or(in.LiveVersion, &LiveVersionObservation{}), ""
	if seen.IsFresh {
		live = seen.Version
	}
	hasTimeLeft := in.Now.Before(w.RollbackEndedAt.Add(time.Duration(rollback.VerifyTimeout)))
	isOtherVersionLive := seen.Version != "" && !w.isIntendedRollbackTarget(seen.Version)
	hasStoppedAnswering := live == "" && cmp.Or(seen.Version, w.RollbackResult.LiveVersion) != ""
	switch {
	case live == w.Deployment.Version: // the next answers show whether the rollback was undone
		return Entry{}, false
	case hasTimeLeft && (isOtherVersionLive || hasStoppedAnswering):
		return Entry{}, false
	case isOtherVersionLive:
		e.Text = fmt.Sprintf("Rolled back to %s, but the executor last saw %s live.", w.RollbackIntent.Subject.TargetVersion, seen.Version)
	case round.ConsecutiveHealthyRounds >= healthyRoundsToVerify && w.RollbackResult.Leftovers.NeedPeople:
		e.Text = fmt.Sprintf("%s No rule is breached now. %s", w.describeRollback(live), w.RollbackResult.Leftovers.Text)
	case round.ConsecutiveHealthyRounds >= healthyRoundsToVerify && !w.awaitsRolloutOfCommit() && (live != "" || w.wasRollbackTargetSeenLive(round.Evaluations)):
		e.ServiceRecovered = true
		e.Text = fmt.Sprintf("%s No rule is breached anymore. Recovery took %s.", w.describeRollback(live), formatRecoveryTime(findRecoveryTime(w, round.Evaluations), rollback))
	case hasTimeLeft:
		return Entry{}, false
	case w.awaitsSync():
		e.Text = strings.TrimSpace(w.describeMissingSync() + " " + cmp.Or(breached, unjudged))
	case breached != "":
		e.Text = fmt.Sprintf("%s The problem is still there. %s", w.describeRollback(live), breached)
	default:
		e.Text = fmt.Sprintf("%s It is unclear whether that helped. %s", w.describeRollback(live), cmp.Or(unjudged, "No rule is breached now, but the plan's verify time was too short to confirm that."))
	}
	return e, true
}

// describeRollback says in a sentence what was done, and who confirms that the target is live.
func (w *Watch) describeRollback(liveNow string) string {
	done := "Rolled back to " + w.RollbackIntent.Subject.TargetVersion
	switch {
	case w.RollbackIntent.RunsFallbackInsteadOfRollback:
		return fmt.Sprintf("%s ran instead of a rollback.", w.RollbackIntent.ExecutorName)
	case w.TargetLiveEventID != "":
		return fmt.Sprintf("%s, which is live according to event %s.", done, w.TargetLiveEventID)
	case liveNow != "":
		return done + ", which is live."
	}
	return done + ". The executor can't tell which version is live."
}

// findRecoveryTime ends with the rollback or the last trouble in the metrics. The rules take minutes more to confirm that.
func findRecoveryTime(w *Watch, evaluations []rules.Evaluation) time.Duration {
	took := w.RollbackEndedAt.Sub(w.RollbackIntendedAt)
	for _, e := range evaluations {
		took = max(took, e.TroubleSeenAt.Sub(w.RollbackIntendedAt))
	}
	return took
}

// formatRecoveryTime returns text such as "7s (expected: 2s)".
func formatRecoveryTime(took time.Duration, rollback rules.RollbackSpec) string {
	text := rules.Duration(max(0, took).Round(time.Second)).String()
	if rollback.ExpectedDuration > 0 {
		text += fmt.Sprintf(" (expected: %s)", rollback.ExpectedDuration)
	}
	return text
}

// wasRollbackTargetSeenLive reports whether an event or a rule with enough traffic has seen
// the target live. Without any traffic, healthy limits prove nothing.
func (w *Watch) wasRollbackTargetSeenLive(evaluations []rules.Evaluation) bool {
	return w.RollbackIntent.RunsFallbackInsteadOfRollback || w.TargetLiveEventID != "" ||
		slices.ContainsFunc(evaluations, func(e rules.Evaluation) bool {
			spec, _ := w.Plan.FindRule(e.RuleName)
			return e.Verdict == rules.VerdictHealthy && spec.Kind != rules.KindInstances && !spec.IsSideRule() // they may be up with any version
		})
}

// newWatchEndOrBakeExtensionEntry returns the entry that closes the watch when its bake is over. The
// version passes if every enforced rule is healthy. If a rule has no verdict, the bake is extended, and
// finally the watch ends as undecided.
func (l Lane) newWatchEndOrBakeExtensionEntry(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if !l.inputHasUsableEvaluations(in) || in.EvaluationRound.HasEvaluationOfPreviousRound || w.Question != nil || w.waitsForArming(in.Now) || w.BakeStartedAt.IsZero() {
		return Entry{}, false
	}
	if in.Now.Before(w.BakeEndsAt()) && !hasOutlivedTrouble(w, in.Now, in.EvaluationRound.Evaluations) {
		return l.newEarlyWatchPassEntry(in)
	}
	if w.waitsForCatchUp(in, w.BakeEndsAt()) {
		return Entry{}, false
	}
	breached, unjudged := w.OneBreachedAndOneUnjudgedReason(verdictsForPass(w.Plan, in.EvaluationRound.Evaluations))
	switch {
	case !w.KeptByVoteAt.IsZero():
		return l.newWatchClosedEntry(in.Now, OutcomeKeptByVotes, "Kept by vote."), true
	case l.waitsForBreachToBeDecidedOrOver(in, breached != ""), l.waitsForGuards(in, w.BakeEndsAt()):
		return Entry{}, false
	case w.WasQuestionUndelivered && breached != "":
		return l.newWatchClosedEntry(in.Now, OutcomeUndecided, "No notification was confirmed as delivered. "+breached), true
	case breached != "" || isSilenceAgainst(w, in.EvaluationRound.Evaluations) || w.PausedQuestion != nil:
		return l.newWatchClosedEntry(in.Now, OutcomeBreachedButLeftLive, cmp.Or(breached, describeUnansweredBreach(unjudged))), true
	case w.hasJustRecovered(in.Now):
		return l.newWatchClosedEntry(in.Now, OutcomeUndecided, "The problem comes and goes."), true
	case in.EvaluationRound.WhyNoPass != "":
		return l.newWatchClosedEntry(in.Now, OutcomeUndecided, in.EvaluationRound.WhyNoPass), true
	case unjudged == "" && w.trouble.isOwn:
		return l.newWatchClosedEntry(in.Now, OutcomeUndecided, "Its trouble has ended, but kept coming back or spared the old version: "+w.trouble.symptom), true
	case unjudged == "" && l.Ledger.isEarlierVersionLiveInstead():
		return l.newWatchClosedEntry(in.Now, OutcomeUndecided, fmt.Sprintf("It can't pass, because the executor last saw %s live.", l.Ledger.LastKnownLiveVersion())), true
	case unjudged == "":
		return l.newWatchClosedEntry(in.Now, OutcomePassed, w.withCaveatsOfPass(l.describeQuarantineEnd(), in.EvaluationRound.Evaluations)), true
	case w.BakeExtensionCount < maxBakeExtensions:
		return Entry{Kind: EntryNoted, NoteTopic: NoteTopicBakeExtended, Text: fmt.Sprintf("%s is watched for another %s. %s", w.Deployment.Version, w.Plan.BakeDuration, unjudged)}, true
	}
	return l.newWatchClosedEntry(in.Now, OutcomeUndecided, unjudged), true
}

func describeUnansweredBreach(unjudged string) string {
	if unjudged != "" {
		return "The question about a breach got no answer, and Prometheus doesn't show whether all is well now. " + unjudged
	}
	return "No rule is breached now, but the question about an earlier breach got no answer."
}

// waitsForBreachToBeDecidedOrOver reports whether the end of a bake must wait because a breach may still be rolled back,
// may soon be over, or ended too recently for a pass.
func (l Lane) waitsForBreachToBeDecidedOrOver(in LaneInput, isBreached bool) bool {
	w := l.OpenWatch
	switch {
	case !in.Now.Before(w.BakeEndsAt().Add(maxBreachWaitAfterBake)):
		return false
	case isBreached:
		return l.mayBreachStillBeRolledBack(in) || mayBeOverSoon(w, in)
	}
	return w.hasJustRecovered(in.Now) || w.isInDoubt(in.EvaluationRound.Evaluations) || in.EvaluationRound.IsReleaseInQuestion
}

// mayBreachStillBeRolledBack reports whether the plan allows a rollback without votes as soon as there is more evidence,
// or the deployment tool still has time to go back.
func (l Lane) mayBreachStillBeRolledBack(in LaneInput) bool {
	awaitsOthers := in.Release != nil && (in.Release.IsLeadAsking || in.Now.Before(in.Release.Reach.LeftToToolUntil))
	return awaitsOthers || authority.PowerWithFullEvidence(l.rulingInput(in, in.EvaluationRound.Evaluations)) >= rules.PowerVeto
}

// describeQuarantineEnd returns a sentence if the version was quarantined, which ends when it passes.
func (l Lane) describeQuarantineEnd() string {
	version := l.OpenWatch.Deployment.Version
	if !slices.Contains(l.Ledger.QuarantinedVersions, version) {
		return ""
	}
	return version + " is no longer quarantined."
}

// waitsForCatchUp reports whether the end of a bake must wait because rules are still reading
// what they missed, for example after a restart. It waits at most for the plan's blind_for.
func (w *Watch) waitsForCatchUp(in LaneInput, ended time.Time) bool {
	if late := in.EvaluationRound.Lateness; late > 0 && in.Now.Before(ended.Add(late)) {
		return true
	}
	return in.EvaluationRound.CatchingUp && in.Now.Before(ended.Add(time.Duration(w.Plan.MaxBlindDuration)))
}

// newEarlyWatchPassEntry passes a version before its bake is over if every statistical test has proved
// it healthy, but not before the plan's bake_min, and not after a question or a recent breach. A version that was
// rolled back before must pass its whole bake.
func (l Lane) newEarlyWatchPassEntry(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if l.Ledger.isSuspect(w.Deployment.Version) || w.hasJustRecovered(in.Now) || w.trouble.isOwn || l.Ledger.isEarlierVersionLiveInstead() {
		return Entry{}, false
	}
	if in.Now.Before(w.BakeStartedAt.Add(time.Duration(w.Plan.MinBakeDuration))) || !w.KeptByVoteAt.IsZero() || w.WasQuestionUnanswered || w.WasQuestionUndelivered {
		return Entry{}, false
	}
	proofs, all := w.provenHealthyReasons(in.EvaluationRound.Evaluations)
	if !all || in.EvaluationRound.WhyNoPass != "" || in.EvaluationRound.IsReleaseInQuestion {
		return Entry{}, false
	}
	early := rules.Duration(w.BakeEndsAt().Sub(in.Now).Round(time.Second))
	return l.newWatchClosedEntry(in.Now, OutcomePassed, fmt.Sprintf("Proved healthy %s early. %s", early, proofs)), true
}

// provenHealthyReasons returns the reasons of all statistical tests if there are any, all of them have
// proved the version healthy, and no other enforced rule disagrees.
func (w *Watch) provenHealthyReasons(evaluations []rules.Evaluation) (proofs string, all bool) {
	var reasons []string
	for _, e := range evaluations {
		if spec, _ := w.Plan.FindRule(e.RuleName); spec.EnforcementMode == rules.ModeShadow || e.Sign == rules.SignNotJudged {
			continue
		}
		switch {
		case e.Verdict != rules.VerdictHealthy, seesGraveHarm(e), e.SequentialTest != nil && !e.IsProvenHealthy:
			return "", false
		case e.SequentialTest != nil:
			reasons = append(reasons, e.Reason)
		}
	}
	return w.withCaveatsOfPass(strings.Join(reasons, " "), evaluations), len(reasons) > 0
}

// withVerdictsAtBakeEnd returns the evaluations with the verdicts that apply once the bake is over: a
// test that found nothing by then is healthy, or had too little traffic to find anything.
func withVerdictsAtBakeEnd(evaluations []rules.Evaluation) []rules.Evaluation {
	evaluations = slices.Clone(evaluations)
	for i, e := range evaluations {
		if e.Verdict == rules.VerdictInconclusive && (e.BakeEndVerdictIfInconclusive == rules.VerdictHealthy || e.BakeEndVerdictIfInconclusive == rules.VerdictLowTraffic) {
			evaluations[i].Verdict = e.BakeEndVerdictIfInconclusive
		}
	}
	return evaluations
}

// OneBreachedAndOneUnjudgedReason returns the reason of the first breached rule and of the first rule without a
// verdict. Shadow rules don't count.
func (w *Watch) OneBreachedAndOneUnjudgedReason(evaluations []rules.Evaluation) (breached, unjudged string) {
	if len(evaluations) == 0 {
		unjudged = "No rule was evaluated yet."
	}
	for _, e := range evaluations {
		if spec, _ := w.Plan.FindRule(e.RuleName); spec.EnforcementMode == rules.ModeShadow || e.Sign == rules.SignNotJudged {
			continue
		}
		switch e.Verdict {
		case rules.VerdictHealthy:
		case rules.VerdictBreached:
			if breached == "" {
				breached = e.Summarize()
			}
		case rules.VerdictInconclusive, rules.VerdictLowTraffic, rules.VerdictNoData, rules.VerdictBlind:
			if unjudged == "" {
				unjudged = strings.TrimSpace(fmt.Sprintf("Rule %q has no verdict (%s). %s", e.RuleName, e.Verdict, e.Summarize()))
			}
		}
	}
	return breached, cmp.Or(w.describeHold(evaluations), unjudged)
}

// newMissingDataOrSlowRolloutEntry notes missing data and slow rollouts. Every watch loses Prometheus at the same time, so
// that note waits while the journal is busy, unless it pages or holds a stage back. It is repeated as a page if
// the page of another watch no longer stands for it.
func (l Lane) newMissingDataOrSlowRolloutEntry(in LaneInput) (Entry, bool) {
	w, round := l.OpenWatch, in.EvaluationRound
	if !l.inputHasUsableEvaluations(in) {
		return Entry{}, false
	}
	isLostForLong := !round.MetricsLostSince.IsZero() && in.Now.Sub(round.MetricsLostSince) >= time.Duration(w.Plan.MaxBlindDuration)
	mayBeCatchingUp := w.AreMetricsLost && round.HasEvaluationOfPreviousRound
	mustPage := isLostForLong && round.MetricsLossPagedByWatchSeq == 0 && !w.HasPagedAboutLostMetrics && !mayBeCatchingUp
	switch {
	case in.IsJournalBusy && !mustPage && !w.isInAnyRolloutStage():
	case mustPage, isLostForLong && !w.AreMetricsLost:
		text := fmt.Sprintf("Prometheus has returned no usable data for %s. %s Until that is fixed, %s.",
			rules.Duration(in.Now.Sub(round.MetricsLostSince).Round(time.Second)), w.blindReason(round.Evaluations), w.describeWhatIsJudgedBlindly())
		return Entry{Kind: EntryNoted, NoteTopic: NoteTopicMetricsLost, Evaluations: round.Evaluations, Text: text, PagedByWatchSeq: round.MetricsLossPagedByWatchSeq}, true
	case w.AreMetricsLost && round.MetricsLostSince.IsZero() && !round.awaitsFirstResults():
		return Entry{Kind: EntryNoted, NoteTopic: NoteTopicMetricsBack, Text: "Prometheus returns data again. Bakewatch is evaluating what it missed."}, true
	case !w.IsRolloutSlow && w.BakeStartedAt.IsZero() && in.Now.Sub(w.rolloutDurationStartsAt()) >= time.Duration(w.Plan.MaxRolloutDuration):
		return Entry{Kind: EntryNoted, NoteTopic: NoteTopicRolloutSlow, Text: w.describeSlowRollout()}, true
	}
	return Entry{}, false
}

// awaitsFirstResults reports whether the round says nothing about Prometheus yet, as after a restart.
func (r *EvaluationRound) awaitsFirstResults() bool {
	return r.CatchingUp && !slices.ContainsFunc(r.Evaluations, func(e rules.Evaluation) bool { return !e.EvaluatedInstant.IsZero() })
}

func (w *Watch) describeWhatIsJudgedBlindly() string {
	if slices.ContainsFunc(w.Plan.Rules, func(s rules.RuleSpec) bool { return s.Kind == rules.KindPods }) {
		return "the version can't pass, and only the state of its pods is judged"
	}
	return "nothing is judged or rolled back"
}
