package picturetest

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/adapter"
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
)

// Outcome is the most that a rule justified during a bake or, without a breach, what it says at the end.
type Outcome string

// The outcomes.
const (
	Passes    Outcome = "passes"
	Waits     Outcome = "waits"
	Tells     Outcome = "tells"
	Asks      Outcome = "asks"
	RollsBack Outcome = "rolls back"
)

const bake = 30 * time.Minute

// Settings returns those of a default plan.
func Settings() rules.RuleSettings {
	s := rules.RuleSettings{EvaluationInterval: rules.Duration(Interval), BakeDuration: rules.Duration(bake)}
	s.SeriesSelection = rules.SeriesSelection{VersionLabel: "version", RouteLabels: []string{"path"}}
	s.Window, s.WarmUpDuration, s.WarmUpSource = rules.Duration(5*time.Minute), rules.Duration(5*time.Minute), rules.WarmUpFromStarts
	s.JudgesRoutes = true
	return s
}

// Case is a scene, and what must follow from it. The last reason must contain Says.
type Case struct {
	Scene Scene
	Want  Outcome
	Says  string
	// Plots is the title of the figure that the last reason begins with; empty: it isn't checked.
	Plots string
}

// Run bakes each case with the default settings.
func Run(t *testing.T, options rules.RuleOptions, cases map[string]Case) {
	t.Helper()
	rule, err := options.BuildRule(Settings())
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range cases {
		got, last := c.Scene.Bake(rule)
		if plotted := Plotted(last); c.Plots != "" && plotted != c.Plots {
			t.Errorf("%s: it plots %q, want %q", name, plotted, c.Plots)
		}
		if got != c.Want || !strings.Contains(last.Reason+" "+last.MaxPowerReason+" "+last.Attribution.String(), c.Says) {
			t.Errorf("%s: it %s, want: it %s and says %q\n%s %s", name, got, c.Want, c.Says, last.Reason, last.MaxPowerReason)
		}
	}
}

// Plotted returns the title of the figure that a plot would show, or "".
func Plotted(e rules.Evaluation) string {
	var recorder rules.CurveRecorder
	recorder.Record(e)
	if recorder.Curve() == nil {
		return ""
	}
	return recorder.Curve().Title
}

// Bake ends after half an hour, or at a rollback.
func (s Scene) Bake(rule rules.Rule) (_ Outcome, last rules.Evaluation) {
	d := rules.Deployment{Service: "shop", Version: "2", PreviousVersion: "1", Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: DeployedAt}
	e, _ := rule.NewEvidence(d).(*adapter.Evidence)
	past, release := s.Past(), course.ReleaseOf(&rules.Plan{}, d)
	release.FollowsBadVersion = past.WasBadVersionLive
	e.Judge.Learn(past)
	power := rules.PowerNone
	for age := Interval; age <= bake && power < rules.PowerAuto; age += Interval {
		all := []rules.Evaluation{e.Judge.Judge(s.Step(age, Interval)).Limited()}
		rules.CombineTestsAndMarkBreaches(all, 0)
		last = all[0]
		if witness, is := e.Judge.(guard.Witness); is && last.Verdict == rules.VerdictBreached {
			c := &guard.Case{Account: course.Account{Claim: course.Claim{At: DeployedAt.Add(age)}, Release: release}}
			c.Before.IsBadByRule = last.Attribution.Cause == rules.CauseAffectsAllVersions
			witness.Testify(c)
			guard.Weigh(c).ApplyTo(&last)
		}
		power = max(power, powerOf(last))
	}
	return outcomeOf(power, last), last
}

func powerOf(e rules.Evaluation) rules.Power {
	switch {
	case e.Verdict != rules.VerdictBreached:
		return rules.PowerNone
	case e.Attribution.Cause == rules.CauseAffectsAllVersions:
		return rules.PowerNotify
	}
	return e.MaxPower
}

func outcomeOf(power rules.Power, last rules.Evaluation) Outcome {
	switch {
	case power == rules.PowerAuto:
		return RollsBack
	case power == rules.PowerAsk:
		return Asks
	case power == rules.PowerNotify:
		return Tells
	case last.Verdict == rules.VerdictHealthy, last.BakeEndVerdictIfInconclusive == rules.VerdictHealthy:
		return Passes
	}
	return Waits
}
