package edits

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/controlmark"
)

// ConfigMaps is their resource.
var ConfigMaps = schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}

var podKind = workload.Kind{Name: "Pod", Resource: schema.GroupVersionResource{Version: "v1", Resource: "pods"}}

// maxDelay is how late a running daemon may see a rollout. In that time, old pods are gone only if they stop at once.
const maxDelay = time.Minute

// StartsKey is where a workload's starts are stored for its executor. Its history is under the bare UID.
func StartsKey(uid types.UID) string { return string(uid) + " starts" }

// GetConfigMap returns the API server's own error.
func GetConfigMap(ctx context.Context, configMaps dynamic.ResourceInterface, name string) (*undo.ConfigMap, error) {
	object, err := configMaps.Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	var c undo.ConfigMap
	return &c, runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &c)
}

// GetConfigMaps returns those of the workload's template that exist.
func GetConfigMaps(ctx context.Context, client dynamic.Interface, w workload.Workload) (present []*undo.ConfigMap, _ error) {
	for _, name := range slices.Sorted(maps.Keys(w.Template().ConfigMaps())) {
		c, err := GetConfigMap(ctx, client.Resource(ConfigMaps).Namespace(w.GetNamespace()), name)
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		present = append(present, c)
	}
	return present, nil
}

// Read returns the edits that the workload's template applies. It arrived at the given time, after the starts.
func Read(ctx context.Context, client dynamic.Interface, w workload.Workload, at, now time.Time, starts Starts, storedHistory []byte) (Applied, error) {
	present, err := GetConfigMaps(ctx, client, w)
	if err != nil {
		return Applied{}, err
	}
	r := Rollout{Template: w.Template(), At: at}
	_ = json.Unmarshal(storedHistory, &r.History) // what can't be read is no copy
	r.History.Observe(w, present, now)
	manager, _ := w.LastTemplateChange()
	isOnlyMarked := w.Template().Hash() == starts.Last().Configuration
	r.IsRestart = starts.MayBeRestart(Identify(w.Template())) && (isOnlyMarked || r.isByReloader(w, manager, present))
	r.OldStarts, err = listOldStarts(ctx, client, w, at)
	if err != nil && !apierrors.IsForbidden(err) {
		return Applied{}, err
	}
	if len(r.OldStarts) == 0 { // they are gone already
		r.OldStarts = []time.Time{starts.Last().At}
		r.AreStartsUnknown = now.Sub(at) > maxDelay
	}
	applied := r.FindEdits()
	applied.IsByRollback = manager == workload.FieldManager
	if !r.IsRestart {
		return applied, nil
	}
	for i, e := range applied.Edits {
		applied.Edits[i].Obstacle = FindObstacle(ctx, client, w, e, undo.FindByName(present, e.Name), r.History)
	}
	return applied, ctx.Err()
}

// isByReloader is for a template whose annotations have changed. A reloader reacts to another's edit at once. A deployment tool's
// checksum is no restart, because that tool's release goes back as a whole.
func (r Rollout) isByReloader(w workload.Workload, manager string, present []*undo.ConfigMap) bool {
	isEditor := slices.ContainsFunc(present, func(c *undo.ConfigMap) bool { return c.IsWrittenBy(manager) })
	if isEditor || undo.IsDeployer(w.GetManagedFields(), manager) {
		return false
	}
	for _, contents := range r.History.Contents {
		if len(contents) > 1 && r.At.Sub(contents[len(contents)-1].Since) < reloadDelay {
			return true
		}
	}
	return false
}

// isPodOf leaves out a control, and the pods of other workloads that have the same labels.
func isPodOf(pod *unstructured.Unstructured, w workload.Workload) bool {
	labels := pod.GetLabels()
	isOfReplicaSet := workload.ControllerOf(pod).Name == w.GetName()+"-"+labels["pod-template-hash"]
	return labels[controlmark.Label] == "" && (isOfReplicaSet || metav1.IsControlledBy(pod, w))
}

// listOldStarts returns when each container last started before the rollout. A node's clock may be behind, so none is
// older than its pod.
func listOldStarts(ctx context.Context, client dynamic.Interface, w workload.Workload, rolledOutAt time.Time) (starts []time.Time, _ error) {
	pods, err := client.Resource(podKind.Resource).Namespace(w.GetNamespace()).List(ctx, metav1.ListOptions{LabelSelector: w.LabelSelector()})
	if err != nil {
		return nil, err
	}
	for _, pod := range pods.Items {
		createdAt := pod.GetCreationTimestamp().UTC()
		phase, _, _ := unstructured.NestedString(pod.Object, "status", "phase")
		if phase != "Running" || !createdAt.Before(rolledOutAt) || !isPodOf(&pod, w) {
			continue
		}
		statuses := listObjects(pod.Object, "status", "containerStatuses")
		if len(statuses) == 0 {
			starts = append(starts, createdAt)
		}
		for _, status := range statuses {
			text, _, _ := unstructured.NestedString(status, "state", "running", "startedAt")
			if text == "" {
				text, _, _ = unstructured.NestedString(status, "lastState", "terminated", "startedAt")
			}
			startedAt, _ := time.Parse(time.RFC3339, text)
			starts = append(starts, slices.MaxFunc([]time.Time{createdAt, startedAt}, time.Time.Compare))
		}
	}
	return starts, nil
}
