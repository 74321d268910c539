package watcher_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func asJob(d *rules.Deployment) { d.IsJob = true }

func TestJobCountsOnlyOnceSomethingConfirmsIt(t *testing.T) {
	for live, want := range map[string]watcher.WatchOutcome{"": watcher.OutcomeUndecided, "2": watcher.OutcomePassed} {
		l := newLaneHarness(t, watchertest.NewPlan())
		l.deployAndPass("1").submitDeploymentEvent("2", rules.DeploymentFinished, asJob)
		l.submitInput(watcher.LaneInput{LiveVersion: &watcher.LiveVersionObservation{Version: live, IsFresh: live != ""}})
		l.advanceClock(31 * time.Minute).submitVerdicts(rules.VerdictHealthy)
		outcome := l.lastEntryOfKind(watcher.EntryWatchClosed).Outcome
		l.submitDeploymentEvent("3", rules.DeploymentFinished)
		if target := l.OpenWatch.RollbackTarget.Version; outcome != want || (target == "2") != (live == "2") {
			t.Errorf("live %q: it is %s, and the next target is %s", live, outcome, target)
		}
	}
}

func TestLaneNamesJobsThatNothingConfirms(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan())
	l.submitDeploymentEvent("1", rules.DeploymentFinished, asJob)
	l.advanceClock(31 * time.Minute).submitVerdicts(rules.VerdictHealthy)
	if l.Ledger.DescribeUnconfirmedJobs() == "" || l.deployAndPass("2").Ledger.DescribeUnconfirmedJobs() != "" {
		t.Errorf("wrong for %+v", l.Ledger.PastWatches)
	}
}

func TestEventThatHasWaitedInVainKeepsItsOutcome(t *testing.T) {
	plan := watchertest.NewPlan(func(p *rules.Plan) { p.SeriesSelection.VersionLabel = "version" })
	l := newLaneHarness(t, plan)
	l.deployAndPass("0").submitDeploymentEvent("1", rules.DeploymentFinished)
	withoutData := serving.Now{Turnover: &course.Turnover{LabelsTell: true, Version: "1", CountsFrom: l.OpenWatch.Deployment.OccurredAt}}
	announce := func(n int, step rules.DeploymentStep) {
		d := rules.Deployment{EventID: fmt.Sprint("e", n), Service: l.ID.Service, Environment: l.ID.Environment, Version: fmt.Sprint("2.", n), Step: step, OccurredAt: l.now}
		l.submitInput(watcher.LaneInput{DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d, Plan: plan}, Serving: withoutData})
	}
	for n := range 17 {
		l.advanceClock(time.Second)
		announce(n, rules.DeploymentFinished)
	}
	announce(5, rules.DeploymentCancelled)
	for id, want := range map[string]watcher.WatchOutcome{"e0": watcher.OutcomeSuperseded, "e5": watcher.OutcomeCancelled, "e16": ""} {
		if view, isKnown := l.ViewQueuedEvent(id, l.now); !isKnown || view.Outcome != want {
			t.Errorf("%s: known: %t, outcome %q, want %q", id, isKnown, view.Outcome, want)
		}
	}
	if watched := l.OpenWatch.Deployment.Version; watched != "1" {
		t.Errorf("%s is watched, although nothing has shown it", watched)
	}
}

func TestVersionIsOrdinaryAgainAfterAFalseAlarm(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan())
	l.deployAndPass("1").deployAndPass("2").redeploy("1", rules.DeploymentFinished)
	l.advanceClock(31 * time.Minute).submitVerdicts(rules.VerdictHealthy)
	ofLeft := l.Ledger.PastWatches[1].WatchSeq
	said := l.submitInput(watcher.LaneInput{FalseAlarmReport: &watcher.PersonRequest{RequestedBy: "zoe", Reason: "the network", FalseAlarmWatchSeq: ofLeft}})
	l.redeploy("2", rules.DeploymentFinished)
	got := l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached)
	if !strings.Contains(got, "decided") || l.OpenWatch.RollbackTarget.Version != "1" {
		t.Errorf("after %q: %q, with the target %+v", said, got, l.OpenWatch.RollbackTarget)
	}
}
