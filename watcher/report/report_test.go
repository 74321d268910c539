package report

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

func onlyNotify(p *rules.Plan) { p.Authorities[0].Power = rules.PowerNotify }

func withStep(step rules.DeploymentStep) func(*rules.Deployment) {
	return func(d *rules.Deployment) { d.Step = step }
}

func TestFiguresSayWhatHappened(t *testing.T) {
	ask := watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)
	rolledBack := func() *story { return newStory().deploy("2").breach(5).recoverByRollback() }
	notifying := func() *story { return newStory().withPlan(onlyNotify) }
	for name, c := range map[string]struct {
		story *story
		want  string // parts of the Markdown
	}{
		"what is not known names its source":               {newStory(), "frequency: Not known|--committed-at|--planned-at|Add objective|Adoption: Not known|history begins on 1 May"},
		"frequency is of the time that the history covers": {newStory().after(2*24*60-30, watcher.LaneInput{}), "3.5 a week"},
		"a rollback is one failure":                        {rolledBack(), "2 deployments, 1 failed|rate: 50%|restore: 8 min|detect: 5 min|decide: 0 s|confirm: 3 min|degraded: 1 min.|disruption: 50%"},
		"votes take time":                                  {newStory().withPlan(ask).deploy("2").breach(5).vote(authority.ChoiceRollBack).recoverByRollback(), "decide: 4 min|restore: 12 min"},
		"a kept version has not failed":                    {newStory().withPlan(ask).deploy("2").breach(5).vote(authority.ChoiceKeepVersion).breach(21).deploy("3"), "none failed|degraded: 25 min or more"},
		"a false alarm costs nothing":                      {rolledBack().reportFalseAlarm(), "none failed|restore: Not known|detect: Not known|degraded: 0 s|fixes: 100%"},
		"an undone rollback has restored nothing": {
			rolledBack().appendEntry(watcher.Entry{Kind: watcher.EntryNoted, NoteTopic: watcher.NoteTopicRollbackUndone}), "1 failed|restore: Not known|1 min or more",
		},
		"people finish a failed rollback":            {newStory().deploy("2").breach(5).endRollback(actions.ResultFailed).deploy("1").pass(), "2 deployments, 1 failed|restore: 16 min"},
		"going back is a failure and no deployment":  {newStory().deploy("2").pass().deploy("1").pass(), "2 deployments, 1 failed|restore: 40 min|confirm: Not known|detect: Not known"},
		"going back over two versions fails both":    {newStory().deploy("2").pass().deploy("3").deploy("1"), "3 deployments, 2 failed"},
		"a second try is a deployment":               {newStory().deploy("2").pass().deploy("1").deploy("2"), "3 deployments, 1 failed"},
		"a version that is watched twice fails once": {newStory().deploy("2").pass().deploy("2", func(d *rules.Deployment) { d.ShouldWatchAgain = true }).deploy("1"), "2 deployments, 1 failed"},
		"going back weeks later is no failure":       {newStory().deploy("2").pass().after(14*24*60, watcher.LaneInput{}).deploy("1"), "2 deployments, none failed"},
		"a fix restores only if it is healthy":       {notifying().deploy("2").breach(5).deploy("3").breach(5).deploy("4").pass(), "2 failed|restore: 23 min"},
		"a label marks a later fix":                  {newStory().deploy("2", func(d *rules.Deployment) { d.Labels = map[string]string{"fixes": "1"} }).pass(), "fixes: 50%"},
		"a breach that is left live is a failure":    {notifying().deploy("2").breach(5).breach(25), "1 failed|25 min or more"},
		"missing data is no recovery":                {notifying().deploy("2").breach(5).evaluate(5, rules.VerdictBlind, ""), "5 min or more"},
		"too little traffic is no recovery":          {notifying().deploy("2").breach(5).evaluate(5, rules.VerdictLowTraffic, ""), "5 min or more"},
		"a vote doesn't bring back a breach that is over": {
			newStory().withPlan(func(p *rules.Plan) { ask(p); p.Authorities[0].WithdrawQuestionOnRecovery = false }).
				deploy("2").breach(5).evaluate(2, rules.VerdictHealthy, "").vote(authority.ChoiceRollBack).recoverByRollback(), "degraded: 2 min.",
		},
		"an outage is not blamed on the release": {
			notifying().deploy("2").evaluate(5, rules.VerdictBreached, rules.CauseUnknown).evaluate(25, rules.VerdictBreached, rules.CauseDependency), "none failed|degraded: 0 s",
		},
		"a rule on trial doesn't count": {newStory().withPlan(putErrorsOnTrial).deploy("2").breach(5).deploy("1"), "was in shadow mode|degraded: 0 s"},
		"a plan in shadow mode knows what failed": {
			newStory().withPlan(putErrorsInShadow).deploy("2").breach(5).breach(30), "1 failed|checkout 2 failed in shadow mode|would have rolled it back to 1",
		},
		"an open watch is no success yet":      {rolledBack().deploy("3"), "3 deployments|rate: 50%"},
		"a repeated watch is no deployment":    {newStory().deploy("1", func(d *rules.Deployment) { d.ShouldWatchAgain = true }), "1 deployment,"},
		"a cancelled rollout is no deployment": {newStory().deploy("2", withStep(rules.DeploymentStarted)).deploy("2", withStep(rules.DeploymentCancelled)), "1 deployment, none"},
		"an aborted bad canary is a failure":   {notifying().deploy("2", withStep(rules.DeploymentStarted)).breach(5).deploy("2", withStep(rules.DeploymentCancelled)), "1 failed"},
		"other environments are left out":      {newStory().deploy("2", func(d *rules.Deployment) { d.Environment = "dev" }), "1 deployment,|in production|reports: dev"},
		"a flag is no deployment": {
			newStory().deploy("on", func(d *rules.Deployment) { d.Strategy, d.FeatureFlag = rules.StrategyFeatureToggle, "new" }), "1 deployment,|Switched feature flags",
		},
		"the objective gives the budget": {newStory().withPlan(func(p *rules.Plan) { p.Objective = .999 }).deploy("2").breach(5).recoverByRollback(), "used: 2.3%|43 min in 30 days"},
		"low adoption degrades nothing": {
			newStory().withPlan(func(p *rules.Plan) { p.Rules[0].Kind = kindAdoption }).deploy("2").breach(5).recoverByRollback(), "Adoption: 0%|degraded: 0 s",
		},
		"any step may carry the times": {newStory().deploy("2", withStep(rules.DeploymentStarted)).deploy("2", func(d *rules.Deployment) {
			d.CommittedAt, d.PlannedAt = time.Date(2026, 5, 1, 7, 0, 0, 0, time.UTC), time.Date(2026, 5, 1, 9, 44, 0, 0, time.UTC)
		}), "changes: 3 h|Not known for 1 more|schedule: 0%"},
	} {
		got := c.story.report().Markdown()
		for want := range strings.SplitSeq(c.want, "|") {
			if !strings.Contains(got, want) {
				t.Errorf("%s: %q is missing from\n%s", name, want, got)
			}
		}
	}
}

func newRandomStory(random *rand.Rand) *story {
	s := newStory()
	steps := []func() *story{
		s.pass, s.recoverByRollback, s.reportFalseAlarm, func() *story { return s.breach(random.IntN(20) - 2) },
		func() *story { return s.endRollback(actions.ResultUnknown) },
		func() *story {
			return s.deploy(fmt.Sprint(random.IntN(5)), withStep(rules.AllDeploymentSteps()[random.IntN(5)]))
		},
	}
	for range 60 {
		steps[random.IntN(len(steps))]()
	}
	return s
}

func TestFiguresStayPossibleWhateverHappensAndWhicheverEntriesAreLost(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		s := newRandomStory(random)
		s.History = History{}
		for _, e := range s.entries {
			for range (random.IntN(10) + 7) / 8 { // never, once or twice
				s.AddEntry(e)
			}
			if random.IntN(20) == 0 {
				s.ForgetBefore(e.At.Add(time.Duration(random.IntN(3)-1) * time.Hour))
			}
		}
		r := s.report()
		for _, f := range slices.Concat(r.DORA, r.Success, r.Response) {
			if v := f.Value; f.Basis == "" || v != nil && (*v < 0 || f.Unit == "ratio" && *v > 1 || *v > day.Seconds()) {
				t.Fatalf("seed %d: %+v", seed, f)
			}
		}
		if _, err := json.Marshal(r); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func TestHistoryForgetsTheOldestReleasesWhenItIsFull(t *testing.T) {
	s, notes := newStory(), strings.Repeat("x", maxHistoryBytes/10)
	for i := range 30 {
		s.deploy(fmt.Sprint("2.", i), func(d *rules.Deployment) { d.Notes = notes }).pass()
	}
	if r := s.report(); len(r.Releases) != 9 || r.Releases[0].Version != "2.29" || s.FindRelease("1") != nil {
		t.Errorf("kept %d releases", len(r.Releases))
	}
	if s.ForgetBefore(s.now.Add(day)); s.bytes != 0 || len(s.lanes) != 0 {
		t.Errorf("%d bytes and %d lanes are left", s.bytes, len(s.lanes))
	}
}

func TestValuesFromEventsNeverBecomeMarkdown(t *testing.T) {
	for text, want := range map[string]string{
		"<img src=x> ![a](b)":  `\<img src=x\> !\[a\](b)`,
		"a\n\n# b\x1b":         `a \# b`,
		"@all `https://evil`*": "`@all` `'https://evil'*`",
		"1. a":                 `1\. a`,
		"--- &lt;":             `\--- \&lt;`,
	} {
		s := newStory().deploy("2", func(d *rules.Deployment) { d.EventID, d.KnownIssues = "it", []string{text} })
		if got := s.FindRelease("it").Markdown(time.UTC); !strings.Contains(got, "\n- "+want+"\n") {
			t.Errorf("%q is missing from\n%s", want, got)
		}
	}
}

func TestBlameIsInDoubtUntilPeopleClearTheVersion(t *testing.T) {
	s := newStory().deploy("1").pass().deploy("2").breach(2).endRollback(actions.ResultDone).breach(11)
	hasNote := func() bool { return strings.Contains(strings.Join(s.report().Notes, " "), "may not be the cause") }
	if !hasNote() {
		t.Errorf("no doubt in %q", s.report().Notes)
	}
	s.reportFalseAlarm()
	if hasNote() {
		t.Errorf("a false alarm is still in doubt: %q", s.report().Notes)
	}
}
