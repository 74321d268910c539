package watcher_test

import (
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

func (l *laneHarness) submitRound(evaluations ...rules.Evaluation) string {
	for i := range evaluations {
		evaluations[i].RuleName, evaluations[i].Reason = l.plan.Rules[i].Name, typicalReasonsByVerdict[evaluations[i].Verdict]
	}
	return strings.TrimSpace(strings.TrimSuffix(l.submitInput(watcher.LaneInput{EvaluationRound: &watcher.EvaluationRound{WatchSeq: l.OpenWatch.Seq, Evaluations: evaluations}}), "verdicts"))
}

// pagesSince returns the messages about the entries from that index on, as a pager shows them.
func (l *laneHarness) pagesSince(first int) (pages []string) {
	for i := first; i < len(l.entries); i++ {
		if m, audiences := messages.BuildMessageAboutLastEntry(entriesOfLastWatch(l.entries[:i+1])); len(audiences) > 0 {
			pages = append(pages, messages.AdaptToAudience(m, actions.AudiencePage, l.entries[i]).PlainText()+"\n"+m.Question.DescribeVoting())
		}
	}
	return pages
}

func TestSilenceIsJudgedByTheEvidenceAtTheDeadline(t *testing.T) {
	type round = []rules.Evaluation
	strong := rules.Evaluation{Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto}
	weak, onlyAsks, shared := strong, strong, strong
	weak.MaxPower, shared.Attribution = rules.PowerAsk, rules.BreachAttribution{Cause: rules.CauseUnknown, SharedOutage: &rules.SharedOutage{}}
	onlyAsks.LimitPower(rules.PowerAsk, "The plan doesn't list this rule.")
	const may, will, stays, rollsBack = "if the evidence is strong enough", "Bakewatch rolls back.", "2.4.0 stays live", "decided intended"
	for name, c := range map[string]struct {
		asked, atDeadline round
		change            func(*laneHarness)
		says, want        string
	}{
		"it grows":                 {round{weak}, round{strong}, nil, may, rollsBack},
		"it stays weak":            {round{weak}, round{weak}, nil, may, "silence"},
		"it weakens":               {round{strong}, round{weak}, nil, will, "silence"},
		"it is lost":               {round{weak}, round{{Verdict: rules.VerdictBlind}}, nil, may, ""},
		"the rule only asks":       {round{onlyAsks}, round{onlyAsks}, nil, stays, "silence"},
		"another rule has it":      {round{onlyAsks, weak}, round{onlyAsks, strong}, nil, may, rollsBack},
		"others fail too":          {round{strong}, round{shared}, nil, will, "ruled"},
		"others fail in countdown": {round{strong}, round{shared}, func(l *laneHarness) { l.plan.Authorities[0].Power = rules.PowerVeto }, "unless", "ruled"},
		"the budget was spent":     {round{weak}, round{strong}, func(l *laneHarness) { l.safetyGuards.BudgetSpentReason = "Spent." }, stays, "silence"},
		"the clocks were off":      {round{weak}, round{strong}, func(l *laneHarness) { l.safetyGuards.ClockSkewReason = "Off." }, stays, "silence"},
		"it may be irreversible":   {round{weak}, round{strong}, func(l *laneHarness) { l.plan.Rollbacks[0].IsDeploymentReversible = nil }, stays, "silence"},
		"no one could object":      {round{weak}, round{strong}, func(l *laneHarness) { l.plan.PeopleByGroup["oncall"] = []string{"ana"} }, stays, "silence"},
	} {
		l := newLaneHarness(t, watchertest.NewPlan(watchertest.WithRules("errors", "latency"), watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout))).deployAndPass("2.3.9")
		if c.change != nil {
			c.change(l)
		}
		l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
		l.submitRound(c.asked...)
		page := l.pagesSince(len(l.entries) - 1)[0]
		l.confirmQuestionDelivery()
		l.safetyGuards = watcher.ActiveSafetyGuards{}
		got := l.advanceClock(10 * time.Minute).submitRound(c.atDeadline...)
		if findings := audit.CheckEntries(l.entries).Findings; got != c.want || !strings.Contains(page, c.says) || len(findings) > 0 {
			t.Errorf("%s: %q, want %q. %v\n%s", name, got, c.want, findings, page)
		}
	}
}

func TestPeopleAreAskedAgainBeforeSilenceMeansMoreThanTheyWereTold(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout))).deployAndPass("2.3.9")
	l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
	l.submitRound(rules.Evaluation{Verdict: rules.VerdictBreached, MaxPower: rules.PowerAsk, MaxPowerReason: "Hosts may be lost."})
	l.confirmQuestionDelivery()
	assertEntryLabelsOfSteps(t, "the doubt ends", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached), "ruled",
		"delivered", l.confirmQuestionDelivery(), "told",
		"the first deadline", l.advanceClock(9*time.Minute).submitVerdicts(rules.VerdictBreached), "reminded",
		"the second", l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBreached), "decided intended")
}

func TestNoPagePromisesAnythingWhileTheRuleIsBlind(t *testing.T) {
	for _, power := range []rules.Power{rules.PowerAsk, rules.PowerVeto, rules.PowerAuto} {
		l := newLaneHarness(t, watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.RollBackOnVoteTimeout)))
		if l.plan.Authorities[0].Power = power; power == rules.PowerAuto {
			l.deployAndBreachWeakly()
		} else {
			l.deployBreachAndOpenQuestion()
		}
		l.confirmQuestionDelivery()
		first := len(l.entries)
		for range 40 {
			l.advanceClock(time.Minute).submitVerdicts(rules.VerdictBlind)
		}
		pages := l.pagesSince(first)
		if len(pages) != 4 {
			t.Errorf("%s: want two reminders, the question's end and the watch's: %q", power, pages)
		}
		for _, page := range pages {
			for _, untrue := range []string{"Rolling back", "rolls back.", "is rolled back.", "rolls back by itself", "No rule is breached", "wasn't running"} {
				if strings.Contains(page, untrue) || !strings.Contains(page, "Prometheus") {
					t.Fatalf("%s: %s", power, page)
				}
			}
		}
	}
}

func TestFailedFallbackIsCalledByItsName(t *testing.T) {
	for _, result := range []actions.RollbackResultStatus{actions.ResultFailed, actions.ResultUnknown} {
		l := newLaneHarness(t, watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout), withImpossibleRollbackAndFallback))
		l.deployBreachAndOpenQuestion().castVote("ben", authority.ChoiceRollBack)
		first, name := len(l.entries), l.OpenWatch.RollbackIntent.ExecutorName
		l.endRollback(result)
		ending, next := messages.WatchStatus{WatchView: l.Ledger.PastWatches[1].ToView(l.ID)}.DescribeOutcome()
		for _, text := range append(l.pagesSince(first), ending+next, messages.DescribeEntry(l.entries[first]), messages.DescribeEntry(l.entries[first+1])) {
			if !strings.Contains(text, name) || strings.Contains(text, "roll") {
				t.Errorf("%s: %s", result, text)
			}
		}
	}
}

func TestPageNamesTheCauseThatAGuardSuspects(t *testing.T) {
	l := newLaneHarness(t, watchertest.NewPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout))).deployAndPass("2.3.9")
	l.submitDeploymentEvent("2.4.0", rules.DeploymentFinished)
	l.submitRound(rules.Evaluation{
		Verdict: rules.VerdictBreached, MaxPower: rules.PowerAsk, Reasoning: &rules.Reasoning{Guards: []string{"dependency"}},
		Attribution: rules.BreachAttribution{Cause: rules.CauseDependency, SuspectName: "payments"},
	})
	if page := l.pagesSince(len(l.entries) - 1)[0]; strings.Count(page, "The likely cause is payments.") != 1 {
		t.Error(page)
	}
}
