package query_test

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
	"github.com/bakewatch/bakewatch/rules/query"
)

const bake, week = 30 * time.Minute, 7 * 24 * time.Hour

// A shape returns the value of a healthy series in a minute. draw is standard normal, and the same for the same number.
type shape func(minute int, draw func(int) float64) float64

var shapes = map[string]shape{
	"calm":  func(m int, draw func(int) float64) float64 { return 100 + 5*draw(m) },
	"noisy": func(m int, draw func(int) float64) float64 { return 100 * math.Exp(0.3*draw(m)) },
	"smoothed": func(m int, draw func(int) float64) float64 {
		return 100 * math.Exp(0.1*(draw(m)+draw(m-1)+draw(m-2)+draw(m-3)+draw(m-4)))
	},
	"bursty": func(m int, draw func(int) float64) float64 {
		if draw(-m/4) > 1 {
			return 200
		}
		return 100 + 5*draw(m)
	},
	"sawtooth": func(m int, draw func(int) float64) float64 { return 60 + 6*float64((m+int(100*draw(0)))%15) },
	"few":      func(m int, draw func(int) float64) float64 { return max(0, math.Round(2+draw(m))) },
}

// trial is a kind of release of a service with a compared query.
type trial struct {
	control rules.ControlGroupKind
	history time.Duration
	worse   string
}

// isBlamed multiplies the new version's values by a factor.
func (c trial) isBlamed(rule rules.Rule, s shape, seed uint64, factor float64) bool {
	d := rules.Deployment{Service: "checkout", Version: "2", PreviousVersion: "1", OccurredAt: promtest.DeploymentTime}
	read := func(version uint64, at time.Time, factor float64) rules.QueryResult {
		if d.OccurredAt.Sub(at) > c.history {
			return rules.QueryResult{}
		}
		draw := func(n int) float64 { return rand.New(rand.NewPCG(2*seed+version, uint64(n))).NormFloat64() }
		return rules.QueryResult{Samples: []rules.Sample{{Value: factor * s(int(at.Unix()/60), draw)}}}
	}
	e := rule.NewEvidence(d).(rules.EvidenceNeedingBaseline)
	for request, more := e.NextBaselineRequest(); more; request, more = e.NextBaselineRequest() {
		past := make([]rules.QueryResult, request.InstantCount())
		for i := range past {
			past[i] = read(1, request.From.Add(time.Duration(i)*request.Step), 1)
		}
		e.LearnBaseline([][]rules.QueryResult{past}, nil)
	}
	for age := promtest.EvaluationInterval; age <= bake; age += promtest.EvaluationInterval {
		at := d.OccurredAt.Add(age)
		got := []rules.QueryResult{read(2, at, factor)}
		if c.control == rules.ControlPreviousVersion {
			got = append(got, read(1, at, 1))
		}
		if e.AddQueryResultsAndEvaluate(at, got).Verdict == rules.VerdictBreached {
			return true
		}
	}
	return false
}

func TestNoiseIsSeldomBlamedAndPlainChangesAreFound(t *testing.T) {
	t.Parallel()
	const seeds = 12
	for name, c := range testsize.Cases(map[string]struct {
		trial
		factor    float64
		maxBlamed int // as many as a margin above the 90th percentile blames, or fewer
	}{
		"ten minutes":         {trial{rules.ControlBeforeDeployment, 10 * time.Minute, "higher"}, 3, 6},
		"an hour":             {trial{rules.ControlBeforeDeployment, time.Hour, "higher"}, 3, 3},
		"an hour, lower":      {trial{rules.ControlBeforeDeployment, time.Hour, "lower"}, 0.25, 0},
		"eight hours":         {trial{rules.ControlBeforeDeployment, 8 * time.Hour, "higher"}, 3, 0},
		"beside the previous": {trial{rules.ControlPreviousVersion, 8 * time.Hour, "higher"}, 3, 2},
		"last week":           {trial{rules.ControlLastWeek, 2 * week, "higher"}, 3, 5},
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			settings := promtest.NewRuleSettings("lag")
			settings.BakeDuration, settings.RegressionMargin = rules.Duration(bake), rules.Margin{Factor: 1.25}
			settings.ControlGroups = []rules.ControlGroupKind{c.control}
			rule := promtest.BuildRule(t, &query.Options{Expr: `avg(lag{v="$version"})`, Worse: c.worse}, settings)
			var blamed, missed []string
			for name, s := range shapes {
				for seed := range uint64(seeds) {
					if c.isBlamed(rule, s, seed, 1) {
						blamed = append(blamed, name)
					}
					if !c.isBlamed(rule, s, seed, c.factor) {
						missed = append(missed, name)
					}
				}
			}
			if all := seeds * len(shapes); len(blamed) > c.maxBlamed || len(missed) > all/15 {
				t.Errorf("of %d, blamed %v and missed %v", all, blamed, missed)
			}
		})
	}
}
