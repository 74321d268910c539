package schedule

import (
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/internal/judge"
	"github.com/bakewatch/bakewatch/rules"
)

const probeTimeout = 5 * time.Second

// advanceBaselines does the work that the evaluator asks for.
func (s *Scheduler) advanceBaselines(ctx context.Context, now time.Time) {
	lessons, readings, blind := s.Baselines.Advance(now)
	if len(lessons) > 0 {
		s.startLearning(lessons)
	}
	for _, r := range readings {
		s.startReading(r)
	}
	s.Rounds.RunAll(ctx, blind)
}

func (s *Scheduler) startReading(r evaluate.Reading) {
	queries := r.Queries()
	pace := s.getOrCreateRangeQuerySlots(rangeQuerySlotsKey{prometheusName: r.Prometheus, isForBaselineQueries: true, isForLookBacks: r.IsUrgent, isForOneInstant: r.Len() == 1})
	s.Loop.Go(func() {
		request := rules.BaselineRequest{Queries: queries, From: r.From, To: r.To, Step: r.Step}
		results := s.past.Read(s.Loop.Now(), request, func(missing rules.BaselineRequest) [][]rules.QueryResult {
			b := r.Batch
			b.From, b.To = missing.From, missing.To
			fetched := s.Queries.Run(b, missing.Queries, pace)
			s.countPast(missing.Queries, fetched)
			return fetched
		})
		isDown := slices.ContainsFunc(results, hasTransientError)
		if isDown { // tell an outage from a past that can't be read
			now, probe := s.Loop.Now(), []rules.Query{{PrometheusName: r.Prometheus, PromQLTemplate: "vector(1)"}}
			isDown = hasTransientError(s.Queries.Run(evaluate.Batch{From: now, To: now, Timeout: probeTimeout}, probe, nil)[0])
		}
		s.Loop.Send(func(ctx context.Context) {
			r.Answer(results, isDown)
			s.advanceBaselines(ctx, s.Loop.Now())
		})
	})
}

func hasTransientError(results []rules.QueryResult) bool {
	return slices.ContainsFunc(results, func(r rules.QueryResult) bool { return r.Err != nil && !judge.IsRefusal(r.Err) })
}

// startLearning learns outside the loop. Rules that need more are queued together, so that their next requests are shared as well.
func (s *Scheduler) startLearning(lessons []*evaluate.Lesson) {
	for _, l := range lessons {
		s.Lanes.ExcludeReferencePeriods(l.Rule)
		l.Periods = s.Lanes.Own(l.Rule.Watch.Lane).Periods()
	}
	s.Loop.Go(func() {
		s.learningSlots <- struct{}{}
		for _, l := range lessons {
			l.Learn()
		}
		<-s.learningSlots
		s.Loop.Send(func(ctx context.Context) {
			var changed []*evaluate.Watch
			for _, l := range lessons {
				if s.Baselines.Finish(l) {
					changed = append(changed, l.Rule.Watch)
				}
			}
			s.advanceBaselines(ctx, s.Loop.Now())
			s.Rounds.RunAll(ctx, changed)
		})
	})
}
