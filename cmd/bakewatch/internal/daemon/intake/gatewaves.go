package intake

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/ready"
)

// AdvisePromotion is called by watcher.AdvisePromotion. Other environments can hold a rollout, but never abort it.
func (g Gate) AdvisePromotion(ctx context.Context, about watcher.PromotionAdviceRequest) (watcher.PromotionAdvice, error) {
	named := g.Receiver.Settings.Names.Load().Resolve(rules.LaneID{Service: about.Service, Environment: about.Environment})
	about.Service, about.Environment = named.Service, named.Environment
	advice, err := g.adviseOnRollout(ctx, about)
	if err == nil && advice.Verdict != watcher.PromotionVerdictRollBack {
		if reason := g.findHoldByEnvironments(ctx, rules.LaneID{Service: advice.Service, Environment: advice.DeployedEnvironment}, advice.WatchSeq); reason != "" {
			return hold(advice, "%s", reason), nil
		}
	}
	return advice, err
}

// ShowWatch makes `wait --stage` hold as the gates do.
func (g Gate) ShowWatch(ctx context.Context, ref watcher.WatchRef) (watcher.WatchView, error) {
	view, err := g.Owner.ShowWatch(ctx, ref)
	g.MarkHeldStage(ctx, &view)
	return view, err
}

// MarkHeldStage takes back that a stage may be promoted, if other environments hold it.
func (g Gate) MarkHeldStage(ctx context.Context, view *watcher.WatchView) {
	if stage := view.Stage; stage != nil && !stage.PromotableSince.IsZero() {
		if stage.HoldReason = g.findHoldByEnvironments(ctx, view.Lane, view.WatchSeq); stage.HoldReason != "" {
			stage.PromotableSince = time.Time{}
		}
	}
}

// findHoldByEnvironments returns what `ready` has against a watch that is still rolling out, or "". It asks the plan in
// force, so that correcting a plan frees the rollout.
func (g Gate) findHoldByEnvironments(ctx context.Context, id rules.LaneID, watch uint64) string {
	lanes := g.ListEnvironments(id)
	w := lanes[slices.IndexFunc(lanes, func(l *watcher.Lane) bool { return l.ID == id })].OpenWatch
	if w == nil || w.Seq != watch || !w.BakeStartedAt.IsZero() || w.RollbackDecision != nil || w.IsRollbackDeployment {
		return ""
	}
	d := w.Deployment
	facts := ready.Facts{Now: g.Now(), Deployment: d, Plan: *cmp.Or(g.PlanForDeployment(d), w.Plan)}
	if len(facts.Plan.ListReadySpecs()) == 0 {
		return ""
	}
	facts.Preview = g.PreviewWatch(d, nil)
	facts.Candidate, _ = g.FindCandidate(ctx, id, d.Version) // without it, there is no override
	for _, c := range ready.Decide(facts).Conditions {
		if c.Blocks && (c.Condition == rules.ConditionElsewhere || c.Condition == rules.ConditionWaves) {
			return "The rollout must wait. " + c.Text
		}
	}
	return ""
}
