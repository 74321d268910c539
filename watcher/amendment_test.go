package watcher_test

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/internal/deployed"
	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// drawInputWithMarks lets events contradict each other.
func drawInputWithMarks(t *rapid.T, l watcher.Lane, now time.Time, p *rules.Plan) watcher.LaneInput {
	in := drawRandomInput(t, l, now, p)
	if in.DeploymentEvent != nil {
		d := &in.DeploymentEvent.Deployment
		d.IsReversible = rapid.SampledFrom([]*bool{nil, nil, nil, new(true), new(false)}).Draw(t, "reversible")
		d.Commit = rapid.SampledFrom([]string{"", "9f3c2ab", "77aa01c"}).Draw(t, "commit")
	}
	return in
}

func TestLaneKeepsInvariantsForContradictingEvents(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { checkLaneInvariantsOnRandomInputs(t, drawRandomPlan(t), drawInputWithMarks) })
}

func TestMarkHoldsWheneverItComes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		plan := drawRandomPlan(t)
		l := &laneHarness{t: t, Lane: watcher.Lane{ID: watchertest.CheckoutLaneID}, now: time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)}
		isMarked := map[uint64]bool{} // by watch
		for range rapid.IntRange(1, 60).Draw(t, "inputs") {
			l.advanceClock(time.Duration(rapid.SampledFrom([]int{1, 60, 601}).Draw(t, "seconds")) * time.Second)
			in := drawInputWithMarks(t, l.Lane, l.now, plan)
			l.submitInput(in)
			w := l.OpenWatch
			if w == nil {
				continue
			}
			if event := in.DeploymentEvent; event != nil && event.Deployment.Version == w.Deployment.Version && deployed.IsIrreversible(event.Deployment) {
				isMarked[w.Seq] = isMarked[w.Seq] || w.WaitingDeploymentEntry == nil
			}
			mayGoBack := w.RollbackIntent != nil && l.CheckRollbackMayBeCalled(w.RollbackIntent.IdempotencyKey) == nil
			if isMarked[w.Seq] && (mayGoBack || w.Question != nil || !deployed.IsIrreversible(w.Deployment)) {
				t.Fatalf("%s has lost its mark, and is %s", w.Deployment.Version, w.Phase())
			}
		}
	})
}

func TestMarkFromReadyHoldsForTheDeployment(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan()).deployAndPass("2.3.9")
	l.Candidates = []watcher.Candidate{{Deployment: rules.Deployment{Version: "2.4.0", IsReversible: new(false)}}}
	l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
	if got := l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached); got != "ruled" {
		t.Errorf("a breach leads to %q", got)
	}
}

func TestRepeatAddsItsEvidenceOnce(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan())
	l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
	withResult := func(d *rules.Deployment) { d.Evidence = []rules.TestResult{{Kind: "smoke", Name: "login"}} }
	for _, want := range []string{deployed.Amended, ""} {
		if got := l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished, withResult); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
