package derive

import (
	"context"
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
	"k8s.io/client-go/dynamic/fake"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/kubernetes"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/planorigin"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
)

const daemonFile = `
events.cluster   = { use = "kubernetes" }
executor.cluster = { use = "kubernetes", kubeconfig = "/no/such/file" }
group.oncall     = { people = ["ana", "ben"] }
template.auto    = { mode = "enforce", rollback = [{ use = "cluster", reversible = true }], authority = [{ decide = "auto" }] }
template.unsure  = { mode = "enforce", environments = ["test"], rollback = [{ use = "cluster" }], rule = [{ kind = "error-rate", max = "2%" }] }
template.hidden  = { mode = "enforce" }
policy           = [{ services = ["pay"], most = "ask" }]
workloads.shops  = { namespaces = ["shop", "eu"], template = "auto", templates = ["unsure"] }
`

var catalog = configs.ComponentCatalog{RuleKinds: kinds.AllRuleKinds(), BuildRules: kinds.NewRuleCache().BuildRules, ExecutorKinds: []rules.ComponentKind{kubernetes.NewExecutorKind()}}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type facts map[string][]byte

func (f facts) ListFactsOfKind(context.Context, string) (all []nats.Fact, _ error) {
	for _, value := range f {
		all = append(all, nats.Fact{Value: value})
	}
	return all, nil
}

func (f facts) Put(_ context.Context, _, key string, value []byte) error { f[key] = value; return nil }

func (f facts) Delete(_ context.Context, _, key string) error { delete(f, key); return nil }

type records map[string][]byte

func (r records) LoadAll(context.Context) (map[string][]byte, error) { return maps.Clone(r), nil }

func (r records) Put(_ context.Context, key string, value []byte) error { r[key] = value; return nil }

type replica struct {
	*Deriver
	Result
	cluster rollouts.Deriver
}

func newReplica(t testing.TB, file string, store Store) *replica {
	t.Helper()
	config, problems := configs.ParseDaemonConfig("bakewatch.toml", []byte(file), catalog)
	if config == nil {
		t.Fatal(problems)
	}
	r := &replica{Deriver: &Deriver{Catalog: catalog, Store: store, Now: time.Now, Log: slog.New(slog.DiscardHandler)}}
	r.Configure(configs.LoadedConfig{DaemonConfig: config}, func(latest Result) { r.Result = latest })
	r.cluster = r.ForSource(config, "cluster")
	must(t, r.Restore(t.Context()))
	return r
}

func (r *replica) list(all ...rollouts.Candidate) {
	r.cluster.Update(all, func(workload.ID) bool { return true })
}

func (r *replica) planOf(service string) rules.Plan {
	r.mu.Lock()
	defer r.mu.Unlock()
	plan, _ := configs.LoadedConfig{PlansInForce: r.Plans}.PlanForServiceAndEnvironment(service, "production")
	return plan
}

func inShop(kind, name string) workload.ID {
	return workload.ID{Kind: kind, Namespace: "shop", Name: name}
}

func describeReversible(is *bool) string {
	if is == nil {
		return "unset"
	}
	return fmt.Sprint(*is)
}

// follower runs the real informers on a cluster without controllers, in simulated time.
type follower struct {
	*replica
	t      *testing.T
	client *fake.FakeDynamicClient
	events chan string

	records     records
	formerLanes map[string][]rules.LaneID // by service
	stop        func()
}

func follow(t *testing.T, files []rollouts.Plan, test func(*follower)) {
	synctest.Test(t, func(t *testing.T) {
		lists := map[schema.GroupVersionResource]string{{Group: "flagger.app", Version: "v1beta1", Resource: "canaries"}: "CanaryList"}
		for _, kind := range []workload.Kind{workload.Deployment, workload.StatefulSet, workload.DaemonSet, workload.ArgoRollout} {
			lists[kind.Resource], lists[kind.RevisionResource] = kind.Name+"List", "RevisionList"
		}
		f := &follower{
			replica: newReplica(t, daemonFile, facts{}), t: t, client: fake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), lists), events: make(chan string, 100),
			records: records{}, formerLanes: map[string][]rules.LaneID{}, stop: func() {},
		}
		t.Cleanup(func() { f.stop() })
		f.restart(files)
		f.expect()
		test(f)
	})
}

// restart follows the cluster with other plan files.
func (f *follower) restart(files []rollouts.Plan) {
	f.stop()
	ctx, cancel := context.WithCancel(f.t.Context())
	var running sync.WaitGroup
	f.stop = func() { cancel(); running.Wait() }
	running.Go(func() {
		rollouts.Follow(ctx, rollouts.Config{
			Source: f.files.DaemonConfig.Events.ClusterSources[0], Client: f.client, Plans: files, ResolveAliases: f.files.ResolveAliases, Deriver: f.cluster,
			Store: f.records, Announce: f.announce, SetProblemCount: func(int) {}, Now: time.Now, Log: f.Log,
			OnFollowed: func(followed rollouts.Followed) { f.formerLanes[followed.Lane.Service] = followed.FormerLanes },
		})
	})
}

func (f *follower) announce(_ context.Context, e rules.Deployment) error {
	if rollback, _ := f.planOf(e.Service).RollbackForStrategy(e.Strategy); e.Step == rules.DeploymentStarted {
		text := fmt.Sprintf("%s %s, plan %s, event %s", e.Service, e.Version, describeReversible(rollback.IsDeploymentReversible), describeReversible(e.IsReversible))
		if e.Labels[planorigin.ChangeLabel] != "" {
			text += ", with another plan"
		}
		f.events <- text
	} else if e.StoppedReason != "" {
		f.events <- e.StoppedReason
	}
	return nil
}

// apply takes more members of the metadata and of the spec, as JSON with a comma at the end.
func (f *follower) apply(kind workload.Kind, path, image, metadata, spec string) {
	namespace, name, _ := strings.Cut(path, "/")
	object := &unstructured.Unstructured{}
	must(f.t, object.UnmarshalJSON(fmt.Appendf(nil, `{"apiVersion": %q, "kind": %q, "metadata": {%s "namespace": %q, "name": %q, "creationTimestamp": %q},
		"spec": {%s "template": {"spec": {"containers": [{"name": "app", "image": %q}]}}}}`,
		kind.Resource.GroupVersion(), kind.Name, metadata, namespace, name, time.Now().Format(time.RFC3339), spec, image)))
	if f.client.Tracker().Update(kind.Resource, object, namespace) != nil {
		must(f.t, f.client.Tracker().Create(kind.Resource, object, namespace))
	}
}

func (f *follower) expect(want ...string) {
	f.t.Helper()
	<-time.After(time.Minute)
	synctest.Wait()
	var got []string
	for len(f.events) > 0 {
		got = append(got, <-f.events)
	}
	if !slices.Equal(got, want) {
		f.t.Fatalf("got the events %q, want %q", got, want)
	}
}
