package demo_test

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/demo"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/demo/shop"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/httpapi"
	"github.com/bakewatch/bakewatch/integrations/log"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestPersonVotesInTheTerminal(t *testing.T) {
	t.Parallel()
	report, story := runDemoExpectingSuccess(t, demo.Config{BadBehavior: shop.BehaviorVulnerable, VotingOptions: &demo.VotingOptions{VoteInput: strings.NewReader("\nperhaps\nl\nL\n ROLL-BACK \nk\n")}})
	last := report.Deployments[1]
	if last.Outcome != string(watcher.OutcomeRolledBack) || last.PersonVote != authority.ChoiceRollBack || last.RulingPower != "ask" {
		t.Errorf("%+v", last)
	}
	expectBreachedRule(t, last, "security-scan")
	decided := expectInOrder(t, story,
		"Question: shop 1.2.0 (demo): 2 new findings. Roll back to 1.1.0?", "Without an answer, 1.2.0 stays live.", "Either answer needs 1 of",
		"You vote: looking.", "You vote: roll-back.", "Bakewatch decides to roll back")
	// Replies to what is typed and journal entries are printed concurrently, each in order.
	expectInOrder(t, story, "Type r (roll-back), k (keep) or l (looking) and press Enter.", "Unknown answer.",
		"left to answer.", "Your vote doesn't count: more time was already requested", "left to answer.")
	if strings.Contains(story[decided:], "Your vote doesn't count") {
		t.Errorf("a line typed after the question was closed counted as a vote:\n%s", story[decided:])
	}
}

// expectInOrder expects the parts in this order, and returns where the last one begins.
func expectInOrder(t *testing.T, text string, parts ...string) (from int) {
	t.Helper()
	for _, part := range parts {
		at := strings.Index(text[from:], part)
		if at < 0 {
			t.Fatalf("%q is missing or too early in\n%s", part, text)
		}
		from += at
	}
	return from
}

// runDemoExpectingSuccess fails the test if the demo goes wrong. It returns the story without line breaks.
func runDemoExpectingSuccess(t *testing.T, cfg demo.Config) (report demo.Report, told string) {
	t.Helper()
	var story, logged bytes.Buffer
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	cfg.ExitAfterBothDeployments, cfg.StoryOutput, cfg.Log = true, &story, slog.New(slog.NewTextHandler(&logged, nil))
	cfg.ComponentCatalog = configs.ComponentCatalog{
		RuleKinds: kinds.AllRuleKinds(), BuildRules: kinds.BuildRules,
		ExecutorKinds: []rules.ComponentKind{httpapi.NewWebhookExecutorKind()}, ChannelKinds: []rules.ComponentKind{log.NewChannelKind()},
	}
	report, err := demo.Run(ctx, cfg)
	if err != nil || !report.WentAsExpected {
		t.Fatalf("%v, %+v\n%s\n%s", err, report, &story, &logged)
	}
	return report, strings.Join(strings.Fields(story.String()), " ")
}

func expectBreachedRule(t *testing.T, d demo.DeploymentReport, rule string) {
	t.Helper()
	if d.BreachedRuleName != rule || (rule != "") != (d.SecondsFromDeployToRollbackDecision != nil && d.SecondsFromDeployToRecovery != nil) {
		t.Errorf("breached rule %q, want %q: %+v", d.BreachedRuleName, rule, d)
	}
}
