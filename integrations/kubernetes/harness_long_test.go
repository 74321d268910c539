//go:build long

package kubernetes

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/kubetest"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

// testWorkload is called checkout, and has a namespace of its own in a real cluster.
type testWorkload struct {
	*testing.T
	cluster    *kubetest.Cluster
	admin      *executor
	kubeconfig string // of the executor under test
	subject    actions.RollbackSubject
	timeout    time.Duration
	hold       string
	copies     ConfigMapStore
	restores   bool // ConfigMaps
}

// newTestWorkload deploys the versions. Its rollback goes from 2.0 to 1.0.
func newTestWorkload(t *testing.T, kind workload.Kind, versions ...string) *testWorkload {
	t.Parallel()
	w := &testWorkload{T: t, cluster: kubetest.Start(t), timeout: time.Minute}
	w.kubeconfig, w.subject = w.cluster.Kubeconfig, actions.RollbackSubject{Service: "checkout", FromVersion: "2.0", TargetVersion: "1.0", Reason: "It fails."}
	w.admin = &executor{executorFactory: w.newFactory(), kind: kind, namespace: w.cluster.NewNamespace(t), name: "checkout"}
	if kind == workload.ArgoRollout {
		w.cluster.DefineResource(t, "argoproj.io", "v1alpha1", "Rollout")
	}
	for _, version := range versions {
		w.deploy(version, "")
	}
	return w
}

func (w *testWorkload) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *testWorkload) waitUntil(holds func() bool) {
	w.Helper()
	w.must(wait.PollUntilContextTimeout(w.Context(), 100*time.Millisecond, time.Minute, true, func(context.Context) (bool, error) { return holds(), nil }))
}

func (w *testWorkload) apply(resource schema.GroupVersionResource, kind, name, fields string) {
	w.Helper()
	object := &unstructured.Unstructured{}
	w.must(yaml.Unmarshal([]byte(fields), &object.Object))
	object.SetGroupVersionKind(resource.GroupVersion().WithKind(kind))
	object.SetName(name)
	_, err := w.admin.Client.Resource(resource).Namespace(w.admin.namespace).Apply(w.Context(), name, object, metav1.ApplyOptions{FieldManager: "ci", Force: true})
	w.must(err)
}

func (w *testWorkload) patch(json string) {
	w.Helper()
	_, err := w.admin.Client.Resource(w.admin.kind.Resource).Namespace(w.admin.namespace).Patch(w.Context(), "checkout", types.MergePatchType, []byte(json), metav1.PatchOptions{})
	w.must(err)
}

func (w *testWorkload) get() workload.Workload {
	w.Helper()
	current, err := w.admin.getWorkload(w.Context())
	w.must(err)
	return current
}

func (w *testWorkload) version() workload.Version {
	version, _ := w.get().Version("")
	return version
}

func checkoutSpec(version, podLabels, containerFields string) string {
	return fmt.Sprintf(`selector: {matchLabels: {app: checkout}}, template: {metadata: {labels: {app: checkout, %s}},
		spec: {terminationGracePeriodSeconds: 0, containers: [{name: proxy, image: "envoy:9"}, {name: app, image: "checkout:%s", %s}]}}`, podLabels, version, containerFields)
}

func (w *testWorkload) applySpec(spec string) {
	w.apply(w.admin.kind.Resource, w.admin.kind.Name, "checkout", "spec: {"+spec+"}")
}

func (w *testWorkload) deploy(version, containerFields string) workload.Version {
	w.applySpec(checkoutSpec(version, "", containerFields))
	w.waitUntil(func() bool { state, _ := w.get().Rollout(); return state == workload.RolloutComplete })
	return w.version()
}

func (w *testWorkload) deployNeverReady(version string) {
	w.applySpec(checkoutSpec(version, "kubetest/never-ready: 'true'", ""))
	w.waitUntil(func() bool { _, progress := w.get().Rollout(); return strings.HasPrefix(progress, "1 of") })
}

// intercept puts a proxy between the executor and the API server.
func (w *testWorkload) intercept(handle func(response http.ResponseWriter, r *http.Request, server http.Handler)) {
	config, err := clientcmd.BuildConfigFromFlags("", w.kubeconfig)
	w.must(err)
	address, _ := url.Parse(config.Host)
	proxy := httputil.NewSingleHostReverseProxy(address)
	proxy.Transport, err = rest.TransportFor(config)
	w.must(err)
	w.kubeconfig = serveAPI(w.T, func(response http.ResponseWriter, r *http.Request) {
		r.Header.Del("Authorization")
		handle(response, r, proxy)
	})
}

func (w *testWorkload) newFactory() *executorFactory {
	factory, err := (&Options{ConnectionOptions: ConnectionOptions{Kubeconfig: w.kubeconfig}}).BuildExecutorFactory("cluster", slog.New(slog.DiscardHandler))
	w.must(err)
	UseConfigMapStore(factory, w.copies)
	return factory.(*executorFactory)
}

func (w *testWorkload) with() map[string]any {
	return map[string]any{"namespace": w.admin.namespace, strings.ToLower(w.admin.kind.Name): "checkout", "hold": w.hold, "restore_configmaps": w.restores}
}

func (w *testWorkload) newExecutor() *executor {
	x, err := w.newFactory().NewExecutor(w.with(), w.subject)
	w.must(err)
	return x.(*executor)
}

// expectRollback runs the rollback like a daemon that has just started. The text is a part of its reason or its notes.
func (w *testWorkload) expectRollback(status actions.RollbackResultStatus, text, versionAfterwards string) actions.RollbackResult {
	w.Helper()
	factory := w.newFactory()
	runner := actions.RollbackRunner{InitialBackoff: 50 * time.Millisecond, FindExecutorFactoryByName: func(string) (actions.ExecutorFactory, bool) { return factory, true }}
	grant, _ := actions.NewGrant(actions.RollbackIntent{IdempotencyKey: "key", ExecutorOptions: w.with(), Subject: w.subject, Timeout: rules.Duration(w.timeout)}, 1)
	result := runner.Run(w.Context(), grant)
	if got := w.version(); result.Status != status || !strings.Contains(result.FailureOrDoubtReason+result.Notes, text) || got.Name != versionAfterwards && got.NameWithConfiguration() != versionAfterwards {
		w.Fatalf("got %+v and %s; want %s, %q and %s", result, got.NameWithConfiguration(), status, text, versionAfterwards)
	}
	return result
}
