package watcher_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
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

// settle gives the lane an input until it has no more to write. write returns the lane after an entry.
func settle(l *watcher.Lane, in watcher.LaneInput, write func(watcher.Entry) watcher.Lane) {
	var labels []string
	for e, ok := l.NextEntry(in); ok; e, ok = l.NextEntry(in) {
		if labels = append(labels, entryLabel(e)); len(labels) > maxEntriesPerInput {
			panic(fmt.Sprintf("%+v leads to more than %d entries: %q", in, maxEntriesPerInput, labels))
		}
		*l = write(e)
	}
}

// submitInput submits one input and returns the labels of the entries that it leads to.
func (l *laneHarness) submitInput(in watcher.LaneInput) string {
	l.t.Helper()
	in.Now, in.ActiveSafetyGuards = l.now, l.safetyGuards
	var labels []string
	settle(&l.Lane, in, func(e watcher.Entry) watcher.Lane {
		labels = append(labels, entryLabel(e))
		return applyWithoutChangingOriginal(l.Lane, l.appendToJournal(e))
	})
	return strings.Join(labels, " ")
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
	return l.submitInput(watcher.LaneInput{RollbackResult: l.newRollbackResult(result)})
}

func (l *laneHarness) newRollbackResult(result actions.RollbackResultStatus) *actions.RollbackResult {
	reason := map[actions.RollbackResultStatus]string{
		actions.ResultFailed:  "Nothing was changed: permission denied.",
		actions.ResultUnknown: "It is unclear whether anything was changed: the connection was lost.",
	}[result]
	return &actions.RollbackResult{IdempotencyKey: l.OpenWatch.RollbackIntent.IdempotencyKey, Status: result, FailureOrDoubtReason: reason}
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
