//go:build servers

package servertest

import (
	"context"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/simulation"
)

func loadPlans(t *testing.T) []rules.Plan {
	folder := t.TempDir()
	must(t, os.CopyFS(folder, os.DirFS("testdata")))
	must(t, os.Mkdir(filepath.Join(folder, "plans"), 0o700))
	for service, template := range templateByService {
		plan := fmt.Sprintf("service = %q\nowner = 'team'\nextends = %q\n", service, template)
		must(t, os.WriteFile(filepath.Join(folder, "plans", fmt.Sprintf("%x.toml", service)), []byte(plan), 0o600))
	}
	catalog := configs.ComponentCatalog{RuleKinds: kinds.AllRuleKinds(), BuildRules: kinds.BuildRules}
	daemon, problems := configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), catalog)
	if daemon == nil {
		t.Fatal(problems)
	}
	plans, problems := configs.LoadConfiguredPlans(daemon, catalog)
	if problems.HasErrors() {
		t.Fatal(problems)
	}
	return plans
}

// queryRecorder collects the distinct queries, by template. It ignores deadlines, which are in real time.
type queryRecorder struct {
	sampler           rules.Sampler
	mu                sync.Mutex
	queriesByTemplate map[string][]rules.Query
}

// durationPattern finds what makes a query another one at every evaluation.
var durationPattern = regexp.MustCompile(`\b(\d+[hms])+\b`)

func (r *queryRecorder) record(queries []rules.Query) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, q := range queries {
		template := durationPattern.ReplaceAllString(q.PromQLTemplate, "")
		known := r.queriesByTemplate[template]
		if !slices.ContainsFunc(known, func(k rules.Query) bool { return fmt.Sprint(k.PlaceholderValues) == fmt.Sprint(q.PlaceholderValues) }) {
			r.queriesByTemplate[template] = append(known, q)
		}
	}
}

func (r *queryRecorder) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	r.record(queries)
	return r.sampler.QueryInstant(context.WithoutCancel(ctx), at, queries)
}

func (r *queryRecorder) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	r.record(queries)
	return r.sampler.QueryRange(context.WithoutCancel(ctx), from, to, step, queries)
}

// watchDeployments runs the daemon's loop. It returns what the loop asked, and each verdict with its time.
func watchDeployments(t *testing.T, sampler rules.Sampler) (queriesByTemplate map[string][]rules.Query, verdicts map[string]rules.Evaluation) {
	recorder, plans := &queryRecorder{sampler: sampler, queriesByTemplate: map[string][]rules.Query{}}, loadPlans(t)
	verdicts = map[string]rules.Evaluation{}
	s, err := simulation.New(t.Context(), simulation.Config{
		Start: deployedAt, Plans: plans, Sampler: recorder, BuildRules: kinds.BuildRules,
		OnEvaluations: func(w *watcher.Watch, evaluations []rules.Evaluation) {
			for _, e := range evaluations {
				verdicts[fmt.Sprint(w.Deployment.Service, " ", e.RuleName, " after ", e.EvaluatedInstant.Sub(deployedAt))] = e
			}
		},
	})
	must(t, err)
	for _, p := range plans {
		d := rules.Deployment{EventID: p.Service, Service: p.Service, Environment: "production", Version: "2.0.0", Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling}
		s.AssumePassed(d.LaneID(), "1.0.0")
		must(t, s.Announce(t.Context(), d))
	}
	must(t, s.AdvanceTo(t.Context(), samplesEnd))
	return recorder.queriesByTemplate, verdicts
}

// fewPattern finds queries that choose among the series of the tests.
var fewPattern = regexp.MustCompile(`topk\D*\d\b`)

// A difference of sums, such as the rejected requests, is about 1e-15 where it should be 0. So rounding has a floor.
const relativeRounding, absoluteRounding = 1e-9, 1e-12

// describeDifference returns "" if the results are equal, apart from rounding and the label that Thanos adds.
// Of series with the same value, topk may choose any. VictoriaMetrics leaves out NaN. An estimate only needs
// all the wanted series.
func describeDifference(q rules.Query, got, want rules.QueryResult, isEstimate bool) string {
	valuesByLabels := func(r rules.QueryResult) map[string]float64 {
		values := map[string]float64{}
		for _, s := range r.Samples {
			labels := map[string]string{}
			maps.Copy(labels, s.Labels)
			if delete(labels, "tenant_id"); fewPattern.MatchString(q.PromQLTemplate) {
				delete(labels, "instance")
				delete(labels, "role")
			}
			if !math.IsNaN(s.Value) {
				values[fmt.Sprint(labels)] = s.Value
			}
		}
		return values
	}
	have, wanted := valuesByLabels(got), valuesByLabels(want)
	if strings.Contains(q.PromQLTemplate, "timestamp(") { // VictoriaMetrics still has that of a series which has ended
		maps.DeleteFunc(have, func(labels string, v float64) bool { return wanted[labels] == 0 && v >= float64(samplesStart.Unix()) })
	}
	isEqual := got.Err == nil && want.Err == nil && (isEstimate || len(have) == len(wanted))
	for labels, w := range wanted {
		h, exists := have[labels]
		isEqual = isEqual && exists && (isEstimate || h == w || math.Abs(h-w) <= max(relativeRounding*math.Abs(w), absoluteRounding))
	}
	if isEqual {
		return ""
	}
	return fmt.Sprintf("got %v (%v), want %v (%v)", have, got.Err, wanted, want.Err)
}
