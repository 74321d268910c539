package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podstate"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

func TestMain(m *testing.M) {
	utilruntime.ErrorHandlers = nil // one of them waits by the real clock
	m.Run()
}

var (
	webLane        = rules.LaneID{Service: "web", Environment: "production"}
	resourceByKind = map[string]schema.GroupVersionResource{
		kindPod: podResource, kindNode: nodeResource, "Event": eventResource,
		kindReplicaSet: workload.Deployment.RevisionResource, "ControllerRevision": workload.DaemonSet.RevisionResource,
	}
)

// world has the workload shop/web. A revision's version is the end of its name.
type world struct {
	*Inventory
	t        *testing.T
	client   *fake.FakeDynamicClient
	frozen   atomic.Int64 // nanoseconds in which nothing ran
	podError atomic.Pointer[error]
	podWatch atomic.Pointer[watch.Interface]
}

func inWorld(t *testing.T, kind string, test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) {
		lists := map[schema.GroupVersionResource]string{}
		for kind, resource := range resourceByKind {
			lists[resource] = kind + "List"
		}
		w := &world{Inventory: NewInventory(time.Now, slog.New(slog.DiscardHandler)), t: t, client: fake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), lists)}
		w.now = func() time.Time { return time.Now().Add(time.Duration(w.frozen.Load())) }
		w.podError.Store(new(error))
		w.client.PrependReactor("list", "pods", func(clienttesting.Action) (bool, runtime.Object, error) {
			err := *w.podError.Load()
			return err != nil, nil, err
		})
		w.client.PrependWatchReactor("pods", func(clienttesting.Action) (bool, watch.Interface, error) {
			changes, _ := w.client.Tracker().Watch(podResource, "")
			w.podWatch.Store(&changes)
			return true, changes, *w.podError.Load()
		})
		defer w.Stop()
		w.track()
		id := workload.ID{Kind: kind, Namespace: "shop", Name: "web"}
		w.SetFollowed("main", rollouts.Followed{Lane: webLane, Workload: id, PodOwners: []workload.ID{id}, NameRevision: func(r workload.RevisionID) string { return r.Name[len(r.Name)-1:] }})
		pass(time.Minute)
		test(t, w)
	})
}

// pass returns an instant in the middle.
func pass(d time.Duration) time.Time { return (<-time.After(d)).Add(-d / 2) }

func (w *world) track(namespaces ...string) {
	w.Track(w.t.Context(), []Source{{Source: &eventsource.Source{Name: "main", Namespaces: namespaces}, Client: w.client}})
}

// put takes objects as "Kind namespace name OwnerKind owner hash".
func (w *world) put(objects ...string) {
	for _, line := range objects {
		f, o := append(strings.Fields(line), "", "", ""), &unstructured.Unstructured{}
		o.SetNamespace(f[1])
		o.SetName(f[2])
		o.SetUID(types.UID(f[1] + f[2] + f[5]))
		o.SetCreationTimestamp(metav1.Now())
		o.SetOwnerReferences([]metav1.OwnerReference{{Kind: f[3], Name: f[4], Controller: new(f[3] != "")}})
		o.SetLabels(map[string]string{"controller-revision-hash": f[5]})
		if store := w.client.Tracker(); store.Create(resourceByKind[f[0]], o, f[1]) != nil && store.Update(resourceByKind[f[0]], o, f[1]) != nil {
			w.t.Fatalf("can't store %s", line)
		}
	}
}

func (w *world) deletePod(name string) {
	if err := w.client.Tracker().Delete(podResource, "shop", name); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) failPods(err error) {
	w.podError.Store(&err)
	(*w.podWatch.Load()).Stop()
}

// want takes a problem, or the number of pods of each version and of other workloads.
func (w *world) want(lane rules.LaneID, at time.Time, want string) {
	w.t.Helper()
	w.inspect(lane, at, func(v podstate.View) {
		got := string(v.Problem.Kind)
		for _, r := range v.Revisions {
			got += fmt.Sprintf("v%s:%d ", r.Version, len(r.Pods))
		}
		if v.Others != nil {
			got += fmt.Sprint("others:", len(slices.Collect(v.Others)))
		}
		if got != want {
			w.t.Errorf("%s ago: got %q, want %q", time.Since(at), got, want)
		}
	})
}

func TestLaneHasOnlyThePodsThatItsWorkloadOwnedAtThatInstant(t *testing.T) {
	inWorld(t, "Deployment", func(_ *testing.T, w *world) {
		w.put("ReplicaSet shop web-1 Deployment web", "Pod shop a ReplicaSet web-1", "Pod shop b ReplicaSet web-1",
			"ReplicaSet test web-1 Deployment web", "Pod test a ReplicaSet web-1", "Pod shop migrate Job web", "Pod shop debug")
		before := pass(time.Minute)
		w.put("ReplicaSet shop web-2 Deployment web", "Pod shop c ReplicaSet web-2", "Pod shop b")
		w.deletePod("a")
		w.want(webLane, pass(time.Minute), "v1:0 v2:1 others:1")
		w.want(webLane, before, "v1:2 others:1")
		w.want(webLane, before.Add(-5*time.Minute), "unseen")
	})
}

func TestPodsAreUnknownWhileTheyCannotBeRead(t *testing.T) {
	for want, err := range map[string]error{"unseen": errors.New("no route"), "forbidden": apierrors.NewForbidden(podResource.GroupResource(), "", errors.New("no"))} {
		inWorld(t, "Deployment", func(_ *testing.T, w *world) {
			w.put("ReplicaSet shop web-1 Deployment web", "Pod shop a ReplicaSet web-1", "Pod shop b ReplicaSet web-1")
			pass(time.Minute)
			w.failPods(err)
			during := pass(5 * time.Minute)
			w.deletePod("a")
			w.failPods(nil)
			w.want(webLane, pass(5*time.Minute), "v1:1 others:0")
			w.want(webLane, during, want)
		})
	}
}

func TestPodsAreUnknownWhileTheProcessIsFrozen(t *testing.T) {
	inWorld(t, "Deployment", func(_ *testing.T, w *world) {
		before, during := pass(time.Minute+time.Second), time.Now().Add(time.Minute)
		w.frozen.Store(int64(5 * time.Minute))
		w.want(webLane, during, "unseen")
		pass(time.Minute)
		w.want(webLane, before, "others:0")
		w.want(webLane, during, "unseen")
		w.want(webLane, w.now(), "others:0")
	})
}

func TestLaneIsUnfollowedOnlyOnceAllWorkloadsAreListed(t *testing.T) {
	inWorld(t, "Deployment", func(_ *testing.T, w *world) {
		w.want(rules.LaneID{Service: "vm"}, time.Now(), "unseen")
		w.SetListed("main")
		w.want(rules.LaneID{Service: "vm"}, time.Now(), "unfollowed")
		before := pass(time.Minute)
		w.track()
		w.want(webLane, before, "others:0")
		w.track("elsewhere")
		w.want(webLane, pass(time.Minute), "unseen")
	})
}

func TestPodNameBelongsToEachVersionInTurn(t *testing.T) {
	for kind, prefix := range map[string]string{"StatefulSet": " web web-", "DaemonSet": " web "} {
		inWorld(t, kind, func(t *testing.T, w *world) {
			w.put("ControllerRevision shop web-1 "+kind+" web", "ControllerRevision shop web-2 "+kind+" web", "Pod shop web-0 "+kind+prefix+"1")
			pass(time.Minute)
			w.deletePod("web-0")
			w.put("Pod shop web-0 " + kind + prefix + "2")
			w.want(webLane, pass(time.Minute), "v1:0 v2:1 others:0")
			if old, current := w.PodsOf(webLane, "1").Named, w.PodsOf(webLane, "2").Named; len(old) != 1 || len(current) != 1 || !old[0].To.Equal(current[0].From) || !current[0].To.IsZero() {
				t.Errorf("%s: version 1 had %v, version 2 has %v", kind, old, current)
			}
			pass(2 * memorySpan)
			if old, current := w.PodsOf(webLane, "1").Named, w.PodsOf(webLane, "2").Named; len(old) != 0 || len(current) != 1 {
				t.Errorf("%s, hours later: version 1 had %v, version 2 has %v", kind, old, current)
			}
		})
	}
}

// failingPrometheus answers each query with its text as the error.
type failingPrometheus struct{ Prometheus }

func (failingPrometheus) QueryInstant(_ context.Context, _ time.Time, queries []rules.Query) (results []rules.QueryResult) {
	for _, q := range queries {
		results = append(results, rules.QueryResult{Err: errors.New(q.PromQLTemplate)})
	}
	return results
}

func (p failingPrometheus) StreamResults(ctx context.Context, stream rules.QueryStream) {
	for i, q := range stream.Queries {
		stream.Deliver(i, p.QueryInstant(ctx, stream.From, []rules.Query{q.Expand()}))
	}
}

func TestOnlyOtherQueriesReachPrometheus(t *testing.T) {
	s, pods := Sampler{NewInventory(time.Now, nil), failingPrometheus{}}, rules.Query{PromQLTemplate: podstate.MetricPrefix + "_unknown{}"}
	queries := []rules.Query{pods, {PromQLTemplate: "a"}, pods, {PromQLTemplate: "b"}}
	streamed := make([]rules.QueryResult, len(queries))
	s.StreamResults(t.Context(), rules.QueryStream{Queries: rules.CompactQueries(queries), Deliver: func(i int, results []rules.QueryResult) { streamed[i] = results[0] }})
	for _, results := range [][]rules.QueryResult{streamed, s.QueryInstant(t.Context(), time.Now(), queries)} {
		if got := fmt.Sprint(results); got != "[{[] <nil>} {[] a} {[] <nil>} {[] b}]" {
			t.Errorf("got %s", got)
		}
	}
}

func TestPodsOfARolloutThatRestartsInPlaceHaveTwoVersions(t *testing.T) {
	inWorld(t, "Rollout", func(t *testing.T, w *world) {
		w.put("ReplicaSet shop web-a Rollout web", "Pod shop old1 ReplicaSet web-a", "Pod shop old2 ReplicaSet web-a")
		restartedAt := pass(time.Minute)
		f, _ := w.Followed(webLane)
		f.NameRevision = func(r workload.RevisionID) string {
			if !r.PodCreatedAt.IsZero() && r.PodCreatedAt.Before(restartedAt) {
				return "1"
			}
			return "2"
		}
		w.SetFollowed("main", f)
		w.deletePod("old1")
		w.put("Pod shop new ReplicaSet web-a")
		w.want(webLane, pass(time.Minute), "v2:1 v1:1 others:0")
		for version, want := range map[string]int{"1": 2, "2": 1} {
			if pods := w.PodsOf(webLane, version); len(pods.Named) != want || pods.ReplicaSets != nil {
				t.Errorf("%s has %+v", version, pods)
			}
		}
	})
}
