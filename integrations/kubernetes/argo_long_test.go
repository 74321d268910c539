//go:build long

package kubernetes

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// These tests play the controller of Argo Rollouts. The hash of a revision is its version.

func (w *testWorkload) setArgoState(stable string, podsByVersion map[string]int) {
	total := 0
	for version, pods := range podsByVersion {
		total += pods
		hash := fmt.Sprintf("rollouts-pod-template-hash: '%s'", version)
		w.apply(w.admin.kind.RevisionResource, "ReplicaSet", "checkout-"+version, fmt.Sprintf(`
metadata: {labels: {app: checkout, %s}, ownerReferences: [{apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: checkout, uid: %s, controller: true}]}
spec: {replicas: %d, %s}`, hash, w.get().GetUID(), pods, checkoutSpec(version, hash, "")))
	}
	current := w.version().Name
	w.patch(fmt.Sprintf(`{"status": {"observedGeneration": "%d", "stableRS": %q, "currentPodHash": %q, "updatedReplicas": %d, "replicas": %d, "availableReplicas": %[5]d}}`,
		w.get().GetGeneration()+1, stable, current, podsByVersion[current], total))
}

func TestArgoRolloutIsAbortedOnlyIfThatLeadsToTheTarget(t *testing.T) {
	t.Parallel()
	for stable, templateAfterwards := range map[string]string{"1.0": "2.0", "1.1": "1.0", "2.0": "1.0"} {
		t.Run("stable is "+stable, func(t *testing.T) {
			w := newTestWorkload(t, workload.ArgoRollout)
			w.applySpec(checkoutSpec("2.0", "", ""))
			w.setArgoState(stable, map[string]int{"1.0": 0, "2.0": 1, stable: 1})
			w.useRole(readRoleRights(t))
			w.intercept(func(response http.ResponseWriter, r *http.Request, server http.Handler) {
				answer := httptest.NewRecorder()
				server.ServeHTTP(answer, r)
				switch rollout := w.get(); {
				case r.Method != http.MethodPatch || answer.Code != http.StatusOK:
				case rollout.IsAborted() || rollout.SkipsSteps():
					w.setArgoState("1.0", map[string]int{"1.0": 1, "1.1": 0, "2.0": 0})
				default: // it pauses at its first step
					w.setArgoState(stable, map[string]int{"1.0": 1, stable: 1})
				}
				sendRecorded(response, answer)
			})
			if result := w.expectRollback(actions.ResultDone, "", templateAfterwards); result.LiveVersion != "1.0" {
				t.Errorf("got %+v", result)
			}
		})
	}
}

func TestRolloutWithAWorkloadRefIsAbortedWithTheReason(t *testing.T) {
	w := newTestWorkload(t, workload.ArgoRollout)
	w.apply(workload.Deployment.Resource, "Deployment", "template", "spec: {replicas: 0, "+strings.ReplaceAll(checkoutSpec("2.0", "", ""), "app: checkout", "app: template")+"}")
	w.applySpec(checkoutSpec("2.0", "", ""))
	w.patch(`{"spec": {"template": null, "workloadRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "template"}}, "status": {"workloadObservedGeneration": "1"}}`)
	w.setArgoState("1.0", map[string]int{"1.0": 1, "2.0": 1})
	w.useRole(readRoleRights(t))
	var aborting sync.Once
	w.intercept(func(response http.ResponseWriter, r *http.Request, server http.Handler) {
		answer := httptest.NewRecorder()
		if server.ServeHTTP(answer, r); r.Method == http.MethodPatch && answer.Code == http.StatusOK {
			aborting.Do(func() { w.patch(`{"status": {"conditions": [{"reason": "RolloutAborted", "message": "Aborted"}]}}`) })
			w.setArgoState("1.0", map[string]int{"1.0": 1, "2.0": 0})
		}
		sendRecorded(response, answer)
	})
	w.expectRollback(actions.ResultDone, "", "2.0")
	if status := fmt.Sprint(w.get().Object["status"]); !strings.Contains(status, "Aborted. Bakewatch: Rolled back from 2.0 to 1.0.") {
		t.Errorf("got the status %s", status)
	}
}
