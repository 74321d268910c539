package gitops

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/bakewatch/bakewatch/rules"
)

var toolNames = map[string]string{ArgoCD: "Argo CD", Flux: "Flux"}

// refuse returns an error that a retry won't fix.
func refuse(format string, args ...any) error {
	return &rules.ConfigKeyError{Key: "hold", Err: fmt.Errorf(format, args...)}
}

// FindOwnerToHold returns the owner of a workload, or the zero Ref if it has none. It returns a *rules.ConfigKeyError if the
// plan's `hold` doesn't allow holding it, or if a hold wouldn't last.
func (c *Client) FindOwnerToHold(ctx context.Context, workload *object, hold string) (Ref, error) {
	tool, ref, err := c.findOwner(ctx, workload)
	switch {
	case tool == "" && hold != ArgoCD: // a label that Helm sets too must not stop a rollback
		return Ref{}, nil
	case tool == "":
		return Ref{}, err
	case tool != hold:
		return Ref{}, refuse("%s manages %s and would undo a rollback: add hold = %q to the rollback's `with`", toolNames[tool], refOf(workload), tool)
	case err != nil:
		return Ref{}, err
	case ref.Name == "":
		return Ref{}, refuse("%s manages %s, but no label or annotation says what to hold", toolNames[tool], refOf(workload))
	}
	owner, err := c.get(ctx, ref)
	if apierrors.IsNotFound(err) {
		advice := map[string]string{ArgoCD: "set argocd_namespace in the executor, or "}[tool]
		return Ref{}, refuse("%s manages %s, but isn't in this cluster: %sremove its labels and annotations if it is gone", ref, refOf(workload), advice)
	}
	if err == nil {
		err = c.checkNoRollingSync(ctx, owner)
	}
	if err != nil || isPaused(owner) {
		return ref, err
	}
	return ref, c.checkParentAllowsHold(ctx, owner)
}

// findOwner returns the tool that manages an object, if that is certain even despite an error. The Ref may have no name.
func (c *Client) findOwner(ctx context.Context, o *object) (tool string, _ Ref, _ error) {
	if name := trackingApplicationName(o); name != "" {
		return ArgoCD, c.applicationRef(name), nil
	}
	if isIgnoredByFlux(o) {
		return "", Ref{}, nil
	}
	labels := o.GetLabels()
	for _, kind := range []string{kindHelmRelease, kindKustomization} {
		if group := apisByKind[kind].group; labels[group+"/name"] != "" {
			return Flux, Ref{kind, cmp.Or(labels[group+"/namespace"], o.GetNamespace()), labels[group+"/name"]}, nil
		}
	}
	switch tool, instance := toolManagingField(o, "spec"), labels["app.kubernetes.io/instance"]; {
	case tool == ArgoCD:
		ref, err := c.findApplicationListing(ctx, o, c.applicationRef(instance))
		return tool, ref, err
	case tool == "" && instance != "":
		app, err := c.get(ctx, c.applicationRef(instance))
		if err == nil && resourceStatus(app, refOf(o)) != nil {
			return ArgoCD, refOf(app), nil
		} else if apierrors.IsNotFound(err) {
			err = nil
		}
		return "", Ref{}, err
	default:
		return tool, Ref{}, nil
	}
}

// trackingApplicationName ignores an annotation that was copied from another object, as Argo CD does.
func trackingApplicationName(o *object) string {
	name, tracked, _ := strings.Cut(o.GetAnnotations()["argocd.argoproj.io/tracking-id"], ":")
	if tracked == fmt.Sprintf("%s/%s:%s/%s", o.GroupVersionKind().Group, o.GetKind(), o.GetNamespace(), o.GetName()) {
		return name
	}
	return o.GetLabels()["argocd.argoproj.io/instance"]
}

// applicationRef reads NAME, or NAMESPACE_NAME for an Application outside Argo CD's namespace.
func (c *Client) applicationRef(instance string) Ref {
	if namespace, name, found := strings.Cut(instance, "_"); found {
		return Ref{kindApplication, namespace, name}
	}
	return Ref{kindApplication, c.argoNamespace, instance}
}

// findApplicationListing returns the only Application that lists the object, or else the labeled one. The label may
// be a chart's own, if Argo CD tracks by another.
func (c *Client) findApplicationListing(ctx context.Context, o *object, labeled Ref) (Ref, error) {
	if app, err := c.get(ctx, labeled); err == nil && resourceStatus(app, refOf(o)) != nil {
		return labeled, nil
	}
	apps, err := c.resource(labeled, "v1alpha1").List(ctx, metav1.ListOptions{})
	if err != nil {
		return Ref{}, err
	}
	if found := slices.DeleteFunc(apps.Items, func(app object) bool { return resourceStatus(&app, refOf(o)) == nil }); len(found) == 1 {
		return refOf(&found[0]), nil
	}
	return labeled, nil
}

// resourceStatus returns what an Application says about one of its resources, or nil.
func resourceStatus(app *object, r Ref) any {
	for _, listed := range field[[]any](app.Object, "status", "resources") {
		if r == (Ref{field[string](listed, "kind"), field[string](listed, "namespace"), field[string](listed, "name")}) {
			return listed
		}
	}
	return nil
}

func isIgnoredByFlux(o *object) bool {
	setting := func(name string) string {
		name = "kustomize.toolkit.fluxcd.io/" + name
		return strings.ToLower(cmp.Or(o.GetAnnotations()[name], o.GetLabels()[name]))
	}
	return setting("reconcile") == "disabled" || setting("ssa") == "ignore" || setting("ssa") == "ifnotpresent"
}
