package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// newTestWatchesInAllStates returns one watch for every phase and outcome, and for what changes their text.
func newTestWatchesInAllStates() []struct {
	name  string
	watch watcher.WatchView
} {
	with := func(w watcher.WatchView, change func(*watcher.WatchView)) watcher.WatchView {
		change(&w)
		return w
	}
	decided := func(w *watcher.WatchView) {
		w.Phase, w.Question = watcher.PhaseRollingBack, nil
		w.RollbackDecision = &watcher.RollbackDecision{DecisionMethod: watcher.DecidedByVotes, Votes: []authority.Vote{{Person: "bea", Choice: authority.ChoiceRollBack, Reason: "ours"}}}
		w.Plan.Rollbacks = []rules.RollbackSpec{{ExecutorName: "deployer", Timeout: rules.Duration(5 * time.Minute)}}
	}
	fallback := func(w *watcher.WatchView) {
		w.Ruling.FallbackExecutorName, w.RollbackTarget = "stop-writes", ""
	}
	atStage := func(change func(*watcher.RolloutStageView)) watcher.WatchView {
		return with(newBakingTestWatch(), func(w *watcher.WatchView) {
			w.Phase, w.BakeEndsAt = watcher.PhaseRollingOut, time.Time{}
			w.Stage = &watcher.RolloutStageView{Name: "25%", StartedAt: w.OpenedAt, BakeEndsAt: testNow.Add(10 * time.Minute)}
			change(w.Stage)
		})
	}
	manual := func(w *watcher.WatchView) {
		w.Reason = "Nothing was changed: the registry doesn't have 2.3.9."
		w.Plan.Rollbacks = []rules.RollbackSpec{{ExecutorName: "deployer", ExecutorOptions: map[string]any{"args": []string{"the shop"}}, RunbookURL: "https://wiki/checkout"}}
	}
	return []struct {
		name  string
		watch watcher.WatchView
	}{
		{"rolling out", with(newBakingTestWatch(), func(w *watcher.WatchView) { w.Phase, w.BakeEndsAt = watcher.PhaseRollingOut, time.Time{} })},
		{"stage", atStage(func(*watcher.RolloutStageView) {})},
		{"stage passed", atStage(func(s *watcher.RolloutStageView) { s.PromotableSince = testNow })},
		{"stage on hold", atStage(func(s *watcher.RolloutStageView) { s.BakeEndsAt = testNow.Add(-time.Minute) })},
		{"baking", newBakingTestWatch()},
		{"baking, disarmed", with(newBakingTestWatch(), func(w *watcher.WatchView) { w.DisarmedReason = "moving (ana)" })},
		{"baking, no requests", with(newBakingTestWatch(), func(w *watcher.WatchView) { w.NoTrafficText = "2.4.0 gets no requests. All traffic is on 2.3.9." })},
		{"baking, too little traffic", with(newBakingTestWatch(), func(w *watcher.WatchView) {
			w.Evaluations = append(w.Evaluations, rules.Evaluation{RuleName: "5xx", Verdict: rules.VerdictLowTraffic, Reason: "2 requests in 5m, 100 are needed."})
		})},
		{"baking, above the limit, but not for long enough", with(newBakingTestWatch(), func(w *watcher.WatchView) {
			share, limit := 0.09, 0.02
			w.Evaluations = append(w.Evaluations, rules.Evaluation{
				RuleName: "5xx", Verdict: rules.VerdictInconclusive, MeasuredValue: &share, Limit: &limit,
				Reason: "9% of requests fail (90 of 1,000). Limit: 2%. This has lasted 15s, a breach needs 30s.",
			})
		})},
		{"baking, breached, only notifies", with(newTestWatchWithOpenQuestion(), func(w *watcher.WatchView) {
			w.Phase, w.Question, w.Ruling.Power = watcher.PhaseBaking, nil, rules.PowerNotify
			w.Ruling.PowerLimits = []authority.PowerLimit{{Name: "mode", MaxPower: rules.PowerNotify, Reason: "The rule's mode is notify."}, {MaxPower: rules.PowerAsk, Reason: "The rule's severity is warning."}}
		})},
		{"baking, breached, the plan only notifies", with(newTestWatchWithOpenQuestion(), func(w *watcher.WatchView) {
			w.Phase, w.Question, w.Ruling.Power, w.Ruling.PowerLimits = watcher.PhaseBaking, nil, rules.PowerNotify, nil
		})},
		{"baking, kept", with(newTestWatchWithOpenQuestion(), func(w *watcher.WatchView) {
			w.Phase, w.VotesWhenVersionKept, w.Question = watcher.PhaseBaking, w.Question.Votes, nil
		})},
		{"baking, question unanswered", with(newTestWatchWithOpenQuestion(), func(w *watcher.WatchView) { w.Phase, w.Question = watcher.PhaseBaking, nil })},
		{"asking", newTestWatchWithOpenQuestion()},
		{"asking, nobody reached", with(newTestWatchWithOpenQuestion(), func(w *watcher.WatchView) {
			w.Question.CurrentLevelDeliveredAt, w.Question.CurrentLevelDeadline, w.Question.Votes, w.Question.VoteTimeoutAction = time.Time{}, time.Time{}, nil, rules.RollBackOnVoteTimeout
		})},
		{"asking, escalated, about a fallback", with(newTestWatchWithOpenQuestion(), func(w *watcher.WatchView) {
			fallback(w)
			w.Question.EscalationLevel, w.Question.AlternativeQuorums = 1, []map[string]int{{"managers": 1}}
			w.Ruling.MatchedAuthority.Escalations = []rules.EscalationStep{{AddedGroup: "managers"}, {AddedGroup: "directors"}}
		})},
		{"asking, automatic rollback expected", with(newTestWatchWithOpenQuestion(), func(w *watcher.WatchView) {
			w.AutoRollbackExpectedAt = testNow.Add(2 * time.Minute)
			w.Ruling.ExpectedAutoRollback = authority.AutoRollbackForecast{IsPossible: true, ExpectedAt: w.AutoRollbackExpectedAt}
		})},
		{"asking, automatic rollback possible", with(newTestWatchWithOpenQuestion(), func(w *watcher.WatchView) { w.Ruling.ExpectedAutoRollback.IsPossible = true })},
		{"veto countdown", with(newTestWatchWithOpenQuestion(), func(w *watcher.WatchView) {
			w.Phase, w.Question.IsVetoCountdown, w.Question.VoteTimeoutAction, w.Question.Votes = watcher.PhaseVetoCountdown, true, rules.RollBackOnVoteTimeout, nil
			w.Ruling.Power, w.Ruling.PowerLimits = rules.PowerVeto, nil
		})},
		{"rolling back", with(newTestWatchWithOpenQuestion(), decided)},
		{"rolling back, fallback", with(with(newTestWatchWithOpenQuestion(), decided), fallback)},
		{"verifying", with(with(newTestWatchWithOpenQuestion(), decided), func(w *watcher.WatchView) {
			w.Phase, w.VerificationEndsAt = watcher.PhaseVerifyingRollback, testNow.Add(9*time.Minute)
			w.RollbackResult = &actions.RollbackResult{Status: actions.ResultDone, LiveVersion: "2.3.9"}
		})},
		{"suspended", with(newBakingTestWatch(), func(w *watcher.WatchView) {
			w.LaneSuspendedReason = "It caused 3 panics. The last one: index out of range."
		})},
		{"passed", with(newEndedTestWatch(watcher.OutcomePassed), func(w *watcher.WatchView) { w.Reason = "Proved healthy 10m early." })},
		{"rolled back", with(newEndedTestWatch(watcher.OutcomeRolledBack), func(w *watcher.WatchView) {
			w.VerificationText = "Rolled back to 2.3.9, which is live. No rule is breached anymore. Recovery took 7s."
		})},
		{"rolled back, false alarm", with(newEndedTestWatch(watcher.OutcomeRolledBack), func(w *watcher.WatchView) { w.IsFalseAlarm = true })},
		{"rollback failed", with(newEndedTestWatch(watcher.OutcomeRollbackFailed), manual)},
		{"rollback unknown", with(newEndedTestWatch(watcher.OutcomeRollbackResultUnknown), manual)},
		{"rollback unknown, without a target", with(newEndedTestWatch(watcher.OutcomeRollbackResultUnknown), func(w *watcher.WatchView) { w.RollbackTarget = "" })},
		{"kept", with(newEndedTestWatch(watcher.OutcomeKeptByVotes), func(w *watcher.WatchView) {
			w.VotesWhenVersionKept = []authority.Vote{{Person: "ana", Choice: authority.ChoiceKeepVersion, Reason: "slow start"}}
		})},
		{"left live", newEndedTestWatch(watcher.OutcomeBreachedButLeftLive)},
		{"undecided", newEndedTestWatch(watcher.OutcomeUndecided)},
		{"superseded", with(newEndedTestWatch(watcher.OutcomeSuperseded), func(w *watcher.WatchView) { w.Reason = "" })},
		{"cancelled", with(newEndedTestWatch(watcher.OutcomeCancelled), func(w *watcher.WatchView) { w.Reason = "ben cancelled the watch: load test." })},
		{"only remembered", watcher.WatchView{
			EventID: "checkout-9", WatchSeq: 3, Version: "1", Lane: rules.LaneID{Environment: "production", Service: "checkout", FeatureFlag: "new-cart"},
			Phase: watcher.PhaseClosed, Outcome: watcher.OutcomePassed, OpenedAt: testNow.Add(-time.Hour),
		}},
	}
}

func TestShowSaysWhatHappenedWhatComesNextAndWhatToType(t *testing.T) {
	golden, err := filepath.Abs("testdata/show.golden")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	testkit.WriteFile(t, DefaultDaemonConfigFile, `plans = ["*.toml"]
[prometheus.main]
url = "http://127.0.0.1:9090"
[executor.deployer]
use     = "exec"
command = ["/usr/local/bin/rollback"]
live    = ["/usr/local/bin/live"]
env     = { REGION = "eu" }
`)
	var got strings.Builder
	for _, state := range newTestWatchesInAllStates() {
		b := newCLITest(t)
		b.fakeDesk.watches = []watcher.WatchView{state.watch}
		b.runAndExpectExitCode(0, "show", "checkout")
		summary, _, _ := strings.Cut(b.stdout.String(), "\nRules\n")
		summary, _, _ = strings.Cut(summary, "\nWatch ")
		got.WriteString("## " + state.name + "\n" + summary + "\n")
	}
	if *shouldUpdateGeneratedFiles {
		testkit.WriteFile(t, golden, got.String())
	}
	if want, err := os.ReadFile(golden); err != nil || got.String() != string(want) {
		t.Errorf("got (%v)\n%s\nupdate it with go test ./cmd/bakewatch/internal/cli -run TestShow -update", err, &got)
	}
}
