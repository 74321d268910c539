package rollouts

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// Config says which cluster to follow, and where its events go.
type Config struct {
	Source         *eventsource.Source
	Client         dynamic.Interface
	Plans          []Plan
	ResolveAliases func(rules.Deployment) rules.Deployment
	Store          Store
	// Announce returns once the event is stored. After a crash or an error, it can get the last event again.
	Announce        func(context.Context, rules.Deployment) error
	SetProblemCount func(int)
	Now             func() time.Time
	Log             *slog.Logger

	// OnFollowed is optional. It is called for each lane at the start, after each change, and before each announcement.
	OnFollowed func(Followed)
	// OnListed is optional. It is called once all lanes that existed at the start were handled.
	OnListed func()
	// Deriver is optional. Its plans are not among Plans.
	Deriver Deriver
	// Edits is optional. With it, the edits of ConfigMaps are part of the release that applies them.
	Edits interface {
		// Get and Put are those of the executors' kubernetes.ConfigMapStore.
		Get(ctx context.Context, key string) (value []byte, storedAt time.Time, err error)
		Put(ctx context.Context, key string, value []byte, lifetime time.Duration) error
		// ReadPlan says whether a restart after an edit is watched, and whether its rollback restores ConfigMaps.
		ReadPlan(rules.LaneID) (restartsCount, mayRestore bool)
		IsWatched(context.Context, rules.LaneID) (bool, error)
	}
}

// Store keeps the values of one source across restarts and replicas.
type Store interface {
	LoadAll(ctx context.Context) (valuesByKey map[string][]byte, err error)
	Put(ctx context.Context, key string, value []byte) error
}

const requestTimeout = 30 * time.Second

type announcer struct {
	Config
	informers       []*informer
	changedLanes    workqueue.TypedRateLimitingInterface[rules.LaneID]
	problems        problemLog
	records         map[rules.LaneID]record
	lanesByWorkload map[workload.ID][]rules.LaneID // those whose record names it, or once did
	firstStartAt    time.Time                      // zero during the source's first start
	sharedAt        map[rules.LaneID]time.Time     // see shareStarts

	arePlansCurrent atomic.Bool
	candidates      map[workload.ID]Candidate // as the Deriver knows them
	derived         map[rules.LaneID]workload.ID
}

// Follow announces rollouts until ctx ends. It retries whatever fails. Only one replica may run it at a time.
func Follow(ctx context.Context, c Config) {
	a := &announcer{
		Config: c, records: map[rules.LaneID]record{}, lanesByWorkload: map[workload.ID][]rules.LaneID{}, sharedAt: map[rules.LaneID]time.Time{},
		problems:     problemLog{log: c.Log, setCount: c.SetProblemCount, loggedAtBySubject: map[string]time.Time{}},
		changedLanes: workqueue.NewTypedRateLimitingQueue(workqueue.NewTypedItemExponentialFailureRateLimiter[rules.LaneID](time.Second, 30*time.Second)),
	}
	context.AfterFunc(ctx, a.changedLanes.ShutDown)
	a.retryUntilStoreAnswers(ctx, a.loadRecords)
	startedAt := a.Now()
	var informers sync.WaitGroup
	defer informers.Wait()
	if !a.startInformersAndWait(ctx, &informers) {
		return
	}
	a.keepPlanned(nil) // also if no workload is left
	for range a.changedLanes.Len() {
		a.handleNextLane(ctx)
	}
	if a.firstStartAt.IsZero() {
		a.firstStartAt = startedAt.Truncate(time.Second)
		a.retryUntilStoreAnswers(ctx, func(ctx context.Context) error { return a.storeAsJSON(ctx, firstStartKey, a.firstStartAt) })
	}
	if a.OnListed != nil {
		a.OnListed()
	}
	a.Log.Info("following rollouts", "lanes", len(a.records))
	for ctx.Err() == nil {
		a.handleNextLane(ctx)
	}
}

func (c Config) namespaces() []string {
	if len(c.Source.Namespaces) == 0 {
		return []string{metav1.NamespaceAll}
	}
	return slices.Compact(slices.Sorted(slices.Values(c.Source.Namespaces)))
}

// startInformersAndWait waits for all that may be read, so that no lane is handled before its namesakes are known.
func (a *announcer) startInformersAndWait(ctx context.Context, running *sync.WaitGroup) bool {
	ctx = logr.NewContext(ctx, logr.Discard()) // client-go would repeat the problems, in its own format
	var conditions []cache.InformerSynced
	for _, namespace := range a.namespaces() {
		for _, kind := range followedKinds {
			in := a.newInformer(kind, namespace)
			a.informers = append(a.informers, in)
			conditions = append(conditions, func() bool { return in.HasSynced() || in.isUnlisted.Load() })
		}
	}
	for _, in := range a.informers { // their handlers read the list
		running.Go(func() { in.RunWithContext(ctx) })
	}
	const subject = "the cluster"
	tooSlow := time.AfterFunc(2*requestTimeout, func() { a.problems.report(subject, errors.New("the API server still hasn't listed the workloads")) })
	defer a.problems.report(subject, nil)
	defer tooSlow.Stop()
	return cache.WaitForCacheSync(ctx.Done(), conditions...)
}

func (a *announcer) retryUntilStoreAnswers(ctx context.Context, try func(context.Context) error) {
	_ = wait.PollUntilContextCancel(ctx, time.Second, true, func(ctx context.Context) (bool, error) {
		err := try(ctx)
		a.problems.report("all lanes", err)
		return err == nil, nil
	})
}

func (a *announcer) enqueueLaneOf(object any) {
	if s := asSnapshot(object); s.hasLane() {
		a.changedLanes.Add(s.lane)
	} else if s.canaryTarget.Name != "" {
		if target := asSnapshot(a.lookUp(s.canaryTarget)); target.hasLane() {
			a.changedLanes.Add(target.lane)
		}
	}
}

func (a *announcer) logMismatch(s *snapshot) {
	if s.mismatchReason != "" {
		a.Log.Info("ignoring a workload", "workload", s.id().String(), "reason", s.mismatchReason)
	}
}

func (a *announcer) handleNextLane(ctx context.Context) {
	lane, _ := a.changedLanes.Get()
	if ctx.Err() != nil {
		return
	}
	defer a.changedLanes.Done(lane)
	err := a.updateLane(ctx, lane)
	if a.problems.report(lane.String(), err); err != nil {
		a.changedLanes.AddRateLimited(lane)
	} else {
		a.changedLanes.Forget(lane)
	}
}
