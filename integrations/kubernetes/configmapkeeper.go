package kubernetes

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/util/workqueue"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/argocd"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

const (
	copyLifetime    = 30 * 24 * time.Hour // after the workload was last followed
	renewalInterval = 24 * time.Hour
	keeperWorkers   = 4
)

var workloadKinds = []workload.Kind{workload.Deployment, workload.StatefulSet, workload.DaemonSet, workload.ArgoRollout}

// ConfigMapStore keeps copies of ConfigMaps across restarts and replicas, by the UID of their workload.
type ConfigMapStore interface {
	// Get returns no value and no error for an unknown key.
	Get(ctx context.Context, key string) (value []byte, storedAt time.Time, err error)
	Put(ctx context.Context, key string, value []byte, lifetime time.Duration) error
}

// UseConfigMapStore lets a new factory's rollbacks use the copies, and keep copies of their holds beside them.
// It ignores other kinds of executors.
func UseConfigMapStore(factory actions.ExecutorFactory, store ConfigMapStore) {
	if f, ok := factory.(*executorFactory); ok {
		f.copies = store
		f.holds.Store = store
	}
}

// ConfigMapKeeper copies the ConfigMaps of workloads before a release prunes or edits them. It holds no content in memory.
type ConfigMapKeeper struct {
	store   ConfigMapStore
	log     *slog.Logger
	changed workqueue.TypedRateLimitingInterface[keptID]
	running sync.WaitGroup

	mu         sync.Mutex
	namespaces map[keptID]*keptNamespace
}

// keptID names a workload, or only its namespace.
type keptID struct {
	source string
	workload.ID
}

func (id keptID) namespace() keptID { return keptID{id.source, workload.ID{Namespace: id.Namespace}} }

type keptNamespace struct {
	client    dynamic.Interface
	watchOnce sync.Once
	workloads map[keptID]keptWorkload
}

type keptWorkload struct {
	version    string
	ended      func() error
	configMaps map[string]bool // nil until it was read
}

// NewConfigMapKeeper returns a keeper that follows no workload yet.
func NewConfigMapKeeper(store ConfigMapStore, log *slog.Logger) *ConfigMapKeeper {
	retries := workqueue.NewTypedItemExponentialFailureRateLimiter[keptID](time.Second, 5*time.Minute)
	return &ConfigMapKeeper{store: store, log: log, changed: workqueue.NewTypedRateLimitingQueue(retries), namespaces: map[keptID]*keptNamespace{}}
}

// Follow keeps copies for a workload until ctx ends. Call it again when its version changes. It doesn't block.
func (k *ConfigMapKeeper) Follow(ctx context.Context, source string, client dynamic.Interface, w workload.ID, version string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	id := keptID{source, w}
	n := k.namespaces[id.namespace()]
	if n == nil {
		n = &keptNamespace{workloads: map[keptID]keptWorkload{}}
		k.namespaces[id.namespace()] = n
	}
	before, isKnown := n.workloads[id]
	n.client, n.workloads[id] = client, keptWorkload{version, ctx.Err, before.configMaps}
	if !isKnown || before.version != version {
		k.changed.Add(id)
	}
}

// Run works until ctx ends. Only one replica may run it at a time.
func (k *ConfigMapKeeper) Run(ctx context.Context) {
	context.AfterFunc(ctx, k.changed.ShutDown)
	for range keeperWorkers {
		k.running.Go(func() {
			for id, _ := k.changed.Get(); ctx.Err() == nil; id, _ = k.changed.Get() {
				if err := k.update(ctx, id); err == nil || apierrors.IsNotFound(err) || ctx.Err() != nil {
					k.changed.Forget(id)
				} else if k.changed.AddRateLimited(id); k.changed.NumRequeues(id) == 1 {
					k.log.Warn("can't copy ConfigMaps", "workload", id.String(), "err", err)
				}
				k.changed.Done(id)
			}
		})
	}
	k.running.Wait()
}

func (k *ConfigMapKeeper) update(running context.Context, id keptID) error {
	ctx, cancel := context.WithTimeout(running, requestTimeout)
	defer cancel()
	n, client := k.findFollowed(id)
	if n == nil {
		return nil
	}
	w, holder, err := readWorkload(ctx, client, id.ID)
	if err != nil {
		return err
	}
	names := w.Template().ConfigMaps()
	// A crash, or an earlier Bakewatch, may have left a rollback incomplete. After a later release, this could change the pods.
	if manager, _ := holder.LastTemplateChange(); k.setConfigMaps(id, names) && manager == workload.FieldManager {
		if err := handBack(ctx, client.Resource(holder.Kind.Resource).Namespace(id.Namespace), holder.GetName(), nil); err != nil {
			k.log.Warn("can't hand the fields of a rollback back", "workload", id.String(), "err", err)
		}
	}
	if len(names) > 0 {
		n.watchOnce.Do(func() { k.running.Go(func() { k.watch(running, n, id.Namespace) }) })
	}
	k.changed.AddAfter(id, renewalInterval)
	return k.storeCopies(ctx, client, w)
}

// readWorkload also returns the object that holds its template, whose field managers say who deploys.
func readWorkload(ctx context.Context, client dynamic.Interface, id workload.ID) (w, holder workload.Workload, err error) {
	kind := workloadKinds[max(0, slices.IndexFunc(workloadKinds, func(k workload.Kind) bool { return k.Name == id.Kind }))]
	x := &executor{executorFactory: &executorFactory{Connection: &Connection{Client: client}}, kind: kind, namespace: id.Namespace, name: id.Name}
	if w, err = x.getWorkload(ctx); err != nil {
		return w, holder, err
	}
	if holder, err = x.getTemplateHolder(ctx, w); err == nil {
		w.SetManagedFields(holder.GetManagedFields())
	}
	return w, holder, err
}

// findFollowed forgets a workload that is no longer followed, and returns nil then.
func (k *ConfigMapKeeper) findFollowed(id keptID) (*keptNamespace, dynamic.Interface) {
	k.mu.Lock()
	defer k.mu.Unlock()
	n := k.namespaces[id.namespace()]
	if kept, isKnown := n.workloads[id]; !isKnown || kept.ended() != nil {
		delete(n.workloads, id)
		return nil, nil
	}
	return n, n.client
}

func (k *ConfigMapKeeper) setConfigMaps(id keptID, names map[string]bool) (isFirst bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	workloads := k.namespaces[id.namespace()].workloads
	before := workloads[id]
	workloads[id] = keptWorkload{before.version, before.ended, names}
	return before.configMaps == nil
}

func (k *ConfigMapKeeper) storeCopies(ctx context.Context, client dynamic.Interface, w workload.Workload) error {
	present, err := getConfigMaps(ctx, client, w)
	if err != nil {
		return err
	}
	stored, storedAt, err := k.store.Get(ctx, string(w.GetUID()))
	manager, _ := w.LastTemplateChange()
	isNeeded := stored != nil || present != nil || len(undo.VersionMetadata(w.GetLabels())) > 0 || argocd.IsFieldManager(manager)
	if err != nil || !isNeeded {
		return err
	}
	var history undo.History
	_ = json.Unmarshal(stored, &history) // what can't be read begins anew
	history.Observe(w, present, time.Now())
	text, err := json.Marshal(history)
	if err != nil || bytes.Equal(text, stored) && time.Since(storedAt) < renewalInterval {
		return err
	}
	return k.store.Put(ctx, string(w.GetUID()), text, copyLifetime)
}

// watch misses no content, because each watch begins with all objects.
func (k *ConfigMapKeeper) watch(ctx context.Context, n *keptNamespace, namespace string) {
	var warnOnce sync.Once
	wait.JitterUntilWithContext(ctx, func(ctx context.Context) {
		k.mu.Lock()
		client := n.client
		k.mu.Unlock()
		changes, err := client.Resource(configMapResource).Namespace(namespace).Watch(ctx, metav1.ListOptions{ResourceVersion: "0"}) // the latest would time out with an older etcd
		if apierrors.IsForbidden(err) {
			warnOnce.Do(func() {
				k.log.Warn("edits of ConfigMaps are only seen at releases: grant the right to watch configmaps", "namespace", namespace)
			})
		}
		if err != nil {
			return
		}
		defer changes.Stop()
		for change := range changes.ResultChan() {
			if object, ok := change.Object.(metav1.Object); ok {
				k.enqueueUsers(n, object.GetName())
			}
		}
	}, 20*time.Second, 0.5, false)
}

func (k *ConfigMapKeeper) enqueueUsers(n *keptNamespace, configMap string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for id, kept := range n.workloads {
		if _, isUsed := kept.configMaps[configMap]; isUsed {
			k.changed.Add(id)
		}
	}
}
