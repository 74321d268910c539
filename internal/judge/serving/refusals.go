package serving

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// NewTrialOfRefusals is like NewTrial. It is for answers such as 429, which are no errors, and serve no user either.
func (x *Experiment) NewTrialOfRefusals(terms Terms, past *picture.Past) *Trial {
	terms.Focus = picture.Focus{Measure: picture.Rejections}
	t, steps := &Trial{Terms: terms, x: x}, past.HealthySteps()
	for _, step := range steps {
		t.usualGood += countGood(Known(&step.Whole)) / float64(len(steps))
	}
	g := gauge{Focus: terms.Focus, healthy: findHealthy(past, Refusals, 0).Level}
	g.before = g.of(&x.before)
	g.setMost(rules.Margin{})
	if g.healthy.Count >= enoughRequests {
		t.gauges = []gauge{g}
	}
	return t
}

func countGood(c *picture.Counts) float64 {
	refused := Refusals.Of(c)
	return refused.Count - refused.Sum
}

// judgeRefusals only adds to what the rule has found, which is about all kinds of lost work.
func (t *Trial) judgeRefusals(e rules.Evaluation, at time.Time) rules.Evaluation {
	var worst weighing
	if slices.ContainsFunc(t.gauges, t.replaceGoodAnswers) {
		worst = t.weighAll()
	}
	if worst.gauge != nil && compareVerdicts(worst.verdict, e.Verdict) > 0 {
		e.Verdict, e.Sign, e.Reason = worst.verdict, "", worst.describe(worst.level)
	}
	if e.Verdict == rules.VerdictBreached || e.Sign == rules.SignDoubt {
		t.TroubleSeenAt = at
	}
	t.noteFinding(e, worst, false, at)
	return e
}

// replaceGoodAnswers is false for refusals that come on top of the users' requests, such as a scanner's.
func (t *Trial) replaceGoodAnswers(refusals gauge) bool {
	steps := t.x.steps.last(t.x.Minute)
	last := steps.sum()
	share, usualGood := refusals.of(&last.whole).Mean(), t.usualGood*float64(len(steps))
	return share > refusals.most && countGood(&last.whole) < (1-halfPart*(share-refusals.healthy.Mean()))*usualGood
}
