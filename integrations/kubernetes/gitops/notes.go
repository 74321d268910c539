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
	owner, err := c.get(ctx, ref)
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
	if len(notes) > 0 && field[string](owner.Object, "status", "operationState", "phase") == "Running" {
		notes = append(notes, fmt.Sprintf("A sync is still running, and may undo the rollback. To stop it: argocd app terminate-op %s/%s", ref.Namespace, ref.Name))
	}
	return notes
}

func (h hold) describe(owner *object, badVersion, stopped string) string {
	ref := refOf(owner)
	state := fmt.Sprintf("%s is suspended", ref)
	command := fmt.Sprintf("flux resume %s %s -n %s", strings.ToLower(ref.Kind), ref.Name, ref.Namespace)
	if ref.Kind == kindApplication {
		patch := strings.ReplaceAll(toJSON(hold{ValueToRestore: h.ValueToRestore}.toPatch(owner)), "'", `\u0027`)
		state = fmt.Sprintf("Auto-sync of %s is off", ref)
		command = fmt.Sprintf("kubectl -n %s patch applications.argoproj.io %s --type merge -p '%s'", ref.Namespace, ref.Name, patch)
	}
	return fmt.Sprintf("%s, so it deploys nothing.%s Bakewatch resumes it when it sees that Git no longer names %s. To resume it yourself: %s", state, stopped, badVersion, command)
}
