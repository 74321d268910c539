package loop

import (
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// PreviewWatch says what the lane would do if the version were deployed now. The plan may be nil. It reads what the loop
// has published, so neither waits for the other.
func (o *Owner) PreviewWatch(d rules.Deployment, plan *rules.Plan) watcher.WatchPreview {
	in := watcher.LaneInput{
		Now: o.Now(), DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: d, Plan: plan}, ActiveSafetyGuards: o.ActiveSafetyGuardsForService(d.Service),
	}
	if plan != nil {
		in.OnCall = o.OnCallPeopleForPlan(*plan)
	}
	published, _ := o.laneSnapshotsByID.Load(d.LaneID())
	l, isKnown := published.(*laneSnapshot)
	if !isKnown {
		return watcher.Lane{ID: d.LaneID()}.PreviewWatch(in)
	}
	in.LastEvaluations = l.latestEvaluations
	return l.PreviewWatch(in)
}
