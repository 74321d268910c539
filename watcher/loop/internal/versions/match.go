package versions

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/evaluate"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/history"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
)

// maxVersionMatchSteps limits the instants at which Prometheus looks for the first sign of a version.
const maxVersionMatchSteps = 400

// versionMatch asks for the versions of one watch's service.
type versionMatch struct {
	lane      *lanes.State
	evaluator *evaluate.Watch
	source    servicehealth.VersionSource
	retryAt   time.Time
	versions  []rules.SeenVersion
}

// versionMatchBatch is what version matches must have in common to share a query.
type versionMatchBatch struct {
	prometheusName string
	at             time.Time
	lookback, step time.Duration
}

// MatchIfDue lists the service's versions, until the watch has found its own among them. It returns when that is
// due next.
func (f *Follower) MatchIfDue(h *lanes.State, now time.Time) time.Time {
	w, s, next := h.OpenWatch, h.Evaluator, f.nextMatchAt.OfEvaluator(h)
	if s == nil || w == nil || !w.AreRulesEvaluatedNow() || now.Before(*next) || h.ID.FeatureFlag != "" {
		return *next
	}
	if s.Evaluations == nil && now.Sub(w.Deployment.OccurredAt) < servicehealth.FirstTrafficCheckDelay(*w.Plan) {
		return *next
	}
	isPreviousKnown := h.Ledger.History().IsHealthy(w.Deployment.PreviousVersion) && len(h.Ledger.History().List(history.Unannounced)) == 0
	if doAllRulesFindSeries(s) && !w.MayVersionMatchChange(now) && isPreviousKnown {
		return *next // the usual deployment costs no query
	}
	source, ok := f.findVersionSource(h, now)
	*next = evaluate.Never
	if !ok {
		return *next
	}
	age := max(0, now.Sub(w.Deployment.OccurredAt))
	lookback := min(age.Truncate(time.Minute), time.Hour) + watcher.MaxLabelDelay + 3*time.Minute
	b := versionMatchBatch{
		prometheusName: w.Plan.PrometheusName, at: now.Add(-s.Delay).Truncate(time.Second),
		lookback: lookback, step: max(s.Interval, (lookback / maxVersionMatchSteps).Round(time.Second)),
	}
	f.dueMatches[b] = append(f.dueMatches[b], versionMatch{lane: h, evaluator: s, source: source, retryAt: now.Add(max(s.Interval, min(age/10, time.Minute)))})
	return *next
}

// findVersionSource takes the label from the service's plan while the watch's own has lost it for a constant that may still change.
func (f *Follower) findVersionSource(h *lanes.State, now time.Time) (servicehealth.VersionSource, bool) {
	w := h.OpenWatch
	plan := w.Plan
	hasLostLabel := h.Ledger.Habits.Constant != "" && !plan.SeriesSelection.TellsVersionsApart()
	if hasLostLabel && w.MayVersionMatchChange(now) {
		plan = cmp.Or(f.PlanForDeployment(w.Deployment), plan)
	}
	return servicehealth.NewVersionSource(*plan, h.ID.Environment)
}

func (f *Follower) startVersionMatches(now time.Time) {
	defer clear(f.dueMatches)
	for shared, matches := range f.dueMatches {
		f.Loop.Go(func() {
			sources := make([]servicehealth.VersionSource, len(matches))
			for i, m := range matches {
				sources[i] = m.source
			}
			versions, _ := f.queryVersions(sources, shared.at, shared.lookback, shared.step) // the rules report errors
			for i := range matches {
				matches[i].versions = versions[i]
			}
			f.Loop.Send(func(ctx context.Context) {
				tasks.InPortions(ctx, f.Loop, matches, func(ctx context.Context, m versionMatch) { f.submitSeenVersions(ctx, m, now) }, nil)
			})
		})
	}
}

func (f *Follower) submitSeenVersions(ctx context.Context, m versionMatch, askedAt time.Time) {
	h := m.lane
	if !m.evaluator.IsCurrent() {
		return
	}
	err := f.Apply(ctx, h.ID, watcher.LaneInput{SeenVersions: m.versions})
	if err != nil || h.OpenWatch != nil && !h.OpenWatch.IsVersionMatchFinal(m.versions, askedAt) {
		*f.nextMatchAt.OfEvaluator(h) = m.retryAt
	}
}

func doAllRulesFindSeries(s *evaluate.Watch) bool {
	return slices.ContainsFunc(s.Evaluations, func(e rules.Evaluation) bool { return e.TotalEvents > 0 }) &&
		!slices.ContainsFunc(s.Evaluations, func(e rules.Evaluation) bool {
			return e.Verdict == rules.VerdictNoData && e.Sign != rules.SignNotJudged
		})
}
