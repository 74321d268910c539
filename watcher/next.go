package watcher

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/topic"
)

// NextEntry is the state machine: it returns the entry to write now, or false. Call it again
// with the same input after every acknowledged entry, until it returns false.
func (l Lane) NextEntry(in LaneInput) (Entry, bool) {
	if l.SuspendedReason != "" {
		return Entry{}, false
	}
	if l.OpenWatch != nil && l.OpenWatch.start.constant != "" { // it does without labels
		in.SeenVersions = nil
	}
	for _, try := range transitions {
		if e, ok := try(l, in); ok {
			return l.completeEntry(e, in), true
		}
	}
	return Entry{}, false
}

// completeEntry adds what no single transition has to know of.
func (l Lane) completeEntry(e Entry, in LaneInput) Entry {
	e.SchemaVersion, e.Lane, e.At, e.Seq, e.PreviousLaneEntryHash = EntrySchemaVersion, l.ID, in.Now, l.LastEntrySeq, l.LastEntryHash
	if l.OpenWatch != nil && e.Kind != EntryWatchOpened && e.Kind != EntryCandidatePrepared {
		e.WatchSeq = l.OpenWatch.Seq
	}
	e.PagedByWatchSeq = cmp.Or(e.PagedByWatchSeq, l.OpenWatch.findWatchThatPagesInstead(e, in))
	e.MustBeUnderstood = MustUnderstandEntryKinds[e.Kind] || topic.Of(e.NoteTopic).MustBeUnderstood
	if e.endsOwnOrSupersededWatch() {
		e.Evaluations = l.finalEvaluations(in, e.Outcome)
		ledger := e.Ledger.withStartupsOfLastWatch(e.Evaluations)
		if e.Kind == EntryWatchClosed && e.Outcome != OutcomeSuperseded { // a replacement has its record already
			ledger = recordEndedWatch(l, ledger, in, successor{})
		}
		ledger = withEffects(ledger, l, in, e)
		e.Ledger = &ledger
	}
	e = l.withTotals(e, in)
	e = l.withCurrentFigures(e, in)
	e = withRoute(l.OpenWatch, e)
	e = l.withEndedWatch(e)
	e = l.withReportsInLedger(e)
	return l.withCandidates(e)
}

// A transition returns the entry that the input calls for, or false.
type transition func(Lane, LaneInput) (Entry, bool)

// transitions are tried in this order, and the first entry wins.
var transitions = slices.Concat(whatHappenedOutside, whatFollows, whatRulesSay, informationForPeople)

var whatHappenedOutside = []transition{
	newHeritageNote,
	Lane.newClockStepNote,
	Lane.newUndoCheckClockStepNote,
	Lane.newNotificationDeliveryEntry,
	Lane.newRollbackJobNote,
	Lane.newRollbackEndEntry,
	Lane.newProposalNote,
	Lane.newAwaitedMergeEndEntry,
	newEntryFromQueue,
	Lane.newEntryForEvent,
	newRulingAfterMark,
	Lane.newWaitingDeploymentWatchEntry, // deployed during the rollback
	newRevertEntry,
	newReplacedWatchEndEntry,
	Lane.newWatchCancellationEntry,
	Lane.newWatchRecalledNote,
	Lane.newRollbackRequestRulingEntry,
	Lane.newFollowingEntry,
	Lane.newReleaseNote,
	Lane.newFalseAlarmEntry,
	newAcceptLabelNote,
	newAcceptanceEntry,
	newPassVoteNote,
	Lane.newDamageClearedNote,
	Lane.newVoteOrRefusalEntry,
	Lane.newRefusedLateOrderNote,
}

var whatFollows = []transition{
	newControlStepNote,                    // before a rollback begins, and before the ruling on what it has shown
	Lane.newWatchClosedAfterRollbackEntry, // failed, unknown or verified
	Lane.newRollbackIntentEntry,
	Lane.newRollbackDelayNote,
	newWorseNote,
	newStartNote,
	newWitnessNote,
	newPassWithdrawnNote,
	newGivenUpEntry,
	Lane.newFailedRolloutEndEntry,
	Lane.newLiveVersionNote,
	Lane.newRollbackVerificationEntry,
	newCannotTellYetNote,
	Lane.newQuestionOutcomeOrEscalationEntry, // answered or timed out
	Lane.newReopenedWatchEndEntry,
	Lane.newVoterReminderEntryIfDue,
}

var whatRulesSay = []transition{
	newLastControlNote,
	Lane.newBreachRulingEntry,
	newHeldPageEntry,
	Lane.newGraveHarmNote,
	Lane.newStagePassOrHoldEntry,
	Lane.newWatchEndOrBakeExtensionEntry,
	newControlStartNote,
	Lane.newMissingDataOrSlowRolloutEntry,
}

var informationForPeople = []transition{
	Lane.newCompanionInMetricsEntry,
	Lane.newVersionMatchNote,
	Lane.newControlFoundNote,
	newRecordsNote,
	Lane.newTargetFoundNote,
	Lane.newDiscoveryEntry,
	Lane.newTrafficNote,
	Lane.newSignNote,
	newWithinMaxNote,
	newFindingsNote,
	newEarlierTotalsNote,
	newLookNote,
	newFollowUpNote,
	newReturnEntry,
	Lane.newUnreadyReleaseNote,
	Lane.newElsewhereNote,
	Lane.newCandidateEntry,
	newReturnedBreachEntry,
	Lane.newVerdictsEntryIfDue,
}

// MustUnderstandEntryKinds are the kinds of entries that change what Bakewatch may do. See Entry.MustBeUnderstood.
var MustUnderstandEntryKinds = map[EntryKind]bool{
	EntryWatchOpened: true, EntryStepReported: true, EntryRulingChanged: true, EntryVoted: true, EntryRemindedOrEscalated: true, EntryBudgetCharged: true, EntryRollbackDecided: true, EntryRollbackIntended: true, EntryRollbackEnded: true, EntryRollbackVerification: true, EntryWatchClosed: true,
}

// UnfinishedRollbackGrant returns the grant for a rollback that was intended and hasn't ended. It is the
// same before and after a crash.
func (l Lane) UnfinishedRollbackGrant() (actions.Grant, bool) {
	w := l.OpenWatch
	if l.SuspendedReason != "" || w == nil || w.RollbackIntent == nil || w.RollbackResult != nil || w.awaitsMerge() {
		return actions.Grant{}, false
	}
	grant, err := actions.NewGrant(*w.RollbackIntent, w.RollbackIntentSeq)
	if w.WaitingDeploymentEntry != nil {
		grant = grant.WithBlockingNewerVersion(w.WaitingDeploymentEntry.Deployment.Version)
	}
	return grant, err == nil
}

func (l Lane) newNotificationDeliveryEntry(in LaneInput) (Entry, bool) {
	if in.NotificationDelivery == nil || slices.ContainsFunc(l.recentNotificationDeliveries, in.NotificationDelivery.isRepeatOf) {
		return Entry{}, false
	}
	return Entry{Kind: EntryNotificationDeliveryEnded, NotificationDelivery: in.NotificationDelivery}, true
}

func (l Lane) newRollbackEndEntry(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if in.RollbackResult == nil || w == nil || w.RollbackIntent == nil || w.RollbackResult != nil || w.RollbackIntent.IdempotencyKey != in.RollbackResult.IdempotencyKey {
		return Entry{}, false
	}
	if status := in.RollbackResult.Proposal; status.State == proposal.Open {
		return w.newAwaitedMergeNote(status)
	}
	e := Entry{Kind: EntryRollbackEnded, RollbackResult: in.RollbackResult}
	if w.RollbackIntent.RunsFallbackInsteadOfRollback {
		e.FallbackExecutorName = w.RollbackIntent.ExecutorName
	}
	return e, true
}

// newBreachRulingEntry asks the authority what follows from the current evaluations.
func (l Lane) newBreachRulingEntry(in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if !l.inputHasUsableEvaluations(in) {
		return Entry{}, false
	}
	ruling := decideRulingOnRound(l, in)
	// The first seconds of trouble that is back are too little to promise a time, and after a broken promise no one believes one.
	if w.told.IsHeldForTrouble || w.hasBrokenPromise {
		ruling.ExpectedAutoRollback.ExpectedAt = time.Time{}
	}
	switch {
	case w.isRulingSnoozedByKeepVote(ruling, in.Now):
		return Entry{}, false
	case ruling.Power == rules.PowerAuto:
		return Entry{Kind: EntryRollbackDecided, Ruling: new(ruling), RollbackDecision: &RollbackDecision{DecisionMethod: DecidedAutomatically}}, true
	case w.isFirstBreachSinceMissingData(ruling): // unless it is recorded, the version could pass right after it
	case w.isRulingWeakerForMissingData(ruling):
		return Entry{}, false
	case ruling.IsEquivalentTo(*w.Ruling) && !l.mustRuleAgain(in, ruling):
		return w.newAutoRollbackRescheduledNote(ruling, in.Now)
	case w.Question != nil && ruling.DecidingRuleName == "" && !w.Question.MatchedAuthority.WithdrawQuestionOnRecovery:
		return w.newBreachOverDuringQuestionNote(ruling)
	}
	ruling.PowerOnRequest = authority.DecideRulingOnRequest(withoutServingTarget(l, in, l.rulingInput(in, ruling.Evaluations))).Power
	joined := findQuestionWithSameVotes(in.JoinableQuestions, ruling)
	return Entry{Kind: EntryRulingChanged, Ruling: new(ruling), JoinedQuestion: joined, TellsOfControl: w.mustTellOfControl(ruling)}, true
}

// mustRuleAgain reports whether people must hear of a ruling although it is like the last.
func (l Lane) mustRuleAgain(in LaneInput, ruling authority.Ruling) bool {
	hasReleaseChanged := l.OpenWatch.Question != nil && !ruling.IsCoveredBy(*l.OpenWatch.Ruling)
	isTroubleBack := l.OpenWatch.told.IsHeldForTrouble && l.OpenWatch.Question == nil && goesOn(ruling.Evaluations) && !isOver(&ruling, ruling.Evaluations)
	return in.IsPageDue || hasComeToNeedPerson(l.OpenWatch, ruling) || l.OpenWatch.mustTellOfControl(ruling) || isTroubleBack || hasReleaseChanged || l.OpenWatch.mustAskAgain(in) || l.hasSilenceGainedPower(in) || l.OpenWatch.hasSilenceLostPower(ruling)
}

func (l Lane) rulingInput(in LaneInput, evaluations []rules.Evaluation) authority.RulingInput {
	w := l.OpenWatch
	barred := w.barredVoters()
	groups, fallbackReasons := in.OnCall.onCallOrPlanPeopleByGroup(*w.Plan, barred)
	evaluations = l.findGuess(in).limit(w.Plan, w.withLateTroubleLimited(evaluations))
	c := authority.RulingInput{
		Deployment: w.Deployment, Plan: *w.Plan, Evaluations: w.withControlAwaited(evaluations, in.Now), RollbackTarget: l.weighTarget(in.Serving), BarredVoters: barred, Now: in.Now, Release: in.Release,
		OnCallPeopleByGroup: groups, OnCallFallbackReasons: fallbackReasons,
		WasRolledBackBefore: w.WasRolledBackBefore && !l.Ledger.MayGoBackOnceMore(w.Deployment), WasQuarantineLifted: l.Ledger.isReturnAfterFalseAlarm(w.Deployment),
		IsRollbackDeployment: w.IsRollbackDeployment, RollbacksDisarmedReason: in.ActiveSafetyGuards.DisarmedReason, ClockSkewReason: in.ActiveSafetyGuards.ClockSkewReason, BudgetSpentReason: w.budgetSpentReasonNowOrWhenAsked(in.ActiveSafetyGuards.BudgetSpentReason),
		NotificationUndeliveredReason: w.vetoCountdownBlockedReason(in.Now), WatchEndsAt: findEarliestEnd(w, in.Now),
	}
	if w.hasOpenOrPausedQuestion() {
		c.RollbackRequest = w.Ruling.PersonRollbackRequest
	}
	return c
}

func (w *Watch) isFirstBreachSinceMissingData(ruling authority.Ruling) bool {
	breached, _ := w.OneBreachedAndOneUnjudgedReason(withVerdictsAtBakeEnd(ruling.Evaluations))
	return breached != "" && w.Ruling.IsForMissingData && !w.isEnforcedRuleBreached()
}

// isRulingWeakerForMissingData reports whether a weaker ruling is ignored because a breached rule has no
// verdict right now. Missing data isn't a recovery.
func (w *Watch) isRulingWeakerForMissingData(ruling authority.Ruling) bool {
	if ruling.Power > w.Ruling.Power {
		return false
	}
	for _, e := range ruling.Evaluations {
		hasVerdict := e.Verdict == rules.VerdictHealthy || e.Verdict == rules.VerdictBreached || waitsQuietly(e)
		if !hasVerdict && slices.Contains(w.Ruling.BreachedRuleNames, e.RuleName) && e.Verdict != evaluationOfRule(e.RuleName, w.Ruling.Evaluations).Verdict {
			return true
		}
	}
	return false
}

// inputHasUsableEvaluations reports whether the input holds evaluations of the watched version that may
// still lead to a decision.
func (l Lane) inputHasUsableEvaluations(in LaneInput) bool {
	return l.OpenWatch != nil && in.EvaluationRound != nil && in.EvaluationRound.WatchSeq == l.OpenWatch.Seq && !in.EvaluationRound.VerifiesRollback && l.OpenWatch.RollbackDecision == nil &&
		!l.mayToolHaveGoneBack(in) && !l.isBeingReplaced(in) && !l.isBeingReverted(in) && !predatesAcceptance(l.OpenWatch, in.EvaluationRound) &&
		!predatesStart(l.OpenWatch, in) && !predatesFinding(l.OpenWatch, in.EvaluationRound)
}

// newRollbackIntentEntry records what is about to be done about the decision: a rollback, or the plan's
// fallback if a rollback isn't possible. UnfinishedRollbackGrant returns it from then on.
func (l Lane) newRollbackIntentEntry(LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if w == nil || w.RollbackDecision == nil || w.RollbackIntent != nil {
		return Entry{}, false
	}
	rollback, _ := w.Plan.RollbackForStrategy(w.Deployment.Strategy)
	intent := actions.RollbackIntent{
		IdempotencyKey: idempotencyKey(l.ID, w, "rollback"), ExecutorName: rollback.ExecutorName, ExecutorOptions: rollback.ExecutorOptions, Timeout: rollback.Timeout, Then: rollback.Then,
		Subject: actions.RollbackSubject{
			Service: l.ID.Service, Environment: l.ID.Environment, DeploymentStrategy: string(w.Deployment.Strategy),
			FeatureFlag: l.ID.FeatureFlag, Slot: w.Deployment.Slot, FromVersion: w.Deployment.Version, TargetVersion: w.Ruling.RollbackTarget.Version,
			WatchID: w.ID(), Reason: firstOrEmpty(w.Ruling.Reasons), KnownConfigurations: l.knownConfigurations(), Release: w.releaseOrder(),
		},
	}
	if fallback := w.Ruling.FallbackExecutorName; fallback != "" {
		intent.IdempotencyKey, intent.ExecutorName, intent.ExecutorOptions, intent.RunsFallbackInsteadOfRollback = idempotencyKey(l.ID, w, "otherwise"), fallback, nil, true
		intent.Subject.TargetVersion, intent.Then = "", nil
	}
	return Entry{Kind: EntryRollbackIntended, RollbackIntent: &intent}, true
}

func firstOrEmpty(list []string) string {
	if len(list) == 0 {
		return ""
	}
	return list[0]
}

// newVerdictsEntryIfDue journals changed verdicts at most once a minute, and unchanged ones every five
// minutes.
func (l Lane) newVerdictsEntryIfDue(in LaneInput) (Entry, bool) {
	if in.IsJournalBusy || !l.inputHasUsableEvaluations(in) || !slices.ContainsFunc(in.EvaluationRound.Evaluations, func(a rules.Evaluation) bool {
		return !a.EvaluatedInstant.IsZero() || a.Verdict != rules.VerdictInconclusive
	}) {
		return Entry{}, false
	}
	age := in.Now.Sub(l.OpenWatch.LastEvaluationsJournaledAt)
	changed := !slices.EqualFunc(l.OpenWatch.LastJournaledEvaluations, in.EvaluationRound.Evaluations, haveSameVerdict) || l.OpenWatch.haveGuardsChanged(in.EvaluationRound.Evaluations)
	if age < time.Minute || !changed && (age < 5*time.Minute || in.SkipsRepeatedVerdicts) {
		return Entry{}, false
	}
	return Entry{Kind: EntryVerdicts, Evaluations: EvaluationsWithoutQueries(in.EvaluationRound.Evaluations)}, true
}

// newReturnedBreachEntry journals at once that a faded breach is back, because a pass must wait for it anew.
func newReturnedBreachEntry(l Lane, in LaneInput) (Entry, bool) {
	w := l.OpenWatch
	if !l.inputHasUsableEvaluations(in) || w.breachFadedAt.IsZero() || !w.hasBreachIn(in.EvaluationRound.Evaluations) {
		return Entry{}, false
	}
	return Entry{Kind: EntryVerdicts, Evaluations: EvaluationsWithoutQueries(in.EvaluationRound.Evaluations)}, true
}

// EvaluationsWithoutQueries returns a copy that is small to store or send. The plan has the queries.
func EvaluationsWithoutQueries(evaluations []rules.Evaluation) []rules.Evaluation {
	evaluations = slices.Clone(evaluations)
	for i := range evaluations {
		evaluations[i].PromQL = rules.QueryText{}
	}
	return evaluations
}

func haveSameVerdict(a, b rules.Evaluation) bool {
	return a.RuleName == b.RuleName && a.Verdict == b.Verdict
}
