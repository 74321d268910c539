package intake

import (
	"context"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// adviseFromStore answers for the rollout that was seen last. It asks no API server, and changes nothing.
func (g Gate) adviseFromStore(ctx context.Context, lane rules.LaneID, about watcher.PromotionAdviceRequest) (advice watcher.PromotionAdvice, isDecided bool) {
	attempt, err := g.Receiver.findAttempt(ctx, lane, fromStore)
	if err != nil || attempt.IsPending {
		return advice, false
	}
	view, err := g.ShowWatch(ctx, watcher.WatchRef{NumberEventIDOrService: lane.Service, Environment: lane.Environment, SkipsFeatureFlagLanes: true})
	if err != nil || g.Receiver.Settings.Names.Load().Resolve(view.Lane) != lane {
		return advice, false
	}
	switch {
	case !strings.HasPrefix(about.Revision, flaggerRevisionPrefix):
		advice = adviseOnAttempt(view, attempt, about)
	case attempt.Canary.IsFollowed:
		advice = adviseOnCanary(view, attempt, about)
	default:
		paired, err := g.loadPairing(ctx, lane)
		if err != nil {
			return advice, false
		}
		advice, _ = paired.advise(view, about)
	}
	return advice, standsWithoutCluster(advice, about)
}

// standsWithoutCluster promotes only what the request names. The cluster may have moved on to a version or a stage that wasn't judged.
func standsWithoutCluster(advice watcher.PromotionAdvice, about watcher.PromotionAdviceRequest) bool {
	if advice.Verdict != watcher.PromotionVerdictPromote {
		return advice.Verdict == watcher.PromotionVerdictRollBack
	}
	namesRollout := about.Version != "" || about.Revision != ""
	namesStage := about.Stage != "" && about.Stage == advice.Stage
	hasPassed := namesStage || advice.WatchOutcome == watcher.OutcomePassed
	return namesRollout && hasPassed
}
