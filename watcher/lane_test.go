package watcher_test

import (
	"bytes"
	"encoding/json"
	"slices"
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

// laneHarness feeds inputs to a lane and records the entries that it writes.
type laneHarness struct {
	t interface {
		Helper()
		Fatalf(string, ...any)
	}
	watcher.Lane
	now                   time.Time
	plan                  *rules.Plan
	safetyGuards          watcher.ActiveSafetyGuards
	entries               []watcher.Entry
	modifyEveryEvent      func(*rules.Deployment)
	journalEndEntryKind   watcher.EntryKind // see markJournalEndAtNextEntryOfKind
	journalEndSearchIndex int
}

func newLaneHarness(t *testing.T, p *rules.Plan) *laneHarness {
	return &laneHarness{t: t, Lane: watcher.Lane{ID: watchertest.CheckoutLaneID}, now: time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC), plan: p}
}

// maxEntriesPerInput is how many entries one input may lead to.
const maxEntriesPerInput = 10

// submitInput submits one input and returns the labels of the entries that it leads to.
func (l *laneHarness) submitInput(in watcher.LaneInput) string {
	l.t.Helper()
	in.Now, in.ActiveSafetyGuards = l.now, l.safetyGuards
	var labels []string
	for {
		e, ok := l.NextEntry(in)
		if !ok {
			return strings.Join(labels, " ")
		}
		if len(labels) == maxEntriesPerInput {
			l.t.Fatalf("one input leads to more than %d entries: %q", maxEntriesPerInput, labels)
		}
		l.Lane = applyWithoutChangingOriginal(l.Lane, l.appendToJournal(e))
		labels = append(labels, entryLabel(e))
	}
}

// appendToJournal stores the entry as JSON, reads it back and numbers it, as a journal does.
func (l *laneHarness) appendToJournal(e watcher.Entry) watcher.Entry {
	l.t.Helper()
	text, err := json.Marshal(e)
	if err != nil {
		l.t.Fatalf("entry %s: %v", e.Kind, err)
	}
	var back watcher.Entry
	if err := json.Unmarshal(text, &back); err != nil {
		l.t.Fatalf("entry %s: %v", e.Kind, err)
	}
	if again, err := json.Marshal(back); err != nil || !bytes.Equal(again, text) {
		l.t.Fatalf("entry %s changes when it is read back: %v\n%s\n%s", e.Kind, err, text, again)
	}
	if strings.HasSuffix(e.Text, " ") || strings.Contains(e.Text, ": .") || e.Kind == watcher.EntryWatchClosed && e.Outcome == watcher.OutcomeBreachedButLeftLive && e.Text == "" {
		l.t.Fatalf("entry %s has an empty reason: %q", e.Kind, e.Text)
	}
	back.Seq = uint64(len(l.entries) + 1)
	l.entries = append(l.entries, back)
	return back
}

func entryLabel(e watcher.Entry) string {
	switch e.Kind {
	case watcher.EntryNoted, watcher.EntryCandidatePrepared:
		return string(e.NoteTopic)
	case watcher.EntryWatchClosed:
		return string(e.Outcome)
	default:
		return string(e.Kind)
	}
}

func (l *laneHarness) advanceClock(d time.Duration) *laneHarness { l.now = l.now.Add(d); return l }

// submitDeploymentEvent submits a deployment event by ana. Its ID is the version and the step, unless changed.
func (l *laneHarness) submitDeploymentEvent(version string, step rules.DeploymentStep, changes ...func(*rules.Deployment)) string {
	l.t.Helper()
	d := rules.Deployment{
		EventID: version + "/" + string(step), Service: "checkout", Environment: "production", Version: version,
		Step: step, Strategy: rules.StrategyRolling, OccurredAt: l.now, DeployedBy: "ana",
	}
	if l.modifyEveryEvent != nil {
		l.modifyEveryEvent(&d)
	}
	for _, change := range changes {
		change(&d)
	}
	return l.submitInput(watcher.LaneInput{DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d, Plan: l.plan}})
}

func withEventID(id string) func(*rules.Deployment) {
	return func(d *rules.Deployment) { d.EventID = id }
}

func withEventTime(at time.Time) func(*rules.Deployment) {
	return func(d *rules.Deployment) { d.OccurredAt = at }
}

func withDeployedBy(person string) func(*rules.Deployment) {
	return func(d *rules.Deployment) { d.DeployedBy = person }
}

func withPreviousVersion(v string) func(*rules.Deployment) {
	return func(d *rules.Deployment) { d.PreviousVersion = v }
}

func withWatchAgain(d *rules.Deployment) { d.ShouldWatchAgain = true }

// typicalReasonsByVerdict are reasons of a rule about errors, by verdict.
var typicalReasonsByVerdict = map[rules.Verdict]string{
	rules.VerdictHealthy:      "0.2% of requests fail (2 of 1,000). Limit: 3%.",
	rules.VerdictBreached:     "4.1% of requests fail (41 of 1,000). 2.3.9, same minutes: 0.3% (3 of 1,000).",
	rules.VerdictInconclusive: "This is the first data after a gap. Counting starts now.",
	rules.VerdictLowTraffic:   "2 requests in 5m, 100 are needed.",
	rules.VerdictNoData:       "No series match the query.",
	rules.VerdictBlind:        "Prometheus gives no usable answer: 503 Service Unavailable.",
}

// submitVerdicts submits a round with a verdict for each rule, in the plan's order. The last verdict
// applies to all remaining rules. It returns the labels of the entries, without "verdicts".
func (l *laneHarness) submitVerdicts(verdicts ...rules.Verdict) string {
	l.t.Helper()
	round := &watcher.EvaluationRound{VerifiesRollback: l.OpenWatch != nil && l.OpenWatch.RollbackResult != nil}
	if l.OpenWatch == nil {
		return ""
	}
	round.WatchSeq = l.OpenWatch.Seq
	for i, spec := range l.OpenWatch.Plan.Rules {
		v := verdicts[min(i, len(verdicts)-1)]
		round.Evaluations = append(round.Evaluations, rules.Evaluation{RuleName: spec.Name, Verdict: v, MaxPower: rules.PowerAuto, Reason: typicalReasonsByVerdict[v]})
		if round.VerifiesRollback && v == rules.VerdictHealthy {
			round.ConsecutiveHealthyRounds = 4
		}
	}
	return strings.TrimSpace(strings.TrimPrefix(strings.TrimSuffix(l.submitInput(watcher.LaneInput{EvaluationRound: round}), "verdicts"), "verdicts"))
}

func (l *laneHarness) endRollback(result actions.RollbackResultStatus) string {
	l.t.Helper()
	reason := map[actions.RollbackResultStatus]string{
		actions.ResultFailed:  "Nothing was changed: permission denied.",
		actions.ResultUnknown: "It is unclear whether anything was changed: the connection was lost.",
	}[result]
	return l.submitInput(watcher.LaneInput{RollbackResult: &actions.RollbackResult{IdempotencyKey: l.OpenWatch.RollbackIntent.IdempotencyKey, Status: result, FailureOrDoubtReason: reason}})
}

func (l *laneHarness) castVote(person string, choice authority.VoteChoice) string {
	l.t.Helper()
	v := authority.Vote{Person: person, Choice: choice, At: l.now}
	if l.OpenWatch.Question != nil {
		v.QuestionSeq = l.OpenWatch.Question.QuestionSeq
	}
	return l.submitInput(watcher.LaneInput{Vote: &v})
}

// lastNoteOfTopic returns the last note about a topic.
func (l *laneHarness) lastNoteOfTopic(topic watcher.NoteTopic) watcher.Entry {
	for _, e := range slices.Backward(l.entries) {
		if e.NoteTopic == topic {
			return e
		}
	}
	return watcher.Entry{}
}

func (l *laneHarness) confirmQuestionDelivery() string {
	l.t.Helper()
	return l.submitInput(watcher.LaneInput{NotificationDelivery: &watcher.NotificationDelivery{Channel: "pager", Audience: actions.AudiencePage, NotifiedEntrySeq: l.OpenWatch.Question.QuestionSeq, Receipt: "1"}})
}

// deployAndPass deploys a version, whose watch passes.
func (l *laneHarness) deployAndPass(version string) *laneHarness {
	l.t.Helper()
	l.submitDeploymentEvent(version, rules.DeploymentFinished)
	if got := l.advanceClock(31 * time.Minute).submitVerdicts(rules.VerdictHealthy); !strings.HasSuffix(got, "passed") {
		l.t.Fatalf("%s: %q", version, got)
	}
	l.advanceClock(time.Minute)
	return l
}

// deployBreachAndStartRollback starts a rollback from 2.4.0 to 2.3.9.
func (l *laneHarness) deployBreachAndStartRollback() *laneHarness {
	l.t.Helper()
	l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
	if got := l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached); !strings.HasSuffix(got, "decided intended") {
		l.t.Fatalf("%q", got)
	}
	l.advanceClock(time.Second)
	return l
}

// deployBreachAndOpenQuestion opens a question whether to roll back 2.4.0.
func (l *laneHarness) deployBreachAndOpenQuestion() *laneHarness {
	l.t.Helper()
	l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
	if got := l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached); got != "ruled" || l.OpenWatch.Question == nil {
		l.t.Fatalf("%q", got)
	}
	l.advanceClock(time.Second)
	return l
}

// assertEntryLabelsOfSteps takes steps of three strings: a description, and the labels of the entries that
// were written and that were expected.
func assertEntryLabelsOfSteps(t *testing.T, steps ...string) {
	t.Helper()
	for i := 0; i < len(steps); i += 3 {
		if steps[i+1] != steps[i+2] {
			t.Errorf("%s: wrote %q, want %q", steps[i], steps[i+1], steps[i+2])
		}
	}
}

func TestLaneHandlesOverlappingDeployments(t *testing.T) {
	for name, play := range map[string]func(t *testing.T, l *laneHarness){
		"cancelling the deployment doesn't stop its rollback": func(t *testing.T, l *laneHarness) {
			l.deployBreachAndStartRollback()
			assertEntryLabelsOfSteps(
				t, "cancelled", l.submitDeploymentEvent("2.4.0", rules.DeploymentCancelled), "step",
				"done", l.endRollback(actions.ResultDone), "done",
				"recovered", l.submitVerdicts(rules.VerdictHealthy), "verified rolled-back",
			)
			if l.Ledger.LiveVersion != "2.3.9" || !slices.Contains(l.Ledger.QuarantinedVersions, "2.4.0") {
				t.Errorf("ledger: %+v", l.Ledger)
			}
		},
		"a cancelled deployment is watched when it starts again": func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9")
			assertEntryLabelsOfSteps(
				t, "started", l.submitDeploymentEvent("2.4.0", rules.DeploymentStarted), "opened",
				"cancelled", l.submitDeploymentEvent("2.4.0", rules.DeploymentCancelled), "cancelled",
				"cancelled twice", l.submitDeploymentEvent("2.4.0", rules.DeploymentCancelled, withEventID("twice")), "",
			)
			if l.Ledger.LiveVersion != "2.3.9" {
				t.Errorf("%s is live, want 2.3.9", l.Ledger.LiveVersion)
			}
			assertEntryLabelsOfSteps(t, "started again", l.submitDeploymentEvent("2.4.0", rules.DeploymentStarted, withEventID("second try")), "opened")
		},
		"a retry is watched, but a repeated event isn't": func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9")
			assertEntryLabelsOfSteps(
				t, "the same version", l.submitDeploymentEvent("2.3.9", rules.DeploymentFinished, withEventID("b")), "",
				"retried", l.submitDeploymentEvent("2.3.9", rules.DeploymentFinished, withEventID("c"), withWatchAgain), "opened",
				"passes", l.advanceClock(time.Hour).submitVerdicts(rules.VerdictHealthy), "passed",
				"repeated", l.submitDeploymentEvent("2.3.9", rules.DeploymentFinished, withEventID("c"), withWatchAgain, withEventTime(l.now.Add(-time.Hour))), "",
			)
		},
		"a retry during the rollback is watched after it": func(t *testing.T, l *laneHarness) {
			l.deployBreachAndStartRollback()
			assertEntryLabelsOfSteps(
				t, "a late step", l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished, withEventID("late")), "",
				"a retry", l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished, withEventID("retry"), withWatchAgain), "newer-waits",
				"done", l.endRollback(actions.ResultDone), "done opened",
				"breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached), "ruled",
			)
			if !l.OpenWatch.WasRolledBackBefore {
				t.Error("WasRolledBackBefore isn't set")
			}
		},
		"a version redeployed while its rollback is verified is watched, but not rolled back again": func(t *testing.T, l *laneHarness) {
			l.deployBreachAndStartRollback().endRollback(actions.ResultDone)
			assertEntryLabelsOfSteps(
				t, "a repeat", l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished, withEventTime(l.now.Add(-time.Minute))), "",
				"a late event from before the rollback", l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished, withEventID("late"), withEventTime(l.now.Add(-time.Minute))), "older-event",
				"a new one", l.advanceClock(time.Minute).submitDeploymentEvent("2.4.0", rules.DeploymentFinished, withEventID("new")), "opened",
				"breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached), "ruled",
			)
			if !l.OpenWatch.WasRolledBackBefore || l.OpenWatch.Phase() != watcher.PhaseBaking {
				t.Errorf("rolled back before: %v, phase %s", l.OpenWatch.WasRolledBackBefore, l.OpenWatch.Phase())
			}
			if past := l.Ledger.PastWatches; past[len(past)-1].Outcome != watcher.OutcomeRolledBack {
				t.Errorf("its first watch ended as %q", past[len(past)-1].Outcome)
			}
		},
		"steps with the same event ID are distinguished": func(t *testing.T, l *laneHarness) {
			l.deployBreachAndStartRollback()
			assertEntryLabelsOfSteps(
				t, "started", l.submitDeploymentEvent("2.5.0", rules.DeploymentStarted, withEventID("x")), "newer-waits",
				"repeated", l.submitDeploymentEvent("2.5.0", rules.DeploymentStarted, withEventID("x")), "",
				"finished", l.submitDeploymentEvent("2.5.0", rules.DeploymentFinished, withEventID("x")), "newer-waits",
				"an older version", l.submitDeploymentEvent("2.4.5", rules.DeploymentFinished, withEventTime(l.now.Add(-time.Second))), "older-event",
				"done", l.endRollback(actions.ResultDone), "done opened",
			)
			if l.OpenWatch.Deployment.Version != "2.5.0" || l.OpenWatch.Phase() != watcher.PhaseBaking {
				t.Errorf("watched: %s, %s", l.OpenWatch.Deployment.Version, l.OpenWatch.Phase())
			}
		},
		"stages and steps of the watched version don't open a new watch": func(t *testing.T, l *laneHarness) {
			stage := func(s string) func(*rules.Deployment) { return func(d *rules.Deployment) { d.StageName = s } }
			l.deployAndPass("2.3.9")
			assertEntryLabelsOfSteps(
				t, "started", l.submitDeploymentEvent("2.4.0", rules.DeploymentStarted), "opened",
				"5%", l.submitDeploymentEvent("2.4.0", rules.DeploymentStageReached, withEventID("5"), stage("5%")), "step",
				"5% again", l.submitDeploymentEvent("2.4.0", rules.DeploymentStageReached, withEventID("5 again"), stage("5%")), "",
				"50%", l.submitDeploymentEvent("2.4.0", rules.DeploymentStageReached, withEventID("50"), stage("50%")), "step",
			)
			if l.OpenWatch.Phase() != watcher.PhaseRollingOut || !l.OpenWatch.BakeEndsAt().IsZero() {
				t.Error("the bake has started during the rollout")
			}
			live := l.now
			assertEntryLabelsOfSteps(t, "finished, reported late", l.advanceClock(5*time.Minute).submitDeploymentEvent("2.4.0", rules.DeploymentFinished, withEventTime(live)), "step")
			if want := live.Add(30 * time.Minute); !l.OpenWatch.BakeEndsAt().Equal(want) {
				t.Errorf("the bake ends at %s, want %s", l.OpenWatch.BakeEndsAt(), want)
			}
		},
		"a retry is watched even if its event is old": func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9")
			assertEntryLabelsOfSteps(t, "retried", l.submitDeploymentEvent("2.3.9", rules.DeploymentFinished, withEventID("new"), withWatchAgain, withEventTime(l.now.Add(-2*time.Hour))), "opened")
		},
		"evaluations of the rollback target and of the watched version aren't mixed up": func(t *testing.T, l *laneHarness) {
			submit := func(watch uint64, verify bool, v rules.Verdict) string {
				return l.submitInput(watcher.LaneInput{EvaluationRound: &watcher.EvaluationRound{WatchSeq: watch, VerifiesRollback: verify, ConsecutiveHealthyRounds: 9, Evaluations: []rules.Evaluation{{RuleName: "errors", Verdict: v, MaxPower: rules.PowerAuto}}}})
			}
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			watch := l.OpenWatch.Seq
			assertEntryLabelsOfSteps(
				t, "of the target, before the rollback", submit(watch, true, rules.VerdictBreached), "",
				"of another watch", submit(watch-1, false, rules.VerdictBreached), "",
				"of the watched version", submit(watch, false, rules.VerdictBreached), "decided intended",
				"done", l.endRollback(actions.ResultDone), "done",
				"of the watched version, after the rollback", submit(watch, false, rules.VerdictHealthy), "",
				"of another watch's target", submit(watch-1, true, rules.VerdictHealthy), "",
				"of the target, after the rollback", submit(watch, true, rules.VerdictHealthy), "verified rolled-back",
			)
		},
		"a later step can add the deployer and mark the deployment irreversible": func(t *testing.T, l *laneHarness) {
			no := false
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentStarted, func(d *rules.Deployment) { d.DeployedBy = "" })
			l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished, func(d *rules.Deployment) { d.DeployedBy, d.IsReversible = "zoe", &no })
			assertEntryLabelsOfSteps(t, "breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached), "ruled")
			if d := l.OpenWatch.Deployment; d.DeployedBy != "zoe" || d.IsReversible == nil || *d.IsReversible {
				t.Errorf("%+v", d)
			}
		},
		"after a rollback, the target is evaluated in the other slot": func(t *testing.T, l *laneHarness) {
			l.plan.SeriesSelection.SlotMatchers = map[string]map[string]string{"blue": {}, "green": {}}
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished, func(d *rules.Deployment) { d.Slot = "blue" })
			if d := l.OpenWatch.CurrentlyJudgedDeployment(); d.Version != "2.4.0" || d.PreviousVersion != "2.3.9" || d.Slot != "blue" {
				t.Errorf("before: %+v", d)
			}
			l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached)
			l.advanceClock(time.Minute).endRollback(actions.ResultDone)
			if d := l.OpenWatch.CurrentlyJudgedDeployment(); d.Version != "2.3.9" || d.PreviousVersion != "2.4.0" || d.Slot != "green" || !d.OccurredAt.Equal(l.now) {
				t.Errorf("after: %+v", d)
			}
		},
		"an event from the future doesn't make later events look old": func(t *testing.T, l *laneHarness) {
			assertEntryLabelsOfSteps(
				t, "from the future", l.submitDeploymentEvent("2.3.9", rules.DeploymentFinished, withEventTime(l.now.Add(time.Hour))), "opened",
				"the next", l.advanceClock(time.Minute).submitDeploymentEvent("2.4.0", rules.DeploymentFinished), "opened",
			)
		},
		"two versions deployed in turns are watched each time": func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").deployAndPass("2.4.0")
			assertEntryLabelsOfSteps(
				t, "A", l.submitDeploymentEvent("2.3.9", rules.DeploymentFinished, withEventID("A2")), "opened",
				"B", l.advanceClock(time.Minute).submitDeploymentEvent("2.4.0", rules.DeploymentFinished, withEventID("B2")), "opened",
				"the first B again", l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished, withEventTime(l.now.Add(-time.Hour))), "",
			)
		},
		"a redelivered event of a past watch is ignored": func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").deployAndPass("2.4.0")
			assertEntryLabelsOfSteps(t, "redelivered", l.submitDeploymentEvent("2.3.9", rules.DeploymentFinished), "")
		},
		"a version without a plan ends the watch of the version before": func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			p := l.plan
			l.plan = nil
			assertEntryLabelsOfSteps(
				t, "no plan", l.advanceClock(time.Minute).submitDeploymentEvent("2.5.0", rules.DeploymentFinished), "superseded no-plan",
				"again", l.submitDeploymentEvent("2.5.0", rules.DeploymentFinished), "",
			)
			if l.Ledger.LiveVersion != "2.5.0" {
				t.Errorf("%s is live", l.Ledger.LiveVersion)
			}
			l.plan = p
			assertEntryLabelsOfSteps(t, "announced again with a plan", l.advanceClock(time.Minute).submitDeploymentEvent("2.5.0", rules.DeploymentFinished, withEventID("anew")), "opened")
			if l.OpenWatch.RollbackTarget.Version != "2.3.9" {
				t.Errorf("target %+v", l.OpenWatch.RollbackTarget)
			}
		},
		"a version without a plan during a rollback is noted": func(t *testing.T, l *laneHarness) {
			l.deployBreachAndStartRollback()
			l.plan = nil
			assertEntryLabelsOfSteps(
				t, "no plan", l.submitDeploymentEvent("2.5.0", rules.DeploymentFinished), "no-plan",
				"done", l.endRollback(actions.ResultDone), "done",
			)
		},
		"a newer version during the verification ends the watch as rolled back": func(t *testing.T, l *laneHarness) {
			l.deployBreachAndStartRollback().endRollback(actions.ResultDone)
			assertEntryLabelsOfSteps(t, "newer", l.advanceClock(time.Second).submitDeploymentEvent("2.5.0", rules.DeploymentFinished), "opened")
			if past := l.Ledger.PastWatches; past[len(past)-1].Outcome != watcher.OutcomeRolledBack || l.OpenWatch.RollbackTarget.Version != "2.3.9" {
				t.Errorf("past %+v, target %+v", past, l.OpenWatch.RollbackTarget)
			}
		},
		"a started deployment of the target doesn't prove that the target is live": func(t *testing.T, l *laneHarness) {
			l.deployBreachAndStartRollback()
			assertEntryLabelsOfSteps(
				t, "started", l.submitDeploymentEvent("2.3.9", rules.DeploymentStarted), "step",
				"unknown", l.endRollback(actions.ResultUnknown), "done unknown",
			)
		},
		"a rollback counts as done if an event reports the target live": func(t *testing.T, _ *laneHarness) {
			for _, result := range []actions.RollbackResultStatus{actions.ResultUnknown, actions.ResultFailed} {
				l := newLaneHarness(t, watchertest.NewPlan()).deployBreachAndStartRollback()
				assertEntryLabelsOfSteps(
					t, "rolled back", l.submitDeploymentEvent("2.3.9", rules.DeploymentRolledBackToVersion), "step",
					string(result), l.endRollback(result), "done",
					"recovered", l.submitVerdicts(rules.VerdictHealthy), "verified rolled-back",
				)
				if !slices.Contains(l.Ledger.QuarantinedVersions, "2.4.0") || l.Ledger.LiveVersion != "2.3.9" {
					t.Errorf("ledger %+v", l.Ledger)
				}
				assertEntryLabelsOfSteps(t, "the same event again", l.submitDeploymentEvent("2.3.9", rules.DeploymentRolledBackToVersion, withEventID("later")), "")
			}
		},
		"after a failed rollback, the version is live and not quarantined": func(t *testing.T, l *laneHarness) {
			l.deployBreachAndStartRollback()
			assertEntryLabelsOfSteps(t, "failed", l.endRollback(actions.ResultFailed), "done rollback-failed")
			if len(l.Ledger.QuarantinedVersions) > 0 || l.Ledger.LiveVersion != "2.4.0" {
				t.Errorf("ledger %+v", l.Ledger)
			}
			assertEntryLabelsOfSteps(
				t, "the first event again", l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished), "",
				"a new event", l.advanceClock(time.Hour).submitDeploymentEvent("2.4.0", rules.DeploymentFinished, withEventID("new")), "opened",
			)
		},
		"the result of another rollback is ignored": func(t *testing.T, l *laneHarness) {
			l.deployBreachAndStartRollback()
			assertEntryLabelsOfSteps(t, "another rollback", l.submitInput(watcher.LaneInput{RollbackResult: &actions.RollbackResult{IdempotencyKey: "other", Status: actions.ResultDone}}), "")
		},
		"a rolled-back step marks the deployment as a rollback": func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.8").deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(
				t, "started", l.advanceClock(time.Minute).submitDeploymentEvent("2.3.9", rules.DeploymentStarted, withEventID("back")), "opened",
				"rolled back", l.submitDeploymentEvent("2.3.9", rules.DeploymentRolledBackToVersion, withEventID("back")), "step",
				"breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached), "ruled",
			)
			if !l.OpenWatch.IsRollbackDeployment || !slices.Contains(l.Ledger.QuarantinedVersions, "2.4.0") {
				t.Errorf("rollback: %v, quarantine: %v", l.OpenWatch.IsRollbackDeployment, l.Ledger.QuarantinedVersions)
			}
		},
		"redeploying a passed version over one that didn't pass counts as a rollback": func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.8").deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(
				t, "by hand", l.advanceClock(time.Minute).submitDeploymentEvent("2.3.9", rules.DeploymentFinished, withEventID("by hand")), "opened",
				"breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached), "ruled",
			)
			if !l.OpenWatch.IsRollbackDeployment || len(l.Ledger.QuarantinedVersions) > 0 {
				t.Errorf("rollback: %v, quarantine: %v", l.OpenWatch.IsRollbackDeployment, l.Ledger.QuarantinedVersions)
			}
		},
		"a later event can confirm a rollback with an unknown result": func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.8").deployBreachAndStartRollback().endRollback(actions.ResultUnknown)
			assertEntryLabelsOfSteps(
				t, "the target", l.advanceClock(time.Minute).submitDeploymentEvent("2.3.9", rules.DeploymentFinished, withEventID("late")), "opened",
				"breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached), "ruled",
			)
			if !l.OpenWatch.IsRollbackDeployment || !slices.Contains(l.Ledger.QuarantinedVersions, "2.4.0") {
				t.Errorf("rollback: %v, quarantine: %v", l.OpenWatch.IsRollbackDeployment, l.Ledger.QuarantinedVersions)
			}
		},
		"a version that a person rolled back isn't rolled back again": func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(
				t, "rolled back by a person", l.advanceClock(time.Minute).submitDeploymentEvent("2.3.9", rules.DeploymentRolledBackToVersion), "opened",
				"again", l.advanceClock(time.Minute).submitDeploymentEvent("2.4.0", rules.DeploymentFinished, withEventID("again")), "opened",
				"breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached), "ruled",
			)
		},
		"a rollback fails if the executor sees another version, whatever an event says": func(t *testing.T, l *laneHarness) {
			l.deployBreachAndStartRollback()
			l.submitDeploymentEvent("2.3.9", rules.DeploymentRolledBackToVersion)
			failed := &actions.RollbackResult{IdempotencyKey: l.OpenWatch.RollbackIntent.IdempotencyKey, Status: actions.ResultFailed, LiveVersion: "2.4.0"}
			assertEntryLabelsOfSteps(t, "failed", l.submitInput(watcher.LaneInput{RollbackResult: failed}), "done rollback-failed")
		},
		"a deployment cancelled while it waits for a rollback isn't watched": func(t *testing.T, l *laneHarness) {
			l.deployBreachAndStartRollback()
			assertEntryLabelsOfSteps(
				t, "started", l.submitDeploymentEvent("2.5.0", rules.DeploymentStarted), "newer-waits",
				"cancelled", l.submitDeploymentEvent("2.5.0", rules.DeploymentCancelled), "newer-cancelled",
				"done", l.endRollback(actions.ResultDone), "done",
			)
			if l.Ledger.LiveVersion != "2.3.9" || l.OpenWatch.Phase() != watcher.PhaseVerifyingRollback {
				t.Errorf("live %s, phase %s", l.Ledger.LiveVersion, l.OpenWatch.Phase())
			}
		},
		"a waiting deployment keeps everyone involved in its steps": func(t *testing.T, l *laneHarness) {
			l.deployBreachAndStartRollback()
			l.submitDeploymentEvent("2.5.0", rules.DeploymentStarted, withDeployedBy("ana"))
			l.submitDeploymentEvent("2.5.0", rules.DeploymentFinished, withDeployedBy("robot"))
			l.endRollback(actions.ResultDone)
			if d := l.OpenWatch.Deployment; d.DeployedBy != "ana" || !slices.Contains(d.Authors, "robot") || d.Step != rules.DeploymentFinished {
				t.Errorf("%+v", d)
			}
		},
		"a deployment during a rollback is watched even if it is reported later": func(t *testing.T, l *laneHarness) {
			l.deployBreachAndStartRollback()
			live := l.advanceClock(3 * time.Second).now
			l.advanceClock(7 * time.Second).endRollback(actions.ResultDone)
			assertEntryLabelsOfSteps(t, "reported late", l.advanceClock(time.Second).submitDeploymentEvent("2.5.0", rules.DeploymentFinished, withEventTime(live)), "opened")
		},
		"late events of an earlier attempt neither start the bake nor end the watch": func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentStarted, withEventID("first"))
			before := l.now
			l.advanceClock(10*time.Minute).submitDeploymentEvent("2.3.9", rules.DeploymentFinished, withEventID("back"))
			assertEntryLabelsOfSteps(
				t, "second attempt", l.advanceClock(2*time.Hour).submitDeploymentEvent("2.4.0", rules.DeploymentStarted, withEventID("second")), "opened",
				"the first attempt finished", l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished, withEventID("first end"), withEventTime(before.Add(5*time.Minute))), "older-event",
				"the first attempt was cancelled", l.submitDeploymentEvent("2.4.0", rules.DeploymentCancelled, withEventID("first stop"), withEventTime(before.Add(6*time.Minute))), "older-event",
				"healthy", l.advanceClock(15*time.Second).submitVerdicts(rules.VerdictHealthy), "",
				"the second attempt finished", l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished, withEventID("second end"), withEventTime(l.now.Add(-2*time.Second))), "step",
			)
		},
		"events of one deployment may differ by a few seconds": func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentStarted)
			opened := l.now
			assertEntryLabelsOfSteps(t, "finished", l.advanceClock(time.Second).submitDeploymentEvent("2.4.0", rules.DeploymentFinished, withEventTime(l.now.Add(-4*time.Second))), "step")
			if want := opened.Add(30 * time.Minute); !l.OpenWatch.BakeEndsAt().Equal(want) {
				t.Errorf("the bake ends at %s, want %s", l.OpenWatch.BakeEndsAt(), want)
			}
		},
		"a redelivered event of a past watch is ignored while another watch is open": func(t *testing.T, l *laneHarness) {
			ahead := withEventTime(l.now.Add(5 * time.Minute)) // the sender's clock
			l.submitDeploymentEvent("2.3.9", rules.DeploymentFinished, ahead)
			assertEntryLabelsOfSteps(
				t, "the next", l.advanceClock(time.Minute).submitDeploymentEvent("2.4.0", rules.DeploymentFinished), "opened",
				"the first again", l.advanceClock(time.Second).submitDeploymentEvent("2.3.9", rules.DeploymentFinished, ahead), "",
			)
		},
		"a version without a plan ends a watch before its decided rollback starts": func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			breached := watcher.EvaluationRound{WatchSeq: l.OpenWatch.Seq, Evaluations: []rules.Evaluation{{RuleName: "errors", Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto}}}
			decided, _ := l.NextEntry(watcher.LaneInput{Now: l.advanceClock(time.Minute).now, EvaluationRound: &breached})
			l.Lane, l.plan = l.WithEntryApplied(l.appendToJournal(decided)), nil
			assertEntryLabelsOfSteps(t, "no plan", l.submitDeploymentEvent("2.5.0", rules.DeploymentFinished), "superseded no-plan")
		},
		"a watch can't be cancelled once a rollback is decided": func(t *testing.T, l *laneHarness) {
			l.deployBreachAndStartRollback()
			assertEntryLabelsOfSteps(t, "cancel", l.submitInput(watcher.LaneInput{CancelRequest: &watcher.PersonRequest{RequestedBy: "ben"}}), "")
			l.endRollback(actions.ResultDone)
			assertEntryLabelsOfSteps(t, "cancel", l.submitInput(watcher.LaneInput{CancelRequest: &watcher.PersonRequest{RequestedBy: "ben"}}), "")
		},
		"after a person cancels the watch, the version stays live": func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(t, "cancel", l.submitInput(watcher.LaneInput{CancelRequest: &watcher.PersonRequest{RequestedBy: "ben", Reason: "load test"}}), "cancelled")
			if l.Ledger.LiveVersion != "2.4.0" {
				t.Errorf("%s is live", l.Ledger.LiveVersion)
			}
		},
	} {
		t.Run(name, func(t *testing.T) { play(t, newLaneHarness(t, watchertest.NewPlan())) })
	}
}

func TestLaneHandlesQuestionsAndRulings(t *testing.T) {
	for name, c := range map[string]struct {
		plan *rules.Plan
		play func(t *testing.T, l *laneHarness)
	}{
		"missing data doesn't withdraw a question": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion()
			for _, v := range []rules.Verdict{rules.VerdictBlind, rules.VerdictInconclusive, rules.VerdictNoData, rules.VerdictLowTraffic} {
				assertEntryLabelsOfSteps(t, v.String(), l.advanceClock(15*time.Second).submitVerdicts(v), "")
			}
			assertEntryLabelsOfSteps(t, "healthy", l.advanceClock(15*time.Second).submitVerdicts(rules.VerdictHealthy), "ruled")
			if l.OpenWatch.Question != nil {
				t.Error("the question is still open")
			}
		}},
		"missing data doesn't end a breach that people were notified about": {watchertest.NewPlan(func(p *rules.Plan) { p.Rules[0].EnforcementMode = rules.ModeNotify }), func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(
				t, "breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached), "ruled",
				"blind", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBlind), "",
				"breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached), "",
				"healthy", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictHealthy), "ruled",
			)
		}},
		"an unanswered question leads to a rollback only in a round that sees the breach": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion()
			assertEntryLabelsOfSteps(t, "delivered", l.confirmQuestionDelivery(), "told")
			assertEntryLabelsOfSteps(
				t, "before the deadline", l.advanceClock(9*time.Minute).submitVerdicts(rules.VerdictBreached), "reminded",
				"time passes", l.advanceClock(2*time.Minute).submitInput(watcher.LaneInput{}), "",
				"blind", l.submitVerdicts(rules.VerdictBlind), "",
				"seen", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached), "decided intended",
			)
		}},
		"no rollback on timeout if a person voted to keep the version": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			// Without a known deployer, two votes are needed.
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished, withDeployedBy(""))
			l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached)
			assertEntryLabelsOfSteps(
				t, "delivered", l.confirmQuestionDelivery(), "told",
				"one of two", l.castVote("ben", authority.ChoiceKeepVersion), "voted",
				"the deadline", l.advanceClock(11*time.Minute).submitVerdicts(rules.VerdictBreached), "silence",
			)
			if text := l.lastNoteOfTopic(watcher.NoteTopicQuestionUnanswered).Text; !strings.Contains(text, "ben voted to keep it") {
				t.Errorf("it says %q", text)
			}
		}},
		"no rollback on timeout if the delivery has no receipt": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion()
			l.submitInput(watcher.LaneInput{NotificationDelivery: &watcher.NotificationDelivery{Channel: "pager", Audience: actions.AudiencePage, NotifiedEntrySeq: l.OpenWatch.Question.QuestionSeq}})
			assertEntryLabelsOfSteps(t, "the deadline", l.advanceClock(11*time.Minute).submitVerdicts(rules.VerdictBreached), "")
		}},
		"the deployer of any step can't vote keep": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentStarted)
			l.advanceClock(time.Second).submitDeploymentEvent("2.4.0", rules.DeploymentFinished, withDeployedBy("robot"))
			l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached)
			assertEntryLabelsOfSteps(t, "the one who started it", l.castVote("ana", authority.ChoiceKeepVersion), "refused", "another", l.castVote("ben", authority.ChoiceRollBack), "voted decided intended")
		}},
		"votes given while disarmed don't roll back a deployment that turns out to be a rollback": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion()
			l.safetyGuards.DisarmedReason = "freeze"
			assertEntryLabelsOfSteps(t, "a vote", l.castVote("ben", authority.ChoiceRollBack), "voted")
			l.safetyGuards.DisarmedReason = ""
			assertEntryLabelsOfSteps(
				t, "it is a rollback", l.submitDeploymentEvent("2.4.0", rules.DeploymentRolledBackToVersion), "step",
				"the next round", l.advanceClock(15*time.Second).submitVerdicts(rules.VerdictBreached), "ruled",
			)
			if l.OpenWatch.Question != nil || l.OpenWatch.Ruling.Power != rules.PowerNotify {
				t.Errorf("ruling %+v", l.OpenWatch.Ruling)
			}
		}},
		"a vote stops counting if the voter turns out to be the deployer": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentStarted, withDeployedBy(""))
			l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached)
			assertEntryLabelsOfSteps(
				t, "one of two", l.castVote("eve", authority.ChoiceRollBack), "voted",
				"it was eve", l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished, withDeployedBy("eve")), "step",
				"nothing follows", l.advanceClock(time.Second).submitVerdicts(rules.VerdictBreached), "",
				"another", l.castVote("ben", authority.ChoiceRollBack), "voted decided intended",
			)
		}},
		"the people asked are notified if a newer deployment closes the question": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion()
			l.submitDeploymentEvent("2.5.0", rules.DeploymentFinished)
			opened := l.entries[len(l.entries)-1]
			m, audiences := messages.BuildMessageAboutLastEntry([]watcher.Entry{opened})
			if !strings.Contains(m.PlainText(), "The question about 2.4.0 is closed") || !slices.Contains(audiences, actions.AudiencePage) {
				t.Errorf("%v get %q", audiences, m.PlainText())
			}
		}},
		"a rollback isn't verified without traffic on the target": {watchertest.NewPlan(), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndStartRollback().endRollback(actions.ResultDone)
			submit := func() string {
				return l.submitInput(watcher.LaneInput{EvaluationRound: &watcher.EvaluationRound{WatchSeq: l.OpenWatch.Seq, VerifiesRollback: true, ConsecutiveHealthyRounds: 4, Evaluations: []rules.Evaluation{{RuleName: "errors", Verdict: rules.VerdictLowTraffic}}}})
			}
			assertEntryLabelsOfSteps(t, "no traffic", submit(), "")
			l.advanceClock(11 * time.Minute)
			assertEntryLabelsOfSteps(t, "no traffic until the end", submit(), "verified rolled-back")
			if e := l.entries[len(l.entries)-2]; e.ServiceRecovered || !strings.Contains(e.Text, "unclear whether that helped") {
				t.Errorf("verified: %+v", e)
			}
		}},
		"a watch doesn't pass while a query is running": {watchertest.NewPlan(), func(t *testing.T, l *laneHarness) {
			l.submitDeploymentEvent("2.3.9", rules.DeploymentFinished)
			l.advanceClock(31 * time.Minute)
			healthy := []rules.Evaluation{{RuleName: "errors", Verdict: rules.VerdictHealthy}}
			assertEntryLabelsOfSteps(
				t, "running", l.submitInput(watcher.LaneInput{EvaluationRound: &watcher.EvaluationRound{WatchSeq: l.OpenWatch.Seq, Evaluations: healthy, HasEvaluationOfPreviousRound: true}}), "verdicts",
				"finished", l.submitInput(watcher.LaneInput{EvaluationRound: &watcher.EvaluationRound{WatchSeq: l.OpenWatch.Seq, Evaluations: healthy}}), "passed",
			)
		}},
		"an unanswered question is closed at the end of the bake if the breach can't be seen": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion()
			assertEntryLabelsOfSteps(
				t, "delivered", l.confirmQuestionDelivery(), "told",
				"blind", l.advanceClock(11*time.Minute).submitVerdicts(rules.VerdictBlind), "",
				"blind at the end", l.advanceClock(20*time.Minute).submitVerdicts(rules.VerdictBlind), "silence left",
			)
		}},
		"no rollback on timeout if data is missing": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout), func(p *rules.Plan) { p.Rules[0].OnNoData = rules.AskOnNoData }), func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(t, "no data", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictNoData), "ruled", "delivered", l.confirmQuestionDelivery(), "told")
			assertEntryLabelsOfSteps(t, "no answer", l.advanceClock(11*time.Minute).submitVerdicts(rules.VerdictNoData), "silence")
		}},
		"a breach opens a new question after one about missing data": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout), func(p *rules.Plan) { p.Rules[0].OnNoData = rules.AskOnNoData }), func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(
				t, "no data", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictNoData), "ruled",
				"breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached), "ruled",
				"no data again", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictNoData), "",
			)
		}},
		"people may vote to roll back if data is missing": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), func(p *rules.Plan) { p.Rules[0].OnNoData = rules.AskOnNoData }), func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			l.advanceClock(time.Minute).submitVerdicts(rules.VerdictNoData)
			assertEntryLabelsOfSteps(t, "vote", l.castVote("ben", authority.ChoiceRollBack), "voted decided intended")
		}},
		"a version kept by vote isn't rolled back automatically later": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			l.plan.Authorities = append([]rules.AuthorityClause{{Power: rules.PowerAuto}}, l.plan.Authorities...)
			l.safetyGuards.ClockSkewReason = "the clock jumped"
			l.deployBreachAndOpenQuestion()
			assertEntryLabelsOfSteps(t, "kept", l.castVote("ben", authority.ChoiceKeepVersion), "voted kept")
			l.safetyGuards = watcher.ActiveSafetyGuards{}
			assertEntryLabelsOfSteps(
				t, "the clocks agree again", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached), "",
				"healthy", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictHealthy), "",
				"breached again", l.advanceClock(20*time.Minute).submitVerdicts(rules.VerdictBreached), "",
				"end of the bake", l.advanceClock(7*time.Minute+30*time.Second).submitVerdicts(rules.VerdictBreached), "kept",
			)
		}},
		"the same breach is asked about again after the snooze": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), func(p *rules.Plan) { p.BakeDuration = watchertest.Minutes(120) }), func(t *testing.T, l *laneHarness) {
			l.submitDeploymentEvent("2.3.9", rules.DeploymentFinished)
			l.advanceClock(3 * time.Hour).submitVerdicts(rules.VerdictHealthy)
			l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached)
			first := l.OpenWatch.Question.QuestionSeq
			assertEntryLabelsOfSteps(
				t, "kept", l.castVote("ben", authority.ChoiceKeepVersion), "voted kept",
				"still breached", l.advanceClock(29*time.Minute).submitVerdicts(rules.VerdictBreached), "",
				"after the snooze", l.advanceClock(2*time.Minute).submitVerdicts(rules.VerdictBreached), "ruled",
			)
			old := authority.Vote{QuestionSeq: first, Person: "eve", Choice: authority.ChoiceRollBack}
			assertEntryLabelsOfSteps(t, "a vote on the old question", l.submitInput(watcher.LaneInput{Vote: &old}), "refused", "again", l.submitInput(watcher.LaneInput{Vote: &old}), "")
		}},
		"another rule's breach is asked about during the snooze": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), withLatencyRule), func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(
				t, "latency is breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictHealthy, rules.VerdictBreached), "ruled",
				"kept", l.castVote("ben", authority.ChoiceKeepVersion), "voted kept",
				"the same", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictHealthy, rules.VerdictBreached), "",
				"errors are breached too", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached, rules.VerdictBreached), "ruled",
			)
			if l.OpenWatch.Question == nil {
				t.Error("no question is open")
			}
		}},
		"a more severe breach is asked about even if the first rule has no verdict anymore": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), withLatencyRule, func(p *rules.Plan) { p.Rules[0].Severity = rules.SeverityInfo }), func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(
				t, "an info rule is breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached, rules.VerdictHealthy), "ruled",
				"it has no verdict, and a critical rule is breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBlind, rules.VerdictBreached), "ruled",
			)
			if l.OpenWatch.Question == nil {
				t.Error("no question is open")
			}
		}},
		"after a recovery, the question is about the missing data of another rule": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), withLatencyRule, func(p *rules.Plan) { p.Rules[1].OnNoData = rules.AskOnNoData }), func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(
				t, "one breached, one without data", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached, rules.VerdictNoData), "ruled",
				"the breach ends", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictHealthy, rules.VerdictNoData), "ruled",
			)
			if !l.OpenWatch.Ruling.IsForMissingData {
				t.Errorf("ruling %+v", l.OpenWatch.Ruling)
			}
		}},
		"a question asked after a vote to keep is withdrawn on recovery": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), withLatencyRule), func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached, rules.VerdictHealthy)
			assertEntryLabelsOfSteps(
				t, "kept", l.castVote("ben", authority.ChoiceKeepVersion), "voted kept",
				"another rule is breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictHealthy, rules.VerdictBreached), "ruled",
				"healthy", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictHealthy, rules.VerdictHealthy), "ruled",
			)
			if l.OpenWatch.Question != nil {
				t.Error("the question is still open")
			}
		}},
		"the bake doesn't end while a question is open": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), func(p *rules.Plan) { p.Authorities[0].VoteTimeout = watchertest.Minutes(60) }), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion().confirmQuestionDelivery()
			assertEntryLabelsOfSteps(
				t, "the bake is over", l.advanceClock(40*time.Minute).submitVerdicts(rules.VerdictBreached), "reminded",
				"no answer in time", l.advanceClock(30*time.Minute).submitVerdicts(rules.VerdictBreached), "silence left",
			)
		}},
		"people are notified once if metrics are missing for long": {watchertest.NewPlan(), func(t *testing.T, l *laneHarness) {
			submit := func(missingFor time.Duration) string {
				round := &watcher.EvaluationRound{WatchSeq: l.OpenWatch.Seq, Evaluations: []rules.Evaluation{{RuleName: "errors", Verdict: rules.VerdictBlind}}}
				if missingFor > 0 {
					round.MetricsLostSince = l.now.Add(-missingFor)
				}
				return strings.TrimSpace(strings.TrimSuffix(l.submitInput(watcher.LaneInput{EvaluationRound: round}), "verdicts"))
			}
			l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(
				t, "for 4m", submit(4*time.Minute), "",
				"for 5m", submit(5*time.Minute), "blind",
				"for 6m", submit(6*time.Minute), "",
				"back", submit(0), "sees-again",
				"still back", submit(0), "",
			)
		}},
		"a watch without evaluations doesn't pass": {watchertest.NewPlan(), func(t *testing.T, l *laneHarness) {
			l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(t, "the end", l.advanceClock(time.Hour).submitInput(watcher.LaneInput{EvaluationRound: &watcher.EvaluationRound{WatchSeq: l.OpenWatch.Seq}}), "extended")
		}},
		"verdicts are journaled each minute if they change, and every 5m if not": {watchertest.NewPlan(), func(t *testing.T, l *laneHarness) {
			submit := func(later time.Duration, v rules.Verdict) string {
				l.advanceClock(later)
				return l.submitInput(watcher.LaneInput{EvaluationRound: &watcher.EvaluationRound{WatchSeq: l.OpenWatch.Seq, Evaluations: []rules.Evaluation{{RuleName: "errors", Verdict: v, EvaluatedInstant: l.now}}}})
			}
			l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(
				t, "the first", submit(0, rules.VerdictInconclusive), "verdicts",
				"changed after 30s", submit(30*time.Second, rules.VerdictHealthy), "",
				"changed after 1m", submit(30*time.Second, rules.VerdictHealthy), "verdicts",
				"the same after 2m", submit(2*time.Minute, rules.VerdictHealthy), "",
				"the same after 5m", submit(3*time.Minute, rules.VerdictHealthy), "verdicts",
			)
		}},
		"votes stop counting when another rule is breached": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), withLatencyRule), func(t *testing.T, l *laneHarness) {
			l.plan.PeopleByGroup["oncall"] = []string{"ben", "eve", "zoe"}
			l.plan.Authorities[0].RequiredVotesByGroup["oncall"] = 2
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(
				t, "breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached, rules.VerdictHealthy), "ruled",
				"one vote", l.castVote("ben", authority.ChoiceRollBack), "voted",
				"the same person again", l.castVote("ben", authority.ChoiceRollBack), "",
				"another rule is breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached, rules.VerdictBreached), "ruled",
				"another person's vote", l.castVote("eve", authority.ChoiceRollBack), "voted",
				"the first person votes again", l.castVote("ben", authority.ChoiceRollBack), "voted decided intended",
			)
		}},
		"a shadow rule that alternates doesn't restart the question": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), withLatencyRule, func(p *rules.Plan) { p.Rules[1].EnforcementMode = rules.ModeShadow }), func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(
				t, "breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached, rules.VerdictHealthy), "ruled",
				"the shadow rule is breached", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached, rules.VerdictBreached), "",
				"the shadow rule is healthy", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached, rules.VerdictHealthy), "",
			)
		}},
		"votes take effect once rollbacks are armed again": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion()
			l.safetyGuards.DisarmedReason = "freeze"
			assertEntryLabelsOfSteps(t, "vote", l.castVote("ben", authority.ChoiceRollBack), "voted", "time", l.advanceClock(time.Minute).submitInput(watcher.LaneInput{}), "")
			l.safetyGuards = watcher.ActiveSafetyGuards{}
			assertEntryLabelsOfSteps(t, "armed", l.submitInput(watcher.LaneInput{}), "decided intended")
		}},
		"no rollback on timeout while the clocks are off": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion().confirmQuestionDelivery()
			l.safetyGuards.ClockSkewReason = "the clock jumped"
			assertEntryLabelsOfSteps(t, "deadline", l.advanceClock(11*time.Minute).submitVerdicts(rules.VerdictBreached), "silence")
		}},
		"a critical breach rolls back while people are asked about a warning": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), withLatencyRule, func(p *rules.Plan) {
			p.Rules[0].Severity = rules.SeverityWarning
			p.Authorities = append([]rules.AuthorityClause{{Power: rules.PowerAuto, RuleSeverities: []rules.Severity{rules.SeverityCritical}}}, p.Authorities...)
		}), func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(
				t, "a warning", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached, rules.VerdictHealthy), "ruled",
				"critical", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached, rules.VerdictBreached), "decided intended",
			)
		}},
		"an extension starts when the rules have no verdict, not when the bake was due": {watchertest.NewPlan(), func(t *testing.T, l *laneHarness) {
			l.deployAndPass("2.3.9").submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
			assertEntryLabelsOfSteps(
				t, "hours later, as after an outage", l.advanceClock(5*time.Hour).submitVerdicts(rules.VerdictInconclusive), "extended",
				"a minute later", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictHealthy), "",
				"at the end", l.advanceClock(30*time.Minute).submitVerdicts(rules.VerdictHealthy), "passed",
			)
		}},
		"a delivery is recorded once and starts only its own question's countdown": {watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout)), func(t *testing.T, l *laneHarness) {
			l.deployBreachAndOpenQuestion()
			other := watcher.NotificationDelivery{Channel: "pager", NotifiedEntrySeq: l.OpenWatch.Seq, Receipt: "1"}
			failed := watcher.NotificationDelivery{Channel: "pager", NotifiedEntrySeq: l.OpenWatch.Question.QuestionSeq, FailureReason: "503"}
			assertEntryLabelsOfSteps(t, "of another message", l.submitInput(watcher.LaneInput{NotificationDelivery: &other}), "told", "failed", l.submitInput(watcher.LaneInput{NotificationDelivery: &failed}), "told")
			if !l.OpenWatch.Question.CurrentLevelDeliveredAt.IsZero() {
				t.Error("the countdown has started")
			}
			assertEntryLabelsOfSteps(t, "delivered", l.confirmQuestionDelivery(), "told", "again", l.confirmQuestionDelivery(), "")
			delivered := l.OpenWatch.Question.CurrentLevelDeliveredAt
			second := watcher.NotificationDelivery{Channel: "chat", NotifiedEntrySeq: l.OpenWatch.Question.QuestionSeq, Receipt: "2"}
			l.advanceClock(time.Minute).submitInput(watcher.LaneInput{NotificationDelivery: &second})
			if !l.OpenWatch.Question.CurrentLevelDeliveredAt.Equal(delivered) || delivered.IsZero() {
				t.Errorf("the countdown started at %s, then at %s", delivered, l.OpenWatch.Question.CurrentLevelDeliveredAt)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) { c.play(t, newLaneHarness(t, c.plan)) })
	}
}

// withLatencyRule adds a second rule.
func withLatencyRule(p *rules.Plan) {
	p.Rules = append(p.Rules, rules.RuleSpec{Name: "latency", Kind: "query", Severity: rules.SeverityCritical, EnforcementMode: rules.ModeEnforce})
}

func TestRollbackTarget(t *testing.T) {
	previousChoice := func(p *rules.Plan) { p.Rollbacks[0].TargetChoice = rules.TargetPreviousVersion }
	for name, c := range map[string]struct {
		plan *rules.Plan
		play func(l *laneHarness) // deploys 3.0.0
		want string
		why  string // part of the reason why it is doubtful or missing
	}{
		"last passed version": {watchertest.NewPlan(), func(l *laneHarness) {
			l.deployAndPass("1.0.0").deployAndPass("2.0.0").submitDeploymentEvent("3.0.0", rules.DeploymentFinished)
		}, "2.0.0", ""},
		"not the watched version itself": {watchertest.NewPlan(), func(l *laneHarness) {
			l.deployAndPass("1.0.0").deployAndPass("3.0.0").submitDeploymentEvent("3.0.0", rules.DeploymentFinished, withEventID("again"), withWatchAgain)
		}, "1.0.0", ""},
		"not a version that didn't pass": {watchertest.NewPlan(), func(l *laneHarness) {
			l.deployAndPass("1.0.0").submitDeploymentEvent("2.0.0", rules.DeploymentFinished)
			l.advanceClock(time.Minute).submitDeploymentEvent("3.0.0", rules.DeploymentFinished)
		}, "1.0.0", ""},
		"not a version that passed and was rolled back later": {watchertest.NewPlan(), func(l *laneHarness) {
			l.deployAndPass("1.0.0").deployAndPass("2.0.0").submitDeploymentEvent("2.0.0", rules.DeploymentFinished, withEventID("again"), withWatchAgain)
			l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached)
			l.endRollback(actions.ResultDone)
			l.submitVerdicts(rules.VerdictHealthy)
			l.advanceClock(time.Minute).submitDeploymentEvent("3.0.0", rules.DeploymentFinished)
		}, "1.0.0", ""},
		"doubtful if only the event names it": {watchertest.NewPlan(), func(l *laneHarness) {
			l.submitDeploymentEvent("3.0.0", rules.DeploymentFinished, withPreviousVersion("2.0.0"))
		}, "2.0.0", "never watched here"},
		"doubtful if it never passed": {watchertest.NewPlan(), func(l *laneHarness) {
			l.submitDeploymentEvent("2.0.0", rules.DeploymentFinished)
			l.advanceClock(time.Minute).submitDeploymentEvent("3.0.0", rules.DeploymentFinished)
		}, "2.0.0", "never passed"},
		"missing for the first version": {watchertest.NewPlan(), func(l *laneHarness) { l.submitDeploymentEvent("3.0.0", rules.DeploymentFinished) }, "", "No earlier version is known."},
		"missing if the event names the same version": {watchertest.NewPlan(), func(l *laneHarness) {
			l.submitDeploymentEvent("3.0.0", rules.DeploymentFinished, withPreviousVersion("3.0.0"))
		}, "", "the same one"},
		"previous version, if the plan says so": {watchertest.NewPlan(previousChoice), func(l *laneHarness) {
			l.deployAndPass("1.0.0").deployAndPass("2.0.0").submitDeploymentEvent("3.0.0", rules.DeploymentFinished, withPreviousVersion("1.0.0"))
		}, "1.0.0", ""},
		"previous version, doubtful if it never passed": {watchertest.NewPlan(previousChoice), func(l *laneHarness) {
			l.deployAndPass("1.0.0").submitDeploymentEvent("2.0.0", rules.DeploymentFinished)
			l.advanceClock(time.Minute).submitDeploymentEvent("3.0.0", rules.DeploymentFinished)
		}, "2.0.0", "never passed"},
		"missing if the previous version is quarantined": {watchertest.NewPlan(previousChoice), func(l *laneHarness) {
			l.deployAndPass("1.0.0").submitDeploymentEvent("2.0.0", rules.DeploymentFinished)
			l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached)
			l.endRollback(actions.ResultDone)
			l.submitVerdicts(rules.VerdictHealthy)
			l.advanceClock(time.Minute).submitDeploymentEvent("3.0.0", rules.DeploymentFinished, withPreviousVersion("2.0.0"))
		}, "", "is quarantined"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLaneHarness(t, c.plan)
			c.play(l)
			if l.OpenWatch == nil || l.OpenWatch.Deployment.Version != "3.0.0" {
				t.Fatalf("3.0.0 is not watched: %+v", l.OpenWatch)
			}
			got := l.OpenWatch.RollbackTarget
			if got.Version != c.want || (got.DoubtReason+got.MissingReason == "") != (c.why == "") || !strings.Contains(got.DoubtReason+got.MissingReason, c.why) {
				t.Errorf("got %+v, want %q because %q", got, c.want, c.why)
			}
		})
	}
}
