//go:build long

package kubernetes

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

func (w *testWorkload) awaitStall(text string) {
	w.Helper()
	x := w.newExecutor()
	w.waitUntil(func() bool { return strings.Contains(x.FindStall(w.Context()).Text, text) })
}

func TestAStallNamesTheImageThatIsGoneAndTheBadPods(t *testing.T) {
	w := newTestWorkload(t, workload.Deployment, "2.0")
	w.useRole(readRoleRights(t))
	if got := w.newExecutor().FindStall(t.Context()); got.Text != "" {
		t.Errorf("before the rollback: %+v", got)
	}
	w.deployNeverReady("1.0")
	pod := strings.TrimSpace(w.cluster.Kubectl(t, "get", "pods", "--namespace", w.admin.namespace, "--selector=kubetest/never-ready", "--output=name"))
	w.cluster.Kubectl(t, "patch", pod, "--namespace", w.admin.namespace, "--subresource=status",
		`--patch={"status": {"containerStatuses": [{"name": "app", "state": {"waiting": {"reason": "ErrImagePull", "message": "gone"}}}]}}`)
	w.awaitStall("Pods of 2.0 that still serve: 1. Pod " + strings.TrimPrefix(pod, "pod/") + " can't start: ErrImagePull: gone.")
}

func TestAStallNamesTheQuotaThatRefusesPods(t *testing.T) {
	t.Parallel()
	for _, kind := range []workload.Kind{workload.Deployment, workload.StatefulSet, workload.DaemonSet} {
		t.Run(kind.Name, func(t *testing.T) {
			w := newTestWorkload(t, kind, "2.0")
			w.cluster.Kubectl(t, "create", "quota", "full", "--hard=pods=0", "--namespace", w.admin.namespace)
			w.cluster.Kubectl(t, "patch", "quota/full", "--namespace", w.admin.namespace, "--subresource=status",
				`--patch={"status": {"hard": {"pods": "0"}, "used": {"pods": "1"}}}`) // its controller doesn't run
			w.useRole(readRoleRights(t))
			w.applySpec(checkoutSpec("1.0", "", ""))
			w.awaitStall("exceeded quota: full")
		})
	}
}
