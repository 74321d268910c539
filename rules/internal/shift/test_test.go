package shift_test

import (
	"math"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules/internal/picturetest"
	"github.com/bakewatch/bakewatch/rules/internal/shift"
)

func TestSlowBlocksCountUnlessSomethingExplainsThem(t *testing.T) {
	t.Parallel()
	fast, slow := picturetest.Taking(0.03, 0.05, 0.1, 1), picturetest.Taking(0.3, 0.05, 0.1, 1)
	bad := picture.Periods{Bad: picturetest.Between(-2*time.Hour, 0)}
	for name, c := range map[string]struct {
		scene picturetest.Scene
		step  shift.Step
		want  int
	}{
		"as before":             {scene: picturetest.Scene{Before: fast, Version: fast}},
		"slower":                {scene: picturetest.Scene{Before: fast, Version: slow}, want: 3},
		"like a bad version":    {scene: picturetest.Scene{Before: fast.Then(-2*time.Hour, slow), Version: slow, Periods: bad}, want: 3},
		"like the control":      {scene: picturetest.Scene{Before: fast, Version: slow, Control: slow}},
		"like a coarse control": {scene: picturetest.Scene{Before: fast, Version: slow, Control: picturetest.Taking(0.3, 1)}},
		"cold":                  {scene: picturetest.Scene{Before: fast, Version: slow}, step: shift.Step{IsCold: true}},
		"like other services":   {scene: picturetest.Scene{Before: fast, Version: slow}, step: shift.Step{IsShared: true}},
	} {
		test := shift.Test{Survey: shift.SurveyOf(&shift.Source{Quantile: 0.99, Factor: 1.25}, c.scene.Past()), BlockDuration: time.Minute}
		test.LearnPast(c.scene.Past(), c.scene.Step(0, time.Minute).At, time.Hour)
		for age := time.Minute; age <= 3*time.Minute; age += time.Minute {
			now := c.scene.Step(age, time.Minute)
			c.step.From, c.step.To = now.At.Add(-time.Minute), now.At
			c.step.Version, c.step.Control = &now.Version, &now.Previous
			test.Add(c.step)
		}
		if test.Mean.WarmBlocks != c.want || test.Middle.WarmBlocks != c.want {
			t.Errorf("%s: mean %+v, middle %+v", name, test.Mean, test.Middle)
		}
	}
}

func TestTheUsualMeanIsThatAtTheDeployment(t *testing.T) {
	t.Parallel()
	fast, slow := picturetest.Taking(0.03, 0.05, 0.1, 1), picturetest.Taking(0.3, 0.05, 0.1, 1)
	for name, c := range map[string]struct {
		scene picturetest.Scene
		want  float64
	}{
		"a level that has just changed":     {picturetest.Scene{Before: fast.Then(-12*time.Minute, slow)}, 0.3},
		"an outage that has just ended":     {picturetest.Scene{Before: fast.Then(-15*time.Minute, slow).Then(-4*time.Minute, fast)}, 0.03},
		"a version that was announced late": {picturetest.Scene{Before: fast.Then(-4*time.Minute, slow)}, 0.03},
		"a night after a slow day":          {picturetest.Scene{Before: slow.Then(-2*time.Hour, fast)}, 0.03},
	} {
		past := c.scene.Past()
		test := shift.Test{Survey: shift.SurveyOf(&shift.Source{Quantile: 0.99, Factor: 1.25}, past)}
		test.LearnPast(past, past.Before.At, time.Hour)
		if got := test.UsualMean(); math.Abs(got/c.want-1) > 0.01 {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
