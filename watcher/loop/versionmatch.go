package loop

import (
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
	"github.com/bakewatch/bakewatch/watcher"
)

// maxVersionMatchSteps limits the instants at which Prometheus looks for the first sign of a version.
const maxVersionMatchSteps = 400

// startVersionMatchIfDue lists the service's versions in the background, until the watch has found its own among them.
func (o *Owner) startVersionMatchIfDue(h *laneState, now time.Time) {
	w, s := h.OpenWatch, h.watchEvaluator
	if s == nil || w == nil || now.Before(s.nextVersionMatchAt) || h.ID.FeatureFlag != "" {
		return
	}
	if s.lastEvaluations == nil && now.Sub(w.Deployment.OccurredAt) < servicehealth.FirstTrafficCheckDelay(w.Plan) {
		return
	}
	if s.doAllRulesFindSeries() && !w.MayVersionMatchChange(now) && slices.Contains(h.Ledger.HealthyVersions, w.Deployment.PreviousVersion) {
		return // the usual deployment costs no query
	}
	source, ok := servicehealth.NewVersionSource(w.Plan, h.ID.Environment)
	s.isFirstVersionMatchRunning, s.nextVersionMatchAt = ok && s.nextVersionMatchAt.IsZero(), farFuture
	if !ok {
		return
	}
	age := max(0, now.Sub(w.Deployment.OccurredAt))
	lookback := min(age.Truncate(time.Minute), time.Hour) + watcher.MaxLabelDelay + 3*time.Minute
	step, at := max(s.interval, (lookback/maxVersionMatchSteps).Round(time.Second)), now.Add(-s.ingestionDelay).Truncate(time.Second)
	o.backgroundTasks.runningQueriesWaitGroup.Go(func() {
		versions, _ := o.queryVersions([]servicehealth.VersionSource{source}, at, lookback, step) // the rules report errors
		o.sendFunctionToLoop(func(ctx context.Context) {
			if s.isFirstVersionMatchRunning = false; h.watchEvaluator != s || !s.isCurrentForWatch(h.OpenWatch) {
				return
			}
			s.seenVersions = versions[0]
			err := o.applyInputAndStartRollback(ctx, h.ID, watcher.LaneInput{SeenVersions: s.seenVersions})
			if err != nil || h.OpenWatch != nil && !h.OpenWatch.IsVersionMatchFinal(s.seenVersions, now) {
				s.nextVersionMatchAt = now.Add(max(s.interval, min(age/10, time.Minute)))
			}
		})
	})
}

func (s *watchEvaluator) doAllRulesFindSeries() bool {
	return slices.ContainsFunc(s.lastEvaluations, func(e rules.Evaluation) bool { return e.TotalEvents > 0 }) &&
		!slices.ContainsFunc(s.lastEvaluations, func(e rules.Evaluation) bool { return e.Verdict == rules.VerdictNoData })
}

// labelsWithTraffic is for plans with a join, whose requests have no version label.
func (s *watchEvaluator) labelsWithTraffic() (labels []string) {
	for _, v := range s.seenVersions {
		if v.TrafficShare > 0 {
			labels = append(labels, v.Label)
		}
	}
	return labels
}

// queryVersions sends one query. It returns a list for each source, which is empty after an error.
func (o *Owner) queryVersions(sources []servicehealth.VersionSource, at time.Time, lookback, step time.Duration) ([][]rules.SeenVersion, error) {
	list, batch := servicehealth.NewVersionListQuery(sources, lookback, step), queryBatch{from: at, timeout: 30 * time.Second}
	result := failAllResultsIfCountIsWrong(o.runQueryBatch(batch, []rules.Query{list.Query}, nil), 1, batch)[0][0]
	return list.ReadVersions(result.Samples, at), result.Err
}
