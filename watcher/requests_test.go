package watcher_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/audit"
	"github.com/bakewatch/bakewatch/watcher/messages"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func (l *laneHarness) orderRollback() string {
	return l.submitInput(watcher.LaneInput{RollbackRequest: &watcher.PersonRequest{RequestedBy: "zoe", Proof: authority.NewClaimedLocalNameProof("zoe")}})
}

func TestPersonCanOrderOnlyWhatThePlanLetsBakewatchDo(t *testing.T) {
	const ordered, asked, refused = "decided intended", "ruled", ""
	withPolicy := func(policy rules.PowerLimitPolicy) func(*rules.Plan) {
		return func(p *rules.Plan) {
			p.PowerLimitPolicies, p.PeopleByGroup = []rules.PowerLimitPolicy{policy}, map[string][]string{"sre": {"ben"}}
		}
	}
	for name, c := range map[string]struct {
		change func(*rules.Plan)
		want   string
	}{
		"auto without people":   {func(*rules.Plan) {}, ordered},
		"auto, else people":     {withAutoRollbackElseVoting, ordered},
		"auto for one rule":     {func(p *rules.Plan) { p.Authorities[0].RuleNames = []string{"errors"} }, ordered},
		"auto elsewhere":        {func(p *rules.Plan) { p.Authorities[0].Environments = []string{"staging"} }, refused},
		"only people":           {watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), asked},
		"no rule is enforced":   {func(p *rules.Plan) { p.Rules[0].EnforcementMode = rules.ModeNotify }, refused},
		"it may be unsafe":      {func(p *rules.Plan) { p.Rollbacks[0].IsDeploymentReversible = nil }, refused},
		"a bot":                 {func(p *rules.Plan) { p.Bots = rules.BotNames{"zoe"} }, refused},
		"a policy forbids it":   {withPolicy(rules.PowerLimitPolicy{MaxPower: rules.PowerAsk}), refused},
		"a policy names people": {withPolicy(rules.PowerLimitPolicy{MaxPower: rules.PowerAuto, MinVotesPerQuestionByGroup: map[string]int{"sre": 1}}), asked},
	} {
		l := newLaneHarness(t, watchertest.NewPlan(c.change)).deployAndPass("1")
		l.submitDeploymentEvent("2", rules.DeploymentFinished)
		assertEntryLabelsOfSteps(t, name+", disarmed", l.setDisarmedReason("moving").orderRollback(), refused, name, l.setDisarmedReason("").orderRollback(), c.want)
		if findings := audit.CheckEntries(l.entries).Findings; len(findings) > 0 {
			t.Errorf("%s: %v", name, findings)
		}
	}
}

func TestOrderEndsAQuestionAboutWeakEvidenceButOverrulesNoVoters(t *testing.T) {
	weak := newLaneWithSecondVersion(t)
	weak.submitWeakBreach(time.Time{})
	kept := newLaneWithSecondVersion(t)
	kept.submitWeakBreach(time.Time{})
	kept.castVote("ben", authority.ChoiceKeepVersion)
	theirs := newLaneHarness(t, watchertest.NewPlan(withAutoRollbackElseVoting, watchertest.WithRules("errors", "sales")))
	slices.Reverse(theirs.plan.Authorities)
	theirs.plan.Authorities[0].RuleNames = []string{"sales"}
	theirs.deployAndPass("1").submitDeploymentEvent("2", rules.DeploymentFinished)
	theirs.submitVerdicts(rules.VerdictHealthy, rules.VerdictBreached)
	assertEntryLabelsOfSteps(t, "weak", weak.orderRollback(), "decided intended", "kept", kept.orderRollback(), "ruled", "theirs", theirs.orderRollback(), "")
	if findings := audit.CheckEntries(weak.entries).Findings; len(findings) > 0 {
		t.Error(findings)
	}
}

func TestAuditFindsAnOrderWithoutProofOrAuthority(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan()).deployAndPass("1")
	l.submitDeploymentEvent("2", rules.DeploymentFinished)
	l.requestRollback()
	l.entries[len(l.entries)-2].Ruling.AuthorityIndex = -1
	if findings := audit.CheckEntries(l.entries).Findings; len(findings) != 2 {
		t.Errorf("want two findings: %v", findings)
	}
}

func TestBreachWithoutVotersPagesWithACommandThatWorks(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan())
	l.submitDeploymentEvent("2", rules.DeploymentFinished, withPreviousVersion("1"))
	assertEntryLabelsOfSteps(t, "no one was told of the doubt", l.orderRollback(), "", "breached", l.submitWeakBreach(time.Time{}), "ruled")
	m, audiences := messages.BuildMessageAboutLastEntry(l.entries)
	page := strings.Join(messages.AdaptToAudience(m, actions.AudiencePage, l.entries[len(l.entries)-1]).Lines, "\n")
	if !slices.Contains(audiences, actions.AudiencePage) || !strings.Contains(page, "To roll back to 1: bakewatch rollback 1 ") || !strings.Contains(page, "never watched here") {
		t.Errorf("%v get:\n%s", audiences, page)
	}
	if text := strings.ToLower(m.Title + strings.Join(m.Lines, "\n")); strings.Contains(text, "ask") {
		t.Errorf("it speaks of asking:\n%s", text)
	}
	assertEntryLabelsOfSteps(t, "the command", l.orderRollback(), "decided intended")
}
