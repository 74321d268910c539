//go:build long

package kubernetes

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

func TestFluxStaysSuspendedOnlyIfTheWorkloadIsRolledBack(t *testing.T) {
	w := newTestWorkload(t, workload.Deployment, "1.0", "2.0")
	releases := schema.GroupVersionResource{Group: "helm.toolkit.fluxcd.io", Version: "v2", Resource: "helmreleases"}
	w.cluster.DefineResource(t, releases.Group, releases.Version, "HelmRelease")
	expectSuspended := func(want bool) {
		t.Helper()
		if spec := w.cluster.Kubectl(t, "get", "helmrelease/shop", "-n", w.admin.namespace, "-o", "jsonpath={.spec}"); strings.Contains(spec, "suspend") != want {
			t.Fatalf("got %s", spec)
		}
	}
	w.apply(releases, "HelmRelease", "shop", "spec: {interval: 1m}")
	w.patch(`{"metadata": {"labels": {"helm.toolkit.fluxcd.io/name": "shop"}}}`)
	w.expectRollback(actions.ResultFailed, `hold = "flux"`, "2.0")

	w.hold = "flux"
	rights := append(readRoleRights(t), right{verb: "get", resource: releases})
	w.useRole(rights)
	if err := w.newExecutor().CheckRollback(t.Context()); !strings.Contains(fmt.Sprint(err), `patch resource "helmreleases"`) {
		t.Errorf("the dry run says %v", err)
	}
	w.expectRollback(actions.ResultFailed, "rbac.gitopsNamespaces", "2.0")

	w.useRole(append(slices.DeleteFunc(rights, func(r right) bool { return r.verb == "patch" }), right{verb: "patch", resource: releases}))
	w.expectRollback(actions.ResultFailed, `patch resource "deployments"`, "2.0")
	expectSuspended(false)

	w.kubeconfig = w.cluster.Kubeconfig
	for range 2 { // the second is like one after a restart
		w.expectRollback(actions.ResultDone, "flux resume helmrelease shop -n "+w.admin.namespace, "1.0")
	}
	expectSuspended(true)
}

func TestPlainHelmIsRolledBackWithANote(t *testing.T) {
	w := newTestWorkload(t, workload.Deployment, "1.0", "2.0")
	w.patch(`{"metadata": {"labels": {"app.kubernetes.io/managed-by": "Helm", "app.kubernetes.io/instance": "shop"}}}`)
	w.expectRollback(actions.ResultDone, "helm upgrade", "1.0")
}

func TestUnderArgoCDTheVersionLabelGoesBackToo(t *testing.T) {
	w := newTestWorkload(t, workload.Deployment, "1.0", "2.0")
	applications := schema.GroupVersionResource{Group: "argoproj.io", Version: "v1alpha1", Resource: "applications"}
	w.cluster.DefineResource(t, applications.Group, applications.Version, "Application")
	w.apply(applications, "Application", "shop", "spec: {syncPolicy: {automated: {}}}")
	w.patch(`{"metadata": {"labels": {"argocd.argoproj.io/instance": "` + w.admin.namespace + `_shop", "version": "2.0"}}}`)
	w.hold, w.kubeconfig = "argocd", w.cluster.Kubeconfig
	w.expectRollback(actions.ResultDone, "Auto-sync", "1.0")
	if got := w.cluster.Kubectl(t, "get", "deployments", "-n", w.admin.namespace, "-o", "jsonpath={.items[0].metadata.labels.version}"); got != "1.0" {
		t.Errorf("with the label %q, a revert stays OutOfSync", got)
	}
}

func TestTheNotesKnowAHoldThatHasLostItsAnnotation(t *testing.T) {
	w := newTestWorkload(t, workload.Deployment, "1.0", "2.0")
	applications := schema.GroupVersionResource{Group: "argoproj.io", Version: "v1alpha1", Resource: "applications"}
	w.cluster.DefineResource(t, applications.Group, applications.Version, "Application")
	w.apply(applications, "Application", "shop", "spec: {syncPolicy: {automated: {}}}")
	w.kubectlHere("label", "deployment/checkout", "argocd.argoproj.io/instance="+w.admin.namespace+"_shop")
	w.hold = "argocd"
	w.copies = &memoryStore{}
	w.expectRollback(actions.ResultDone, "Auto-sync", "1.0")
	w.kubectlHere("annotate", "application/shop", "bakewatch.dev/hold-")
	w.expectRollback(actions.ResultDone, "Auto-sync", "1.0")
}
