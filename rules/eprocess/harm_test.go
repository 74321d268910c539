package eprocess

import (
	"testing"
	"time"
)

// baselineOf learns from days of minutes, which are counted from the deployment and so are negative.
func baselineOf(days int, at func(minute int) Counts) Baseline {
	var rows []Counts
	for minute := -days*minutesPerDay - 5; minute < -5; minute++ {
		rows = append(rows, at(minute))
	}
	b, _ := EstimateBaseline(rows, errorOptions)
	return b
}

// stepsToAct returns after how many steps of a bake the judge asks and rolls back; 0: never. A control has no errors.
func stepsToAct(c JudgeConfig, at func(step int) Counts) (question, rollback int) {
	j := NewJudge(c)
	for step := 1; step <= c.StepsPerBake; step++ {
		j.SetTolerance(Tolerance{Elapsed: time.Duration(step) * 15 * time.Second})
		j.AddStep(at(step), []Counts{{Total: at(step).Total}}, 0)
		if f := j.Finding(); f.EValue >= c.RequiredEValue {
			if question == 0 {
				question = step
			}
			if f.BadStepsUntilRollback == 0 {
				return question, step
			}
		}
	}
	return question, 0
}

func always(c Counts) func(int) Counts { return func(int) Counts { return c } }

func TestRollbackWithoutControlOrLimitWaitsForHarm(t *testing.T) {
	b := exactBaseline(1e-6)
	limited := configWithoutControl(b)
	limited.Limit, limited.HasLimit = 0.001, true
	for name, c := range map[string]struct {
		config           JudgeConfig
		step             Counts
		earliest, latest int
	}{
		"few errors add up":       {configWithoutControl(b), Counts{20, 2}, 25, 27},
		"few requests all fail":   {configWithoutControl(b), Counts{3, 3}, 17, 17},
		"a tiny share never does": {configWithoutControl(b), Counts{75000, 50}, 0, 0},
		"a control needs none":    {configWithControl(b), Counts{75000, 50}, 3, 6},
		"a limit needs none":      {limited, Counts{20, 2}, 3, 6},
	} {
		if question, rollback := stepsToAct(c.config, always(c.step)); question == 0 || rollback < c.earliest || rollback > c.latest {
			t.Errorf("%s: asked at step %d, rolled back at %d", name, question, rollback)
		}
	}
}

func TestQuietVersionThatNeverWorkedNeedsFewerErrors(t *testing.T) {
	t.Parallel()
	good, bad := Counts{1, 0}, Counts{1, 1}
	for name, c := range map[string]struct {
		countsAllErrors bool
		first           Counts
		firstSteps      int
		then            Counts
		rollback        int
	}{
		"four a minute all fail":         {true, bad, 0, bad, 20},
		"twice as many take as long":     {true, bad, 0, Counts{2, 2}, 20},
		"the old version answered first": {true, good, 12, bad, 36},
		"it had worked for ten minutes":  {true, good, 40, bad, 91},
		"half of eight a minute fail":    {true, bad, 0, Counts{2, 1}, 20},
		"it recovers in time":            {true, bad, 19, good, 0},
		"a burst, then silence":          {true, Counts{5, 5}, 6, Counts{}, 0},
		"a burst, then no data":          {true, Counts{5, 5}, 6, MissingCounts, 0},
		"a route, or slow requests":      {false, bad, 0, bad, 51},
	} {
		config := configWithoutControl(exactBaseline(1e-6))
		config.CountsAllErrors = c.countsAllErrors
		_, rollback := stepsToAct(config, func(step int) Counts {
			if step <= c.firstSteps {
				return c.first
			}
			return c.then
		})
		if rollback != c.rollback {
			t.Errorf("%s: rolled back at step %d, want %d", name, rollback, c.rollback)
		}
	}
}

func TestFailedRunOfJobCountsAsOneMinute(t *testing.T) {
	for name, c := range map[string]struct {
		busyMinutes        int
		run, afterwards    Counts
		question, rollback int
	}{
		"all items fail":          {1, Counts{1000, 1000}, Counts{}, 3, 4},
		"half of them fail":       {1, Counts{1000, 500}, Counts{}, 3, 0},
		"a few fail":              {1, Counts{1000, 20}, Counts{}, 0, 0},
		"the data ends":           {1, Counts{1000, 1000}, MissingCounts, 0, 0},
		"it is a service, no job": {15, Counts{1000, 1000}, Counts{}, 0, 0},
	} {
		b := baselineOf(1, func(minute int) Counts {
			if -minute%60 < c.busyMinutes {
				return Counts{1000, 2}
			}
			return Counts{}
		})
		question, rollback := stepsToAct(configWithoutControl(b), func(step int) Counts {
			if step == 1 {
				return c.run
			}
			return c.afterwards
		})
		if question != c.question || rollback != c.rollback {
			t.Errorf("%s: asked at step %d, rolled back at %d", name, question, rollback)
		}
	}
}

func TestBurstOfUsualSizeIsNoBreachUntilItLasts(t *testing.T) {
	config := configWithoutControl(baselineOf(2, func(minute int) Counts {
		if -minute%700 > 690 {
			return Counts{60, 4}
		}
		return Counts{60, float64(-minute % 5 / 4)}
	}))
	const cleanSteps = 40
	question, _ := stepsToAct(config, func(step int) Counts {
		if step <= cleanSteps {
			return Counts{15, 0}
		}
		return Counts{15, 1}
	})
	if errors := question - cleanSteps; errors < 28 || errors > 45 {
		t.Errorf("asked after %d errors, and bursts have 36", errors)
	}
	if question, _ := stepsToAct(config, always(Counts{15, 1})); question == 0 || question >= 28 {
		t.Errorf("asked after %d errors, although they began with the deployment", question)
	}
}
