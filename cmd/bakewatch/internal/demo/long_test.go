//go:build long

package demo_test

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/demo"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/demo/shop"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestVersionWithErrorsIsRolledBack(t *testing.T) {
	t.Parallel()
	report, story := runDemoExpectingSuccess(t, demo.Config{BadBehavior: shop.BehaviorErrors})
	expectBreachedRule(t, report.Deployments[1], "error-rate")
	expectComparisonAndDeploymentBlamed(t, report.Deployments[1])
	expectInOrder(t, story, "Bakewatch decides to roll back")
	expectInOrder(t, story, "New since 1.2.0, ", " times in the sample: `query failed: column \"tax_id\" does not exist`")
	if strings.Contains(story, "no recommendations") {
		t.Errorf("an old error is named:\n%s", story)
	}
}

func TestBrokenRouteIsNamedAndRolledBack(t *testing.T) {
	expectInOrder(t, runDemoExpectingBreachedRule(t, shop.BehaviorRoute, "error-rate").OutcomeReason, "POST /pay fails 100%", "In the control group: 0%", "All other routes are fine.", "status 503")
}

func TestSlowVersionIsRolledBack(t *testing.T) {
	expectComparisonAndDeploymentBlamed(t, runDemoExpectingBreachedRule(t, shop.BehaviorSlow, "latency"))
}

func TestCrashingVersionIsRolledBack(t *testing.T) {
	runDemoExpectingBreachedRule(t, shop.BehaviorCrash, "crash")
}

func TestHungVersionIsRolledBack(t *testing.T) {
	expectInOrder(t, runDemoExpectingBreachedRule(t, shop.BehaviorHang, "work").OutcomeReason, "1.2.0 gets no requests from users")
}

func TestVersionThatNeverStartsIsRolledBack(t *testing.T) {
	expectInOrder(t, runDemoExpectingBreachedRule(t, shop.BehaviorDead, "instances").OutcomeReason, "1 of 1 instance not started")
}

func TestVulnerableVersionIsRolledBack(t *testing.T) {
	runDemoExpectingBreachedRule(t, shop.BehaviorVulnerable, "security-scan")
}

func TestGoodVersionsPass(t *testing.T) { runDemoExpectingBreachedRule(t, shop.BehaviorGood, "") }

func expectComparisonAndDeploymentBlamed(t *testing.T, d demo.DeploymentReport) {
	t.Helper()
	if !strings.Contains(d.OutcomeReason, "1.1.0, same minutes: ") || d.BreachCause != string(rules.CauseThisDeployment) {
		t.Errorf("%+v", d)
	}
}

func TestOutageOfAllVersionsCausesNoRollback(t *testing.T) {
	t.Parallel()
	report, story := runDemoExpectingSuccess(t, demo.Config{BadBehavior: shop.BehaviorGood, SimulateOutage: true})
	last := report.Deployments[1]
	if last.RulingPower != "notify" || last.BreachCause != string(rules.CauseUnknown) || last.SecondsFromDeployToRollbackDecision != nil || strings.Contains(story, "Bakewatch decides to roll back") {
		t.Errorf("%+v\n%s", last, story)
	}
	expectInOrder(t, story, "Logged by 1.2.0 and by other versions too", "connection refused")
}

func TestControlTellsALateBugFromAnOutage(t *testing.T) {
	t.Parallel()
	_, story := runDemoExpectingSuccess(t, demo.Config{ShowsControls: true})
	expectInOrder(t, story, "A sale begins", "of 1.1.0, is fine", "The watch of 1.2.0 ends: it was rolled back.",
		"The database has an outage", "of 1.1.0, has the trouble too", "The control is stopped.", "The outage ends.", "1.3.0 stays live")
}

func TestVoteDecidesOutcome(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		ask  demo.VotingOptions
		want watcher.WatchOutcome
	}{
		"automatic keep": {demo.VotingOptions{AutomaticVote: authority.ChoiceKeepVersion}, watcher.OutcomeKeptByVotes},
		"no answer":      {demo.VotingOptions{AutomaticVote: demo.NoAutomaticVote}, watcher.OutcomeBreachedButLeftLive},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			report, story := runDemoExpectingSuccess(t, demo.Config{BadBehavior: shop.BehaviorErrors, VotingOptions: &test.ask})
			last := report.Deployments[1]
			if last.Outcome != string(test.want) || (last.PersonVote == "") != (test.want == watcher.OutcomeBreachedButLeftLive) {
				t.Errorf("%+v, want %s\n%s", last, test.want, story)
			}
			// Without a confirmed delivery, silence would not count.
			if !strings.Contains(story, "The approval request was delivered.") {
				t.Errorf("the delivery is missing:\n%s", story)
			}
		})
	}
}

func TestBadVersionIsFoundWithoutEvents(t *testing.T) {
	t.Parallel()
	votes := &demo.VotingOptions{AutomaticVote: authority.ChoiceRollBack}
	report, story := runDemoExpectingSuccess(t, demo.Config{BadBehavior: shop.BehaviorErrors, SendsNoEvents: true, VotingOptions: votes})
	if last := report.Deployments[1]; !strings.HasPrefix(last.EventID, "discovered-") || last.Outcome != string(watcher.OutcomeRolledBack) || last.PersonVote != authority.ChoiceRollBack {
		t.Errorf("%+v\n%s", last, story)
	}
}

// runDemoExpectingBreachedRule expects that the bad version breaches this rule; empty: that it passes.
func runDemoExpectingBreachedRule(t *testing.T, bad shop.VersionBehavior, rule string) demo.DeploymentReport {
	t.Helper()
	t.Parallel()
	report, story := runDemoExpectingSuccess(t, demo.Config{BadBehavior: bad})
	last := report.Deployments[1]
	expectBreachedRule(t, last, rule)
	if bad != shop.BehaviorGood && !strings.Contains(story, "Bakewatch decides to roll back") {
		t.Errorf("the story lacks the decision:\n%s", story)
	}
	return last
}
