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

// versionMatch asks for the versions of one watch's service.
type versionMatch struct {
	lane           *laneState
	watchEvaluator *watchEvaluator
	source         servicehealth.VersionSource
	retryAt        time.Time
	versions       []rules.SeenVersion
}

// versionMatchBatch is what version matches must have in common to share a query.
type versionMatchBatch struct {
	prometheusName string
	at             time.Time
	lookback, step time.Duration
}

// addVersionMatchIfDue lists the service's versions, until the watch has found its own among them.
func (due *dueWork) addVersionMatchIfDue(h *laneState) {
	w, s, now := h.OpenWatch, h.watchEvaluator, due.now
	if s == nil || w == nil || now.Before(s.nextVersionMatchAt) || h.ID.FeatureFlag != "" {
		return
	}
	if s.lastEvaluations == nil && now.Sub(w.Deployment.OccurredAt) < servicehealth.FirstTrafficCheckDelay(*w.Plan) {
		return
	}
	if s.doAllRulesFindSeries() && !w.MayVersionMatchChange(now) && slices.Contains(h.Ledger.HealthyVersions, w.Deployment.PreviousVersion) {
		return // the usual deployment costs no query
	}
	source, ok := servicehealth.NewVersionSource(*w.Plan, h.ID.Environment)
	s.nextVersionMatchAt = farFuture
	if !ok {
		return
	}
	age := max(0, now.Sub(w.Deployment.OccurredAt))
	lookback := min(age.Truncate(time.Minute), time.Hour) + watcher.MaxLabelDelay + 3*time.Minute
	b := versionMatchBatch{
		prometheusName: w.Plan.PrometheusName, at: now.Add(-s.ingestionDelay).Truncate(time.Second),
		lookback: lookback, step: max(s.interval, (lookback / maxVersionMatchSteps).Round(time.Second)),
	}
	due.versionMatches[b] = append(due.versionMatches[b], versionMatch{lane: h, watchEvaluator: s, source: source, retryAt: now.Add(max(s.interval, min(age/10, time.Minute)))})
}

func (o *Owner) startVersionMatches(due *dueWork) {
	now := due.now
	for b, matches := range due.versionMatches {
		o.backgroundTasks.runningQueriesWaitGroup.Go(func() {
			sources := make([]servicehealth.VersionSource, len(matches))
			for i, m := range matches {
				sources[i] = m.source
			}
			versions, _ := o.queryVersions(sources, b.at, b.lookback, b.step) // the rules report errors
			for i := range matches {
				matches[i].versions = versions[i]
			}
			o.sendFunctionToLoop(func(ctx context.Context) {
				forEachInPortions(ctx, o, matches, func(ctx context.Context, m versionMatch) { o.submitSeenVersions(ctx, m, now) }, nil)
			})
		})
	}
}

func (o *Owner) submitSeenVersions(ctx context.Context, m versionMatch, askedAt time.Time) {
	h, s := m.lane, m.watchEvaluator
	if h.watchEvaluator != s || !s.isCurrentForWatch(h.OpenWatch) {
		return
	}
	err := o.applyInputAndStartRollback(ctx, h.ID, watcher.LaneInput{SeenVersions: m.versions})
	if err != nil || h.OpenWatch != nil && !h.OpenWatch.IsVersionMatchFinal(m.versions, askedAt) {
		s.nextVersionMatchAt = m.retryAt
	}
}

func (s *watchEvaluator) doAllRulesFindSeries() bool {
	return slices.ContainsFunc(s.lastEvaluations, func(e rules.Evaluation) bool { return e.TotalEvents > 0 }) &&
		!slices.ContainsFunc(s.lastEvaluations, func(e rules.Evaluation) bool {
			return e.Verdict == rules.VerdictNoData && e.Sign != rules.SignNotJudged
		})
}
