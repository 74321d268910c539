package cluster

import (
	"cmp"
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podstate"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

type feedID struct {
	resource  schema.GroupVersionResource
	namespace string // empty: all
}

func (id feedID) String() string {
	return id.resource.Resource + " in " + cmp.Or(id.namespace, "the whole cluster")
}

// feed writes the objects of one resource into a history. It is the store of a reflector, so each object is kept once.
type feed[T any] struct {
	feedID
	mirror        *mirror
	fieldSelector string
	read          func(*unstructured.Unstructured) (parent workload.ID, kept *T)
	follow        func(kept, before *T) // may be nil
	history       history[T]
	parents       map[types.UID]workload.ID
	isStreaming   bool // the list comes through the watch that follows it
}

// item is what a feed has read of an object.
type item[T any] struct {
	metav1.TypeMeta
	metav1.ObjectMeta
	parent workload.ID
	kept   *T
}

func (i *item[T]) DeepCopyObject() runtime.Object { return new(*i) }

func (f *feed[T]) run(ctx context.Context) {
	f.parents = map[types.UID]workload.ID{}
	source := cache.ToListWatcherWithWatchListSemantics(&cache.ListWatch{ListWithContextFunc: f.list, WatchFuncWithContext: f.watch}, f.mirror.client())
	cache.NewReflectorWithOptions(source, &unstructured.Unstructured{}, f, cache.ReflectorOptions{}).RunWithContext(ctx)
}

func (f *feed[T]) shrink(object any) *item[T] {
	whole, isWhole := object.(*unstructured.Unstructured)
	if !isWhole {
		shrunk, _ := object.(*item[T])
		return shrunk
	}
	shrunk := &item[T]{ObjectMeta: metav1.ObjectMeta{Namespace: whole.GetNamespace(), Name: whole.GetName(), UID: whole.GetUID()}}
	shrunk.parent, shrunk.kept = f.read(whole)
	return shrunk
}

// list returns one page. With a resource version, a cache would answer all at once.
func (f *feed[T]) list(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
	request, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	page, err := f.mirror.client().Resource(f.resource).Namespace(f.namespace).
		List(request, metav1.ListOptions{Limit: 250, Continue: options.Continue, FieldSelector: f.fieldSelector})
	if err != nil {
		f.report(ctx, err)
		return nil, err
	}
	items := &metav1.List{ListMeta: metav1.ListMeta{ResourceVersion: page.GetResourceVersion(), Continue: page.GetContinue()}}
	for i := range page.Items {
		items.Items = append(items.Items, runtime.RawExtension{Object: f.shrink(&page.Items[i])})
	}
	return items, nil
}

func (f *feed[T]) watch(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
	options.FieldSelector = f.fieldSelector
	changes, err := f.mirror.client().Resource(f.resource).Namespace(f.namespace).Watch(ctx, options)
	// A streamed list counts once it is complete. If the server can't stream it, the reflector asks for pages.
	if f.isStreaming = options.SendInitialEvents != nil && err == nil; options.SendInitialEvents == nil || err != nil && apierrors.ReasonForError(err) == "" {
		f.report(ctx, err)
	}
	return changes, err
}

func (f *feed[T]) report(ctx context.Context, err error) {
	switch {
	case ctx.Err() != nil:
	case err == nil:
		f.mirror.setProblem(f.feedID, podstate.Problem{}, nil)
	case apierrors.IsForbidden(err):
		f.mirror.setProblem(f.feedID, podstate.Problem{Kind: podstate.Forbidden, Text: fmt.Sprintf("Grant Bakewatch the right to list and watch %s.", f.feedID)}, err)
	default:
		f.mirror.setProblem(f.feedID, podstate.Problem{Kind: podstate.Unseen, Text: "The API server gives no usable answer."}, err)
	}
}

// Transformer keeps a streamed list small until it is complete.
func (f *feed[T]) Transformer() cache.TransformFunc {
	return func(object any) (any, error) { return f.shrink(object), nil }
}

func (f *feed[T]) Add(object any) error { return f.Update(object) }

func (f *feed[T]) Update(object any) error {
	i := f.shrink(object)
	f.set(i.UID, i.parent, i.kept)
	return nil
}

func (f *feed[T]) Delete(object any) error {
	f.set(f.shrink(object).UID, workload.ID{}, nil)
	return nil
}

func (f *feed[T]) Replace(objects []any, _ string) error {
	exists := map[types.UID]bool{}
	for _, object := range objects {
		i := f.shrink(object)
		exists[i.UID] = true
		f.set(i.UID, i.parent, i.kept)
	}
	for uid := range f.parents {
		if !exists[uid] {
			f.set(uid, workload.ID{}, nil)
		}
	}
	if f.isStreaming {
		f.mirror.setProblem(f.feedID, podstate.Problem{}, nil)
	}
	return nil
}

func (*feed[T]) Resync() error { return nil }

// set also takes an object from its former parent: people orphan a pod to debug it.
func (f *feed[T]) set(uid types.UID, parent workload.ID, kept *T) {
	f.mirror.mu.Lock()
	defer f.mirror.mu.Unlock()
	now := f.mirror.now()
	if former, isKnown := f.parents[uid]; isKnown && former != parent {
		f.history.set(former, uid, now, nil)
		delete(f.parents, uid)
	}
	if before := f.history[parent][uid].latest(); f.follow != nil && before != nil && kept != nil {
		f.follow(kept, before)
	}
	if parent != (workload.ID{}) {
		f.history.set(parent, uid, now, kept)
		f.parents[uid] = parent
	}
}
