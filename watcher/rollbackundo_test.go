package watcher_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func TestRolloutOfTheBadVersionIsAnUndoOnlyIfGitOpsStartsIt(t *testing.T) {
	for deployer, wantUndo := range map[string]bool{"kubernetes/argocd-controller": true, "kubernetes/helm-controller": true, "kubernetes/kubectl-set": false, "ana": false} {
		l := newLaneHarness(t, watchertest.NewPlan()).deployBreachAndStartRollback()
		bad, by := l.OpenWatch.Deployment.Version, func(d *rules.Deployment) { d.DeployedBy = deployer }
		l.endRollback(actions.ResultDone)
		entries := l.redeploy(bad, rules.DeploymentStarted, by)
		if isUndo := l.lastEntryOfKind(watcher.EntryNoted).NoteTopic == watcher.NoteTopicRollbackUndone; isUndo != wantUndo {
			t.Errorf("%s: got %s", deployer, entries)
		}
		if l.redeploy(bad, rules.DeploymentFinished, by); l.OpenWatch == nil || !l.OpenWatch.WasRolledBackBefore {
			t.Errorf("%s: the version isn't watched in quarantine", deployer)
		}
	}
}

func TestInAClusterACommitIsNoRecoveryUntilItRollsOut(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan())
	l.modifyEveryEvent = func(d *rules.Deployment) { d.DeployedBy = "kubernetes/helm-controller" }
	l.deployBreachAndStartRollback()
	result := l.newRollbackResult(actions.ResultDone).WithProposal(proposal.Status{State: proposal.Agreed})
	result.LiveVersion = ""
	l.submitInput(watcher.LaneInput{RollbackResult: &result})
	if got := l.submitVerdicts(rules.VerdictHealthy); got != "" || l.LocatePart(l.LastPart()).State != release.RollingBack {
		t.Fatalf("before the sync: %q, %+v", got, l.LocatePart(l.LastPart()))
	}
	l.redeploy("2.3.9", rules.DeploymentFinished)
	l.submitVerdicts(rules.VerdictHealthy)
	if !l.lastEntryOfKind(watcher.EntryRollbackVerification).ServiceRecovered {
		t.Error("no recovery after the sync")
	}
}

func TestAServiceWhosePodsMayNotStartHasNotRecovered(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan()).deployBreachAndStartRollback()
	result, first := l.newRollbackResult(actions.ResultDone), len(l.entries)
	result.LiveVersion, result.Leftovers = "", release.Leftovers{Text: "The Secret db is gone.", NeedPeople: true}
	l.submitInput(watcher.LaneInput{RollbackResult: result})
	l.submitVerdicts(rules.VerdictHealthy)
	e, pages := l.lastEntryOfKind(watcher.EntryRollbackVerification), l.pagesSince(first)
	if e.ServiceRecovered || !strings.Contains(e.Text, "Secret db") || !strings.Contains(fmt.Sprint(pages), "needs you") {
		t.Errorf("got %q, and the pages %q", e.Text, pages)
	}
}

func TestAPageSaysAtOnceThatTheTimeoutStoppedAScriptWhoseTargetIsLive(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan()).deployBreachAndStartRollback()
	result, first := l.newRollbackResult(actions.ResultDone), len(l.entries)
	result.Leftovers = release.Leftovers{Text: "Bakewatch stopped back.sh at the plan's timeout.", NeedPeople: true, AreOfTimeout: true}
	l.submitInput(watcher.LaneInput{RollbackResult: result})
	if pages := fmt.Sprint(l.pagesSince(first)); !strings.Contains(pages, "stopped at the timeout") {
		t.Errorf("at once, the pages are %s", pages)
	}
}
