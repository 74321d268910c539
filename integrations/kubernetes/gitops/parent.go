package gitops

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// checkParentAllowsHold refuses if whatever deploys the owner itself would resume it.
func (c *Client) checkParentAllowsHold(ctx context.Context, owner *object) error {
	if owner.GetKind() != kindApplication {
		// A parent leaves fields alone that it doesn't set.
		if tool := toolManagingField(owner, "spec", "suspend"); tool != "" && !isIgnoredByFlux(owner) {
			return refuse("%s would resume %s: remove spec.suspend from its manifest in Git", toolNames[tool], refOf(owner))
		}
		return nil
	}
	ref, err := c.findParent(ctx, owner)
	switch {
	case err != nil || ref.Name == "" || ref == refOf(owner):
		return err
	case ref.Kind == kindKustomization:
		return refuse("%s would switch auto-sync of %s on again: annotate the Application with kustomize.toolkit.fluxcd.io/ssa: IfNotPresent", ref, refOf(owner))
	case ref.Kind == kindHelmRelease:
		return refuse("%s would switch auto-sync of %s on again: remove spec.syncPolicy.automated from the chart, and set it in Argo CD", ref, refOf(owner))
	}
	parent, _, err := c.getOwner(ctx, ref)
	if apierrors.IsNotFound(err) {
		return nil
	} else if err != nil {
		return err
	}
	missing := missingInParentApplication(parent, owner)
	if ref.Kind == kindApplicationSet {
		missing = missingInApplicationSet(parent, owner)
	}
	if len(missing) > 0 {
		return refuse("%s would undo a hold on the auto-sync of %s: add %s", ref, refOf(owner), strings.Join(missing, ", and "))
	}
	return nil
}

func (c *Client) findParent(ctx context.Context, app *object) (Ref, error) {
	if set := findApplicationSet(app); set.Name != "" {
		return set, nil
	}
	tool, ref, err := c.findOwner(ctx, app)
	if tool == Flux && toolManagingField(app, pauseField(app)...) != Flux {
		return Ref{}, nil
	}
	return ref, err
}

const autoSyncPointer = "/spec/syncPolicy/automated"

func missingInApplicationSet(set, app *object) (missing []string) {
	spec := set.Object["spec"]
	if policy := field[string](spec, "syncPolicy", "applicationsSync"); policy == "create-only" || policy == "create-delete" {
		return nil
	}
	ignores := func(pointer string) bool {
		return slices.ContainsFunc(field[[]any](spec, "ignoreApplicationDifferences"), func(rule any) bool { return ignoresField(rule, app, pointer) })
	}
	if !ignores(autoSyncPointer) {
		// A hold needs only the first. The second lets a dry run leave labels out.
		missing = append(missing, "{jsonPointers: [/spec/syncPolicy, /spec/ignoreDifferences]} to its spec.ignoreApplicationDifferences")
	}
	// An ApplicationSet removes annotations that aren't in its template. A review would miss a person's releasedMark.
	isPreserved := slices.Contains(field[[]any](spec, "preservedFields", "annotations"), any(HoldAnnotation))
	if !isPreserved && !ignores("/metadata/annotations/"+strings.ReplaceAll(HoldAnnotation, "/", "~1")) {
		missing = append(missing, HoldAnnotation+" to its spec.preservedFields.annotations")
	}
	return missing
}

// missingInParentApplication doesn't ask for selfHeal: without it, the parent still syncs with its next commit.
func missingInParentApplication(parent, app *object) (missing []string) {
	if _, isHeld := readHold(parent); isPaused(parent) && !isHeld && !hadRollingSync(parent) {
		return nil
	}
	spec := parent.Object["spec"]
	if !slices.ContainsFunc(field[[]any](spec, "ignoreDifferences"), func(rule any) bool {
		groupMatches, _ := path.Match(field[string](rule, "group"), "argoproj.io")
		kindMatches, _ := path.Match(field[string](rule, "kind"), kindApplication)
		return groupMatches && kindMatches && ignoresField(rule, app, autoSyncPointer)
	}) {
		missing = append(missing, fmt.Sprintf("{group: argoproj.io, kind: Application, jsonPointers: [%s]} to its spec.ignoreDifferences", autoSyncPointer))
	}
	if option := "RespectIgnoreDifferences=true"; !slices.Contains(field[[]any](spec, "syncPolicy", "syncOptions"), any(option)) {
		missing = append(missing, option+" to its spec.syncPolicy.syncOptions")
	}
	return missing
}

// ignoresField reports whether a rule covers a field of the Application. Of jq, it understands plain paths.
func ignoresField(rule any, app *object, pointer string) bool {
	for key, value := range map[string]string{"name": app.GetName(), "namespace": app.GetNamespace()} {
		if only := field[string](rule, key); only != "" && only != value {
			return false
		}
	}
	covers := func(ignored any) bool { return strings.HasPrefix(pointer+"/", fmt.Sprint(ignored)+"/") }
	return slices.ContainsFunc(field[[]any](rule, "jsonPointers"), covers) ||
		slices.ContainsFunc(field[[]any](rule, "jqPathExpressions"), func(jq any) bool { return covers(strings.ReplaceAll(fmt.Sprint(jq), ".", "/")) })
}
