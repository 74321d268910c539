package loop

import (
	"errors"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

// metricsLoss is a failure of a Prometheus, and whom it concerns. One watch pages about it, for all that have it.
type metricsLoss struct {
	prometheusName                     string
	reason                             rules.QueryErrorReason
	environment, owner, pagingChannels string // receivers route by these
}

// metricsLossPage is the watch that has paged, and when it last had no data.
type metricsLossPage struct {
	watchSeq    uint64
	lastBlindAt time.Time
}

type lossPages struct {
	byLoss map[metricsLoss]metricsLossPage
	paged  lanes.Slots[*metricsLoss] // nil: the watch hasn't paged
}

// findMetricsLoss looks at the first enforced rule that is blind. It returns zero if there is none, or if the rule's own
// query is at fault.
func findMetricsLoss(s *evaluate.Watch, w *watcher.Watch) metricsLoss {
	for i, f := range s.Rules {
		if f.IsShadow || s.Evaluations[i].Verdict != rules.VerdictBlind {
			continue
		}
		failed, isKnown := errors.AsType[*rules.QueryError](f.Err)
		if !isKnown || !failed.Reason.IsTransient() && failed.Reason != rules.QueryResultPartial {
			break
		}
		return metricsLoss{w.Plan.PrometheusName, failed.Reason, w.Deployment.Environment, w.Plan.Owner, strings.Join(w.Plan.NotificationChannels.PagingChannels, "\n")}
	}
	return metricsLoss{}
}

// findWatchThatPaged returns 0 if none has. A page goes on counting for blind_for after its watch
// has ended or got data, because thousands of watches don't get theirs at the same moment.
func (p *lossPages) findWatchThatPaged(w *watcher.Watch, s *evaluate.Watch, now time.Time) uint64 {
	page := p.byLoss[findMetricsLoss(s, w)]
	if now.Sub(page.lastBlindAt) > max(time.Duration(w.Plan.MaxBlindDuration), 2*s.Interval) {
		return 0
	}
	return page.watchSeq
}

// remember is called after each round. The page stays one about its first cause: if that was a slow
// query, it must not stand for the outage that follows.
func (p *lossPages) remember(h *lanes.State, s *evaluate.Watch, now time.Time) {
	w, paged := h.OpenWatch, p.paged.OfEvaluator(h)
	if w == nil || !w.HasPagedAboutLostMetrics || s.MetricsLostSince.IsZero() {
		*paged = nil
		return
	}
	if *paged == nil {
		*paged = new(findMetricsLoss(s, w))
	}
	if loss := **paged; loss != (metricsLoss{}) {
		p.byLoss[loss] = metricsLossPage{w.Seq, now}
	}
}
