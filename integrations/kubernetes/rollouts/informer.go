package rollouts

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/flagger"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

var followedKinds = []workload.Kind{workload.Deployment, workload.StatefulSet, workload.DaemonSet, workload.ArgoRollout, flagger.Kind}

const laneIndex = "lane"

func laneKey(lane rules.LaneID) string { return lane.Environment + " " + lane.Service }

// informer keeps the snapshots of one kind of workload.
type informer struct {
	cache.Controller
	announcer  *announcer
	kind       workload.Kind
	namespace  string // empty: all
	snapshots  cache.Indexer
	isUnlisted atomic.Bool // forbidden or not installed; the informer keeps trying
}

func (a *announcer) newInformer(kind workload.Kind, namespace string) *informer {
	in := &informer{announcer: a, kind: kind, namespace: namespace}
	store, controller := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: cache.ToListWatcherWithWatchListSemantics(&cache.ListWatch{ListWithContextFunc: in.list, WatchFuncWithContext: in.watch}, a.Client),
		ObjectType:    &unstructured.Unstructured{},
		Transform: func(object any) (any, error) {
			if whole, isWhole := object.(*unstructured.Unstructured); isWhole {
				return in.takeSnapshot(whole), nil
			}
			return object, nil
		},
		Indexers: cache.Indexers{laneIndex: func(object any) ([]string, error) { return []string{laneKey(asSnapshot(object).lane)}, nil }},
		Handler: cache.ResourceEventHandlerFuncs{
			AddFunc: func(object any) {
				a.logMismatch(asSnapshot(object))
				a.noteChange(nil, object)
				a.enqueueLaneOf(object)
			},
			UpdateFunc: func(before, after any) { a.noteChange(before, after); a.enqueueLaneOf(before); a.enqueueLaneOf(after) },
			DeleteFunc: func(object any) { a.noteChange(object, nil); a.enqueueLaneOf(object) },
		},
	})
	in.snapshots, in.Controller = store.(cache.Indexer), controller
	return in
}

func asSnapshot(object any) *snapshot {
	if deleted, isDeleted := object.(cache.DeletedFinalStateUnknown); isDeleted {
		object = deleted.Obj
	}
	s, _ := object.(*snapshot)
	return cmp.Or(s, &snapshot{})
}

func (in *informer) takeSnapshot(object *unstructured.Unstructured) *snapshot {
	w := workload.Workload{Kind: in.kind, Unstructured: object}
	if in.kind == flagger.Kind {
		return newSnapshot(w, laneMatch{})
	}
	return newSnapshot(w, in.announcer.matchLane(w))
}

// list is for API servers that can't stream their lists. It returns one page.
func (in *informer) list(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	// With a resource version, a cache would answer: all at once, and perhaps with an old template, which looks like a rollout.
	page, err := in.announcer.Client.Resource(in.kind.Resource).Namespace(in.namespace).List(ctx, metav1.ListOptions{Limit: 250, Continue: options.Continue})
	if err != nil {
		in.reportResult("list", err)
		return nil, err
	}
	snapshots := &metav1.List{ListMeta: metav1.ListMeta{ResourceVersion: page.GetResourceVersion(), Continue: page.GetContinue()}}
	for i := range page.Items {
		snapshots.Items = append(snapshots.Items, runtime.RawExtension{Object: in.takeSnapshot(&page.Items[i])})
	}
	return snapshots, nil
}

func (in *informer) watch(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
	changes, err := in.announcer.Client.Resource(in.kind.Resource).Namespace(in.namespace).Watch(ctx, options)
	if fallsBackToList := options.SendInitialEvents != nil && apierrors.ReasonForError(err) != "" && !apierrors.IsTooManyRequests(err); !fallsBackToList {
		in.reportResult("watch", err)
	}
	return changes, err
}

func (in *informer) reportResult(verb string, err error) {
	subject := in.kind.Resource.Resource + " in " + cmp.Or(in.namespace, "all namespaces")
	isCustom, isForbidden := in.kind.Resource.Group != workload.Deployment.Resource.Group, apierrors.IsForbidden(err)
	wasUnlisted := in.isUnlisted.Swap(isForbidden || isCustom && apierrors.IsNotFound(err))
	if isForbidden {
		err = fmt.Errorf("grant the right to %s %s, or change the source's namespaces: %w", verb, subject, err)
	}
	// Most clusters lack a custom resource, and a missing right hides whether they do.
	if isCustom && in.isUnlisted.Load() && !slices.ContainsFunc(in.announcer.Plans, func(p Plan) bool { return p.Workload.Kind == in.kind.Name }) {
		if isForbidden && !wasUnlisted {
			in.announcer.Log.Warn("ignoring "+subject+", if there are any", "err", err)
		}
		err = nil
	}
	in.announcer.problems.report(subject, err)
}

// knowsAsDeleted is false if the workload is only out of sight.
func (in *informer) knowsAsDeleted(id workload.ID) bool {
	if id.Kind != in.kind.Name || in.namespace != "" && in.namespace != id.Namespace || !in.HasSynced() {
		return false
	}
	_, exists, _ := in.snapshots.GetByKey(id.Namespace + "/" + id.Name)
	return !exists
}
