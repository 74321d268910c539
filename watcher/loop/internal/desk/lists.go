package desk

import (
	"context"
	"slices"

	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
)

// ListLanes implements watcher.Desk. It leaves out what makes a long list large.
func (d *Desk) ListLanes(ctx context.Context) ([]watcher.LaneView, error) {
	views, err := watcher.ListLanes(ctx, d, true)
	for _, view := range views {
		if w := view.OpenWatch; w != nil {
			w.Evaluations = watcher.EvaluationsWithoutQueries(w.Evaluations)
		}
	}
	return views, err
}

// ListLanesInDetail is ListLanes with the plans, deployments, queries and curves of open watches. It reads what the loop
// has published, so neither waits for the other.
func (d *Desk) ListLanesInDetail() ([]watcher.LaneView, error) {
	if err := d.cfg.Loop.Err(); err != nil {
		return nil, err
	}
	var views []watcher.LaneView
	for l := range d.cfg.Lanes.Snapshots {
		func() {
			defer panics.Recover(nil) // a view must neither stop a rollback nor hide other lanes
			// Disarming changes no lane, so the loop can't publish it.
			view := l.View(d.cfg.ActiveSafetyGuardsForService(l.ID.Service).DisarmedReason)
			view.Hold, view.Owner = d.cfg.HoldOf(l.ID), d.findOwner(l.Lane)
			view.RenamedTo = d.cfg.Names().FindNewName(l.ID)
			views = append(views, view)
		}()
	}
	views = append(views, d.viewsOfDisarmedServicesWithoutLane(views)...)
	d.addArmGroups(views)
	slices.SortFunc(views, func(a, b watcher.LaneView) int { return lanes.CompareIDs(a.Lane, b.Lane) })
	return views, nil
}

// findOwner asks the open watch if the lane has lost its plan.
func (d *Desk) findOwner(l *watcher.Lane) string {
	if plan := d.cfg.PlanForDeployment(rules.Deployment{Service: l.ID.Service, Environment: l.ID.Environment, FeatureFlag: l.ID.FeatureFlag}); plan != nil {
		return plan.Owner
	}
	if l.OpenWatch != nil {
		return l.OpenWatch.Plan.Owner
	}
	return ""
}

// AllLanes yields the lanes without waiting for the loop. They never change.
func (d *Desk) AllLanes(yield func(*watcher.Lane) bool) {
	d.cfg.Lanes.Snapshots(func(l *lanes.Snapshot) bool { return yield(l.Lane) })
}

// CountOpenWatches doesn't wait for the loop.
func (d *Desk) CountOpenWatches() lanes.OpenWatchCounts { return d.cfg.Lanes.CountOpenWatches() }

// PreviewWatch says what the lane would do if the version were deployed now. The plan may be nil. It reads what the loop
// has published, so neither waits for the other.
func (d *Desk) PreviewWatch(deployment rules.Deployment, plan *rules.Plan) watcher.WatchPreview {
	in := watcher.LaneInput{
		Now: d.cfg.Loop.Now(), DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: deployment, Plan: plan}, ActiveSafetyGuards: d.cfg.ActiveSafetyGuardsForService(deployment.Service),
	}
	if plan != nil {
		in.OnCall = d.cfg.OnCallPeopleForPlan(*plan)
		in.ActiveSafetyGuards.BudgetSpentReason = d.cfg.Budget.PreviewSpentReason(deployment.LaneID(), plan, in.Now)
	}
	l, _ := d.cfg.Lanes.Snapshot(deployment.LaneID())
	in.LastEvaluations = l.Evaluations
	preview := l.PreviewWatch(in)
	preview.Hold = d.cfg.HoldOf(deployment.LaneID())
	preview.Lanes = d.ListEnvironments(l.ID)
	preview.Namesakes = d.cfg.Lanes.Environments.Namesakes(l.ID, deployment.Image)
	return preview
}

// ListEnvironments returns a lane and its like in other environments, of all partitions. It doesn't wait for the loop.
func (d *Desk) ListEnvironments(id rules.LaneID) []*watcher.Lane {
	return d.cfg.Lanes.Environments.Lanes(id)
}
