package watcher_test

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func TestUnknownEntrySuspendsLaneAndInvalidOneDamagesIt(t *testing.T) {
	open := func(l *laneHarness) {
		l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
	}
	for name, c := range map[string]struct {
		before func(l *laneHarness)
		entry  watcher.Entry
		reason string // part of the SuspendedReason or DamageReason; empty if there is none
	}{
		"unknown critical kind":                   {open, watcher.Entry{Kind: "vetoed", MustBeUnderstood: true}, "vetoed"},
		"unknown critical kind during a rollback": {func(l *laneHarness) { l.deployBreachAndStartRollback() }, watcher.Entry{Kind: "vetoed", MustBeUnderstood: true}, "vetoed"},
		"unknown kind":                            {open, watcher.Entry{Kind: "foretold"}, ""},
		"newer schema, critical":                  {open, watcher.Entry{Kind: watcher.EntryStepReported, MustBeUnderstood: true, SchemaVersion: 2, Deployment: &rules.Deployment{}}, "schema 2"},
		"newer schema":                            {open, watcher.Entry{Kind: watcher.EntryVerdicts, SchemaVersion: 2}, ""},
		"unknown critical note":                   {open, watcher.Entry{Kind: watcher.EntryNoted, MustBeUnderstood: true, NoteTopic: "mistaken"}, "mistaken"},
		"unknown note":                            {open, watcher.Entry{Kind: watcher.EntryNoted, NoteTopic: "fun"}, ""},
		"opened without a plan":                   {func(*laneHarness) {}, watcher.Entry{Kind: watcher.EntryWatchOpened, Deployment: &rules.Deployment{}}, "no plan"},
		"opened without a deployment":             {func(*laneHarness) {}, watcher.Entry{Kind: watcher.EntryWatchOpened, Plan: watchertest.NewPlan()}, "no deployment"},
		"step without a deployment":               {open, watcher.Entry{Kind: watcher.EntryStepReported}, "no deployment"},
		"ruled without a ruling":                  {open, watcher.Entry{Kind: watcher.EntryRulingChanged}, "no ruling"},
		"reminded without a reminder":             {open, watcher.Entry{Kind: watcher.EntryRemindedOrEscalated}, "no reminder"},
		"spent without a budget charge":           {open, watcher.Entry{Kind: watcher.EntryBudgetCharged}, "no budget charge"},
		"voted without a vote":                    {open, watcher.Entry{Kind: watcher.EntryVoted}, "no vote"},
		"decided without a ruling":                {open, watcher.Entry{Kind: watcher.EntryRollbackDecided, RollbackDecision: &watcher.RollbackDecision{}}, "no ruling"},
		"decided without a decision":              {open, watcher.Entry{Kind: watcher.EntryRollbackDecided, Ruling: &authority.Ruling{}}, "no decision"},
		"intended without a rollback intent":      {open, watcher.Entry{Kind: watcher.EntryRollbackIntended}, "no rollback intent"},
		"intended before decided":                 {open, watcher.Entry{Kind: watcher.EntryRollbackIntended, RollbackIntent: &actions.RollbackIntent{}}, "out of order"},
		"done without a rollback result":          {open, watcher.Entry{Kind: watcher.EntryRollbackEnded}, "no rollback result"},
		"done before intended":                    {open, watcher.Entry{Kind: watcher.EntryRollbackEnded, RollbackResult: &actions.RollbackResult{}}, "out of order"},
		"verified before done":                    {open, watcher.Entry{Kind: watcher.EntryRollbackVerification}, "out of order"},
		"told without a delivery":                 {open, watcher.Entry{Kind: watcher.EntryNotificationDeliveryEnded}, "no delivery"},
		"waiting deployment without a plan":       {open, watcher.Entry{Kind: watcher.EntryNoted, NoteTopic: watcher.NoteTopicNewerDeploymentWaits, Deployment: &rules.Deployment{}}, "no plan"},
		"waiting deployment without a deployment": {open, watcher.Entry{Kind: watcher.EntryNoted, NoteTopic: watcher.NoteTopicNewerDeploymentWaits, Plan: watchertest.NewPlan()}, "no deployment"},
		"no-plan note without a deployment":       {open, watcher.Entry{Kind: watcher.EntryNoted, NoteTopic: watcher.NoteTopicNoPlan}, "no deployment"},
		"closed without a ledger":                 {open, watcher.Entry{Kind: watcher.EntryWatchClosed}, ""},
		"verdicts without a watch":                {func(*laneHarness) {}, watcher.Entry{Kind: watcher.EntryVerdicts}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLaneHarness(t, watchertest.NewPlan())
			c.before(l)
			c.entry.Lane, c.entry.Seq = watchertest.CheckoutLaneID, 99
			l.Lane = l.WithEntryApplied(c.entry)
			if got := l.SuspendedReason + l.DamageReason; (got != "") != (c.reason != "") || !strings.Contains(got, c.reason) {
				t.Fatalf("got the reason %q, want %q", got, c.reason)
			}
			if l.LastEntrySeq != 99 {
				t.Errorf("LastSeq is %d", l.LastEntrySeq)
			}
			if !c.entry.MustBeUnderstood {
				if l.SuspendedReason != "" {
					t.Error("the lane is suspended")
				}
				return
			}
			if got := l.advanceClock(time.Hour).submitVerdicts(rules.VerdictHealthy) + l.submitDeploymentEvent("3", rules.DeploymentFinished); got != "" {
				t.Errorf("wrote %q", got)
			}
			if _, isPending := l.UnfinishedRollbackGrant(); isPending {
				t.Error("a suspended lane has a pending rollback")
			}
			closed := watcher.Entry{Lane: watchertest.CheckoutLaneID, Kind: watcher.EntryWatchClosed, Seq: 100, Ledger: &watcher.Ledger{LiveVersion: "7"}}
			if l.Lane = l.WithEntryApplied(closed); l.SuspendedReason != "" || l.Ledger.History().Expected().Version != "7" {
				t.Errorf("after another replica closed the watch: %q, %+v", l.SuspendedReason, l.Ledger)
			}
		})
	}
}

// FuzzFold folds arbitrary entries, as in a damaged journal or one of another version. Nothing may
// panic, and a suspended lane may do nothing.
func FuzzFold(f *testing.F) {
	f.Fuzz(func(t *testing.T, text []byte) {
		var entries []watcher.Entry
		for line := range bytes.Lines(text) {
			var e watcher.Entry
			if json.Unmarshal(line, &e) != nil {
				continue
			}
			e.Lane, e.Seq = watchertest.CheckoutLaneID, uint64(len(entries)+1)
			entries = append(entries, e)
			messages.BuildMessageAboutLastEntry(entries)
		}
		l := watcher.RebuildLane(watchertest.CheckoutLaneID, entries)
		if _, isPending := l.UnfinishedRollbackGrant(); isPending && l.SuspendedReason != "" {
			t.Error("a suspended lane has a pending rollback")
		}
		for _, in := range inputsOfEveryKind(l) {
			assertEntryCountBounded(t, l, in)
		}
	})
}

func inputsOfEveryKind(l watcher.Lane) []watcher.LaneInput {
	d := rules.Deployment{EventID: "fuzz", Service: "checkout", Environment: "production", Version: "9", Step: rules.DeploymentFinished}
	inputs := []watcher.LaneInput{
		{},
		{DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d, Plan: watchertest.NewPlan()}},
		{DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d}},
		{CancelRequest: &watcher.PersonRequest{}},
		{NotificationDelivery: &watcher.NotificationDelivery{}},
		{Vote: &authority.Vote{}},
		{RollbackResult: &actions.RollbackResult{}},
	}
	if w := l.OpenWatch; w != nil {
		own := w.Deployment
		own.Step = rules.DeploymentCancelled
		breached := []rules.Evaluation{{RuleName: "errors", Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto}}
		inputs = append(inputs,
			watcher.LaneInput{EvaluationRound: &watcher.EvaluationRound{WatchSeq: w.Seq, Evaluations: breached}},
			watcher.LaneInput{EvaluationRound: &watcher.EvaluationRound{WatchSeq: w.Seq, VerifiesRollback: true, ConsecutiveHealthyRounds: 9}},
			watcher.LaneInput{DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: own}})
		if w.RollbackIntent != nil {
			inputs = append(inputs, watcher.LaneInput{RollbackResult: &actions.RollbackResult{IdempotencyKey: w.RollbackIntent.IdempotencyKey, Status: actions.ResultDone}})
		}
	}
	return inputs
}

func assertEntryCountBounded(t *testing.T, l watcher.Lane, in watcher.LaneInput) {
	t.Helper()
	in.Now = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	settle(&l, in, func(e watcher.Entry) watcher.Lane {
		e.Seq++
		return l.WithEntryApplied(e)
	})
}
