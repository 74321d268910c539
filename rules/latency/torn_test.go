package latency_test

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/promtest"
)

// tornHistogram has 10 requests per scrape. Scrape 0 is the last before the deployment.
type tornHistogram struct {
	ahead map[int]float64 // by scrape: how far the fast bucket is ahead of the total
	slow  map[int]float64 // by scrape: requests that are really slow
	late  int             // this scrape is stored after its evaluation; 0: none
}

// evaluate returns the first evaluation that has enough requests for a limit of 1%.
func (h tornHistogram) evaluate(t *testing.T, judge string) rules.Evaluation {
	server, slow, next := promtest.NewInProcessServer(t), 0.0, -30
	storeUpTo := func(last int) {
		for ; next <= last; next++ {
			slow += h.slow[next]
			second, total := float64(15*next-5), float64(10*(next+30))
			server.AddSamples(t, `d_seconds_bucket{le="0.5"}`, promtest.Sample{SecondsAfterDeployment: second, Value: total - slow + h.ahead[next]})
			server.AddSamples(t, `d_seconds_bucket{le="+Inf"}`, promtest.Sample{SecondsAfterDeployment: second, Value: total})
		}
	}
	options, settings := newOptions(), promtest.NewRuleSettings("latency")
	options.Quantile, settings.EvaluationMethod = 0.99, judge
	rule, d := promtest.BuildRule(t, options, settings), rules.Deployment{Version: "2", OccurredAt: promtest.DeploymentTime}
	evidence := rule.NewEvidence(d)
	storeUpTo(0)
	server.AnswerBaselineRequests(t, evidence, d.OccurredAt.Add(-8*time.Minute))
	last := make([]rules.Evaluation, 1)
	for i := 1; i < 20 && last[0].TotalEvents < 100; i++ {
		if i != h.late {
			storeUpTo(i)
		}
		at := promtest.TimeAfterDeployment(float64(15 * i))
		last[0] = evidence.AddQueryResultsAndEvaluate(at, server.RunQueries(t, at, rule.Queries(d)))
		rules.CombineTestsAndMarkBreaches(last, 0)
	}
	return last[0]
}

func TestTornScrapesAloneBreachNoLimit(t *testing.T) {
	for name, h := range map[string]tornHistogram{
		"counting starts at a torn scrape":  {ahead: map[int]float64{0: 2, 3: 2}},
		"only the past shows that it tears": {ahead: map[int]float64{-20: 1, 0: 2}},
		"the total is ahead of the bucket":  {ahead: map[int]float64{3: -2}},
	} {
		t.Run(name, func(t *testing.T) {
			if got := h.evaluate(t, "threshold"); got.Verdict != rules.VerdictInconclusive || got.Sign != rules.SignDoubt {
				t.Errorf("plain limit: %v: %s", got.Verdict, got.Reason)
			}
			if got := h.evaluate(t, ""); got.Verdict == rules.VerdictBreached {
				t.Errorf("statistical test: %s", got.Reason)
			}
		})
	}
}

func TestTornScrapeThatIsStoredLateAddsNoSlowRequest(t *testing.T) {
	for _, judge := range []string{"threshold", ""} {
		if got := (tornHistogram{ahead: map[int]float64{2: 2, 5: 2}, late: 5}).evaluate(t, judge); got.BadEvents != 0 {
			t.Errorf("judge %q: %s", judge, got.Reason)
		}
	}
}

func TestSlowRequestsThatTornScrapesCannotExplainBreachTheLimit(t *testing.T) {
	for name, test := range map[string]struct {
		tornHistogram
		want rules.BreachCause
	}{
		"no scrape was torn":            {tornHistogram{slow: map[int]float64{5: 2}}, rules.CauseThisDeployment},
		"a scrape was torn":             {tornHistogram{ahead: map[int]float64{2: 1}, slow: map[int]float64{5: 5}}, rules.CauseThisDeployment},
		"a scrape was far off":          {tornHistogram{ahead: map[int]float64{2: 9}, slow: map[int]float64{5: 6, 6: 6}}, rules.CauseThisDeployment},
		"it was nearly as slow earlier": {tornHistogram{ahead: map[int]float64{-28: 1}, slow: map[int]float64{-24: 4, 5: 5}}, rules.CauseAffectsAllVersions},
	} {
		t.Run(name, func(t *testing.T) {
			if got := test.evaluate(t, "threshold"); got.Verdict != rules.VerdictBreached || got.Attribution.Cause != test.want {
				t.Errorf("%v, %v: %s", got.Verdict, got.Attribution.Cause, got.Reason)
			}
		})
	}
}
