package rollouts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/fake"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// fakeDaemon has a plan for "shop". It collects events and the log, and is the Store.
type fakeDaemon struct {
	config Config
	stop   func()

	mu           sync.Mutex
	values       map[string][]byte
	events       []rules.Deployment
	log          strings.Builder
	problemCount int
	isFull       bool
}

func newFakeDaemon(client dynamic.Interface) *fakeDaemon {
	d := &fakeDaemon{values: map[string][]byte{}}
	d.config = Config{
		Source: &eventsource.Source{Name: "cluster"}, Client: client, Plans: []Plan{{Plan: &rules.Plan{Service: "shop"}}}, Store: d, Announce: d.announce,
		ResolveAliases:  func(d rules.Deployment) rules.Deployment { return d },
		SetProblemCount: func(n int) { d.withLock(func() { d.problemCount = n }) }, Now: time.Now, Log: slog.New(slog.NewTextHandler(d, nil)),
	}
	return d
}

func (d *fakeDaemon) start(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { Follow(ctx, d.config) })
	d.stop = func() { cancel(); running.Wait() }
	t.Cleanup(d.stop)
}

func (d *fakeDaemon) withLock(f func()) { d.mu.Lock(); defer d.mu.Unlock(); f() }

func (d *fakeDaemon) announce(_ context.Context, e rules.Deployment) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.isFull {
		return errors.New("the disk is full")
	}
	d.events = append(d.events, e)
	return nil
}

func (d *fakeDaemon) LoadAll(context.Context) (map[string][]byte, error) {
	return maps.Clone(d.values), nil
}

func (d *fakeDaemon) Put(_ context.Context, key string, value []byte) error {
	d.values[key] = value
	return nil
}

func (d *fakeDaemon) Write(line []byte) (int, error) {
	d.withLock(func() { d.log.Write(line) })
	return len(line), nil
}

// takeAndCompareEvents expects texts such as "started 1>2", and returns the events.
func (d *fakeDaemon) takeAndCompareEvents(t *testing.T, want ...string) (events []rules.Deployment) {
	t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	var got []string
	for _, e := range d.events {
		got = append(got, cmp.Or(e.StoppedReason, e.FailureStatus, fmt.Sprintf("%s %s>%s", e.Step, e.PreviousVersion, e.Version)))
	}
	if !slices.Equal(got, want) {
		t.Fatalf("got the events %q, want %q\n%s", got, want, d.log.String())
	}
	events, d.events = d.events, nil
	return events
}

// fakeCluster is a daemon with a cluster that has no controllers.
type fakeCluster struct {
	*fakeDaemon
	t      *testing.T
	client *fake.FakeDynamicClient
}

// withFakeCluster runs a test in simulated time, after version 1 of web/shop was found at the first start.
func withFakeCluster(t *testing.T, test func(*fakeCluster)) {
	synctest.Test(t, func(t *testing.T) {
		lists := map[schema.GroupVersionResource]string{}
		for _, kind := range followedKinds {
			lists[kind.Resource], lists[kind.RevisionResource] = kind.Name+"List", "RevisionList"
		}
		delete(lists, schema.GroupVersionResource{}) // Canaries have no revisions
		client := fake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), lists)
		c := &fakeCluster{newFakeDaemon(client), t, client}
		c.put("web", "1")
		c.start(t)
		c.expect()
		test(c)
	})
}

func (c *fakeCluster) expect(want ...string) []rules.Deployment {
	c.t.Helper()
	<-time.After(time.Minute)
	synctest.Wait()
	return c.takeAndCompareEvents(c.t, want...)
}

func (c *fakeCluster) put(namespace, tag string, changes ...fieldChange) {
	object := newDeployment(namespace, tag, changes...).Unstructured
	if c.client.Tracker().Update(workload.Deployment.Resource, object, namespace) != nil {
		c.client.Tracker().Create(workload.Deployment.Resource, object, namespace)
	}
}

type fieldChange struct {
	path  string // with spaces between the names
	value any
}

var (
	unavailable  = fieldChange{"status availableReplicas", int64(0)}
	scaledToZero = fieldChange{"spec replicas", int64(0)}
	paused       = fieldChange{"spec paused", true}
	pastDeadline = fieldChange{"status conditions", []any{map[string]any{"type": "Progressing", "reason": "ProgressDeadlineExceeded", "lastUpdateTime": "2000-01-01T00:00:00Z"}}}
)

// newDeployment returns the complete rollout of "shop" that Helm has written just now.
func newDeployment(namespace, tag string, changes ...fieldChange) workload.Workload {
	object := &unstructured.Unstructured{}
	object.UnmarshalJSON(fmt.Appendf(nil, `{"apiVersion": "apps/v1", "kind": "Deployment",
		"metadata": {"namespace": %q, "name": "shop", "generation": 1, "creationTimestamp": %[3]q,
			"managedFields": [{"manager": "helm", "time": %[3]q, "fieldsV1": {"f:spec": {"f:template": {}}}}]},
		"spec": {"template": {"spec": {"containers": [{"name": "app", "image": "shop:%[2]s"}]}}},
		"status": {"observedGeneration": 1, "replicas": 1, "updatedReplicas": 1, "availableReplicas": 1}}`, namespace, tag, time.Now().Format(time.RFC3339)))
	for _, c := range changes {
		unstructured.SetNestedField(object.Object, c.value, strings.Fields(c.path)...)
	}
	return workload.Workload{Kind: workload.Deployment, Unstructured: object}
}
