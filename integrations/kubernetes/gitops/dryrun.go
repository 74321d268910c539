package gitops

import (
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/argocd"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// dryRunRetry is long, because each failure can make Argo CD notify people. A new commit is tried at once.
const dryRunRetry = 5 * time.Minute

// A fix must not be deployed into the running rollback, which would then count as failed. Argo CD's health doesn't show the
// bad pods that are still stopping, and a rollback's default timeout is the longest that it takes.
const minRollback, maxRollback = time.Minute, 5 * time.Minute

// dryRun is what Argo CD has said that it would deploy to a claim's workload.
type dryRun struct {
	Fingerprint string    `json:"of"`
	Images      []string  `json:"images,omitempty"`
	FailedAt    time.Time `json:"failed,omitzero"`
}

// renewDryRun asks Argo CD once for each commit. It is a patch of its own, because the dry run changes the Application.
func (c *Client) renewDryRun(ctx context.Context, ref Ref, key string, current workload.Version) error {
	if ref.Kind != kindApplication || c.argoURL != "" {
		return nil
	}
	app, _, err := c.getOwner(ctx, ref)
	if err != nil {
		return err
	}
	h, isIntact := readHold(app)
	cl, isClaimed := h.Claims[key]
	if !isIntact || !isClaimed || !cl.needsDryRun(app, current) {
		return nil
	}
	of := ParseRef(cl.Workload)
	resource := argocd.Resource{Group: field[string](resourceStatus(app, of), "group"), Kind: of.Kind, Namespace: of.Namespace, Name: of.Name}
	result := dryRun{Fingerprint: fingerprint(app, comparedRevision(app))}
	result.Images, err = argocd.Client{Cluster: c.cluster, Namespace: ref.Namespace, Name: ref.Name}.ReadImages(ctx, resource)
	if err != nil {
		result.FailedAt = time.Now().UTC()
	}
	return c.update(ctx, ref, func(app *object) mergePatch {
		h, isIntact := readHold(app)
		cl, isClaimed := h.Claims[key]
		if !isIntact || !isClaimed {
			return nil
		}
		cl.DryRun = result
		h.Claims[key] = cl
		return h.toPatch(app)
	})
}

func (cl claim) needsDryRun(app *object, current workload.Version) bool {
	now := fingerprint(app, comparedRevision(app))
	isSyncing := app.Object["operation"] != nil

	isGoingBack := current.Configuration == cl.BadVersion.Configuration || field[string](app.Object, "status", "health", "status") == "Progressing"
	mayStillGoBack := isGoingBack && time.Since(cl.Since) < maxRollback || now == cl.FirstFingerprint && time.Since(cl.Since) < minRollback
	if isSyncing || !hasController(app) || mayStillGoBack {
		return false
	}
	return cl.DryRun.Fingerprint != now || !cl.DryRun.FailedAt.IsZero() && time.Since(cl.DryRun.FailedAt) > dryRunRetry
}

// readDryRun reports what is known of the image that Git names now.
func (cl claim) readDryRun(app *object) (isBad, isOther bool) {
	if field[bool](resourceStatus(app, ParseRef(cl.Workload)), "requiresPruning") && comparedRevision(app) != cl.FirstRevision {
		return false, true // the workload is renamed or removed
	}
	if cl.BadVersion.Image == "" || len(cl.DryRun.Images) == 0 || cl.DryRun.Fingerprint != fingerprint(app, comparedRevision(app)) {
		return false, false
	}
	badRepository, badTag := splitImage(cl.BadVersion.Image)
	isBad = slices.ContainsFunc(cl.DryRun.Images, func(image string) bool {
		repository, tag := splitImage(image)
		return repository == badRepository && tag == badTag
	})
	return isBad, !isBad
}

// hasMisleadingLastSync reports whether auto-sync would skip a commit, because it counts a dry run or a stopped sync as its one try.
func hasMisleadingLastSync(owner *object) bool {
	last := field[any](owner.Object, "status", "operationState", "operation", "sync")
	return owner.Object["operation"] == nil && (field[bool](last, "dryRun") || field[any](last, "resources") != nil)
}

func hasController(app *object) bool {
	return field[string](app.Object, "status", "reconciledAt") != ""
}

// awaitsDryRun reports whether Argo CD has yet to be asked about the newest commit.
func (c *Client) awaitsDryRun(owner *object, cl claim) bool {
	return c.argoURL == "" && hasController(owner) && cl.DryRun.Fingerprint != fingerprint(owner, comparedRevision(owner))
}
