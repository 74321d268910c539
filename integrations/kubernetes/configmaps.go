package kubernetes

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

var configMapResource = edits.ConfigMaps

const (
	restoredAnnotation = undo.RestoredAnnotation
	lacksRestoreText   = "the rollback's `with` lacks restore_configmaps = true"
	storeTimeout       = 5 * time.Second // most rollbacks can do without the copies
)

func (x *executor) configMaps() dynamic.ResourceInterface {
	return x.Client.Resource(configMapResource).Namespace(x.namespace)
}

func getConfigMap(ctx context.Context, configMaps dynamic.ResourceInterface, name string) (*undo.ConfigMap, error) {
	c, err := edits.GetConfigMap(ctx, configMaps, name)
	return c, classifyReadError(err)
}

// getConfigMaps returns those of the workload's template that exist.
func getConfigMaps(ctx context.Context, client dynamic.Interface, w workload.Workload) ([]*undo.ConfigMap, error) {
	present, err := edits.GetConfigMaps(ctx, client, w)
	return present, classifyReadError(err)
}

func (x *executor) loadHistory(ctx context.Context, w workload.Workload, target workload.Template) (history undo.History, _ error) {
	if x.copies == nil || len(target.ConfigMaps()) == 0 && x.with.Hold == "" {
		return history, nil
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	stored, _, err := x.copies.Get(ctx, string(w.GetUID()))
	_ = json.Unmarshal(stored, &history) // what can't be read is no copy
	return history, classifyReadError(err)
}

type configMapWrite struct {
	live, wanted *undo.ConfigMap // live is nil if it was deleted
	isRequired   bool            // the target's pods can't start without this write
}

// planConfigMaps refuses a revision whose pods can't start. A ConfigMap that Bakewatch may not read doesn't stop a rollback.
func (x *executor) planConfigMaps(ctx context.Context, w workload.Workload, target workload.Revision) (writes []configMapWrite, _ error) {
	if x.undoesRestart(w, target) {
		return x.planRestart(ctx, w, x.starts().ReleaseOf(edits.Identify(w.Template())))
	}
	history, storeErr := x.loadHistory(ctx, w, target.Template)
	isRequired := target.Template.ConfigMaps()
	for _, name := range slices.Sorted(maps.Keys(isRequired)) {
		live, err := getConfigMap(ctx, x.configMaps(), name)
		past, isGone := x.findPast(history, name, target.Template, w.Template()), apierrors.IsNotFound(err)
		_, isStillUsed := w.Template().ConfigMaps()[name]
		mayBeEdited := x.with.RestoreConfigMaps && err == nil && wasEditedAfter(live, target.GetCreationTimestamp().Time)
		needsCopy := isGone && isRequired[name]
		switch {
		case storeErr != nil && (needsCopy || mayBeEdited):
			return nil, storeErr
		case isGone && isRequired[name] && past.Last == nil:
			return nil, actions.MarkErrorPermanent(fmt.Errorf("%s needs the ConfigMap %s/%s, which was deleted, and Bakewatch has no copy: deploy both again", x.subject.TargetVersion, x.namespace, name))
		case past.Last == nil:
		case isGone && (isRequired[name] || !isStillUsed): // first, because only this write can fail the rollback
			writes = slices.Insert(writes, 0, configMapWrite{nil, past.Last, isRequired[name]})
		case err != nil && actions.ClassifyError(err) != actions.ErrorClassPermanent:
			return nil, err
		case err != nil:
		case x.hasWritten(live) && live.Hash() == past.Last.Hash(), x.whyNotRestored(ctx, w, live, past) == "":
			writes = append(writes, configMapWrite{live: live, wanted: past.Last})
		}
	}
	return writes, nil
}

// whyNotRestored returns "" if an edit in place may be undone.
func (x *executor) whyNotRestored(ctx context.Context, w workload.Workload, live *undo.ConfigMap, past undo.Past) string {
	switch {
	case past.Brought == "":
		return "the edit didn't come with this release"
	case past.Brought != live.Hash():
		return "it was edited again after the release"
	}
	return x.findObstacle(ctx, w, live)
}

// findObstacle is the part of whyNotRestored that is known before a release.
func (x *executor) findObstacle(ctx context.Context, w workload.Workload, live *undo.ConfigMap) string {
	switch {
	case live.Immutable, x.with.RestoreConfigMaps:
		return edits.FindObstacleInPlace(ctx, x.Client, w, live)
	case x.with.Through != "":
		return "the sync wasn't rolled back as a whole"
	}
	return lacksRestoreText
}

// restoreStableConfigMaps comes before an abort, which starts pods of the stable revision. It never stops the abort.
func (x *executor) restoreStableConfigMaps(ctx context.Context, w workload.Workload, stable workload.Revision) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout/2)
	defer cancel()
	writes, err := x.planConfigMaps(ctx, w, stable)
	err = cmp.Or(err, x.writeConfigMaps(ctx, writes))
	if x.hasTriedConfigMaps = err == nil || actions.ClassifyError(err) == actions.ErrorClassPermanent; err != nil {
		x.log.Warn("restoring ConfigMaps failed", "watch", x.subject.WatchID, "err", err)
	}
}

// writeConfigMaps can be repeated. If the API server refuses a write that the pods can start without, the rollback goes on.
func (x *executor) writeConfigMaps(ctx context.Context, writes []configMapWrite) error {
	for _, write := range writes {
		name, err := write.wanted.Name, x.writeConfigMap(ctx, write)
		if err == nil {
			write.isRequired, err = false, classifyWriteError(handBack(ctx, x.configMaps(), name, write.wanted.ManagedFields))
		}
		switch {
		case err == nil:
		case actions.ClassifyError(err) != actions.ErrorClassPermanent:
			return err
		case write.isRequired:
			return fmt.Errorf("%s needs the ConfigMap %s/%s, which was deleted: deploy both again. Creating it failed: %w", x.subject.TargetVersion, x.namespace, name, err)
		default:
			x.refusals[name] = err.Error()
		}
	}
	return nil
}

func (x *executor) writeConfigMap(ctx context.Context, write configMapWrite) error {
	c := *cmp.Or(write.live, write.wanted)
	c.Annotations, c.ManagedFields = labels.Merge(c.Annotations, labels.Set{restoredAnnotation: x.nameRestore()}), nil
	if write.live != nil {
		undo.UpdateLastApplied(c.Annotations, c.Content(), write.wanted.Content())
		return replaceFields(ctx, x.configMaps(), &c, map[string]any{"/metadata/annotations": c.Annotations, "/data": write.wanted.Data, "/binaryData": write.wanted.BinaryData})
	}
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&c)
	if err == nil {
		_, err = x.configMaps().Create(ctx, &unstructured.Unstructured{Object: object}, metav1.CreateOptions{FieldManager: workload.FieldManager})
	}
	return classifyWriteError(err)
}

func (x *executor) nameRestore() string {
	return x.subject.TargetVersion + " in watch " + x.subject.WatchID
}

func (x *executor) hasWritten(c *undo.ConfigMap) bool {
	return c.Annotations[restoredAnnotation] == x.nameRestore()
}
