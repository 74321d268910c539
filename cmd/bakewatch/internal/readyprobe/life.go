package readyprobe

import (
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// findMissingLife returns only breaches, because an idle service is fine. Days of history take longer than a pipeline
// waits, and are there to excuse a service. So they are only read to confirm a breach.
func (r Request) findMissingLife(ctx context.Context, live rules.Deployment, end time.Time) (breaches []rules.Evaluation) {
	live.Step = rules.DeploymentFinished
	for _, spec := range r.Plan.Rules {
		if !spec.WatchesLife() || r.tryLifeRule(ctx, spec, live, end, false).Verdict != rules.VerdictBreached {
			continue
		}
		if e := r.tryLifeRule(ctx, spec, live, end, true); e.Verdict == rules.VerdictBreached {
			breaches = append(breaches, e)
		}
	}
	return breaches
}

func (r Request) tryLifeRule(ctx context.Context, spec rules.RuleSpec, live rules.Deployment, end time.Time, readsDays bool) rules.Evaluation {
	t, ok := newRuleTrial(r.Plan, spec, live, end)
	if !ok {
		return rules.Evaluation{}
	}
	t.rule.ReadBaseline(func(past rules.BaselineRequest) [][]rules.QueryResult {
		if !readsDays && end.Sub(past.From) > time.Hour {
			return slices.Repeat([][]rules.QueryResult{make([]rules.QueryResult, past.InstantCount())}, len(past.Queries))
		}
		return r.Sampler.QueryRange(ctx, past.From, past.To, past.Step, past.Queries)
	}, nil)
	var queries []rules.Query
	for _, q := range t.rule.Queries {
		queries = append(queries, q.Expand())
	}
	t.results = r.Sampler.QueryRange(ctx, t.start, end, t.step, queries)
	e, _ := t.evaluate()
	return e
}
