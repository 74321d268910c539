//go:build long

package kubernetes

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/argo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

// restartedRollout plays the controller of Argo Rollouts for one replica, with a pause that only a full promotion ends.
type restartedRollout struct {
	*restartedWorkload
	rollout      *testWorkload
	holdsRestart atomic.Bool // as a disruption budget would
}

func newRestartedRollout(t *testing.T) *restartedRollout {
	r := &restartedRollout{rollout: newTestWorkload(t, workload.ArgoRollout)}
	var running sync.WaitGroup
	running.Go(func() { wait.Until(r.reconcile, 200*time.Millisecond, t.Context().Done()) })
	t.Cleanup(running.Wait)
	r.rollout.keepConfigMaps()
	r.rollout.deployWithSettings("1.0", "data: {pool: large}")
	r.restartedWorkload = followRestarts(r.rollout)
	return r
}

// reconcile leaves a write that fails to its next turn.
func (r *restartedRollout) reconcile() {
	x, ctx := r.rollout.admin, r.rollout.Context()
	w, err := x.getWorkload(ctx)
	if err != nil {
		return
	}
	hash := fmt.Sprintf("%.4x", sha256.Sum256(fmt.Append(nil, w.Template())))
	status, _, _ := unstructured.NestedMap(w.Object, "status")
	if status == nil {
		status = map[string]any{"stableRS": hash}
	}
	if status["currentPodHash"] != hash {
		status["abort"], status["promoteFull"] = false, false
		r.createRevision(w, hash)
	}
	if status["promoteFull"] == true {
		status["stableRS"] = hash
	}
	revisions, err := x.listRevisions(ctx, w)
	var total, available int64
	for _, revision := range revisions {
		own, replicas := strings.TrimPrefix(revision.GetName(), "checkout-"), int64(0)
		isTried := own == hash && status["abort"] != true
		if isTried || own == status["stableRS"] {
			replicas = 1
		}
		total, available = total+replicas, available+min(replicas, revision.AvailablePods())
		_, _ = x.Client.Resource(x.kind.RevisionResource).Namespace(x.namespace).Patch(ctx, revision.GetName(), types.MergePatchType, fmt.Appendf(nil, `{"spec": {"replicas": %d}}`, replicas), metav1.PatchOptions{})
	}
	if r.evictOldPods(w) {
		status["restartedAt"], _, _ = unstructured.NestedString(w.Object, "spec", "restartAt")
	}
	status["currentPodHash"], status["replicas"], status["availableReplicas"], status["updatedReplicas"] = hash, total, available, int64(1)
	if err == nil && (!w.IsStatusCurrent() || fmt.Sprint(status) != fmt.Sprint(w.Object["status"])) {
		status["observedGeneration"] = fmt.Sprint(w.GetGeneration() + 1) // the status is no subresource here
		w.Object["status"] = status
		_, _ = x.Client.Resource(x.kind.Resource).Namespace(x.namespace).Update(ctx, w.Unstructured, metav1.UpdateOptions{FieldManager: "rollouts-controller"})
	}
}

func (r *restartedRollout) createRevision(w workload.Workload, hash string) {
	x, labels := r.rollout.admin, map[string]any{"app": "checkout", "rollouts-pod-template-hash": hash}
	template, _, _ := unstructured.NestedMap(w.Object, "spec", "template")
	_ = unstructured.SetNestedMap(template, labels, "metadata", "labels")
	set := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": map[string]any{"name": "checkout-" + hash, "labels": labels},
		"spec": map[string]any{"selector": map[string]any{"matchLabels": labels}, "template": template},
	}}
	set.SetOwnerReferences([]metav1.OwnerReference{*metav1.NewControllerRef(w, w.GroupVersionKind())})
	_, _ = x.Client.Resource(x.kind.RevisionResource).Namespace(x.namespace).Create(r.rollout.Context(), set, metav1.CreateOptions{})
}

// evictOldPods reports whether a restart has just ended. As in Argo, that is before the last pod's successor runs.
func (r *restartedRollout) evictOldPods(w workload.Workload) bool {
	restart, pods := argo.ReadRestart(w), r.rollout.admin.Client.Resource(podResource).Namespace(w.GetNamespace())
	if restart.IsDone || !restart.IsDue(time.Time{}, time.Now()) || r.holdsRestart.Load() {
		return false
	}
	list, err := pods.List(r.rollout.Context(), metav1.ListOptions{})
	for i := 0; err == nil && i < len(list.Items); i++ {
		if pod := list.Items[i]; pod.GetCreationTimestamp().UTC().Before(restart.At) {
			err = pods.Delete(r.rollout.Context(), pod.GetName(), metav1.DeleteOptions{})
		}
	}
	return err == nil
}

// restartInPlace is `kubectl argo rollouts restart --in`.
func (r *restartedRollout) restartInPlace(delay time.Duration) {
	r.patch(fmt.Sprintf(`{"spec": {"restartAt": %q}}`, time.Now().Add(delay).UTC().Format(time.RFC3339)))
}

func (r *restartedRollout) waitUntilRestarted() {
	r.waitUntil(func() bool { return argo.ReadRestart(r.get()).IsDone })
}

func (r *restartedRollout) waitForStep(step rules.DeploymentStep) {
	r.Helper()
	r.waitUntil(func() bool { return r.last.Load().Step == step })
}

func TestRolloutThatRestartsInPlaceGoesBackWithItsConfigMap(t *testing.T) {
	r := newRestartedRollout(t)
	r.edit("data: {pool: large}")
	r.restartInPlace(time.Second) // no release
	r.waitUntilRestarted()
	r.waitUntil(func() bool { state, _ := r.get().Rollout(); return state == workload.RolloutComplete })
	r.edit("data: {pool: small}")
	r.holdsRestart.Store(true)
	r.restartInPlace(2 * time.Second)
	d := r.expectRelease(restartPrefix)
	if fmt.Sprint(d.Differences) != "[the key pool of the ConfigMap settings]" || d.RollbackDoubt != "" {
		t.Errorf("got %+v", d)
	}
	r.edit("data: {pool: small}") // a second passes
	old := workload.RevisionID{Configuration: r.version().Configuration, PodCreatedAt: time.Now().Add(-time.Hour)}
	if name, last := r.followed.Load().NameRevision(old), r.last.Load(); name != "1.0" || last.Step != rules.DeploymentStarted {
		t.Errorf("the old pod is of %s, and %s has %s while it runs", name, last.Version, last.Step)
	}
	r.holdsRestart.Store(false)
	r.waitForStep(rules.DeploymentFinished)
	r.expectRollback(actions.ResultDone, "is restored", "1.0")
	r.expectSettings("map[pool:large]")
}

func TestRolloutsMarkedRestartIsJudgedOnlyAfterAnEdit(t *testing.T) {
	r := newRestartedRollout(t)
	r.edit("data: {pool: small}")
	r.patch(`{"spec": {"template": {"metadata": {"annotations": {"kubectl.kubernetes.io/restartedAt": "1"}}}}}`)
	r.waitUntil(func() bool {
		attempt := r.attempt()
		if attempt.IsRestart && !attempt.IsPending {
			t.Fatal("the gate would promote it")
		}
		return !attempt.IsPending
	})
	r.expectRelease(restartPrefix)
	r.expectRollback(actions.ResultDone, "is restored", "1.0")
	r.expectSettings("map[pool:large]")
	r.waitForStep(rules.DeploymentCancelled)
	isPlain := func() bool { attempt := r.attempt(); return attempt.IsRestart && !attempt.IsPending }
	r.patch(`{"status": {"abort": false}}`) // a retry, without the edit
	r.waitUntil(isPlain)
	r.patch(`{"spec": {"template": {"metadata": {"annotations": {"kubectl.kubernetes.io/restartedAt": "2"}}}}}`)
	r.waitUntil(isPlain)
	r.patch(`{"status": {"abort": true}}`)
	r.waitUntil(func() bool { live, _ := r.newExecutor().LiveVersion(t.Context()); return live == "1.0" })
	for len(r.started) > 0 {
		<-r.started
	}
	r.edit("data: {pool: tiny}")
	r.restartInPlace(time.Second)
	r.expectRelease(restartPrefix)
}

func TestAbortAlsoRestartsStablePodsThatHaveReadAnEdit(t *testing.T) {
	r := newRestartedRollout(t)
	r.applySpec(checkoutSpec("2.0", "", usesSettings))
	r.expectRelease("2.0")
	r.waitForCopies()
	r.isWatched.Store(true)
	r.edit("data: {pool: small}")
	r.restartInPlace(time.Second)
	r.waitUntil(func() bool { return strings.Contains(fmt.Sprint(r.last.Load().Differences), "by a later restart") })
	r.expectRollback(actions.ResultDone, "is restored", "2.0")
	r.expectSettings("map[pool:large]")
	if restart := argo.ReadRestart(r.get()); restart.Manager != argo.RollbackManager || !restart.IsDone {
		t.Errorf("the last restart is %+v", restart)
	}
}

func TestRestartOfAnAbortedRolloutIsOneOfItsStableVersion(t *testing.T) {
	r := newRestartedRollout(t)
	r.applySpec(checkoutSpec("2.0", "", usesSettings))
	r.expectRelease("2.0")
	r.expectRollback(actions.ResultDone, "is aborted", "2.0")
	r.waitForStep(rules.DeploymentCancelled)
	r.edit("data: {pool: small}")
	r.restartInPlace(time.Second)
	r.expectRelease(restartPrefix)
	r.waitForStep(rules.DeploymentFinished)
	if result := r.expectRollback(actions.ResultDone, "is restored", "2.0"); result.LiveVersion != "1.0" || !r.get().IsAborted() {
		t.Errorf("got %+v", result)
	}
	r.expectSettings("map[pool:large]")
}

func TestAbortNamesAnEditThatItLeaves(t *testing.T) {
	r := newRestartedRollout(t)
	r.edit("data: {pool: small}\nimmutable: true")
	r.applySpec(checkoutSpec("2.0", "", usesSettings))
	r.expectRelease("2.0")
	if left := r.expectRollback(actions.ResultDone, "is aborted", "2.0").Leftovers; !left.HasEdit || !strings.Contains(left.Text, "ConfigMap settings") {
		t.Errorf("got %+v", left)
	}
}
