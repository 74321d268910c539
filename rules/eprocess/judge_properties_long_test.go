//go:build long

package eprocess

import (
	"math"
	"math/rand/v2"
	"testing"
)

// These properties must hold for any counts.

// drawBaseline estimates a baseline from a day with this share of errors, and with random traffic and noise.
func drawBaseline(r *rand.Rand, share float64) Baseline {
	s := newSimulatedService(r.Uint64(), []float64{0.5, 5, 50}[r.IntN(3)], max(share, 1e-12), []float64{1, 4, 20}[r.IntN(3)], []float64{0, 0.4}[r.IntN(2)])
	minutes, _ := s.drawHistory(1)
	if share == 0 {
		for i := range minutes {
			minutes[i].Bad = 0
		}
	}
	baseline, _ := EstimateBaseline(minutes, errorOptions)
	return baseline
}

var usualSharesToTry = []float64{0, 1e-4, 1e-3, 1e-2, 5e-2}

// drawRandomSteps returns busy, idle and missing steps. With hasBadEvents, they include periods of trouble.
func drawRandomSteps(r *rand.Rand, hasBadEvents bool) []Counts {
	steps := make([]Counts, 120)
	n := math.Pow(10, 4*r.Float64())
	p := 0.0
	hasTraffic := true
	for i := range steps {
		if r.IntN(8) == 0 {
			p = math.Pow(10, -4*r.Float64())
			if r.IntN(2) == 0 {
				p = 0
			}
		}
		if r.IntN(10) == 0 {
			hasTraffic = !hasTraffic
		}
		switch {
		case r.IntN(30) == 0:
			steps[i] = MissingCounts
		case hasTraffic:
			total := math.Round(n * (0.2 + r.Float64()))
			steps[i] = Counts{Total: total}
			if hasBadEvents {
				steps[i].Bad = min(total, math.Round(total*p*(0.5+r.Float64())))
			}
		}
	}
	return steps
}

// actionsAfterEachStep returns 0 for no action, 1 for a question and 2 for a rollback.
func actionsAfterEachStep(j *Judge, steps []Counts, warmUpSteps int) (actions []int, maxEValue float64) {
	for i, c := range steps {
		if left := 1 - float64(i)/float64(max(1, warmUpSteps)); warmUpSteps > 0 {
			j.SetTolerance(Tolerance{Share: max(0, left) * max(0, left)})
		}
		j.AddStep(c, nil, 0)
		f := j.Finding()
		maxEValue = max(maxEValue, f.EValue)
		switch {
		case f.EValue < 700:
			actions = append(actions, 0)
		case f.BadStepsUntilRollback > 0:
			actions = append(actions, 1)
		default:
			actions = append(actions, 2)
		}
	}
	return actions, maxEValue
}

func newJudgeWithoutControl(baseline Baseline) *Judge {
	return NewJudge(JudgeConfig{TestSettings: TestSettings{RequiredEValue: 700, StepsPerBake: 120}, History: baseline, HasHistory: true, Baselines: []Baseline{baseline}, SmallestRegressionShare: 1.25 * baseline.UsualShare})
}

func TestNoBadEventsGiveNoEvidence(t *testing.T) {
	r, violations := rand.New(rand.NewPCG(1, 1)), 0
	for range 1500 {
		baseline := drawBaseline(r, usualSharesToTry[r.IntN(len(usualSharesToTry))])
		baseline.StepsPerCluster = 1 + 19*r.IntN(2) // 20 steps, as in a crash loop
		if _, maxEValue := actionsAfterEachStep(newJudgeWithoutControl(baseline), drawRandomSteps(r, false), 20*r.IntN(2)); maxEValue > 1+1e-9 {
			violations++
			if violations == 1 {
				t.Errorf("evidence %g of %+v", maxEValue, baseline)
			}
		}
	}
	t.Logf("violations: %d of 1500", violations)
}

func TestMoreBadEventsNeverDelayQuestionOrRollback(t *testing.T) {
	r, violations := rand.New(rand.NewPCG(2, 1)), 0
	for range 3000 {
		baseline := drawBaseline(r, usualSharesToTry[r.IntN(len(usualSharesToTry))])
		steps, warmUpSteps := drawRandomSteps(r, true), 20*r.IntN(2)
		worse := append([]Counts{}, steps...)
		i := r.IntN(len(steps))
		if !steps[i].IsKnown() || steps[i].Bad >= steps[i].Total {
			continue
		}
		worse[i].Bad = min(worse[i].Total, worse[i].Bad+float64(1+r.IntN(5)))
		a, _ := actionsAfterEachStep(newJudgeWithoutControl(baseline), steps, warmUpSteps)
		b, _ := actionsAfterEachStep(newJudgeWithoutControl(baseline), worse, warmUpSteps)
		firstStepWith := func(actions []int, minAction int) int {
			for i, d := range actions {
				if d >= minAction {
					return i
				}
			}
			return len(actions)
		}
		if firstStepWith(b, 1) > firstStepWith(a, 1) || firstStepWith(b, 2) > firstStepWith(a, 2) {
			violations++
			if violations == 1 {
				t.Errorf("asked after %d instead of %d, rolled back %d instead of %d: %+v", firstStepWith(b, 1), firstStepWith(a, 1), firstStepWith(b, 2), firstStepWith(a, 2), baseline)
			}
		}
	}
	t.Logf("violations: %d of 3000", violations)
}

func TestIdleStepsChangeNothing(t *testing.T) {
	r, violations := rand.New(rand.NewPCG(3, 1)), 0
	for range 1500 {
		baseline := drawBaseline(r, usualSharesToTry[r.IntN(len(usualSharesToTry))])
		var busySteps, withIdleSteps []Counts
		for _, c := range drawRandomSteps(r, true)[:60] {
			if c.Total == 0 || !c.IsKnown() {
				continue
			}
			busySteps, withIdleSteps = append(busySteps, c), append(withIdleSteps, c)
			for range r.IntN(3) {
				withIdleSteps = append(withIdleSteps, Counts{})
			}
		}
		a, b := newJudgeWithoutControl(baseline), newJudgeWithoutControl(baseline)
		actionsAfterEachStep(a, busySteps, 0)
		actionsAfterEachStep(b, withIdleSteps, 0)
		x, y := a.Finding().EValue, b.Finding().EValue
		if baseline.MaxBlipSteps == 0 && math.Abs(x-y) > 1e-9*max(x, y) {
			violations++
			if violations == 1 {
				t.Errorf("evidence %g, with idle steps %g", x, y)
			}
		}
	}
	t.Logf("violations: %d of 1500", violations)
}

func TestCleanerHistoryDoesNotDelayBreach(t *testing.T) {
	r, violations, maxDelay := rand.New(rand.NewPCG(4, 1)), 0, 0
	for range 1500 {
		seed := r.Uint64()
		i := r.IntN(len(usualSharesToTry) - 1)
		dirty, clean := drawBaseline(rand.New(rand.NewPCG(seed, 1)), usualSharesToTry[i+1]), drawBaseline(rand.New(rand.NewPCG(seed, 1)), usualSharesToTry[i])
		steps := make([]Counts, 120)
		p, n := math.Pow(10, -2*r.Float64()), math.Pow(10, 1+3*r.Float64())
		for k := range steps {
			total := drawPoisson(r, n)
			steps[k] = Counts{Total: total, Bad: drawBinomial(r, total, p)}
		}
		breachStepWith := func(baseline Baseline) int {
			baseline.maxBurstEvents = 0 // known bursts delay a breach on purpose
			actions, _ := actionsAfterEachStep(newJudgeWithoutControl(baseline), steps, 0)
			for k, d := range actions {
				if d > 0 {
					return k
				}
			}
			return len(actions)
		}
		if delay := breachStepWith(clean) - breachStepWith(dirty); delay > 1 && clean.MaxBlipSteps == 0 { // known blips delay a breach on purpose
			violations++
			maxDelay = max(maxDelay, delay)
			if violations == 1 {
				t.Errorf("%d steps later\nafter %+v\nthan after %+v", delay, clean, dirty)
			}
		}
	}
	t.Logf("violations: %d of 1500, at most %d steps later", violations, maxDelay)
}
