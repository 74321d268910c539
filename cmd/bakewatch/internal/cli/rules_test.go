package cli

import (
	"fmt"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/record"
)

// newTestEntriesOfDailyDeployments returns the entries of one deployment a day, up to yesterday. The first ones were
// breached and rolled back by vote.
func newTestEntriesOfDailyDeployments(mode rules.EnforcementMode, deployments, agreed int) (entries []watcher.Entry) {
	lane := rules.LaneID{Environment: "production", Service: "checkout"}
	plan := &rules.Plan{
		Service: "checkout", Hash: mode.String(), Rollbacks: []rules.RollbackSpec{{ExecutorName: "tool"}},
		Rules:         []rules.RuleSpec{{Name: "5xx", Kind: "error-rate", EnforcementMode: mode, Severity: rules.SeverityCritical}},
		Authorities:   []rules.AuthorityClause{{Power: rules.PowerAsk, RequiredVotesByGroup: map[string]int{"oncall": 1}}},
		PeopleByGroup: map[string][]string{"oncall": {"ben"}},
	}
	ruling := &authority.Ruling{
		Power: rules.PowerAsk, DecidingRuleName: "5xx", BreachedRuleNames: []string{"5xx"}, RollbackTarget: authority.RollbackTarget{Version: "1"},
		Evaluations: []rules.Evaluation{{RuleName: "5xx", Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto}},
	}
	add := func(e watcher.Entry, at time.Time) {
		e.Lane, e.At, e.Seq = lane, at, uint64(len(entries)+1)
		entries = append(entries, e)
	}
	for i := range deployments {
		at := testNow.Add(-time.Duration(deployments-i) * 24 * time.Hour)
		d := &rules.Deployment{Service: "checkout", Environment: "production", Version: fmt.Sprint(i), OccurredAt: at}
		add(watcher.Entry{Kind: watcher.EntryWatchOpened, Deployment: d, Plan: plan}, at)
		if i < agreed {
			add(watcher.Entry{Kind: watcher.EntryRulingChanged, Ruling: ruling}, at.Add(3*time.Minute))
			add(watcher.Entry{Kind: watcher.EntryRollbackDecided, Ruling: ruling, RollbackDecision: &watcher.RollbackDecision{DecisionMethod: watcher.DecidedByVotes}}, at.Add(4*time.Minute))
			add(watcher.Entry{Kind: watcher.EntryWatchClosed, Outcome: watcher.OutcomeRolledBack}, at.Add(5*time.Minute))
			continue
		}
		add(watcher.Entry{Kind: watcher.EntryWatchClosed, Outcome: watcher.OutcomePassed}, at.Add(time.Hour))
	}
	return entries
}

func TestRules(t *testing.T) {
	b := newCLITest(t)
	b.fakeJournalEntries = newTestEntriesOfDailyDeployments(rules.ModeNotify, 25, 8)
	b.runAndExpectExitCode(0, "rules")
	b.expectStdoutContains("production/checkout\t5xx\tnotify\t25\t8\t8 ask\t0\t8\t0\t100% (68–100%)\t3m\tSet mode = \"enforce\", and decide = \"ask\". People agreed with 8 of 8")

	b.runAndExpectExitCode(0, "rules", "checkout", "--output", "json")
	if got := decodeStdoutJSON[[]record.RuleTrackRecord](b); len(got) != 1 || got[0].PowerProposal.Direction != record.PowerProposalRaise || got[0].AgreedBreachCount != 8 || got[0].MedianDetectionTime != rules.Duration(3*time.Minute) {
		t.Errorf("%+v", got)
	}
	b.runAndExpectExitCode(0, "rules", "--environment", "staging", "--output", "json")
	b.expectStdoutContains("[]")
}

func TestRulesWithFewDeployments(t *testing.T) {
	b := newCLITest(t)
	b.fakeJournalEntries = newTestEntriesOfDailyDeployments(rules.ModeShadow, 12, 2)
	b.runAndExpectExitCode(0, "rules", "checkout")
	b.expectStdoutContains("shadow\t12\t2", "More deployments are needed: 12 of 20 so far.")
	b.runAndExpectExitCode(0, "rules", "checkout", "--since", "10d")
	b.expectStdoutContains("shadow\t10\t0\t-\t0\t0\t0\t-\t-\tMore deployments are needed")
}

func TestRulesErrors(t *testing.T) {
	b := newCLITest(t)
	b.fakeJournalEntries = newTestEntriesOfDailyDeployments(rules.ModeShadow, 1, 0)
	b.runAndExpectExitCode(exitCodeFailed, "rules", "chekout")
	b.expectStderrContains("no deployment of chekout", "bakewatch list")
	b.runAndExpectExitCode(exitCodeUsage, "rules", "checkout", "search")
	b.runAndExpectExitCode(exitCodeUsage, "rules", "--since", "long")
	b.runAndExpectExitCode(0, "rules", "--since", "90d", "--nats", "nats://127.0.0.1:1")
}

func TestRulesWarnsOfAChangedJournal(t *testing.T) {
	b := newCLITest(t)
	b.fakeJournalEntries = newTestEntriesOfDailyDeployments(rules.ModeShadow, 1, 0)
	b.fakeJournalVerificationReport = nats.JournalVerificationReport{Violations: []nats.IntegrityViolation{{Seq: 7, Description: "was deleted"}}}
	b.runAndExpectExitCode(0, "rules")
	b.expectStderrContains("bakewatch journal verify")
}
