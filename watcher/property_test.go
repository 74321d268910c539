package watcher_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// drawRandomPlan varies what matters to the state machine.
func drawRandomPlan(t *rapid.T) *rules.Plan {
	return watchertest.NewPlan(withLatencyRule, watchertest.WithQuestionNeedingOneVote(rapid.SampledFrom([]rules.VoteTimeoutAction{rules.KeepOnVoteTimeout, rules.RollBackOnVoteTimeout}).Draw(t, "silence")), func(p *rules.Plan) {
		if rapid.Bool().Draw(t, "auto") {
			p.Authorities = append([]rules.AuthorityClause{{Power: rules.PowerAuto}}, p.Authorities...)
		}
		p.Rollbacks[0].TargetChoice = rapid.SampledFrom([]rules.RollbackTargetChoice{rules.TargetLastPassed, rules.TargetPreviousVersion}).Draw(t, "target")
		p.Rules[0].OnNoData = rapid.SampledFrom([]rules.NoDataAction{rules.WaitOnNoData, rules.NotifyOnNoData, rules.AskOnNoData}).Draw(t, "on no data")
		p.MinBakeDuration = watchertest.Minutes(rapid.IntRange(0, 20).Draw(t, "bake_min"))
		p.StageSpecs = []rules.StageSpec{{StageName: "5%", BakeDuration: watchertest.Minutes(rapid.IntRange(1, 20).Draw(t, "bake of 5%"))}}
		p.Rules[1].EnforcementMode = rapid.SampledFrom([]rules.EnforcementMode{rules.ModeShadow, rules.ModeNotify, rules.ModeEnforce}).Draw(t, "mode")
	})
}

// drawRandomInput draws any input that may arrive for the lane now.
func drawRandomInput(t *rapid.T, l watcher.Lane, now time.Time, p *rules.Plan) (in watcher.LaneInput) {
	in.ActiveSafetyGuards = rapid.SampledFrom([]watcher.ActiveSafetyGuards{{}, {}, {}, {DisarmedReason: "freeze"}, {ClockSkewReason: "clock"}}).Draw(t, "guards")
	kind := rapid.SampledFrom([]string{"event", "event", "round", "round", "round", "vote", "delivery", "rollback result", "cancel", "time"}).Draw(t, "input")
	w := l.OpenWatch
	switch {
	case kind == "event":
		in.DeploymentEvent = &watcher.DeploymentEventWithPlan{Deployment: rules.Deployment{
			EventID: fmt.Sprint("id", rapid.IntRange(0, 9).Draw(t, "id")),
			Service: "checkout", Environment: "production", DeployedBy: rapid.SampledFrom([]string{"ana", "zoe", ""}).Draw(t, "by"),
			Version:          rapid.SampledFrom([]string{"1", "2", "3", "4"}).Draw(t, "version"),
			PreviousVersion:  rapid.SampledFrom([]string{"", "", "1", "9"}).Draw(t, "previous"),
			Step:             rapid.SampledFrom(append(rules.AllDeploymentSteps(), rules.DeploymentFinished, rules.DeploymentFinished)).Draw(t, "step"),
			StageName:        rapid.SampledFrom([]string{"", "5%", "25%"}).Draw(t, "stage"),
			OccurredAt:       now.Add(time.Duration(rapid.IntRange(-90, 5).Draw(t, "at")) * time.Minute),
			ShouldWatchAgain: rapid.IntRange(0, 5).Draw(t, "retry") == 0, Strategy: rules.StrategyRolling,
		}, Plan: p}
		if rapid.IntRange(0, 9).Draw(t, "no plan") == 0 {
			in.DeploymentEvent.Plan = nil
		}
	case w == nil:
	case kind == "round":
		round := &watcher.EvaluationRound{WatchSeq: w.Seq, VerifiesRollback: w.RollbackResult != nil, ConsecutiveHealthyRounds: rapid.IntRange(0, 5).Draw(t, "healthy rounds")}
		if rapid.IntRange(0, 9).Draw(t, "stale") == 0 {
			round.WatchSeq, round.VerifiesRollback = rapid.Uint64Range(0, 9).Draw(t, "watch"), rapid.Bool().Draw(t, "verify")
		}
		for _, spec := range w.Plan.Rules {
			verdict := rapid.SampledFrom([]rules.Verdict{rules.VerdictHealthy, rules.VerdictHealthy, rules.VerdictBreached, rules.VerdictBreached, rules.VerdictNoData, rules.VerdictBlind, rules.VerdictLowTraffic, rules.VerdictInconclusive}).Draw(t, spec.Name)
			round.Evaluations = append(round.Evaluations, withRandomProofAndBakeEndVerdict(t, rules.Evaluation{RuleName: spec.Name, Verdict: verdict, MaxPower: rules.PowerAuto, Reason: typicalReasonsByVerdict[verdict]}))
		}
		if rapid.Bool().Draw(t, "blind") {
			round.MetricsLostSince = now.Add(-10 * time.Minute)
		}
		in.EvaluationRound = round
	case kind == "vote":
		in.Vote = &authority.Vote{
			QuestionSeq: rapid.Uint64Range(0, 3).Draw(t, "other question"), At: now,
			Person: rapid.SampledFrom([]string{"ben", "eve", "ana", "mallory"}).Draw(t, "person"),
			Choice: rapid.SampledFrom([]authority.VoteChoice{authority.ChoiceRollBack, authority.ChoiceKeepVersion}).Draw(t, "choice"),
		}
		if w.Question != nil && in.Vote.QuestionSeq > 0 {
			in.Vote.QuestionSeq = w.Question.QuestionSeq
		}
	case kind == "delivery":
		in.NotificationDelivery = &watcher.NotificationDelivery{Channel: "pager", NotifiedEntrySeq: rapid.Uint64Range(0, 3).Draw(t, "about"), Receipt: "1"}
		if w.Question != nil && in.NotificationDelivery.NotifiedEntrySeq > 0 {
			in.NotificationDelivery.NotifiedEntrySeq = w.Question.QuestionSeq
		}
	case kind == "rollback result" && w.RollbackIntent != nil:
		in.RollbackResult = &actions.RollbackResult{
			IdempotencyKey: w.RollbackIntent.IdempotencyKey, FailureOrDoubtReason: "The connection was lost.",
			Status: rapid.SampledFrom([]actions.RollbackResultStatus{actions.ResultDone, actions.ResultDone, actions.ResultFailed, actions.ResultUnknown}).Draw(t, "result"),
		}
	case kind == "cancel":
		in.CancelRequest = &watcher.PersonRequest{RequestedBy: "ben", Reason: "test"}
	}
	return in
}

// withRandomProofAndBakeEndVerdict makes some evaluations those of a statistical test.
func withRandomProofAndBakeEndVerdict(t *rapid.T, a rules.Evaluation) rules.Evaluation {
	if rapid.Bool().Draw(t, "test") {
		a.SequentialTest = &rules.SequentialTest{EValue: 1}
		a.IsProvenHealthy = rapid.Bool().Draw(t, "proved")
	}
	if a.Verdict == rules.VerdictBreached && rapid.Bool().Draw(t, "weak") {
		a.MaxPower = rules.PowerAsk
	}
	a.BakeEndVerdictIfInconclusive = rapid.SampledFrom([]rules.Verdict{rules.VerdictInconclusive, rules.VerdictHealthy, rules.VerdictLowTraffic, rules.VerdictBreached, rules.VerdictNoData, rules.VerdictBlind}).Draw(t, "at the end")
	return a
}

// laneInvariantChecker checks the invariants of a lane by its entries alone.
type laneInvariantChecker struct {
	openWatchSeq                              uint64
	decidedWatches, watchesWithRollbackIntent map[uint64]bool
	watchesWithEndedRollback                  map[uint64]bool
	rolledBackVersions, passedVersions        map[string]bool // rolled back by Bakewatch and not passed since; ever passed
	versionsLeftByPeople                      map[string]bool // see recordVersionLeftByPeople
	versionLeftForWatchedOne                  string
	lastBreachedRoundAt                       time.Time        // of the open watch
	watchedDeployment                         rules.Deployment // as the watch was opened
	barredVoters                              []string         // named in any event about it
	isRollbackDeployment                      bool             // an event says so
	lastReachedStage                          string
	stageReachedAt                            time.Time
}

// checkAndRecordEntry checks the next entry. The lane is as it was before it.
func (h *laneInvariantChecker) checkAndRecordEntry(t *rapid.T, before watcher.Lane, e watcher.Entry, round *watcher.EvaluationRound) {
	switch {
	case e.Kind != watcher.EntryWatchOpened && e.WatchSeq != h.openWatchSeq:
		t.Fatalf("%s of watch %d while watch %d is open", e.Kind, e.WatchSeq, h.openWatchSeq)
	case h.openWatchSeq == 0 && e.Kind != watcher.EntryWatchOpened && e.Kind != watcher.EntryNoted && e.Kind != watcher.EntryNotificationDeliveryEnded:
		t.Fatalf("%s without an open watch", e.Kind)
	}
	switch e.Kind {
	case watcher.EntryWatchOpened:
		h.openWatchSeq, h.watchedDeployment, h.barredVoters, h.isRollbackDeployment, h.stageReachedAt = e.Seq, *e.Deployment, nil, false, time.Time{}
		h.recordDeploymentEvent(*e.Deployment)
		h.recordStage(*e.Deployment, e.At)
		h.recordVersionLeftByPeople(before.Ledger, *e.Deployment)
		h.lastBreachedRoundAt = time.Time{}
	case watcher.EntryStepReported:
		if q := before.OpenWatch.Question; q != nil && !reflect.DeepEqual(q, before.WithEntryApplied(e).OpenWatch.Question) {
			t.Fatalf("an event changed the open question: %+v", e.Deployment)
		}
		if e.Deployment.Version == h.watchedDeployment.Version {
			h.recordDeploymentEvent(*e.Deployment)
			h.recordStage(*e.Deployment, e.At)
		}
	case watcher.EntryVoted:
		if e.Vote.Choice == authority.ChoiceKeepVersion && slices.Contains(h.barredVoters, e.Vote.Person) {
			t.Fatalf("%s may not vote, but did. Involved: %v", e.Vote.Person, h.barredVoters)
		}
	case watcher.EntryWatchClosed:
		if e.Outcome == watcher.OutcomePassed {
			w := before.OpenWatch
			if sound := e.At.Sub(h.lastBreachedRoundAt); sound < min(10*time.Minute, time.Duration(w.Plan.BakeDuration)) {
				t.Fatalf("passed %s after a breach", sound)
			}
			h.expectWatchOrStagePassAllowed(t, w, e.At.Sub(h.watchedDeployment.OccurredAt), w.Plan.BakeDuration, round)
		}
		h.recordWatchEnd(before.OpenWatch.Deployment.Version, e.Outcome)
		h.openWatchSeq = 0
	case watcher.EntryRollbackDecided:
		h.checkDecision(t, before, e)
		h.decidedWatches[e.WatchSeq] = true
	case watcher.EntryRollbackIntended:
		s := e.RollbackIntent.Subject
		switch {
		case !h.decidedWatches[e.WatchSeq] || h.watchesWithRollbackIntent[e.WatchSeq]:
			t.Fatalf("watch %d: rollback intended. Decided: %v, intended before: %v", e.WatchSeq, h.decidedWatches[e.WatchSeq], h.watchesWithRollbackIntent[e.WatchSeq])
		case s.TargetVersion == "" || s.TargetVersion == s.FromVersion || s.FromVersion != before.OpenWatch.Deployment.Version || h.rolledBackVersions[s.TargetVersion], h.versionsLeftByPeople[s.TargetVersion]:
			t.Fatalf("rollback from %q to %q. Rolled back before: %v. Left by people: %v", s.FromVersion, s.TargetVersion, h.rolledBackVersions, h.versionsLeftByPeople)
		}
		h.watchesWithRollbackIntent[e.WatchSeq] = true
	case watcher.EntryRollbackEnded:
		if !h.watchesWithRollbackIntent[e.WatchSeq] || h.watchesWithEndedRollback[e.WatchSeq] {
			t.Fatalf("watch %d: rollback ended. Intended: %v, ended before: %v", e.WatchSeq, h.watchesWithRollbackIntent[e.WatchSeq], h.watchesWithEndedRollback[e.WatchSeq])
		}
		h.watchesWithEndedRollback[e.WatchSeq] = true
		if e.RollbackResult.Status == actions.ResultDone {
			h.rolledBackVersions[before.OpenWatch.Deployment.Version] = true
		}
	case watcher.EntryVerdicts, watcher.EntryRulingChanged, watcher.EntryRemindedOrEscalated, watcher.EntryBudgetCharged, watcher.EntryCandidatePrepared, watcher.EntryRollbackVerification, watcher.EntryNotificationDeliveryEnded:
	case watcher.EntryNoted:
		if w := before.OpenWatch; e.NoteTopic == watcher.NoteTopicStagePassed {
			if w.Question != nil || h.decidedWatches[w.Seq] {
				t.Fatalf("stage %q passed during a question or after a decision", h.lastReachedStage)
			}
			h.expectWatchOrStagePassAllowed(t, w, e.At.Sub(h.stageReachedAt), w.Plan.StageBakeDuration(h.lastReachedStage), round)
		}
	}
}

func (h *laneInvariantChecker) recordRound(l watcher.Lane, in watcher.LaneInput) {
	if in.EvaluationRound == nil || l.OpenWatch == nil || in.EvaluationRound.WatchSeq != l.OpenWatch.Seq || in.EvaluationRound.VerifiesRollback {
		return
	}
	if breached, _ := l.OpenWatch.OneBreachedAndOneUnjudgedReason(in.EvaluationRound.Evaluations); breached != "" {
		h.lastBreachedRoundAt = in.Now
	}
}

// recordVersionLeftByPeople records which version people left. They do if an event says that they rolled back, or if they
// deploy a version that was healthy before, unless Bakewatch has rolled that one back.
func (h *laneInvariantChecker) recordVersionLeftByPeople(before watcher.Ledger, d rules.Deployment) {
	h.versionLeftForWatchedOne = ""
	isReturn := (h.passedVersions[d.Version] || slices.Contains(before.HealthyVersions, d.Version)) && !slices.Contains(before.QuarantinedVersions, d.Version)
	if d.Version != before.LiveVersion && (isReturn || d.Step == rules.DeploymentRolledBackToVersion) {
		if !h.versionsLeftByPeople[before.LiveVersion] { // a cancellation takes back only what its deployment did
			h.versionsLeftByPeople[before.LiveVersion], h.versionLeftForWatchedOne = true, before.LiveVersion
		}
		delete(h.versionsLeftByPeople, d.Version)
	}
}

func (h *laneInvariantChecker) recordWatchEnd(version string, outcome watcher.WatchOutcome) {
	switch outcome {
	case watcher.OutcomePassed:
		h.passedVersions[version] = true
		delete(h.versionsLeftByPeople, version)
		delete(h.rolledBackVersions, version)
	case watcher.OutcomeCancelled:
		delete(h.versionsLeftByPeople, h.versionLeftForWatchedOne)
	default:
	}
}

func (h *laneInvariantChecker) recordDeploymentEvent(d rules.Deployment) {
	h.barredVoters = append(append(h.barredVoters, d.Authors...), d.DeployedBy)
	h.isRollbackDeployment = h.isRollbackDeployment || d.Step == rules.DeploymentRolledBackToVersion
}

// recordStage ignores late reports of earlier stages.
func (h *laneInvariantChecker) recordStage(d rules.Deployment, at time.Time) {
	if !d.OccurredAt.IsZero() && d.OccurredAt.Before(at) {
		at = d.OccurredAt
	}
	if at.Before(h.watchedDeployment.OccurredAt) {
		at = h.watchedDeployment.OccurredAt
	}
	if d.Step == rules.DeploymentStageReached && (h.stageReachedAt.IsZero() || d.StageName != h.lastReachedStage && !at.Before(h.stageReachedAt)) {
		h.lastReachedStage, h.stageReachedAt = d.StageName, at
	}
}

// expectWatchOrStagePassAllowed checks that a watch or a stage passes only at the end of its bake or,
// after bake_min, if every enforced rule is healthy and every test has proved it.
func (h *laneInvariantChecker) expectWatchOrStagePassAllowed(t *rapid.T, w *watcher.Watch, baked time.Duration, bake rules.Duration, round *watcher.EvaluationRound) {
	early, proved := baked < time.Duration(bake), false
	if baked < time.Duration(min(bake, w.Plan.MinBakeDuration)) {
		t.Fatalf("passed after %s, before bake_min", baked)
	}
	for _, a := range round.Evaluations {
		spec, _ := w.Plan.FindRule(a.RuleName)
		healthy := a.Verdict == rules.VerdictHealthy || !early && a.Verdict == rules.VerdictInconclusive && a.BakeEndVerdictIfInconclusive == rules.VerdictHealthy
		if spec.EnforcementMode != rules.ModeShadow && (!healthy || early && a.SequentialTest != nil && !a.IsProvenHealthy) {
			t.Fatalf("passed after %s with %+v", baked, a)
		}
		proved = proved || spec.EnforcementMode != rules.ModeShadow && a.SequentialTest != nil && a.IsProvenHealthy
	}
	if early && !proved {
		t.Fatalf("passed early after %s without a proof", baked)
	}
}

func (h *laneInvariantChecker) checkDecision(t *rapid.T, before watcher.Lane, e watcher.Entry) {
	w := before.OpenWatch
	switch {
	case h.decidedWatches[e.WatchSeq]:
		t.Fatalf("watch %d has two decisions", e.WatchSeq)
	case h.isRollbackDeployment:
		t.Fatalf("decided to roll back a rollback")
	case e.RollbackDecision.DecisionMethod == "silence" && slices.ContainsFunc(w.Question.Votes, func(v authority.Vote) bool { return v.Choice == authority.ChoiceKeepVersion }):
		t.Fatalf("rolled back on timeout against votes %+v", w.Question.Votes)
	case w.IsRollbackDeployment:
		t.Fatalf("rolled back a rollback")
	case w.WasRolledBackBefore && !e.RollbackDecision.IsByPeople():
		t.Fatalf("rolled back a second time without people, by %s", e.RollbackDecision.DecisionMethod)
	case e.RollbackDecision.DecisionMethod == "votes" && (len(e.RollbackDecision.Votes) == 0 || w.Question == nil):
		t.Fatalf("decided by votes without votes")
	case e.RollbackDecision.DecisionMethod == "votes":
		return
	}
	if asked := w.Ruling; w.Question != nil && e.RollbackDecision.DecisionMethod == "authority" && !asked.IsForMissingData && slices.Contains(asked.BreachedRuleNames, e.Ruling.DecidingRuleName) && !asked.ExpectedAutoRollback.IsPossible {
		t.Fatalf("rolled back by itself during a question that didn't announce it: %+v", asked)
	}
	for _, a := range e.Ruling.Evaluations {
		if a.RuleName == e.Ruling.DecidingRuleName && a.Verdict == rules.VerdictBreached {
			return
		}
	}
	t.Fatalf("decided by %s, but rule %q isn't breached: %+v", e.RollbackDecision.DecisionMethod, e.Ruling.DecidingRuleName, e.Ruling.Evaluations)
}

func TestLaneKeepsInvariantsForRandomInputs(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { checkLaneInvariantsOnRandomInputs(t, drawRandomPlan(t), drawRandomInput) })
}

// checkLaneInvariantsOnRandomInputs submits random inputs to a lane and checks every entry that it writes.
func checkLaneInvariantsOnRandomInputs(t *rapid.T, p *rules.Plan, drawInput func(*rapid.T, watcher.Lane, time.Time, *rules.Plan) watcher.LaneInput) {
	l := &laneHarness{t: t, Lane: watcher.Lane{ID: watchertest.CheckoutLaneID}, now: time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)}
	h := &laneInvariantChecker{decidedWatches: map[uint64]bool{}, watchesWithRollbackIntent: map[uint64]bool{}, watchesWithEndedRollback: map[uint64]bool{}, rolledBackVersions: map[string]bool{}, passedVersions: map[string]bool{}, versionsLeftByPeople: map[string]bool{}}
	raw := watcher.Lane{ID: watchertest.CheckoutLaneID} // folds the entries without a round trip through JSON
	for range rapid.IntRange(1, 80).Draw(t, "inputs") {
		l.now = l.now.Add(time.Duration(rapid.SampledFrom([]int{0, 1, 15, 60, 601, 1900}).Draw(t, "seconds")) * time.Second)
		in := drawInput(t, l.Lane, l.now, p)
		in.Now = l.now
		h.recordRound(l.Lane, in)
		settle(&l.Lane, in, func(e watcher.Entry) watcher.Lane {
			back := l.appendToJournal(e)
			h.checkAndRecordEntry(t, l.Lane, back, in.EvaluationRound)
			e.Seq = back.Seq
			raw = applyWithoutChangingOriginal(raw, e)
			return l.WithEntryApplied(back)
		})
		assertLaneInvariants(t, l)
	}
	assertSameLane(t, "fold without the journal", l.Lane, raw)
	assertSameLane(t, "fold of the whole journal", l.Lane, watcher.RebuildLane(watchertest.CheckoutLaneID, l.entries))
}

// assertLaneInvariants checks what holds between two inputs.
func assertLaneInvariants(t *rapid.T, l *laneHarness) {
	if reason := l.SuspendedReason + l.DamageReason; reason != "" {
		t.Fatalf("lane suspended or damaged: %s", reason)
	}
	if len(l.Ledger.PastWatches) > 20 || len(l.Ledger.QuarantinedVersions) > 100 || len(l.RecentlyNotedEvents) > 100 {
		t.Fatalf("the lane grows without limit: %d past watches, %d quarantined versions, %d events", len(l.Ledger.PastWatches), len(l.Ledger.QuarantinedVersions), len(l.RecentlyNotedEvents))
	}
	_, isPending := l.UnfinishedRollbackGrant()
	if w := l.OpenWatch; isPending != (w != nil && w.RollbackIntent != nil && w.RollbackResult == nil) {
		t.Fatalf("a rollback is pending: %v", isPending)
	}
	assertSameLane(t, "fold of what a restart reads", l.Lane, watcher.RebuildLane(watchertest.CheckoutLaneID, watchertest.SelectEntriesReadOnRestart(l.entries)))
}

func assertSameLane(t *rapid.T, what string, a, b watcher.Lane) {
	one, err := json.Marshal(a)
	if err != nil {
		t.Fatalf("%v", err)
	}
	other, err := json.Marshal(b)
	if err != nil {
		t.Fatalf("%v", err)
	}
	if string(one) != string(other) {
		t.Fatalf("%s differs:\n%s\n%s", what, one, other)
	}
}

func TestLedgerIsBoundedAndKeepsLastPassedVersion(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan())
	l.deployAndPass("older").deployAndPass("good")
	for i := range 150 {
		l.advanceClock(time.Hour).submitDeploymentEvent(fmt.Sprint("bad", i), rules.DeploymentFinished)
		if got := l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached); got != "decided intended" || l.OpenWatch.RollbackIntent.Subject.TargetVersion != "good" {
			t.Fatalf("bad version %d: %q", i, got)
		}
		l.endRollback(actions.ResultDone)
		l.submitVerdicts(rules.VerdictHealthy)
	}
	if len(l.Ledger.PastWatches) != 20 || len(l.Ledger.QuarantinedVersions) != 100 || l.Ledger.QuarantinedVersions[99] != "bad149" {
		t.Errorf("%d past watches, %d quarantined versions: %v", len(l.Ledger.PastWatches), len(l.Ledger.QuarantinedVersions), l.Ledger.QuarantinedVersions)
	}
}

func TestLongStoppedReasonIsTruncated(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan())
	l.submitDeploymentEvent("1", rules.DeploymentFinished)
	l.submitInput(watcher.LaneInput{CancelRequest: &watcher.PersonRequest{RequestedBy: "ben", Reason: strings.Repeat("é", 10000)}})
	if got := l.Ledger.PastWatches[0].Reason; len(got) > 600 || !utf8.ValidString(got) {
		t.Errorf("%d bytes", len(got))
	}
}
