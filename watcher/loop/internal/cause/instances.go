package cause

import (
	"cmp"
	"context"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/query"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/rounds"
)

// CountInstances asks which instances are affected, near a breach for which the picture doesn't tell. A breach waits for
// the answer once, and at most one interval after the query is allowed.
func (f *Finder) CountInstances(_ context.Context, r rounds.Round) (waits []rounds.Wait) {
	for i, rule := range r.Lane.Evaluator.Rules {
		a := &r.Evaluations[i]
		if r.VerifiesRollback || !rule.NeedsInstances(*a) {
			continue
		}
		at, isBreached := a.EvaluatedInstant, a.Verdict == rules.VerdictBreached
		if isDue, isFirst := rule.AreInstancesDue(at); isDue && !rule.IsShadow && !at.IsZero() {
			if isAwaited := isBreached && isFirst; !f.queueInstanceQuery(r, rule, at, isAwaited) && isAwaited {
				waits = append(waits, rounds.Wait{For: "its turn to ask for instances"})
			}
		}
		if isBreached && waits == nil && rule.AwaitsInstances(at) {
			waits = append(waits, rounds.Wait{For: "instances"})
		}
	}
	return waits
}

// queueInstanceQuery returns false if the server's limit is used up: then the next round tries again.
func (f *Finder) queueInstanceQuery(r rounds.Round, rule *evaluate.Progress, at time.Time, isAwaited bool) bool {
	w := r.Lane.OpenWatch
	b := evaluate.Batch{Prometheus: w.Plan.PrometheusName, From: at, To: at, Timeout: rule.Watch.Interval}
	queries, hasBegun := rule.BeginInstanceQuery(w.CurrentlyJudgedDeployment(), at, func() bool { return f.mayQueryInstances(b.Prometheus, isAwaited, r.Now) })
	if len(queries) > 0 {
		f.dueInstances[b] = cmp.Or(f.dueInstances[b], &query.Request{})
		f.dueInstances[b].Add(rule, &b, rules.CompactQueries(queries))
	}
	return hasBegun
}

// In an outage, thousands of rules would ask for their instances at once, and the queries of the next tick would time out.
const (
	maxInstanceQueriesPerSecond = 50 // in rules
	maxInstanceQueriesAtOnce    = 750
)

// mayQueryInstances keeps half of a server's limit for the queries that a decision waits for.
func (f *Finder) mayQueryInstances(prometheusName string, isAwaited bool, now time.Time) bool {
	limiter := f.limiters[prometheusName]
	if limiter == nil {
		limiter = rate.NewLimiter(maxInstanceQueriesPerSecond, maxInstanceQueriesAtOnce)
		f.limiters[prometheusName] = limiter
	}
	return (isAwaited || limiter.TokensAt(now) > maxInstanceQueriesAtOnce/2) && limiter.AllowN(now, 1)
}

// SendQueries asks for the instances of all rules in trouble together. Call it at every tick.
func (f *Finder) SendQueries() {
	for b, due := range f.dueInstances {
		f.Loop.Go(func() { f.Queries.Stream(b, *due, nil, f.addInstances) })
	}
	clear(f.dueInstances)
}

// addInstances starts new rounds, because counts are new evidence, awaited or not.
func (f *Finder) addInstances(ctx context.Context, answers []query.Answer) {
	var counted []*evaluate.Watch
	for _, a := range answers {
		if w := a.Rule.Watch; a.Rule.AddInstances(a.Batch.From, slices.Concat(a.Results...)) {
			counted = append(counted, w)
		}
	}
	f.Rounds.RunAll(ctx, counted)
}
