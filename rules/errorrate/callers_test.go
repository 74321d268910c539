package errorrate_test

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/errorrate"
	"github.com/bakewatch/bakewatch/rules/internal/picturetest"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
)

// atCallers has two good versions with so many requests a second each. Those of lost fail without a version.
func atCallers(rate float64, lost picturetest.Traffic) picturetest.Scene {
	good := picturetest.Failing(rate, 0)
	return picturetest.Scene{Before: picturetest.Failing(2*rate, 0), Version: good, Control: good, Amend: func(step *picture.Step, age time.Duration) {
		step.Unattributed = lost(age, picturetest.Interval).Answers.All
	}}
}

func TestCallersErrorsWithoutAVersionAreNeitherSharedOutNorDropped(t *testing.T) {
	t.Parallel()
	none, few, many := picturetest.Failing(0, 1), picturetest.Failing(0.02, 1), picturetest.Failing(4, 1)
	failing, again, unscraped := atCallers(20, none.Then(0, many)), atCallers(20, none.Then(-2*time.Hour, many)), atCallers(20, many)
	failing.Version = picturetest.Failing(20, 0.6)
	again.Periods.Bad = picturetest.Between(-2*time.Hour, 0)
	unscraped.Version, unscraped.Control = nil, nil
	usual := atCallers(20, many)
	usual.Periods = again.Periods
	picturetest.Run(t, comparison, map[string]picturetest.Case{
		"they begin with it":          {Scene: atCallers(20, none.Then(0, many)), Want: picturetest.Asks, Says: "name no version"},
		"it fails too":                {Scene: failing, Want: picturetest.RollsBack, Says: "1, same minutes: 0%"},
		"they are usual":              {Scene: atCallers(20, many), Want: picturetest.Passes},
		"usual before a bad version":  {Scene: usual, Want: picturetest.Passes},
		"only a bad version had them": {Scene: again, Want: picturetest.Asks},
		"a blip in the rollout":       {Scene: atCallers(20, few.Then(time.Minute, many).Then(3*time.Minute, few)), Want: picturetest.Passes},
		"a blip at low traffic":       {Scene: atCallers(0.2, none.Then(8*time.Minute, many).Then(10*time.Minute, none)), Want: picturetest.Passes},
		"a stray one now and then":    {Scene: atCallers(20, none.Then(0, few)), Want: picturetest.Passes},
		"as many at low traffic":      {Scene: atCallers(0.1, none.Then(0, few)), Want: picturetest.Asks},
		"the service isn't scraped":   {Scene: unscraped, Want: picturetest.Waits},
	})
}

func TestCallersErrorsCountIfAJoinTellsVersions(t *testing.T) {
	t.Parallel()
	server, settings := promtest.NewInProcessServer(t), promtest.NewRuleSettings("errors")
	settings.SeriesSelection.VersionJoin = &rules.VersionJoin{MetricName: "info", SharedLabels: []string{"instance"}, VersionLabel: "v"}
	server.AddGauge(t, `info{instance="a",v="2"}`, 2, 1)
	for _, series := range []string{`all{instance="a"}`, `lost{instance="caller"}`} {
		server.AddSamples(t, series, promtest.Sample{}, promtest.Sample{SecondsAfterDeployment: 20, Value: 100})
	}
	rule := promtest.BuildRule(t, &errorrate.Options{ErrorsSelector: "failed", RequestsSelector: "all", CallerErrors: "lost"}, settings)
	if got := server.EvaluateRuleRepeatedly(t, rule, 2)[1]; !strings.Contains(got.Reason, "(100 of 200), which name no version") {
		t.Error(got.Reason)
	}
}
