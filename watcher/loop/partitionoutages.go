package loop

import (
	"cmp"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/servicehealth"
)

// reducePlanForAttribution keeps what names a plan's dependencies and compares its service with before.
func reducePlanForAttribution(p rules.Plan) rules.Plan {
	specs := make([]rules.RuleSpec, len(p.Rules))
	for i, spec := range p.Rules {
		specs[i] = rules.RuleSpec{Name: spec.Name, EnforcementMode: spec.EnforcementMode, Window: spec.Window}
		if servicehealth.IsComparedRuleKind(spec.Kind) {
			specs[i] = spec
		}
	}
	return rules.Plan{
		Service: p.Service, DependsOn: p.DependsOn, EvaluationInterval: p.EvaluationInterval, Rules: specs,
		PrometheusName: p.PrometheusName, SeriesSelection: p.SeriesSelection,
	}
}

// listPlansOfOtherPartitions returns, sorted, the plans that the journal has shown for services without an own plan.
func (o *Owner) listPlansOfOtherPartitions(environment string, own []rules.Plan) (watched, unwatched []rules.Plan) {
	if len(o.plansOfOtherPartitions) == 0 {
		return nil, nil
	}
	hasOwnPlan := map[string]bool{}
	for i := range own {
		hasOwnPlan[own[i].Service] = true
	}
	for id, plan := range o.plansOfOtherPartitions {
		switch {
		case id != rules.LaneID{Environment: environment, Service: id.Service} || hasOwnPlan[id.Service]:
		case o.lanesOfOtherPartitions[id].OpenWatch != nil:
			watched = append(watched, *plan)
		default:
			unwatched = append(unwatched, *plan)
		}
	}
	for _, plans := range [][]rules.Plan{watched, unwatched} {
		slices.SortFunc(plans, func(a, b rules.Plan) int { return cmp.Compare(a.Service, b.Service) })
	}
	return watched, unwatched
}

// mayBeBreachedInOtherPartition is true for a watch of which the journal shows no breach yet. Partitions rule at the same
// time, so if its service got worse, it counts as breached: otherwise each would roll back before it hears of the other.
func (o *Owner) mayBeBreachedInOtherPartition(h *laneState) bool {
	return o.lanesOfOtherPartitions[h.ID] == h && h.OpenWatch != nil && !h.OpenWatch.IsBreached() && h.OpenWatch.RollbackDecision == nil
}

// hasRecoveredAccordingToJournal is for the lanes of other partitions, whose rules aren't evaluated here.
func (h *laneState) hasRecoveredAccordingToJournal() bool {
	w := h.OpenWatch
	if w == nil || w.RollbackDecision != nil || w.IsBreached() || w.AreMetricsLost {
		return false
	}
	evaluations := w.LastJournaledEvaluations.Unpack()
	breached, unjudged := w.OneBreachedAndOneUnjudgedReason(evaluations)
	return len(evaluations) > 0 && breached == "" && unjudged == ""
}
