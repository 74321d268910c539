package gitops

import (
	"context"
	"encoding/json"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// getOwner is get for those who read the hold. If the annotation is lost in the cluster, the result still has it.
func (c *Client) getOwner(ctx context.Context, ref Ref) (owner *object, isLost bool, _ error) {
	return c.withCopy(ctx, ref, func() (*object, error) { return c.get(ctx, ref) })
}

// withCopy runs a request that returns the owner. It restores a lost annotation from the copy, and brings the copy up to date.
//
// The copy has only what the API server has confirmed. Written ahead of a patch that fails, it would claim a person's pause.
// Flux needs none: it leaves the annotations of others alone.
func (c *Client) withCopy(ctx context.Context, ref Ref, request func() (*object, error)) (owner *object, isLost bool, err error) {
	if ref.Kind != kindApplication || c.copies == nil || c.copies.Store == nil {
		owner, err = request()
		return owner, false, err
	}
	unlock, err := c.copies.Lock(ctx, ref.String())
	if err != nil {
		return nil, false, err
	}
	defer unlock()
	owner, err = request()
	if err != nil {
		return nil, false, err
	}
	err = c.copies.Update(ctx, owner.GetUID(), func(stored string) string {
		isLost = hasLostHold(owner, stored)
		if isLost {
			_ = unstructured.SetNestedField(owner.Object, stored, "metadata", "annotations", HoldAnnotation) // the API server has checked its shape
		}
		if _, isIntact := readHold(owner); !isIntact {
			return ""
		}
		return owner.GetAnnotations()[HoldAnnotation]
	})
	return owner, isLost, err
}

// hasLostHold reports whether the annotation is missing, while nothing shows that the stored hold has ended.
func hasLostHold(app *object, stored string) bool {
	_, isAnnotated := app.GetAnnotations()[HoldAnnotation]
	h, isIntact := parseHold(app, stored)
	if isAnnotated || !isIntact {
		return false
	}
	// A refresh that was under way may still start a sync. A later sync shows that auto-sync was on in between.
	syncedAt := findLastAutoSync(app)
	for _, cl := range h.Claims {
		if syncedAt.Before(cl.Since.Add(maxStatusLag)) {
			return true
		}
	}
	return false
}

// findLastAutoSync returns when the last automated sync in an Application's history began, or zero.
func findLastAutoSync(app *object) (startedAt time.Time) {
	var status struct {
		History []struct {
			DeployStartedAt time.Time
			InitiatedBy     struct{ Automated bool }
		}
	}
	_ = json.Unmarshal([]byte(toJSON(app.Object["status"])), &status) // what can't be read shows no sync
	for _, entry := range status.History {
		if entry.InitiatedBy.Automated {
			startedAt = entry.DeployStartedAt
		}
	}
	return startedAt
}
