package loop

import (
	"errors"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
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

// findMetricsLoss looks at the first enforced rule that is blind. It returns zero if there is none, or if the rule's own
// query is at fault.
func (s *watchEvaluator) findMetricsLoss(w *watcher.Watch) metricsLoss {
	for i, f := range s.ruleStates {
		if f.IsShadow || s.lastEvaluations[i].Verdict != rules.VerdictBlind {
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

// findWatchThatPagedAboutMetricsLoss returns 0 if none has. A page goes on counting for blind_for after its watch
// has ended or got data, because thousands of watches don't get theirs at the same moment.
func (o *Owner) findWatchThatPagedAboutMetricsLoss(w *watcher.Watch, s *watchEvaluator, now time.Time) uint64 {
	page := o.pagesByMetricsLoss[s.findMetricsLoss(w)]
	if now.Sub(page.lastBlindAt) > max(time.Duration(w.Plan.MaxBlindDuration), 2*s.interval) {
		return 0
	}
	return page.watchSeq
}

// rememberPageAboutMetricsLoss is called after each round. The page stays one about its first cause: if that was a slow
// query, it must not stand for the outage that follows.
func (o *Owner) rememberPageAboutMetricsLoss(w *watcher.Watch, s *watchEvaluator, now time.Time) {
	if w == nil || !w.HasPagedAboutLostMetrics || s.metricsLostSince.IsZero() {
		s.pagedMetricsLoss = nil
		return
	}
	if s.pagedMetricsLoss == nil {
		s.pagedMetricsLoss = new(s.findMetricsLoss(w))
	}
	if loss := *s.pagedMetricsLoss; loss != (metricsLoss{}) {
		o.pagesByMetricsLoss[loss] = metricsLossPage{w.Seq, now}
	}
}
