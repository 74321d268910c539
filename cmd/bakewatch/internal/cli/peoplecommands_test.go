package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestList(t *testing.T) {
	question := newTestWatchWithOpenQuestion()
	lanes := []watcher.LaneView{
		{Lane: rules.LaneID{Service: watcher.AllServicesWildcard}, DisarmedReason: "moving"},
		{Lane: question.Lane, LiveVersion: "2.4.0", OpenWatch: &question, DisarmedReason: "load test", QuarantinedVersions: []string{"2.2.0"}},
		{Lane: rules.LaneID{Environment: "production", Service: "payments"}, LiveVersion: "1.0.0", PastWatches: []watcher.PastWatch{{Version: "1.0.0", Outcome: watcher.OutcomePassed}}},
	}
	b := newCLITest(t)
	b.runAndExpectExitCode(0, "list", "--output", "json")
	if got := strings.TrimSpace(b.stdout.String()); got != "[]" {
		t.Errorf("an empty list is %q", got)
	}
	b.fakeDesk.lanes = lanes
	b.runAndExpectExitCode(0, "list", "--output", "json")
	if got := decodeStdoutJSON[[]watcher.LaneView](b); len(got) != 3 || got[1].OpenWatch.Question.QuestionSeq != 23 {
		t.Errorf("got %+v", got)
	}
	const asking = "production/checkout\t2.4.0\t2.4.0\tneeds an answer\t12:14 (in 14m)\t4.1% of requests fail (41 of 1,000). Rollbacks are disarmed: load test. Quarantined: 2.2.0.\n"
	b.runAndExpectExitCode(0, "list")
	if got, want := b.stdout.String(), "all services\t-\t-\t-\t-\tRollbacks are disarmed: moving.\n"+asking+"production/payments\t1.0.0\t1.0.0\tpassed\t-\t-\n"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	b.runAndExpectExitCode(0, "list", "--open")
	if got := b.stdout.String(); got != asking {
		t.Errorf("--open prints\n%s", got)
	}
}

func TestAnswer(t *testing.T) {
	t.Run("binds the vote to the open question", func(t *testing.T) {
		b := newCLITest(t)
		b.fakeDesk.watches = []watcher.WatchView{newTestWatchWithOpenQuestion()}
		b.runAndExpectExitCode(0, "answer", "checkout", "roll-back", "--reason", "ours", "--as", "bea")
		if want := "answer checkout 23 roll-back ours by bea via local at 12:00:00"; !slices.Contains(b.fakeDesk.recordedCalls, want) {
			t.Errorf("called %q, want %q", b.fakeDesk.recordedCalls, want)
		}
	})
	t.Run("accepts the number of the question", func(t *testing.T) {
		b := newCLITest(t)
		b.fakeDesk.watches = []watcher.WatchView{newBakingTestWatch()}
		b.runAndExpectExitCode(0, "answer", "checkout", "keep", "--question", "9", "--as", "bea")
		if !strings.HasPrefix(b.fakeDesk.recordedCalls[0], "answer checkout 9 keep") {
			t.Errorf("called %q", b.fakeDesk.recordedCalls)
		}
	})
	t.Run("needs an open question", func(t *testing.T) {
		b := newCLITest(t)
		b.fakeDesk.watches = []watcher.WatchView{newBakingTestWatch()}
		b.runAndExpectExitCode(exitCodeFailed, "answer", "checkout", "keep")
		b.expectStderrContains("checkout has no open approval request (baking)", "bakewatch show checkout")
		if len(b.fakeDesk.recordedCalls) != 0 {
			t.Errorf("called %q", b.fakeDesk.recordedCalls)
		}
	})
	t.Run("rejects unknown answers", func(t *testing.T) {
		b := newCLITest(t)
		b.runAndExpectExitCode(exitCodeUsage, "answer", "checkout", "yes")
		b.expectStderrContains(`unknown answer "yes"`, "roll-back")
		if len(b.usedConnectionOptions) != 0 {
			t.Error("connected to the daemon")
		}
	})
}

func TestCancel(t *testing.T) {
	b := newCLITest(t)
	b.fakeDesk.watches = []watcher.WatchView{newEndedTestWatch(watcher.OutcomeCancelled)}
	b.runAndExpectExitCode(0, "cancel", "checkout", "--as", "bea", "--reason", "wrong region")
	if want := "cancel checkout wrong region by bea"; !slices.Equal(b.fakeDesk.recordedCalls, []string{want}) {
		t.Errorf("called %q, want %q", b.fakeDesk.recordedCalls, want)
	}
	b.expectStdoutContains("is no longer being watched")
}

func TestDisarm(t *testing.T) {
	t.Run("all services or one", func(t *testing.T) {
		b := newCLITest(t)
		b.runAndExpectExitCode(0, "disarm", "--reason", "moving", "--as", "bea")
		b.expectStdoutContains("Rollbacks are disarmed for all services: moving.", "To allow them again: bakewatch arm\n")
		b.runAndExpectExitCode(0, "disarm", "--service", "checkout", "--reason", "load test", "--as", "bea")
		b.runAndExpectExitCode(0, "arm", "--service", "checkout", "--as", "bea")
		b.expectStdoutContains("Rollbacks are allowed again for checkout.")
		want := []string{`disarm "" moving by bea`, `disarm "checkout" load test by bea`, `arm "checkout" by bea`}
		if !slices.Equal(b.fakeDesk.recordedCalls, want) {
			t.Errorf("called %q, want %q", b.fakeDesk.recordedCalls, want)
		}
	})
	t.Run("unknown service", func(t *testing.T) {
		b := newCLITest(t)
		b.runAndExpectExitCode(exitCodeFailed, "disarm", "--service", "chekout", "--reason", "x")
		b.expectStderrContains(`unknown service "chekout"`, "--force")
		b.runAndExpectExitCode(exitCodeFailed, "arm", "--service", "chekout")
		b.expectStderrContains("--force")
		b.runAndExpectExitCode(0, "disarm", "--service", "chekout", "--reason", "x", "--force")
	})
	t.Run("without a reason", func(t *testing.T) {
		b := newCLITest(t)
		b.runAndExpectExitCode(exitCodeUsage, "disarm")
		b.expectStderrContains("reason")
	})
	t.Run("local file", func(t *testing.T) {
		b := newCLITest(t)
		b.injectedConnectErr = errors.New("NATS is down")
		store := t.TempDir()
		b.runAndExpectExitCode(0, "disarm", "--local", "--store", store, "--reason", "NATS is down")
		file := filepath.Join(store, "disarm")
		if got, err := os.ReadFile(file); err != nil || string(got) != "NATS is down\n" {
			t.Fatalf("the file has %q (%v)", got, err)
		}
		b.runAndExpectExitCode(0, "arm", "--local", "--store", store)
		b.runAndExpectExitCode(0, "arm", "--local", "--store", store)
		if fileExists(file) {
			t.Error("the file still exists")
		}
		if len(b.usedConnectionOptions) != 0 {
			t.Error("connected to the daemon")
		}
	})
	t.Run("named file", func(t *testing.T) {
		b := newCLITest(t)
		file := filepath.Join(t.TempDir(), "stop")
		b.runAndExpectExitCode(0, "disarm", "--file", file, "--reason", "x", "--output", "json")
		if got := decodeStdoutJSON[rollbackArmingReport](b); got.IsArmed || got.DisarmFile != file || !fileExists(file) {
			t.Errorf("got %+v", got)
		}
	})
	t.Run("a file is for all services", func(t *testing.T) {
		b := newCLITest(t)
		b.runAndExpectExitCode(exitCodeUsage, "disarm", "--local", "--service", "checkout", "--reason", "x")
	})
	t.Run("arm reports a file that still disarms", func(t *testing.T) {
		b := newCLITest(t)
		store := t.TempDir()
		b.runAndExpectExitCode(0, "disarm", "--local", "--store", store, "--reason", "x")
		b.runAndExpectExitCode(0, "arm", "--store", store)
		b.expectStderrContains("still disarmed by the file")
	})
	t.Run("without NATS", func(t *testing.T) {
		b := newCLITest(t)
		b.fakeDesk.injectedErr = errors.New("no responders")
		b.runAndExpectExitCode(exitCodeFailed, "disarm", "--reason", "x")
		b.expectStderrContains("no responders", "bakewatch disarm --local")
	})
}

func TestTail(t *testing.T) {
	lane := rules.LaneID{Environment: "production", Service: "checkout"}
	ruling := func(power rules.Power, fallback string) *authority.Ruling {
		return &authority.Ruling{
			Power: power, DecidingRuleName: "5xx", Reasons: []string{"4.1% of requests fail (41 of 1,000). Limit: 1%."},
			RollbackTarget: authority.RollbackTarget{Version: "2.3.9"}, FallbackExecutorName: fallback,
		}
	}
	vote := authority.Vote{Person: "bea", Choice: authority.ChoiceRollBack, Reason: "ours"}
	tests := []struct {
		entry watcher.Entry
		want  string
	}{
		{watcher.Entry{Kind: watcher.EntryWatchOpened, Deployment: &rules.Deployment{Version: "2.4.0", DeployedBy: "ana"}}, "2.4.0 is being watched, deployed by ana."},
		{
			watcher.Entry{
				Kind: watcher.EntryWatchOpened, Deployment: &rules.Deployment{Version: "2.4.1"}, Outcome: watcher.OutcomeRolledBack,
				Ledger: &watcher.Ledger{PastWatches: []watcher.PastWatch{{Version: "2.4.0"}}},
			}, "2.4.1 is being watched. 2.4.0 was rolled back. Its recovery wasn't verified.",
		},
		{watcher.Entry{Kind: watcher.EntryStepReported, Deployment: &rules.Deployment{Version: "2.4.0", Step: rules.DeploymentStageReached, StageName: "25%"}}, "2.4.0: stage 25%"},
		{watcher.Entry{Kind: watcher.EntryVerdicts, Evaluations: []rules.Evaluation{{RuleName: "5xx", Verdict: rules.VerdictBreached}}}, "Rules: 5xx breached."},
		{watcher.Entry{Kind: watcher.EntryRulingChanged, Ruling: ruling(rules.PowerNotify, "")}, "4.1% of requests fail (41 of 1,000). Not rolling back now: The plan says to only notify you."},
		{watcher.Entry{Kind: watcher.EntryRulingChanged, Ruling: ruling(rules.PowerAsk, "stop-writes")}, "4.1% of requests fail (41 of 1,000). Asking whether to run stop-writes."},
		{watcher.Entry{Kind: watcher.EntryRulingChanged, Ruling: ruling(rules.PowerVeto, "")}, "4.1% of requests fail (41 of 1,000). Going to roll back to 2.3.9 unless someone objects."},
		{watcher.Entry{Kind: watcher.EntryRulingChanged, Ruling: &authority.Ruling{}}, "No rule is breached anymore."},
		{watcher.Entry{Kind: watcher.EntryVoted, Vote: &vote}, `bea voted to roll back ("ours").`},
		{watcher.Entry{Kind: watcher.EntryNoted, NoteTopic: watcher.NoteTopicVoteRefused, Text: "She wasn't asked.", Vote: &authority.Vote{Person: "zoe", Choice: authority.ChoiceKeepVersion}}, "Refused a vote (keep) by zoe. She wasn't asked."},
		{watcher.Entry{Kind: watcher.EntryNoted, NoteTopic: watcher.NoteTopicVoteRefused, Text: "No identity.", Vote: &authority.Vote{Choice: authority.ChoiceKeepVersion}}, "Refused a vote (keep) by an unknown person. No identity."},
		{watcher.Entry{Kind: watcher.EntryRemindedOrEscalated, Reminder: &watcher.Reminder{EscalatedToGroup: "managers"}}, "Asking managers too."},
		{watcher.Entry{Kind: watcher.EntryRollbackDecided, Ruling: ruling(rules.PowerAsk, ""), RollbackDecision: &watcher.RollbackDecision{DecisionMethod: watcher.DecidedByVotes, Votes: []authority.Vote{vote}}}, `4.1% of requests fail (41 of 1,000). Decided to roll back to 2.3.9. bea voted to roll back ("ours").`},
		{watcher.Entry{Kind: watcher.EntryRollbackIntended, RollbackIntent: &actions.RollbackIntent{ExecutorName: "deployer", Subject: actions.RollbackSubject{TargetVersion: "2.3.9"}}}, "deployer rolls back to 2.3.9."},
		{watcher.Entry{Kind: watcher.EntryRollbackEnded, RollbackResult: &actions.RollbackResult{Status: actions.ResultDone, LiveVersion: "2.3.9"}}, "The rollback is done. Live version: 2.3.9."},
		{watcher.Entry{Kind: watcher.EntryRollbackEnded, RollbackResult: &actions.RollbackResult{Status: actions.ResultFailed, FailureOrDoubtReason: "No such version."}}, "The rollback failed. No such version."},
		{watcher.Entry{Kind: watcher.EntryNotificationDeliveryEnded, NotificationDelivery: &watcher.NotificationDelivery{Channel: "slack", Audience: actions.AudienceChat, NotifiedEntrySeq: 3, FailureReason: "gone"}}, "slack (chat) couldn't deliver the notification about entry 3: gone"},
		{watcher.Entry{Kind: watcher.EntryRollbackVerification, ServiceRecovered: true, Text: "No rule is breached anymore."}, "No rule is breached anymore."},
		{watcher.Entry{Kind: watcher.EntryWatchClosed, Outcome: watcher.OutcomeBreachedButLeftLive, Text: "4.1% of requests fail."}, "The version stays live although a rule was breached. 4.1% of requests fail."},
		{watcher.Entry{Kind: "news"}, "news"},
	}
	b, want := newCLITest(t), ""
	for i, test := range tests {
		test.entry.Lane, test.entry.At, test.entry.Seq = lane, testNow.Add(time.Duration(i)*time.Second), uint64(i+1)
		b.fakeJournalEntries = append(b.fakeJournalEntries, test.entry)
		want += fmt.Sprintf("%s production/checkout: %s\n", test.entry.At.Format(time.DateTime), test.want)
	}
	b.runAndExpectExitCode(0, "tail", "--since", "1m")
	if got := b.stdout.String(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	b.runAndExpectExitCode(0, "tail", "--service", "payments")
	if b.stdout.Len() != 0 {
		t.Errorf("another service's entries are printed:\n%s", &b.stdout)
	}
	b.runAndExpectExitCode(0, "tail", "--environment", "staging")
	if b.stdout.Len() != 0 {
		t.Errorf("another environment's entries are printed:\n%s", &b.stdout)
	}
	b.fakeJournalEntries = b.fakeJournalEntries[2:3]
	b.runAndExpectExitCode(0, "tail", "--output", "json")
	if got := decodeStdoutJSON[struct {
		Seq  uint64
		Kind watcher.EntryKind
	}](b); got.Seq != 3 || got.Kind != watcher.EntryStepReported {
		t.Errorf("got %+v", got)
	}
	b.fakeJournalEntries[0].At = testNow.Add(-time.Hour)
	b.runAndExpectExitCode(0, "tail", "--since", "10m")
	if b.stdout.Len() != 0 {
		t.Errorf("older entries are printed:\n%s", &b.stdout)
	}
}

func TestJournalVerify(t *testing.T) {
	b := newCLITest(t)
	b.fakeJournalVerificationReport = nats.JournalVerificationReport{LaneCount: 2, EntryCount: 40}
	b.runAndExpectExitCode(0, "journal", "verify")
	b.expectStdoutContains("entries: 40, lanes: 2, violations: 0")
	b.runAndExpectExitCode(0, "journal", "verify", "--output", "json")
	b.expectStdoutContains(`"flaws": []`)

	b.fakeJournalVerificationReport.Violations = []nats.IntegrityViolation{{Lane: rules.LaneID{Environment: "production", Service: "checkout"}, Seq: 7, Description: "does not follow entry 6"}}
	b.runAndExpectExitCode(exitCodeFailed, "journal", "verify")
	b.expectStdoutContains("entry 7 (production/checkout): does not follow entry 6")
	b.expectStderrContains("the journal was changed")
	b.runAndExpectExitCode(exitCodeFailed, "journal", "verify", "--output", "json")
	if got := decodeStdoutJSON[nats.JournalVerificationReport](b); got.Violations[0].Seq != 7 {
		t.Errorf("got %+v", got)
	}
}

func TestJournalVerifyAuthority(t *testing.T) {
	b := newCLITest(t)
	lane := rules.LaneID{Environment: "production", Service: "checkout"}
	asked := &authority.Ruling{
		Power: rules.PowerAsk, RollbackTarget: authority.RollbackTarget{Version: "2.3.9"}, AskedPeopleByGroup: map[string][]string{"oncall": {"ben", "eve"}},
		MatchedAuthority: rules.AuthorityClause{Power: rules.PowerAsk, RequiredVotesByGroup: map[string]int{"oncall": 2}},
	}
	vote := authority.Vote{QuestionSeq: 2, Person: "ben", Choice: authority.ChoiceRollBack, Proof: authority.NewClaimedLocalNameProof("ben")}
	b.fakeJournalEntries = []watcher.Entry{
		{Seq: 1, Lane: lane, Kind: watcher.EntryWatchOpened, Plan: &rules.Plan{Authorities: []rules.AuthorityClause{asked.MatchedAuthority}}, Deployment: &rules.Deployment{Version: "2.4.0", DeployedBy: "ana"}},
		{Seq: 2, Lane: lane, Kind: watcher.EntryRulingChanged, Ruling: asked},
		{Seq: 3, Lane: lane, Kind: watcher.EntryVoted, Vote: &vote},
		{Seq: 4, Lane: lane, Kind: watcher.EntryRollbackDecided, Ruling: asked, RollbackDecision: &watcher.RollbackDecision{DecisionMethod: watcher.DecidedByVotes, Votes: []authority.Vote{vote}}},
	}
	b.runAndExpectExitCode(0, "journal", "verify")
	b.runAndExpectExitCode(exitCodeFailed, "journal", "verify", "--authority")
	b.expectStdoutContains("entry 4 (production/checkout): Too few people agreed: ben.", "watches: 1, decisions: 1, votes: 1, refused votes: 0 (unproven identity: 0), not allowed: 1")
	b.expectStdoutContains("wasn't checked for 1 decision,")
	b.expectStderrContains("wasn't allowed by its plan")

	second := vote
	second.Person = "eve"
	b.fakeJournalEntries = slices.Insert(b.fakeJournalEntries, 3, watcher.Entry{Seq: 3, Lane: lane, Kind: watcher.EntryVoted, Vote: &second})
	b.runAndExpectExitCode(0, "journal", "verify", "--authority", "--output", "json")
	b.expectStdoutContains(`"findings": []`, `"votes": 2`)
}
