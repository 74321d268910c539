package repotest

import (
	"context"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/audit"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/simulation"
)

// Sequences in the released journal.
const (
	releasedWatchSeq  = 165 // opens a watch that still waits for the second of two votes
	releasedRulingSeq = 196 // asks for them
	releasedRunEndSeq = 319 // the last entry that a daemon wrote
)

func TestReleasedWatchKeepsItsPlanAndRuling(t *testing.T) {
	journal, entries := openReleasedJournal(t)
	if result := audit.CheckEntries(entries[:releasedRunEndSeq]); len(result.Findings) > 0 || result.DecisionCount == 0 {
		t.Errorf("the audit no longer accepts the recorded rulings: %+v", result)
	}
	opened, ruled := entries[releasedWatchSeq-1], entries[releasedRulingSeq-1]
	expectRulingStands(t, opened, ruled)
	today, age := loadPlanWithTwoRules(t), time.Since(ruled.At)-3*time.Second
	owner, err := loop.NewOwner(loop.Config{
		Journal: oneLaneJournal{journal, opened.Lane}, Sampler: seriesLessSampler{}, RollbackRunner: simulation.PretendRollbackRunner{},
		BuildRules:         cli.NewComponentCatalog().BuildRules,
		Now:                func() time.Time { return time.Now().Add(-age).UTC() },
		PlanForDeployment:  func(rules.Deployment) *rules.Plan { return &today },
		PlansInEnvironment: func(string) []rules.Plan { return []rules.Plan{today} },
	})
	testkit.StopOn(t, err)
	testkit.StopOn(t, owner.LoadJournal(t.Context()))
	runUntilTestEnds(t, func(ctx context.Context) error { return owner.Run(ctx, time.Second) })

	ref, view := watcher.WatchRef{NumberEventIDOrService: opened.Deployment.EventID}, watcher.WatchView{}
	testkit.ExpectWithin(t, testkit.Patience, "the watch is evaluated again", func() bool {
		view, _ = owner.ShowWatch(t.Context(), ref)
		return slices.ContainsFunc(view.Evaluations, func(e rules.Evaluation) bool { return e.EvaluatedInstant.After(ruled.At) })
	})
	if !reflect.DeepEqual(view.Plan, opened.Plan) || len(view.Evaluations) != 1 || view.Evaluations[0].RuleName != "errors" {
		t.Errorf("it isn't judged by its recorded plan alone: %+v\n%+v", view.Evaluations, view.Plan)
	}
	if !reflect.DeepEqual(view.Ruling, ruled.Ruling) || view.Phase != watcher.PhaseAwaitingVotes {
		t.Errorf("it is %s under another ruling: %+v", view.Phase, view.Ruling)
	}

	_, err = owner.RecordVote(t.Context(), ref, authority.Vote{
		QuestionSeq: releasedRulingSeq, Choice: authority.ChoiceRollBack, Proof: authority.NewClaimedLocalNameProof("ben"),
	})
	testkit.StopOn(t, err)
	testkit.ExpectWithin(t, testkit.Patience, "the second vote rolls back to 1.0.0 with the recorded executor", func() bool {
		written, _ := journal.ReadLaneFromSeq(t.Context(), opened.Lane, releasedWatchSeq)
		return slices.ContainsFunc(written, func(e watcher.Entry) bool {
			return e.RollbackIntent != nil && e.RollbackIntent.ExecutorName == "tool" && e.RollbackIntent.Subject.TargetVersion == "1.0.0"
		})
	})
}

// expectRulingStands repeats the recorded breach. Another ruling would ask anew, and drop the votes so far.
func expectRulingStands(t *testing.T, opened, ruled watcher.Entry) {
	next, _ := watcher.RebuildLane(opened.Lane, []watcher.Entry{opened, ruled}).NextEntry(watcher.LaneInput{
		Now: ruled.At, EvaluationRound: &watcher.EvaluationRound{WatchSeq: opened.Seq, Evaluations: ruled.Ruling.Evaluations},
	})
	if next.Ruling != nil {
		t.Errorf("the same breach gets another ruling: %+v", next.Ruling)
	}
}

// loadPlanWithTwoRules differs from the released watch's plan in its rules, executor and authority.
func loadPlanWithTwoRules(t *testing.T) rules.Plan {
	folder := t.TempDir()
	testkit.WriteFile(t, filepath.Join(folder, "bakewatch.toml"), `plans = ["plan.toml"]
prometheus.main.url = "http://prometheus.invalid"
executor.other = { use = "exec", command = ["/bin/sh", "-c", "true"] }
`)
	testkit.WriteFile(t, filepath.Join(folder, "plan.toml"), `service = "question"
owner = "team"
environments = ["prod-question"]
preset = "prometheus-http"
select.version = "version"
rule = [{ kind = "latency" }, { kind = "error-rate" }]
rollback = [{ use = "other", reversible = true }]
authority = [{ decide = "auto" }]
`)
	config, problems := configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), cli.NewComponentCatalog())
	if config == nil {
		t.Fatal(problems)
	}
	plans, problems := configs.LoadConfiguredPlans(config, cli.NewComponentCatalog())
	if len(plans) != 1 {
		t.Fatal(problems)
	}
	return plans[0]
}

type oneLaneJournal struct {
	watcher.Journal
	lane rules.LaneID
}

func (j oneLaneJournal) LoadEntriesToRebuildEachLane(ctx context.Context, fold func(rules.LaneID, []watcher.Entry) error) error {
	return j.Journal.LoadEntriesToRebuildEachLane(ctx, func(lane rules.LaneID, entries []watcher.Entry) error {
		if lane != j.lane {
			return nil
		}
		return fold(lane, entries)
	})
}

type seriesLessSampler struct{}

func (seriesLessSampler) QueryInstant(_ context.Context, _ time.Time, queries []rules.Query) []rules.QueryResult {
	return make([]rules.QueryResult, len(queries))
}

func (seriesLessSampler) QueryRange(_ context.Context, from, to time.Time, step time.Duration, queries []rules.Query) (results [][]rules.QueryResult) {
	for range queries {
		results = append(results, make([]rules.QueryResult, to.Sub(from)/step+1))
	}
	return results
}
