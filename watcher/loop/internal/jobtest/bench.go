// Package jobtest lets a test run one job of the loop, without an Owner or a journal.
package jobtest

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/query"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/rounds"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// Bench is lanes on a clock that the test moves. Each has one rule, which is breached while its query returns more than 0.
type Bench struct {
	Now     time.Time
	Loop    *tasks.Loop
	Lanes   *lanes.Table
	Rounds  *rounds.Pipeline
	Queries query.Runner
	Answer  rules.QueryResult // to every query
	Calls   atomic.Int64      // of the sampler
	Inputs  []watcher.LaneInput
}

// New returns a bench whose rounds end in Inputs.
func New(ctx context.Context) *Bench {
	b, log := &Bench{Now: time.Unix(1_800_000_000, 0), Answer: Value(0)}, slog.New(slog.DiscardHandler)
	b.Loop, b.Lanes = tasks.NewLoop(func() time.Time { return b.Now }, log), lanes.NewTable()
	b.Loop.Simulate(ctx)
	b.Rounds, b.Queries = rounds.NewPipeline(b.Loop, b.Lanes), query.Runner{Loop: b.Loop, Sampler: sampler{b}}
	b.SetStages()
	return b
}

// SetStages says what comes before the ruling.
func (b *Bench) SetStages(stages ...rounds.Stage) {
	b.Rounds.Stages = slices.Concat(stages, []rounds.Stage{{Run: func(ctx context.Context, r rounds.Round) []rounds.Wait {
		_ = b.Apply(ctx, r.Lane.ID, watcher.LaneInput{EvaluationRound: r.EvaluationRound})
		return nil
	}}})
}

// Apply is a lanes.ApplyFunc.
func (b *Bench) Apply(_ context.Context, _ rules.LaneID, in watcher.LaneInput) error {
	b.Inputs = append(b.Inputs, in)
	return nil
}

// Deploy opens a watch whose first evaluation is due.
func (b *Bench) Deploy(service string) *lanes.State {
	h := b.Lanes.Get(rules.LaneID{Environment: "production", Service: service})
	d := rules.Deployment{Service: service, Environment: "production", Version: "2", PreviousVersion: "1", Step: rules.DeploymentFinished, OccurredAt: b.Now.Add(-10 * time.Second)}
	e, _ := h.NextEntry(watcher.LaneInput{Now: b.Now, DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d, Plan: watchertest.NewPlan()}})
	e.Seq = 1
	h.Lane = new(h.WithEntryApplied(e))
	h.StartEvaluator(Build)
	return h
}

// Measure gives a lane's rule its next value, as the scheduler would, and starts a round.
func (b *Bench) Measure(h *lanes.State, value float64) {
	rule := h.Evaluator.Rules[0]
	rule.AddBatch(rule.BeginQuery(h.Evaluator.Latest(b.Now)), [][]rules.QueryResult{{Value(value)}}, nil, false)
	rule.IsQuerying = false
	b.Rounds.Run(b.Loop.Ctx, h.Evaluator, b.Now)
}

// Value returns a result with one sample.
func Value(v float64) rules.QueryResult {
	return rules.QueryResult{Samples: []rules.Sample{{Value: v}}}
}

// Build returns the rules of a lane.
func Build(rules.Plan) ([]rules.Rule, error) { return []rules.Rule{rule{}}, nil }

type rule struct{}

func (rule) Queries(rules.Deployment) []rules.Query        { return []rules.Query{{PromQLTemplate: "errors"}} }
func (r rule) NewEvidence(rules.Deployment) rules.Evidence { return r }

func (rule) AddQueryResultsAndEvaluate(_ time.Time, got []rules.QueryResult) rules.Evaluation {
	if got[0].Samples[0].Value > 0 {
		return rules.Evaluation{Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto, Attribution: rules.BreachAttribution{Cause: rules.CauseThisDeployment}}
	}
	return rules.Evaluation{Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto}
}

type sampler struct{ *Bench }

func (s sampler) QueryInstant(_ context.Context, _ time.Time, queries []rules.Query) []rules.QueryResult {
	s.Calls.Add(1)
	return slices.Repeat([]rules.QueryResult{s.Answer}, len(queries))
}

func (s sampler) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	return slices.Repeat([][]rules.QueryResult{s.QueryInstant(ctx, from, make([]rules.Query, to.Sub(from)/step+1))}, len(queries))
}
