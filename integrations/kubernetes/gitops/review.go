package gitops

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// Review removes the claim of the rollback with this key if Git names another version. A new commit alone proves nothing:
// it may be about another service. The workload's current version is zero if it is unknown.
func (c *Client) Review(ctx context.Context, ref Ref, key string, current workload.Version) (actions.HoldStatus, error) {
	return c.ReviewAfterCommit(ctx, ref, key, current, "")
}

// ReviewAfterCommit also knows the commit with which Bakewatch has taken Git back.
func (c *Client) ReviewAfterCommit(ctx context.Context, ref Ref, key string, current workload.Version, commit string) (status actions.HoldStatus, _ error) {
	err := c.renewDryRun(ctx, ref, key, current)
	if err == nil {
		err = c.update(ctx, ref, func(owner *object) (patch mergePatch) {
			status, patch = c.reviewClaim(ctx, owner, key, current, commit)
			return patch
		})
	}
	if apierrors.IsNotFound(err) {
		return actions.HoldStatus{}, nil
	}
	return status, err
}

func (c *Client) reviewClaim(ctx context.Context, owner *object, key string, current workload.Version, commit string) (actions.HoldStatus, mergePatch) {
	h, isIntact := readHold(owner)
	reviewed, isClaimed := h.Claims[key]
	switch {
	case owner.GetAnnotations()[HoldAnnotation] == releasedMark:
		return actions.HoldStatus{}, newAnnotationPatch(nil)
	case !isClaimed:
		return actions.HoldStatus{}, nil
	case !isIntact && isPaused(owner):
		return actions.HoldStatus{Text: "It was paused again by hand, so Bakewatch won't resume it."}, newAnnotationPatch(nil)
	case !isIntact:
		return actions.HoldStatus{Text: describeResumed(refOf(owner), reviewed.BadVersion.Name)}, newAnnotationPatch(nil)
	}
	before := toJSON(reviewed)
	namesOther, err := c.lookForOtherVersion(ctx, owner, &reviewed)
	hasBadImage, hasOtherImage := reviewed.readDryRun(owner)
	if reviewed.Config == nil {
		namesOther = hasOtherImage || namesOther && !hasBadImage // Argo CD's answer is exact
	} else if hasOtherImage && len(reviewed.Config.Restored) > 0 {
		namesOther = namesOther || !reviewed.hasUnsyncedConfigMap(owner)
	}
	isBlind := reviewed.IsUnclear || err != nil && reviewed.Config != nil
	if namesOther || isSyncedWithOtherVersion(owner, reviewed, current) || isBlind && c.wouldDeployCommit(ctx, owner, commit) {
		delete(h.Claims, key)
		return actions.HoldStatus{Text: "Git no longer names the version that was rolled back. " + h.describeOtherClaims(owner)}, h.toPatch(owner)
	}
	if reviewed.Stopped == nil || toJSON(reviewed) != before {
		reviewed.Stopped = new(c.describeStopped(ctx, owner, ParseRef(reviewed.Workload)))
	}
	status := actions.HoldStatus{IsHeld: true, Command: h.resumeCommand(owner), Services: nameServices(owner), Text: h.describe(owner, reviewed.BadVersion.Name, *reviewed.Stopped)}
	if err != nil {
		status.Doubt = fmt.Sprintf("Bakewatch can't read which version Git names: %v. If Git is fixed, resume it yourself.", err)
	} else if !c.awaitsDryRun(owner, reviewed) && reviewed.IsUnclear && reviewed.LastFingerprint != reviewed.FirstFingerprint {
		status.Doubt = "Git has changed, but Bakewatch can't see which version it names. If Git is fixed, resume it yourself."
		if hasBadImage {
			status.Doubt = fmt.Sprintf("Git has changed, but still names %s. If you have fixed its configuration, sync or resume it yourself.", reviewed.BadVersion.Name)
		}
		if reviewed.Config != nil {
			status.Doubt = "Git has changed, but may still have the configuration that was rolled back. If Git is fixed, resume it yourself."
		}
		if owner.GetKind() == kindApplication && c.argoURL == "" && (!hasBadImage || reviewed.Config != nil) {
			status.Doubt += " With argocd_url in the executor, Bakewatch can ask Argo CD."
		}
	}
	if toJSON(reviewed) == before {
		return status, nil
	}
	h.Claims[key] = reviewed
	return status, h.toPatch(owner)
}

// maxStatusLag is how long after a hold Argo CD's "Synced" may still be about the bad version.
const maxStatusLag = time.Minute

var ignoredImagePattern = regexp.MustCompile(`[./](image|containers(/\d+|\[\d*\])?|template|spec)"|"` + workload.FieldManager + `"`)

// isSyncedWithOtherVersion is true after a revert in Git, or a sync by hand. Argo CD goes on comparing while auto-sync is off.
func isSyncedWithOtherVersion(app *object, cl claim, current workload.Version) bool {
	comparedAt, _ := time.Parse(time.RFC3339, field[string](app.Object, "status", "reconciledAt"))
	isFresh := comparedRevision(app) != cl.FirstRevision || comparedAt.Sub(cl.Since) > maxStatusLag
	ref := ParseRef(cl.Workload)
	if cl.hasUnsyncedConfigMap(app) {
		return false
	}
	return isFresh && current.Name != "" && current.Configuration != cl.BadVersion.Configuration &&
		field[string](resourceStatus(app, ref), "status") == "Synced" &&
		!ignoredImagePattern.MatchString(toJSON(field[any](app.Object, "spec", "ignoreDifferences")))
}

func (h hold) describeOtherClaims(owner *object) string {
	if len(h.Claims) == 0 {
		return fmt.Sprintf("Bakewatch has resumed %s.", refOf(owner))
	}
	var others []string
	for _, other := range h.Claims {
		others = append(others, other.Workload+" "+other.BadVersion.Name)
	}
	slices.Sort(others)
	return fmt.Sprintf("%s stays held for the rollback of %s.", refOf(owner), strings.Join(others, " and "))
}

// hasUnsyncedConfigMap reports whether Git differs from a ConfigMap that the rollback has restored.
func (cl claim) hasUnsyncedConfigMap(app *object) bool {
	return cl.Config != nil && slices.ContainsFunc(cl.Config.Restored, func(name string) bool {
		return field[string](resourceStatus(app, Ref{"ConfigMap", ParseRef(cl.Workload).Namespace, name}), "status") == "OutOfSync"
	})
}
