package watcher

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

// A rollback is an experiment. This file records its result, which package serving measures.

// healthyRoundsToVerify is how many consecutive rounds must be healthy to verify a rollback.
const healthyRoundsToVerify = 4

// maxWaitForProgress comes on top of the plan's `verify`. An autoscaler can keep instances coming and going for ever.
const maxWaitForProgress = 30 * time.Minute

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

// newRollbackVerificationEntry records whether the service recovered. It does so as soon as that is clear, and when
// the plan's `verify` is over at the latest, unless the rollback visibly goes on.
func (l Lane) newRollbackVerificationEntry(in LaneInput) (Entry, bool) {
	w, round := l.OpenWatch, in.EvaluationRound
	if w == nil || w.RollbackResult == nil || round == nil || !round.VerifiesRollback || round.WatchSeq != w.Seq {
		return Entry{}, false
	}
	rollback, _ := w.Plan.RollbackForStrategy(w.Deployment.Strategy)
	e := Entry{Kind: EntryRollbackVerification, Evaluations: round.Evaluations, WasSeenGone: in.Serving.IsRolledAway}
	breached, unjudged := w.OneBreachedAndOneUnjudgedReason(round.Evaluations)
	seen, live := cmp.Or(in.LiveVersion, &LiveVersionObservation{}), ""
	if isNamedInQueue(l, seen.Version) { // a GitOps tool names it before it serves
		seen = &LiveVersionObservation{}
	}
	if seen.IsFresh {
		live = seen.Version
	}
	awaitsQuery := breached == "" && in.Now.Before(w.findEndOfWaitForRanges(in.Serving))
	isProgressing := in.Now.Before(in.Serving.ProgressEndsAt) && in.Now.Before(w.verificationEndsAt().Add(maxWaitForProgress))
	hasTimeLeft := in.Now.Before(w.verificationEndsAt()) || awaitsQuery || isProgressing
	isOtherVersionLive := seen.Version != "" && !w.isIntendedRollbackTarget(seen.Version)
	hasStoppedAnswering := live == "" && cmp.Or(seen.Version, w.RollbackResult.LiveVersion) != ""
	found := in.Serving.Rollback
	isHealthy := round.ConsecutiveHealthyRounds >= healthyRoundsToVerify && found.Remains == "" && !in.Serving.HasJustCrashed && !w.lacksRequestsToVerify(round.Evaluations)
	failsToo := l.mayClear() && w.doesTargetFailToo(in.Serving, round.Evaluations)
	isClear := (found.IsClear || failsToo && breached != "") && !w.awaitsSync()
	isHarm := func(e rules.Evaluation) bool { return stopsPass(w.Plan, e) && !missesUsers(e) }
	switch {
	case live == w.Deployment.Version: // the next answers show whether the rollback was undone
		return Entry{}, false
	case hasTimeLeft && (isOtherVersionLive || hasStoppedAnswering):
		return Entry{}, false
	case isOtherVersionLive:
		e.Text = fmt.Sprintf("Rolled back to %s, but the executor last saw %s live.", w.RollbackIntent.Subject.TargetVersion, seen.Version)
	case isHealthy && w.RollbackResult.Leftovers.NeedPeople:
		e.Text = fmt.Sprintf("%s No rule is breached now. %s", w.describeRollback(live), w.RollbackResult.Leftovers.Text)
	case isHealthy && !w.awaitsRolloutOfCommit() && (live != "" || w.wasRollbackTargetSeenLive(round.Evaluations)):
		e.ServiceRecovered = true
		e.Text = fmt.Sprintf("%s No rule is breached anymore. Recovery took %s.", w.describeRollback(live), formatRecoveryTime(findRecoveryTime(w, round.Evaluations), rollback))
		e.Text = strings.TrimSpace(e.Text + " " + describeRanges(w.Plan, round.Evaluations))
	case hasTimeLeft && !isClear:
		return Entry{}, false
	case w.awaitsSync():
		e.Text = strings.TrimSpace(w.describeMissingSync() + " " + cmp.Or(breached, unjudged))
	case found.Remains != "":
		e.Recovery = serving.Partial
		e.Text = strings.TrimSpace(fmt.Sprintf("The rollback to %s is incomplete. %s %s", w.RollbackIntent.Subject.TargetVersion, found.Remains, describeProblem(cmp.Or(found.Harm, breached))))
	case in.Serving.Newer != "" && breached != "" && !slices.ContainsFunc(round.Evaluations, isHarm):
		e.ServiceRecovered = true
		e.Text = fmt.Sprintf("%s Then %s took its place, without an event. No rule finds harm anymore.", w.describeRollback(""), in.Serving.Newer)
	case breached != "" && w.isOnlyOlderProblemLeft(round.Evaluations) && !found.IsTargetUnseen:
		e.ServiceRecovered, e.HasOlderProblem = true, true
		e.Text = fmt.Sprintf("%s That has worked. The problem from before %s remains: %s", w.describeRollback(live), w.Deployment.Version, breached)
	case breached != "":
		e.Recovery = w.compareWithBreach(found, round.Evaluations)
		e.Text = w.describeRollback(live) + " " + describeProblem(cmp.Or(evaluationOfRule(found.Rule, round.Evaluations).Reason, breached))
		if rule := w.Ruling.DecidingRuleName; evaluationOfRule(rule, round.Evaluations).Verdict == rules.VerdictHealthy {
			e.Text += fmt.Sprintf(" What rule %q had found is gone.", phrase.Rule(l.OpenWatch.Plan, rule))
		}
	case in.Serving.HasJustCrashed:
		e.Text = w.describeRollback(live) + " It is unclear whether that helped. An instance has just gone down again."
	default:
		e.Text = fmt.Sprintf("%s It is unclear whether that helped. %s", w.describeRollback(live), cmp.Or(unjudged, "No rule is breached now, but the plan's verify time was too short to confirm that."))
	}
	e = w.markIfWorse(e, found)
	e.IsCleared = !e.HasOlderProblem && isClearing(e, failsToo || l.mayClear() && w.isTargetDownToo(e))
	return e, true
}

// findEndOfWaitForRanges gives a query that couldn't tell yet the rounds that a recovery needs. It is long ago if there is none.
func (w *Watch) findEndOfWaitForRanges(now serving.Now) time.Time {
	return now.RangesEndAt.Add(time.Duration(w.Plan.IngestionDelay + (healthyRoundsToVerify+2)*w.Plan.EvaluationInterval))
}

// newCannotTellYetNote says once why the check takes longer than the plan's `verify`.
func newCannotTellYetNote(l Lane, in LaneInput) (Entry, bool) {
	w, round := l.OpenWatch, in.EvaluationRound
	if w == nil || round == nil || !round.VerifiesRollback || w.wasRangeNoted || !in.Serving.RangesEndAt.After(w.verificationEndsAt()) {
		return Entry{}, false
	}
	ranges := describeRanges(w.Plan, round.Evaluations)
	return Entry{Kind: EntryNoted, NoteTopic: serving.TopicCannotYet, Text: ranges + " Bakewatch goes on checking the recovery, also with the other rules."}, ranges != ""
}

// describeRanges returns the reason of the first query that can't tell yet, or "".
func describeRanges(plan *rules.Plan, evaluations []rules.Evaluation) string {
	found, _ := findFirst(evaluations, func(e rules.Evaluation) bool {
		spec, _ := plan.FindRule(e.RuleName)
		isLeftOut := e.Sign == rules.SignNotJudged && spec.Kind == "query"
		return spec.EnforcementMode != rules.ModeShadow && (e.Sign == serving.SignRemembers || isLeftOut)
	})
	return found.Reason
}

func describeProblem(reason string) string {
	if reason == "" {
		return ""
	}
	return "The problem is still there. " + reason
}

// lacksRequestsToVerify is true if the rule that found the trouble can't tell whether it is gone.
func (w *Watch) lacksRequestsToVerify(evaluations []rules.Evaluation) bool {
	spec, _ := w.Plan.FindRule(w.Ruling.DecidingRuleName)
	return target.JudgesRequests(spec) && evaluationOfRule(spec.Name, evaluations).Verdict == rules.VerdictLowTraffic
}

// isOnlyOlderProblemLeft reports whether the deciding rule finds clearly less than it did, and no rule more than before the deployment.
// A major outage needs people, however old it is.
func (w *Watch) isOnlyOlderProblemLeft(evaluations []rules.Evaluation) bool {
	margin := rules.DefaultRegressionMargin
	for _, e := range evaluations {
		if !stopsPass(w.Plan, e) {
			continue
		}
		older := evaluationOfRule(e.RuleName, w.Ruling.Evaluations).Attribution.OlderProblem
		now, isKnown := badnessOfRule(e.RuleName, evaluations)
		ruled, _ := badnessOfRule(e.RuleName, w.Ruling.Evaluations)
		isWorseThanBefore := now.value > margin.AddTo(older)
		if e.TotalEvents > 0 {
			counted := picture.Level{Sum: now.value * e.TotalEvents, Count: e.TotalEvents}
			isWorseThanBefore = course.RankOf(picture.Errors, counted, picture.Level{Sum: older * e.TotalEvents, Count: e.TotalEvents}) == course.Worse
		}
		isNoBetter := e.RuleName == w.Ruling.DecidingRuleName && now.value > (older+ruled.value)/2
		wasNoWorse := e.RuleName == w.Ruling.DecidingRuleName && ruled.value <= margin.AddTo(older)
		spec, _ := w.Plan.FindRule(e.RuleName)
		isGrave := spec.Kind == "error-rate" && now.value >= course.GraveShare
		if older == 0 || !isKnown || isGrave || now.lowerIsWorse || isWorseThanBefore || isNoBetter || wasNoWorse {
			return false
		}
	}
	return !w.RollbackIntent.RunsFallbackInsteadOfRollback && !w.isPartOfMore()
}

// compareWithBreach is for a service that is still in trouble. The blame is in doubt only if the whole release has gone back, and its
// own rule finds about as much as before.
func (w *Watch) compareWithBreach(found serving.Finding, evaluations []rules.Evaluation) serving.Result {
	rule := w.Ruling.DecidingRuleName
	isOfSameTrouble := found.Rule == rule || slices.Contains(w.Ruling.BreachedRuleNames, found.Rule) || w.Ruling.PersonRollbackRequest != nil
	switch {
	case w.RollbackIntent.RunsFallbackInsteadOfRollback:
		return ""
	case w.isPartOfMore(), found.IsTargetUnseen:
		return serving.Unhealthy
	case found.Result != "" && isOfSameTrouble && evaluationOfRule(rule, evaluations).Verdict == rules.VerdictHealthy:
		return serving.Better
	case found.Result != "" && isOfSameTrouble:
		return found.Result
	case evaluationOfRule(rule, evaluations).Verdict != rules.VerdictBreached:
		return serving.Unhealthy
	}
	before, _ := badnessOfRule(rule, w.Ruling.Evaluations)
	now, _ := badnessOfRule(rule, evaluations)
	if before.isClearlyWorseThan(now) {
		return serving.Better
	}
	return serving.Unchanged
}

// isPartOfMore reports whether the rollback has left something of the release in place, or was for another service's sake.
func (w *Watch) isPartOfMore() bool {
	return w.RollbackResult.Leftovers.NeedPeople || w.RollbackResult.Leftovers.HasEdit || w.goesBackHealthy()
}

// IsStillServing reports whether the watch's rollback has missed a part of its version, which wasn't seen to go since.
func (p PastWatch) IsStillServing() bool { return p.Recovery == serving.Partial && !p.IsFollowedUp }

// mayStillServe is also true if the trouble goes on, and the metrics can't tell whose it is.
func (p PastWatch) mayStillServe() bool { return p.Recovery != "" && !p.WasSeenGone && !p.IsFollowedUp }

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
