package edits

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// ConfigMaps is their resource.
var ConfigMaps = schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}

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

// Reader finds the edits that a start applies.
type Reader struct {
	Client  dynamic.Interface
	Starts  Starts // up to that start
	History []byte // as it is stored
	Now     time.Time
}

// Read is for a workload that has the start's template.
func (r Reader) Read(ctx context.Context, w workload.Workload, next Start) (Applied, error) {
	rollout, present, err := r.readRollout(ctx, w, next)
	if err != nil {
		return Applied{}, err
	}
	manager, _ := w.LastTemplateChange()
	isOnlyMarked := next.Configuration == r.Starts.Last().Configuration
	rollout.IsRestart = r.Starts.MayBeRestart(next.Template) && (isOnlyMarked || rollout.isByReloader(w, manager, present))
	applied, err := r.findEdits(ctx, rollout, w, w, present)
	applied.IsByRollback = manager == workload.FieldManager
	return applied, err
}

func (r Reader) readRollout(ctx context.Context, w workload.Workload, next Start) (Rollout, []*undo.ConfigMap, error) {
	present, err := GetConfigMaps(ctx, r.Client, w)
	if err != nil {
		return Rollout{}, nil, err
	}
	rollout := Rollout{Template: w.Template(), At: next.At}
	_ = json.Unmarshal(r.History, &rollout.History) // what can't be read is no copy
	rollout.History.Observe(w, present, r.Now)
	return rollout, present, nil
}

// findEdits takes the workload that has the old pods too.
func (r Reader) findEdits(ctx context.Context, rollout Rollout, w, old workload.Workload, present []*undo.ConfigMap) (_ Applied, err error) {
	rollout.OldStarts, err = listOldStarts(ctx, r.Client, old, rollout.At)
	if err != nil && !apierrors.IsForbidden(err) {
		return Applied{}, err
	}
	if len(rollout.OldStarts) == 0 { // they are gone already
		rollout.OldStarts = []time.Time{r.Starts.Last().At}
		rollout.AreStartsUnknown = r.Now.Sub(rollout.At) > maxDelay
	}
	applied := rollout.FindEdits()
	if !rollout.IsRestart {
		return applied, nil
	}
	for i, e := range applied.Edits {
		applied.Edits[i].Obstacle = FindObstacle(ctx, r.Client, w, e, undo.FindByName(present, e.Name), rollout.History)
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
