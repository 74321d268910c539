package gitops

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Notes returns what people must know about the tool that deploys a workload, after the rollback of a version.
func (c *Client) Notes(ctx context.Context, workload *object, badVersion string, wasRolledBack bool) (notes []string) {
	tool, ref, _ := c.findOwner(ctx, workload)
	if tool == "" {
		if wasRolledBack && (workload.GetAnnotations()["meta.helm.sh/release-name"] != "" || workload.GetLabels()["app.kubernetes.io/managed-by"] == "Helm") {
			return []string{"Helm doesn't know about this rollback. The next `helm upgrade` overwrites it, so fix the version in your values first."}
		}
		return nil
	}
	owner, _, err := c.getOwner(ctx, ref)
	if err != nil {
		return nil
	}
	h, isIntact := readHold(owner)
	isClaimed := slices.ContainsFunc(slices.Collect(maps.Values(h.Claims)), func(cl claim) bool { return cl.Workload == refOf(workload).String() })
	switch {
	case isIntact && isClaimed:
		notes = append(notes, h.describe(owner, badVersion, c.describeStopped(ctx, owner, refOf(workload))))
	case wasRolledBack && !isIntact && isPaused(owner):
		notes = append(notes, fmt.Sprintf("%s was paused already, so Bakewatch won't resume it. Fix the version in Git before its next sync.", ref))
	}

	return notes
}

func (h hold) describe(owner *object, badVersion, stopped string) string {
	state := fmt.Sprintf("%s is suspended", refOf(owner))
	if owner.GetKind() == kindApplication {
		state = fmt.Sprintf("Auto-sync of %s is off", refOf(owner))
	}
	return fmt.Sprintf("%s, so it deploys nothing.%s Bakewatch resumes it when it sees that Git no longer names %s. To resume it yourself: %s", state, stopped, badVersion, h.resumeCommand(owner))
}

func (h hold) resumeCommand(owner *object) string {
	ref := refOf(owner)
	command := fmt.Sprintf("flux resume %s %s -n %s", strings.ToLower(ref.Kind), ref.Name, ref.Namespace)
	switch ref.Kind {
	case kindApplication:
		patch := hold{ValueToRestore: h.ValueToRestore}.toPatch(owner)
		delete(patch, "status") // a sync may run by then
		maps.Copy(patch, newAnnotationPatch(releasedMark))
		return fmt.Sprintf("kubectl -n %s patch applications.argoproj.io %s --type merge -p '%s'", ref.Namespace, ref.Name, strings.ReplaceAll(toJSON(patch), "'", `\u0027`))
	case kindHelmRelease:
		return command + "; " + forceUpgradeCommand(ref)
	}
	return command
}

// forceUpgradeCommand is needed because Helm's history doesn't know of a restored workload, so Flux finds nothing to do.
func forceUpgradeCommand(release Ref) string {
	return fmt.Sprintf("flux reconcile helmrelease %s -n %s --force", release.Name, release.Namespace)
}

func describeResumed(owner Ref, badVersion string) string {
	if owner.Kind == kindHelmRelease {
		return fmt.Sprintf("A person or another tool has resumed it. If Git still names %s, Flux may find nothing to do. To deploy that again: %s", badVersion, forceUpgradeCommand(owner))
	}
	return fmt.Sprintf("A person or another tool has resumed it. If Git still names %s, that is deployed again.", badVersion)
}

// nameServices is for actions.HoldStatus.
func nameServices(owner *object) string {
	var names []string
	for _, r := range listResources(owner) {
		if slices.Contains(deployedKinds, r.Kind) {
			names = append(names, r.Name+"."+r.Namespace)
		}
	}
	return strings.Join(names, " ")
}
