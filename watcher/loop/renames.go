package loop

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/bakewatch/bakewatch/internal/rename"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// FollowRenames takes all that are in force, and copies what their former lanes know. Call it regularly, because a
// watch that is still open there may yet quarantine its version.
func (o *Owner) FollowRenames(ctx context.Context, renames []rename.Rename) error {
	names := rename.IndexNames(renames)
	o.names.Store(names)
	var errs []error
	for _, ofLane := range names.AllNewLanes {
		errs = append(errs, o.copyFormerLanes(ctx, ofLane))
	}
	return errors.Join(errs...)
}

// copyFormerLanes begins with the one that was used last, which knows what people have lifted since the others.
func (o *Owner) copyFormerLanes(ctx context.Context, renames []rename.Rename) error {
	id := renames[0].To
	plan := o.PlanForDeployment(rules.Deployment{Service: id.Service, Environment: id.Environment, FeatureFlag: id.FeatureFlag})
	var formers []*watcher.FormerName
	for _, r := range renames {
		if former, isKnown := o.lanes.Snapshot(r.From); isKnown && plan != nil {
			formers = append(formers, &watcher.FormerName{Lane: former.Lane, KeepsTargets: r.KeepsTargets, Plan: plan})
		}
	}
	slices.SortFunc(formers, func(a, b *watcher.FormerName) int { return cmp.Compare(b.Lane.LastEntrySeq, a.Lane.LastEntrySeq) })
	for _, former := range formers {
		in := watcher.LaneInput{Now: o.Now(), FormerName: former}
		lane, _ := o.lanes.Snapshot(id)
		if e, _ := lane.NextEntry(in); e.Heritage == nil { // nearly always, so the loop isn't disturbed
			continue
		}
		if err := o.tasks.Call(ctx, func(ctx context.Context) error { return o.applyInputAndStartRollback(ctx, id, in) }); err != nil {
			return err
		}
	}
	return nil
}

// offerToFormerLanes lets a watch finish that began under a former name. It takes the events about its version and its
// rollback, and ends at any other, which is then for the new lane.
func (o *Owner) offerToFormerLanes(ctx context.Context, d rules.Deployment) (isTaken bool, err error) {
	renames := o.names.Load().ListRenamesTo(d.LaneID())
	if len(renames) == 0 {
		return false, nil
	}
	for _, r := range renames {
		before, _ := o.lanes.Snapshot(r.From)
		if before.OpenWatch == nil {
			continue
		}
		event := watcher.DeploymentEventWithPlan{Deployment: d, Plan: before.OpenWatch.Plan, NewName: d.Service}
		event.Deployment.Service, event.Deployment.Environment = r.From.Service, r.From.Environment
		if err := o.submit(ctx, &event); err != nil {
			return false, err
		}
		if after, _ := o.lanes.Snapshot(r.From); after.OpenWatch != nil {
			return true, nil
		}
	}
	return false, o.copyFormerLanes(ctx, renames)
}

func (o *Owner) isFormerLaneWatched(r rename.Rename) bool {
	former, _ := o.lanes.Snapshot(r.From)
	return former.OpenWatch != nil
}

// withoutFormerlyWatched keeps a service that is watched under its former name from being its own neighbor, and its version from being discovered.
func (o *Owner) withoutFormerlyWatched(plans []rules.Plan) []rules.Plan {
	for id, renames := range o.names.Load().AllNewLanes {
		if slices.ContainsFunc(renames, o.isFormerLaneWatched) {
			plans = slices.DeleteFunc(slices.Clone(plans), func(p rules.Plan) bool { return p.Service == id.Service })
		}
	}
	return plans
}

func (o *Owner) listPlansOfNeighbors(environment string) []rules.Plan {
	return o.withoutFormerlyWatched(o.PlansInEnvironment(environment))
}

// newDiscoverablePlansFunc returns nil if nothing is discovered.
func (o *Owner) newDiscoverablePlansFunc() func() ([]rules.Plan, []string) {
	if o.PlansAndEnvironments == nil {
		return nil
	}
	return func() ([]rules.Plan, []string) {
		plans, environments := o.PlansAndEnvironments()
		return o.withoutFormerlyWatched(plans), environments
	}
}
