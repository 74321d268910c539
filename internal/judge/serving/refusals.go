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
	g := gauge{Focus: terms.Focus, healthy: findHealthy(past, Refusals, terms).Level}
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
	if slices.ContainsFunc(t.gauges, t.harmsUsers) {
		worst = t.weighAll()
	}
	if worst.gauge != nil && compareVerdicts(worst.verdict, e.Verdict) > 0 {
		e.Verdict, e.Sign, e.Reason = worst.verdict, "", worst.describe(worst.level)
	}
	if e.Verdict == rules.VerdictHealthy && slices.ContainsFunc(t.gauges, t.mayBeOfRoute) {
		e.Verdict, e.Reason = rules.VerdictInconclusive, "More requests than usual are refused or redirected."
	}
	if e.Verdict == rules.VerdictBreached || e.Sign == rules.SignDoubt {
		t.TroubleSeenAt = at
	}
	t.noteFinding(e, worst, false, at)
	return e
}

func (t *Trial) harmsUsers(refusals gauge) bool {
	steps := t.x.steps.last(t.x.Minute)
	last := steps.sum()
	share, usualGood := refusals.of(&last.whole).Mean(), t.usualGood*float64(len(steps))
	return share > refusals.most && ReplaceGoodAnswers(share-refusals.healthy.Mean(), countGood(&last.whole), usualGood)
}

// ReplaceGoodAnswers is false for a rise of refusals that comes on top of the users' requests, such as a scanner's.
func ReplaceGoodAnswers(rise, good, usualGood float64) bool {
	return good < (1-halfPart*rise)*usualGood
}

// mayBeOfRoute gives the rule the time to find a route that only refuses. It is too small a part of the sum.
func (t *Trial) mayBeOfRoute(refusals gauge) bool {
	const smallRoute = 0.02
	last := t.x.steps.last(t.x.Minute).sum()
	isEarly := t.x.latest.at.Sub(t.x.EndedAt) < nowMinutes*t.x.Minute
	return isEarly && refusals.isAbove(refusals.of(&last.whole), WorseningFactor*refusals.healthy.Mean()+smallRoute)
}
