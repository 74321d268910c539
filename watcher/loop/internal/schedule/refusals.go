package schedule

import (
	"context"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/rules"
)

// followRefusals does what is due for a rule that the server hasn't answered in full.
func (s *Scheduler) followRefusals(rule *evaluate.Progress, last time.Time) {
	w := rule.Watch
	if recheck, isDue := rule.BeginRecheckIfDue(last); isDue {
		send := s.newRefusalSender(recheck.Prometheus)
		s.Loop.Go(func() {
			results := send(recheck.Batch, recheck.Query)
			s.Loop.Send(func(context.Context) {
				if w.IsCurrent() {
					rule.EndRecheck(results[0], last)
					s.wake(w)
				}
			})
		})
	}
	if count := rule.BeginPartialCountIfDue(last); count != nil {
		send := s.newRefusalSender(count.Prometheus())
		s.Loop.Go(func() {
			count.Advance(send)
			s.Loop.Send(func(ctx context.Context) {
				rule.EndPartialCount(count)
				s.Rounds.Run(ctx, w, s.Loop.Now())
			})
		})
	}
}

func (s *Scheduler) wake(w *evaluate.Watch) {
	if h := s.Lanes.Own(w.Lane); h != nil {
		h.IdleUntil = time.Time{}
	}
}

// newRefusalSender has slots of its own, so that such work never delays a rule that the server does answer.
func (s *Scheduler) newRefusalSender(prometheus string) func(evaluate.Batch, rules.Query) []rules.QueryResult {
	pace := s.getOrCreateRangeQuerySlots(rangeQuerySlotsKey{prometheusName: prometheus, isForRefusals: true})
	return func(b evaluate.Batch, q rules.Query) []rules.QueryResult {
		return s.Queries.Run(b, []rules.Query{q}, pace)[0]
	}
}
