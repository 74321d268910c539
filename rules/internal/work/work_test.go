package work_test

import (
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/adapter"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/picturetest"
	"github.com/bakewatch/bakewatch/rules/internal/work"
)

func TestVersionMustDoTheUsualWork(t *testing.T) {
	t.Parallel()
	busy, idle := picturetest.Failing(20, 0), picturetest.Failing(0, 0)
	rejecting := busy.With(func(c *picture.Counts) { c.Answers.Rejected = 0.8 * c.Answers.All })
	left := picture.Periods{Bad: picturetest.Between(-2*time.Hour, -100*time.Minute), Lingering: picturetest.Between(-100*time.Minute, 0)}
	sinceNoon := picture.Periods{Bad: picturetest.Between(-10*time.Hour, 0)}
	night := picturetest.Failing(1, 0)
	unread := func(step *picture.Step, _ time.Duration) {
		step.Version.AnswersErr = rules.NewQueryError(rules.QueryTimedOut, "slow")
	}
	picturetest.Run(t, &work.Options{Requests: "r"}, map[string]picturetest.Case{
		"as before":               {Scene: picturetest.Scene{Before: busy, Version: busy}, Want: picturetest.Passes},
		"it hangs":                {Scene: picturetest.Scene{Before: busy, Version: busy.Then(10*time.Minute, idle)}, Want: picturetest.Asks, Says: "have stopped"},
		"it gets no users":        {Scene: picturetest.Scene{Before: busy, Version: idle, Control: busy}, Want: picturetest.Asks, Says: "gets no requests"},
		"it can't be read":        {Scene: picturetest.Scene{Before: busy, Amend: unread}, Want: picturetest.Waits},
		"4xx replace answers":     {Scene: picturetest.Scene{Before: busy, Version: rejecting}, Want: picturetest.Asks, Says: "refused", Plots: "Lost successful responses"},
		"4xx are usual":           {Scene: picturetest.Scene{Before: rejecting, Version: rejecting}, Want: picturetest.Passes},
		"4xx like a bad version":  {Scene: picturetest.Scene{Before: busy.Then(-2*time.Hour, rejecting), Version: rejecting, Periods: left}, Want: picturetest.Asks, Says: "refused"},
		"idle like a bad version": {Scene: picturetest.Scene{Before: busy.Then(-2*time.Hour, idle), Version: idle, Periods: left}, Want: picturetest.Asks},
		"night fell on a bad one": {Scene: picturetest.Scene{Before: night.Then(-16*time.Hour, busy), Version: night, Periods: sinceNoon, History: 25 * time.Hour}, Want: picturetest.Passes},
	})
}

func TestPlotHasTheRealRateFromTheStart(t *testing.T) {
	t.Parallel()
	const rate, step = 20, picturetest.Interval
	busy := picturetest.Failing(rate, 0)
	scene := picturetest.Scene{Before: busy, Version: picturetest.Failing(0, 0).Then(2*step, picturetest.Failing(rate/4, 0)).Then(3*step, busy)}
	rule, err := (&work.Options{Requests: "r"}).BuildRule(picturetest.Settings())
	if err != nil {
		t.Fatal(err)
	}
	e, _ := rule.NewEvidence(rules.Deployment{Version: "2", OccurredAt: picturetest.DeployedAt}).(*adapter.Evidence)
	e.Judge.Learn(scene.Past())
	var plotted []float64
	for age := step; age <= 20*step; age += step {
		for _, f := range e.Judge.Judge(scene.Step(age, step)).Figures {
			plotted = append(plotted, f.Value)
		}
	}
	if len(plotted) != 17 || slices.Min(plotted) != rate || slices.Max(plotted) != rate {
		t.Errorf("it plots %v", plotted)
	}
}
