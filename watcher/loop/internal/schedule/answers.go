package schedule

import (
	"context"
	"slices"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/query"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
)

// evaluateAnswers evaluates one part of a batch, then starts a round for each of its watches.
func (s *Scheduler) evaluateAnswers(ctx context.Context, answers []query.Answer) {
	buffer := make([]rules.QueryResult, 64) // more than the queries of a usual rule
	var watches [][]*evaluate.Progress
	tasks.InPortions(ctx, s.Loop, answers, func(_ context.Context, a query.Answer) {
		s.Lanes.ExcludeReferencePeriods(a.Rule)
		s.countPresent(a.Rule, a.Results)
		a.Rule.AddBatch(*a.Batch, a.Results, buffer, a.WasBehindOthers)
		if len(watches) == 0 || watches[len(watches)-1][0].Watch != a.Rule.Watch {
			watches = append(watches, make([]*evaluate.Progress, 0, len(a.Rule.Watch.Rules)))
		}
		watches[len(watches)-1] = append(watches[len(watches)-1], a.Rule.Members...)
	}, func(ctx context.Context) {
		troubled, others := splitOffTroubled(watches)
		tasks.InPortions(ctx, s.Loop, troubled, s.startRound, func(ctx context.Context) {
			s.Rounds.Resume(ctx) // breaches wait for each other
			tasks.InPortions(ctx, s.Loop, others, s.startRound, nil)
		})
	})
}

// splitOffTroubled keeps a rollback from waiting for thousands of healthy watches.
func splitOffTroubled(watches [][]*evaluate.Progress) (troubled, others [][]*evaluate.Progress) {
	for _, answered := range watches {
		if slices.ContainsFunc(answered, (*evaluate.Progress).IsInTrouble) {
			troubled = append(troubled, answered)
		} else {
			others = append(others, answered)
		}
	}
	return troubled, others
}

// startRound ends the queries of a watch's rules only now, so that no tick between two portions submits them early.
func (s *Scheduler) startRound(ctx context.Context, answered []*evaluate.Progress) {
	for _, rule := range answered {
		rule.IsQuerying = false
	}
	s.Rounds.Run(ctx, answered[0].Watch, s.Loop.Now())
}
