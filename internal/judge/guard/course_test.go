package guard_test

import (
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
)

const minute, seeds = time.Minute, 40

// One evaluation without a limit is enough for a rollback, so chance must never take it away.
func TestAnExcuseHoldsAtEveryEvaluation(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		story
		pace, from, to time.Duration
	}{
		"before":        {story{failing: during(-2*minute, forever, 0.2)}, 0, 2 * minute, 25 * minute},
		"old instances": {story{failing: when(0.4, func(m moment) bool { return m.age > 0 && !m.isNew })}, 3 * minute, 2 * minute, 6 * minute},
		"few instances": {story{failing: when(0.5, func(m moment) bool { return m.isNew && m.number == 1 })}, 0, 3 * minute, 25 * minute},
		"late":          {story{failing: during(7*minute, forever, 0.1)}, 0, 9 * minute, 15 * minute},
		"ended":         {story{failing: during(2*minute, 3*minute, 0.3)}, 0, 5 * minute, 30 * minute},
		"load":          {story{failing: during(3*minute, forever, 0.1), load: during(3*minute, forever, 2.5)}, 0, 5 * minute, 25 * minute},
		"odd requests":  {story{failing: during(0, 0, 0), extra: during(4*minute, forever, 0.4)}, 0, 7 * minute, 25 * minute},
		"fading": {story{failing: func(m moment) float64 {
			return during(0, forever, 0.3*(1-m.age.Minutes()/6))(m)
		}}, 0, 4 * minute, 5 * minute},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range testsize.Seeds(uint64(seeds)) {
				w := drawWorld(seed, c.story)
				w.pace = c.pace
				w.hasLabel = w.hasLabel && name != "old instances" // or no rule would make the claim
				for age, claim := range w.claims(c.from, c.to) {
					if got := guardsOf(claim); !slices.Contains(got, name) && !slices.Contains(got, "ended") {
						t.Errorf("seed %d (%s): after %s, the guards are %q", seed, w, age, got)
						break
					}
				}
			}
		})
	}
}

func TestAFaultOfTheVersionIsSoonWithoutExcuse(t *testing.T) {
	t.Parallel()
	isNew := func(m moment) bool { return m.isNew }
	for name, c := range map[string]struct {
		story
		pace, from time.Duration
	}{
		"from the start":     {story{failing: when(0.1, isNew)}, 0, 2 * minute},
		"in a slow rollout":  {story{failing: when(0.3, isNew)}, 2 * minute, 2 * minute},
		"with retries":       {story{failing: when(0.7, isNew), load: when(3, isNew)}, 0, 2 * minute},
		"under an old surge": {story{failing: when(0.2, isNew), load: during(-4*minute, forever, 3)}, 0, 2 * minute},
		"at the same age":    {story{failing: when(0.8, func(m moment) bool { return m.ownAge > 25*minute })}, 2 * minute, 29 * minute},
		"late, and lasting":  {story{failing: during(7*minute, forever, 0.1)}, 0, 18 * minute},
		"again and again":    {story{failing: when(0.5, func(m moment) bool { return m.isNew && m.age%(4*minute) < minute })}, 0, 8 * minute},
		"after a lesser one": {story{failing: func(m moment) float64 { return during(-4*minute, forever, 0.03)(m) + when(0.5, isNew)(m) }}, 0, 2 * minute},
		"beside a scanner":   {story{failing: during(9*minute, forever, 0.4), extra: during(3*minute, forever, 0.2)}, 0, 19 * minute},
		"after a cold start": {story{failing: func(m moment) float64 { return during(0, minute, 0.5)(m) + when(0.06, isNew)(m) }}, 0, 6 * minute},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			mostByChance := seeds / 20 // a line through few requests may seem to fall for some minutes more
			for seed := range testsize.Seeds(uint64(seeds)) {
				w := drawWorld(seed, c.story)
				w.pace = c.pace
				got := findLastingExcuses(w, c.from, c.from+2*minute)
				if slices.Equal(got, []string{"fading"}) && mostByChance > 0 {
					mostByChance--
					got = findLastingExcuses(w, c.from, c.from+6*minute)
				}
				if got != nil {
					t.Errorf("seed %d (%s): still excused by %q", seed, w, got)
				}
			}
		})
	}
}

// findLastingExcuses returns nil if there is a moment without any.
func findLastingExcuses(w *world, from, to time.Duration) (last []string) {
	for _, claim := range w.claims(from, to) {
		if last = guardsOf(claim); last == nil {
			break
		}
	}
	return last
}

func TestNoUsualShareIsNamedWithoutAPast(t *testing.T) {
	t.Parallel()
	b := course.NewBook(course.Config{Deployment: deployment, Interval: minute, Minute: minute})
	b.Learn(&picture.Past{})
	for i, failed := range []float64{2, 2, 200, 200} {
		now := picture.Traffic{Counts: picture.Counts{Answers: picture.Answers{All: 1000, Failed: failed, HasSeries: true}}}
		b.Add(&picture.Step{At: deployedAt.Add(time.Duration(i+1) * minute), Whole: now, Version: now}, true)
	}
	claim := newCase(4*minute, picture.Errors, 0)
	b.Testify(&claim.Account, "")
	claim.Course.Clean = 2 * minute
	e := rules.Evaluation{Verdict: rules.VerdictBreached}
	guard.Weigh(claim).ApplyTo(&e)
	if got, want := e.Reasoning.Worse, "20% of requests fail (400 of 2,000)."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
