package gitops

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// rollingSyncUser starts the syncs of RollingSync, and no others.
const rollingSyncUser = "applicationset-controller"

// checkNoRollingSync refuses an Application whose ApplicationSet starts its syncs. Those need no auto-sync, so no hold stops them.
func (c *Client) checkNoRollingSync(ctx context.Context, app *object) error {
	const refusal = `%s has RollingSync, which would undo a rollback in the cluster: revert the release in Git, or let an executor with use = "git" do that`
	ref := findApplicationSet(app)
	if ref.Name == "" {
		return nil
	}
	set, err := c.get(ctx, ref)
	switch {
	case err == nil && hasRollingSync(set, app):
		return refuse(refusal, ref)
	case err == nil, apierrors.IsNotFound(err), !hadRollingSync(app):
		return nil
	case apierrors.IsForbidden(err):
		return refuse(refusal+". If RollingSync is off by now, allow Bakewatch to get applicationsets", ref)
	}
	return err
}

func findApplicationSet(app *object) Ref {
	for _, parent := range app.GetOwnerReferences() {
		if parent.Kind == kindApplicationSet {
			return Ref{kindApplicationSet, app.GetNamespace(), parent.Name}
		}
	}
	return Ref{}
}

func hasRollingSync(set, app *object) bool {
	// A controller without progressive syncs ignores the strategy, and reports no progress.
	isReconciled := len(field[[]any](set.Object, "status", "conditions")) > 0
	isIgnored := isReconciled && len(field[[]any](set.Object, "status", "applicationStatus")) == 0
	if isIgnored || field[string](set.Object, "spec", "strategy", "type") != "RollingSync" {
		return false
	}
	for _, step := range field[[]any](set.Object, "spec", "strategy", "rollingSync", "steps") {
		isSelected := true
		for _, expression := range field[[]any](step, "matchExpressions") {
			value, hasLabel := app.GetLabels()[field[string](expression, "key")]
			isListed := hasLabel && slices.Contains(field[[]any](expression, "values"), any(value))
			wantsListed := field[string](expression, "operator") == "In"
			isSelected = isSelected && isListed == wantsListed
		}
		if isSelected {
			return true
		}
	}
	return false
}

// hadRollingSync is what the Application itself shows, for when its ApplicationSet can't be read.
func hadRollingSync(app *object) bool {
	for _, entry := range field[[]any](app.Object, "status", "history") {
		if field[string](entry, "initiatedBy", "username") == rollingSyncUser {
			return true
		}
	}
	return field[string](app.Object, "status", "operationState", "operation", "initiatedBy", "username") == rollingSyncUser
}
