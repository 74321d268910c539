package argocd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// dryRunTimeout lets Argo CD fetch and render a revision that it hasn't cached. A failing workload waits that long at most.
	dryRunTimeout = 25 * time.Second
	tidyTimeout   = 2 * time.Second
	// onlyOutOfSync lets Argo CD's own comparison say what differs. kubectl calls nearly everything "configured".
	onlyOutOfSync = "ApplyOutOfSyncOnly=true"
	withoutHooks  = `{"apply": {}}`
)

var errNoAnswer = errors.New("it didn't finish in time. Check its controller, the sync windows, and the health of each wave")

// Compare returns the objects that a sync would change, create or delete. It is a dry run.
func (c Client) Compare(ctx context.Context, with Source) ([]Result, error) {
	results, err := c.dryRun(ctx, syncOperation{Source: with, Prune: true, SyncOptions: []string{onlyOutOfSync}})
	return slices.DeleteFunc(results, func(r Result) bool { return r.Status == "PruneSkipped" }), err
}

// ReadImages returns those that Git names for a workload now, if Argo CD tells them. It is a dry run.
func (c Client) ReadImages(ctx context.Context, of Resource) ([]string, error) {
	results, err := c.dryRun(ctx, syncOperation{Resources: []Resource{of}})
	for _, r := range results {
		if r.Resource == of && r.Status == "Synced" {
			return r.Images, nil
		}
	}
	return nil, err
}

// Sync gives only these objects the source's state, and runs no hook.
func (c Client) Sync(ctx context.Context, to Source, changes []Result) error {
	if len(changes) == 0 { // an empty list would mean all
		return nil
	}
	sync := syncOperation{Source: to}
	for _, change := range changes {
		sync.Resources = append(sync.Resources, change.Resource)
		sync.Prune = sync.Prune || change.isDeletion()
	}
	_, err := c.operate(ctx, sync)
	return err
}

func (c Client) dryRun(ctx context.Context, sync syncOperation) ([]Result, error) {
	ctx, cancel := context.WithTimeout(ctx, dryRunTimeout)
	defer cancel()
	sync.DryRun = true
	return c.operate(ctx, sync)
}

func (c Client) operate(ctx context.Context, sync syncOperation) (results []Result, _ error) {
	endTurn, err := c.awaitTurn(ctx)
	if err != nil {
		return nil, err
	}
	defer endTurn()
	defer c.tidy(ctx)
	err = c.request(ctx, sync)
	if err == nil {
		results, err = c.awaitResults(ctx)
	}
	if err != nil && ctx.Err() != nil {
		return nil, errNoAnswer
	}
	return results, err
}

func (c Client) request(ctx context.Context, sync syncOperation) error {
	return c.reconcile(ctx, func(app Application) (bool, error) {
		switch {
		case !app.IsAtRest():
			return false, ErrSyncedByOthers
		case app.Operation != nil: // of a daemon that has died
			return false, c.stop(ctx, app)
		}
		requested := operation{Sync: sync, InitiatedBy: initiator{Username: ownUser}}
		requested.Sync.SyncStrategy = json.RawMessage(withoutHooks)
		requested.Sync.SyncOptions = append(slices.DeleteFunc(app.Spec.SyncPolicy.SyncOptions, changesScope), sync.SyncOptions...)
		text, err := json.Marshal(requested)
		if err != nil {
			return false, err
		}
		others := withoutState
		switch {
		case sync.ignoresLabels:
			others = app.withLabelRuleAndNoState()
		case app.hasLabelRule():
			others += ", " + app.withoutLabelRule()
		}
		return true, c.patch(ctx, app, fmt.Sprintf(`"operation": %s, %s`, text, others))
	})
}

func changesScope(option string) bool {
	return option == onlyOutOfSync || option == "CreateNamespace=true"
}

func (c Client) awaitResults(ctx context.Context) (results []Result, _ error) {
	err := c.reconcile(ctx, func(app Application) (bool, error) {
		state := app.Status.OperationState
		switch {
		case app.Operation != nil && app.Operation.isOwn():
			return false, nil
		case !state.Operation.isOwn():
			return false, ErrSyncedByOthers
		case state.Phase != succeeded:
			return false, explainFailure(state)
		}
		results = state.SyncResult.Resources
		return true, nil
	})
	return results, err
}

// explainFailure leaves out Argo CD's words, which may quote values.
func explainFailure(state operationState) error {
	var failed []string
	for _, r := range state.SyncResult.Resources {
		if r.Status == "SyncFailed" || r.HookPhase == "Failed" {
			failed = append(failed, r.String())
		}
	}
	if len(failed) > 0 {
		return fmt.Errorf("its sync failed at %s", strings.Join(failed, ", "))
	}
	return errors.New("it couldn't fetch or render the revision, or was stopped. The Application's events say why")
}

// stop is for Bakewatch's own operation, which has no hooks.
func (c Client) stop(ctx context.Context, app Application) error {
	if app.Status.OperationState.isUnderWay() {
		return c.patch(ctx, app, withTermination)
	}
	return c.patch(ctx, app, withoutOperation)
}

// tidy leaves no operation that would block the next sync, and no dry run, whose revision auto-sync would count as deployed.
func (c Client) tidy(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), tidyTimeout)
	defer cancel()
	_ = c.reconcile(ctx, func(app Application) (bool, error) { // the next operation tries again, and so does the end of the hold
		switch {
		case app.hasLabelRule():
			return false, c.patch(ctx, app, app.withoutLabelRule())
		case app.isSyncedByOthers():
		case app.Operation != nil:
			return false, c.stop(ctx, app)
		case app.Status.OperationState.Operation.Sync.DryRun:
			return true, c.patch(ctx, app, withoutState)
		}
		return true, nil
	})
}
