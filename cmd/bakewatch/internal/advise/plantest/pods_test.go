package plantest_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/plantest"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestPlanDecidesWhatPodStateMayDo(t *testing.T) {
	for plan, daemon := range testsize.Cases(map[string]string{"only-pods": "no-prometheus", "preset": "bakewatch", "listed": "bakewatch", "no-old-pod": "bakewatch", "only-instances": "bakewatch"}) {
		t.Run(plan, func(t *testing.T) {
			runInParallel(t, false)
			requireScriptPasses(t, "testdata/cluster/"+daemon+".toml", "testdata/cluster/"+plan+".plantest")
		})
	}
}

// onlyPodState fails every batch that needs Prometheus.
type onlyPodState struct {
	*outage
	pods rules.Sampler
}

func (s onlyPodState) QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult {
	return s.choose(queries).QueryInstant(ctx, at, queries)
}

func (s onlyPodState) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	return s.choose(queries).QueryRange(ctx, from, to, step, queries)
}

func (s onlyPodState) choose(queries []rules.Query) rules.Sampler {
	if slices.ContainsFunc(queries, func(q rules.Query) bool { return !strings.HasPrefix(q.PromQLTemplate, "bakewatch_pod") }) {
		return s.outage
	}
	return s.pods
}

func runWithPod(t *testing.T, plan, rest string, outageLength time.Duration) []watcher.Entry {
	t.Helper()
	script, err := plantest.ParseScript("testdata/cluster/"+plan+".plantest", `test t
passed 1.0
load 15s
  bakewatch_pod_ready{service="shop", environment="production", pod="a", version="1.1"} `+rest)
	if err != nil {
		t.Fatal(err)
	}
	journal, err := newRunner("testdata/cluster/bakewatch.toml").RunBehind(t.Context(), script, func(s rules.Sampler, now func() time.Time) rules.Sampler {
		return onlyPodState{&outage{Sampler: s, firstRequest: 1, length: outageLength, now: now}, s}
	})
	if err != nil {
		t.Fatal(err)
	}
	return journal
}

func TestPodsAreJudgedWhilePrometheusIsDown(t *testing.T) {
	runWithPod(t, "preset", "0x40\nannounce 1.1\nadvance 160s\nexpect rollback 1.0", time.Hour)
	runWithPod(t, "listed", "0x40\nannounce 1.1 by=eve\nadvance 160s\nexpect rollback 1.0", time.Hour)
	runWithPod(t, "preset", "1x40\nannounce 1.1\nadvance 6m\nexpect outcome open", time.Hour)
}

func TestPassOnPodStateSaysThatRequestsWerentJudged(t *testing.T) {
	journal := runWithPod(t, "only-pods", "1x40\nannounce 1.1\nadvance 6m\nexpect outcome passed", 0)
	if !slices.ContainsFunc(journal, func(e watcher.Entry) bool { return strings.Contains(e.Text, "Requests weren't judged.") }) {
		t.Error("no entry says so")
	}
}

func TestBreachOfPodsHasItsSymptomInTheWordsOfOldJournals(t *testing.T) {
	journal := runWithPod(t, "only-pods", "0x40\nannounce 1.1\nadvance 160s\nexpect rollback 1.0", 0)
	e := journal[slices.IndexFunc(journal, func(e watcher.Entry) bool { return e.Ruling != nil })].Ruling.DecidingEvaluation()
	old := watcher.Entry{Ruling: &authority.Ruling{Evaluations: []rules.Evaluation{{Verdict: e.Verdict, Reason: e.Reason}}}}
	if e.Symptom == "" || e.Symptom != old.WithFormerFactsFilled().Ruling.Evaluations[0].Symptom {
		t.Errorf("the symptom of %q is %q", e.Reason, e.Symptom)
	}
}
