package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
)

const (
	naiveConcurrency = 16
	// widenedRepeats makes the short run long enough for a CPU clock that counts in steps of 10ms.
	widenedRepeats = 3
)

// compareWithNaiveAndPrint sends the queries of one tick with the daemon's sampler: all in one call, and each in a call of
// its own, which leaves nothing to merge. The daemon must have stopped.
func (r *run) compareWithNaiveAndPrint(ctx context.Context, at time.Time) error {
	r.services.server.Close() // scrapes would count for both ways
	watches := min(r.comparedCount, r.watchCount)
	source, err := prometheus.NewSource("main", prometheus.Config{URL: r.prometheus.url, MaxConcurrentQueries: naiveConcurrency, MaxQueriesPerSecond: 1e6, QueryTimeout: time.Minute})
	if err != nil {
		return err
	}
	sampler, err := prometheus.NewSampler(nil, source)
	if err != nil {
		return err
	}
	queries, err := r.listQueriesOfTick(ctx, sampler, watches)
	if err != nil {
		return err
	}
	if err := sleep(ctx, interval); err != nil { // Prometheus marks all series as stale
		return err
	}
	widened, naive := sampler.QueryInstant(ctx, at, queries), make([]rules.QueryResult, len(queries)) // a daemon has parsed its queries before
	widenedCost, errWidened := r.measureCost(ctx, widenedRepeats, func() { widened = sampler.QueryInstant(ctx, at, queries) })
	naiveCost, errNaive := r.measureCost(ctx, 1, func() {
		var group errgroup.Group
		group.SetLimit(naiveConcurrency)
		for i := range queries {
			group.Go(func() error { naive[i] = sampler.QueryInstant(ctx, at, queries[i:i+1])[0]; return nil })
		}
		_ = group.Wait()
	})
	if err := errors.Join(errWidened, errNaive, sampler.Close()); err != nil {
		return err
	}
	fmt.Fprintf(os.Stderr, "One tick of %d watches. Naive: %s. Widened: %s.\n", watches, naiveCost, widenedCost)
	fmt.Printf("widening: watches=%d server_cpu_ratio=%.1f own_cpu_ratio=%.1f answers_equal=%t\n",
		watches, naiveCost.serverCPU/widenedCost.serverCPU, naiveCost.ownCPU/widenedCost.ownCPU, areAnswersEqual(queries, naive, widened))
	return nil
}

func (r *run) listQueriesOfTick(ctx context.Context, sampler rules.Sampler, watches int) (queries []rules.Query, err error) {
	cache := kinds.NewRuleCache()
	for i := range watches {
		opened := r.journal.openedByService[serviceName(i)]
		for _, rule := range judge.Start(judge.Config{Plan: opened.Plan, Deployment: *opened.Deployment, Build: cache.BuildRules}).Rules {
			rule.SkipBaseline(func(q rules.BaselineRequest) [][]rules.QueryResult {
				return sampler.QueryRange(ctx, q.From, q.To, q.Step, q.Queries)
			})
			if rule.IsBroken {
				return nil, rule.Err
			}
			queries = append(queries, rule.ExpandQueries()...)
		}
	}
	clear(r.journal.openedByService) // or the garbage collector would count them as own CPU
	return queries, nil
}

type cost struct{ queries, serverCPU, ownCPU float64 }

func (c cost) String() string {
	return fmt.Sprintf("%.0f queries, %.2fs of server CPU, %.2fs of own CPU", c.queries, c.serverCPU, c.ownCPU)
}

// measureCost returns the mean of the repeats.
func (r *run) measureCost(ctx context.Context, repeats int, send func()) (cost, error) {
	runtime.GC()
	before, errBefore := r.prometheus.readMetrics(ctx)
	ownBefore := ownCPUSeconds()
	for range repeats {
		send()
	}
	own, n := ownCPUSeconds()-ownBefore, float64(repeats)
	after, errAfter := r.prometheus.readMetrics(ctx)
	return cost{(after.queryCount() - before.queryCount()) / n, (after.cpuSeconds() - before.cpuSeconds()) / n, own / n}, errors.Join(errBefore, errAfter)
}

func ownCPUSeconds() float64 {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for other arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

// areAnswersEqual is false after any error, and if there are no samples at all. It prints the first difference.
func areAnswersEqual(queries []rules.Query, naive, widened []rules.QueryResult) bool {
	for i, q := range queries {
		a, b := formatSamples(naive[i]), formatSamples(widened[i])
		if err := errors.Join(naive[i].Err, widened[i].Err); err != nil || !slices.Equal(a, b) {
			fmt.Fprintf(os.Stderr, "%s with %v:\nnaive:   %v\nwidened: %v\nerror:   %v\n", q.PromQLTemplate, q.PlaceholderValues, a, b, err)
			return false
		}
	}
	return slices.ContainsFunc(naive, func(r rules.QueryResult) bool { return len(r.Samples) > 0 })
}

func formatSamples(r rules.QueryResult) (texts []string) {
	for _, s := range r.Samples {
		texts = append(texts, fmt.Sprint(s.Labels, s.Value))
	}
	slices.Sort(texts)
	return texts
}
