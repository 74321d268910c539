package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

func (l Lane) newWatchClosedEntry(at time.Time, outcome WatchOutcome, reason string) Entry {
	ledger := l.Ledger.withPastWatch(l.OpenWatch.toPastWatch(at, outcome, reason))
	if outcome == OutcomePassed {
		ledger = ledger.withDoubtEndedBy(l.OpenWatch).withPassedVersion(l.OpenWatch.Deployment.Version)
	}
	return Entry{Kind: EntryWatchClosed, Outcome: outcome, Text: reason, Ledger: &ledger}
}

// newWatchEndOrBakeExtensionEntry returns the entry that closes the watch when its bake is over. The
// version passes if every enforced rule is healthy. If a rule has no verdict, the bake is extended, and
// finally the watch ends as undecided.
func (l Lane) newWatchEndOrBakeExtensionEntry(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if !l.inputHasUsableEvaluations(in) || in.EvaluationRound.HasEvaluationOfPreviousRound || w.Question != nil || w.waitsForArming(in.Now) || w.BakeStartedAt.IsZero() || w.start.arrival.IsPending() {
		return Entry{}, false
	}
	if in.Now.Before(w.BakeEndsAt()) && !hasOutlivedTrouble(w, in.Now, in.EvaluationRound.Evaluations) {
		return l.newEarlyWatchPassEntry(in)
	}
	if w.waitsForCatchUp(in, w.BakeEndsAt()) {
		return Entry{}, false
	}
	breached, unjudged := w.OneBreachedAndOneUnjudgedReason(withVerdictsAtBakeEnd(in.EvaluationRound.Evaluations))
	switch {
	case w.isCoveredByVote(in.EvaluationRound.Evaluations):
		return l.newWatchClosedEntry(in.Now, OutcomeKeptByVotes, "Kept by vote."), true
	case l.waitsForBreachToBeDecidedOrOver(in, breached != ""), l.waitsForGuards(in, w.BakeEndsAt()):
		return Entry{}, false
	case w.WasQuestionUndelivered && breached != "":
		return l.newWatchClosedEntry(in.Now, OutcomeUndecided, "No notification was confirmed as delivered. "+breached), true
	case breached != "" || isSilenceAgainst(w, in.EvaluationRound.Evaluations) || w.PausedQuestion != nil:
		return l.newWatchClosedEntry(in.Now, OutcomeBreachedButLeftLive, cmp.Or(breached, describeUnansweredBreach(unjudged))), true
	case w.isUnconfirmedJob():
		return l.newUnconfirmedJobEndEntry(in.Now), true
	case w.hasJustRecovered(in.Now):
		return l.newWatchClosedEntry(in.Now, OutcomeUndecided, "The problem comes and goes."), true
	case l.describeWhyNoPass(in) != "":
		return l.newWatchClosedEntry(in.Now, OutcomeUndecided, l.describeWhyNoPass(in)), true
	case unjudged == "" && w.trouble.isOwn:
		return l.newWatchClosedEntry(in.Now, OutcomeUndecided, "Its regression has ended, but kept coming back or spared the old version: "+w.trouble.symptom), true
	case unjudged == "" && l.Ledger.isEarlierVersionLiveInstead():
		return l.newWatchClosedEntry(in.Now, OutcomeUndecided, fmt.Sprintf("It can't pass, because the executor last saw %s live.", l.Ledger.LastKnownLiveVersion())), true
	case unjudged == "" && w.hasBreachJustFaded(in.Now):
		return Entry{}, false
	case unjudged == "":
		return l.newPassEntry(in, w.withCaveatsOfPass(l.describeQuarantineEnd(), in.EvaluationRound.Evaluations)), true
	case w.BakeExtensionCount < maxBakeExtensions:
		return Entry{Kind: EntryNoted, NoteTopic: NoteTopicBakeExtended, Text: fmt.Sprintf("%s is watched for another %s. %s", w.Deployment.Version, w.Plan.BakeDuration, unjudged)}, true
	}
	return l.newWatchClosedEntry(in.Now, OutcomeUndecided, unjudged), true
}

func (l Lane) newPassEntry(in LaneInput, text string) Entry {
	if e, wouldFail := l.newShadowPassEntry(in); wouldFail {
		return e
	}
	if share := in.Serving.OlderShare; share >= serving.RealShare && l.ID.FeatureFlag == "" {
		text += fmt.Sprintf(" Older versions still serve %s of the requests.", quantity.Format(share, quantity.UnitRatio))
	}
	if l.OpenWatch.mayJudgeOtherEnvironment() {
		text += " " + l.OpenWatch.describeSharedSeries()
	}
	if before, _ := l.Ledger.recordOf(tenure{version: l.Ledger.predecessor()}); before.Last.GoesOnIn(in.Serving.Version) {
		text += fmt.Sprintf(" The service is still worse than before a problem that began under %s: %s", l.Ledger.predecessor(), before.Last)
	}
	e := l.newWatchClosedEntry(in.Now, OutcomePassed, strings.TrimSpace(text))
	e.Ledger = new(e.Ledger.withLastWatch(func(p *PastWatch) { p.WasQuiet = in.Serving.IsQuiet && !serving.IsInShadow(l.OpenWatch.Plan) }))
	return e
}

// describeWhyNoPass is for a version that no rule objects to.
func (l Lane) describeWhyNoPass(in LaneInput) string {
	if serving.IsInShadow(l.OpenWatch.Plan) {
		return in.EvaluationRound.WhyNoPass
	}
	return cmp.Or(l.describeInheritedTrouble(in), in.EvaluationRound.WhyNoPass)
}

// describeInheritedTrouble is needed because the rules' past may be all harm, if that has lasted for a day.
func (l Lane) describeInheritedTrouble(in LaneInput) string {
	before, _ := l.Ledger.recordOf(tenure{version: l.Ledger.predecessor()})
	if before.IsUnhealthy() && before.Last.GoesOnIn(in.Serving.Version) && len(AcceptedCeilings(l.OpenWatch)) == 0 {
		return fmt.Sprintf("It still has the regression of %s: %s", l.Ledger.predecessor(), before.Last)
	}
	return ""
}

// withLateTroubleLimited is for a bake that ended while Bakewatch didn't watch. In time, the watch would have been over before such trouble.
func (w *Watch) withLateTroubleLimited(evaluations []rules.Evaluation) []rules.Evaluation {
	liveAt := cmp.Or(w.BakeStartedAt, w.Deployment.OccurredAt) // the event of the rollout's end may be next
	end := liveAt.Add(time.Duration(w.Plan.BakeDuration))
	wasMissed := w.OpenedAt.After(end) || w.firstExtendedAt.After(end.Add(2*maxBreachWaitAfterBake))
	missedUntil := time.Time{}
	if !wasMissed { // unless its event came so late
		end, missedUntil = w.Deployment.OccurredAt.Add(time.Duration(w.Plan.BakeDuration)), w.eventTime().Add(-usualAnnouncementDelay)
	}
	if !wasMissed && !missedUntil.After(end) || w.isInAnyRolloutStage() {
		return evaluations
	}
	evaluations = slices.Clone(evaluations)
	for i, e := range evaluations {
		if e.Verdict == rules.VerdictBreached && e.Attribution.BeganAt.After(end) && (wasMissed || e.Attribution.BeganAt.Before(missedUntil)) {
			guard.Doubt{Name: guard.AfterBake, Reason: "It began after the bake would have ended."}.Limit(&evaluations[i])
		}
	}
	return evaluations
}

func describeUnansweredBreach(unjudged string) string {
	if unjudged != "" {
		return "The approval request for a breach got no answer, and Prometheus doesn't show whether all is well now. " + unjudged
	}
	return "No rule is breached now, but the approval request for an earlier breach got no answer."
}

// waitsForBreachToBeDecidedOrOver reports whether the end of a bake must wait because a breach may still be rolled back,
// may soon be over, or ended too recently for a pass.
func (l Lane) waitsForBreachToBeDecidedOrOver(in LaneInput, isBreached bool) bool {
	w := l.OpenWatch
	switch {
	case !in.Now.Before(w.BakeEndsAt().Add(maxBreachWaitAfterBake)):
		return false
	case isBreached:
		mayLoop := slices.ContainsFunc(in.EvaluationRound.Evaluations, func(e rules.Evaluation) bool { return e.Sign == rules.SignMayLoop })
		return mayLoop || l.mayBreachStillBeRolledBack(in) || mayBeOverSoon(w, in)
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
	if !l.Ledger.IsBlamed(version) {
		return ""
	}
	return version + " is no longer quarantined."
}

// waitsForCatchUp reports whether the end of a bake must wait because rules are still reading
// what they missed, for example after a restart, or because Prometheus has only just failed. It waits at most for the plan's blind_for.
func (w *Watch) waitsForCatchUp(in LaneInput, ended time.Time) bool {
	if late := in.EvaluationRound.Lateness; late > 0 && in.Now.Before(ended.Add(late)) {
		return true
	}
	patience := time.Duration(w.Plan.MaxBlindDuration)
	hasJustFailed := !w.AreMetricsLost && in.Now.Before(in.EvaluationRound.MetricsLostSince.Add(patience))
	return (in.EvaluationRound.CatchingUp || hasJustFailed) && in.Now.Before(ended.Add(patience))
}

// newEarlyWatchPassEntry passes a version before its bake is over if every statistical test has proved
// it healthy, but not before the plan's bake_min, and not after a question or a recent breach. A version that was
// rolled back before must pass its whole bake.
func (l Lane) newEarlyWatchPassEntry(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if l.Ledger.isSuspect(w.Deployment.Version) || w.hasJustRecovered(in.Now) || w.trouble.isOwn || l.Ledger.isEarlierVersionLiveInstead() || w.isUnconfirmedJob() {
		return Entry{}, false
	}
	if in.Now.Before(w.BakeStartedAt.Add(time.Duration(w.Plan.MinBakeDuration))) || !w.KeptByVoteAt.IsZero() || w.WasQuestionUnanswered || w.WasQuestionUndelivered {
		return Entry{}, false
	}
	proofs, all := w.provenHealthyReasons(in.EvaluationRound.Evaluations)
	if !all || l.describeWhyNoPass(in) != "" || in.EvaluationRound.IsReleaseInQuestion {
		return Entry{}, false
	}
	early := rules.Duration(w.BakeEndsAt().Sub(in.Now).Round(time.Second))
	return l.newPassEntry(in, fmt.Sprintf("Proved healthy %s early. %s", early, proofs)), true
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
	var oldFindings string
	for _, e := range evaluations {
		if spec, _ := w.Plan.FindRule(e.RuleName); spec.EnforcementMode == rules.ModeShadow || e.Sign == rules.SignNotJudged {
			continue
		}
		switch e.Verdict {
		case rules.VerdictHealthy:
		case rules.VerdictBreached:
			if e.Sign == guard.SignOldFindings {
				oldFindings = cmp.Or(oldFindings, e.Summarize())
			} else if breached == "" {
				breached = e.Summarize()
			}
		case rules.VerdictInconclusive, rules.VerdictLowTraffic, rules.VerdictNoData, rules.VerdictBlind:
			if unjudged == "" {
				unjudged = strings.TrimSpace(fmt.Sprintf("Rule %q has no verdict (%s). %s", phrase.Rule(w.Plan, e.RuleName), e.Verdict, e.Summarize()))
			}
		}
	}
	return cmp.Or(breached, oldFindings), cmp.Or(w.describeHold(evaluations), unjudged)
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
	case !w.IsRolloutSlow && w.BakeStartedAt.IsZero() && !w.start.holdsBake && in.Now.Sub(w.rolloutDurationStartsAt()) >= time.Duration(w.Plan.MaxRolloutDuration):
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

func applyBakeExtension(w *Watch, e Entry) {
	w.BakeExtensionCount++
	w.BakeExtendedAt, w.firstExtendedAt = e.At, cmp.Or(w.firstExtendedAt, e.At)
}
