//go:build long

package kubernetes

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

const usesSettings = "envFrom: [{configMapRef: {name: settings}}]"

type memoryStore struct {
	values sync.Map
	keeper *ConfigMapKeeper
}

func (s *memoryStore) Get(_ context.Context, key string) ([]byte, time.Time, error) {
	value, _ := s.values.LoadOrStore(key, []byte(nil))
	return value.([]byte), time.Now(), nil
}

func (s *memoryStore) Put(_ context.Context, key string, value []byte, _ time.Duration) error {
	s.values.Store(key, value)
	return nil
}

func (w *testWorkload) keepConfigMaps() {
	store := &memoryStore{}
	store.keeper, w.copies, w.restores = NewConfigMapKeeper(store, slog.New(slog.DiscardHandler)), store, true
	var running sync.WaitGroup
	running.Go(func() { store.keeper.Run(w.Context()) })
	w.Cleanup(running.Wait)
}

func (w *testWorkload) follow() {
	w.copies.(*memoryStore).keeper.Follow(w.Context(), "cluster", w.admin.Client, w.get().ID(), w.version().Name)
}

func (w *testWorkload) waitForCopies() {
	w.Helper()
	w.follow()
	x, current := w.newExecutor(), w.get()
	w.waitUntil(func() bool {
		history, _ := x.loadHistory(w.Context(), current, current.Template())
		last := history.Find("settings", current.Template(), nil).Last
		return last != nil && last.Hash() == w.settings().Hash()
	})
}

func (w *testWorkload) settings() *undo.ConfigMap {
	w.Helper()
	c, err := getConfigMap(w.Context(), w.admin.configMaps(), "settings")
	w.must(err)
	return c
}

func (w *testWorkload) expectSettings(data string) {
	w.Helper()
	if c := w.settings(); fmt.Sprint(c.Data) != data || undo.ListTaken(c.ManagedFields) != nil {
		w.Errorf("got %v with %v, want %s", c.Data, c.ManagedFields, data)
	}
}

func (w *testWorkload) deployWithSettings(version, fields string) {
	w.apply(configMapResource, "ConfigMap", "settings", fields)
	w.deploy(version, usesSettings)
	w.waitForCopies()
}

func (w *testWorkload) withoutRight(verb string) {
	w.useRole(slices.DeleteFunc(readRoleRights(w.T), func(r right) bool { return r.verb == verb && r.resource.Resource == "configmaps" }))
}

func TestPrunedConfigMapIsCreatedAgain(t *testing.T) {
	w := newTestWorkload(t, workload.Deployment)
	w.keepConfigMaps()
	w.restores = false
	w.deployWithSettings("1.0", "data: {pool: large}\nbinaryData: {key: /w==}\nimmutable: true\nmetadata: {labels: {team: shop}}")
	w.deploy("2.0", "")
	w.must(w.admin.configMaps().Delete(t.Context(), "settings", metav1.DeleteOptions{}))
	w.withoutRight("create")
	if _, err := w.newExecutor().CheckTargetExists(t.Context()); !strings.Contains(fmt.Sprint(err), "create configmaps") {
		t.Errorf("beforehand: %v", err)
	}
	w.expectRollback(actions.ResultFailed, "Creating it failed", "2.0")
	w.kubeconfig = w.cluster.Kubeconfig
	for range 2 {
		w.expectRollback(actions.ResultDone, "created it again", "1.0")
	}
	w.expectSettings("map[pool:large]")
	if c := w.settings(); !c.Immutable || c.BinaryData["key"] != "/w==" || c.Labels["team"] != "shop" || !undo.IsAppliedOnServer(c.ManagedFields) {
		t.Errorf("%+v", *c)
	}
}

func newEditingRelease(t *testing.T) *testWorkload {
	w := newTestWorkload(t, workload.Deployment)
	w.keepConfigMaps()
	w.deployWithSettings("1.0", "data: {pool: large}")
	w.deployWithSettings("2.0", "data: {pool: small}")
	return w
}

func TestEditedConfigMapStaysUnlessItIsSafeToRestore(t *testing.T) {
	t.Parallel()
	for why, c := range map[string]struct {
		prepare func(w *testWorkload)
		caveat  string
	}{
		"lacks restore_configmaps": {prepare: func(w *testWorkload) { w.restores = false }},
		"edited again":             {prepare: func(w *testWorkload) { w.deployWithSettings("2.0", "data: {pool: smaller}") }},
		"is immutable":             {func(w *testWorkload) { w.deployWithSettings("2.0", "data: {pool: small}\nimmutable: true") }, "is immutable"},
		"cannot patch":             {func(w *testWorkload) { w.withoutRight("patch") }, "patch configmaps"},
		"job uses it too": {func(w *testWorkload) {
			w.apply(podResource, "Pod", "job", "spec: {containers: [{name: job, image: job, "+usesSettings+"}]}")
		}, "job uses it too"},
	} {
		t.Run(why, func(t *testing.T) {
			w := newEditingRelease(t)
			c.prepare(w)
			before, caveats := fmt.Sprint(w.settings().Data), fmt.Sprint(w.newExecutor().RollbackCaveats(t.Context()))
			notes := w.expectRollback(actions.ResultDone, why, "1.0").Notes
			if w.expectSettings(before); !strings.Contains(notes, "ran with: pool.") || strings.Contains(notes, "small") || !strings.Contains(caveats, c.caveat) {
				t.Errorf("notes: %s\ncaveats: %s", notes, caveats)
			}
		})
	}
}

func TestRollbackThatStopsAfterAConfigMapSaysSoAndCanGoOn(t *testing.T) {
	w := newEditingRelease(t)
	refuseWrites := func(isRefused func(*http.Request) bool) {
		w.kubeconfig = w.cluster.Kubeconfig
		w.intercept(func(response http.ResponseWriter, r *http.Request, server http.Handler) {
			if r.Method == http.MethodPatch && isRefused(r) {
				response.WriteHeader(http.StatusForbidden)
				return
			}
			server.ServeHTTP(response, r)
		})
	}
	refuseWrites(func(r *http.Request) bool { return strings.Contains(r.URL.Path, "deployments") })
	w.expectRollback(actions.ResultFailed, "403", "2.0")
	w.expectSettings("map[pool:small]")
	refuseWrites(func(*http.Request) bool { return w.settings().Data["pool"] == "large" })
	w.expectRollback(actions.ResultFailed, "had already restored the ConfigMap", "2.0")
	w.waitForCopies()
	w.kubeconfig = w.cluster.Kubeconfig
	w.expectRollback(actions.ResultDone, "is restored", "1.0")
	if w.expectSettings("map[pool:large]"); !undo.IsAppliedOnServer(w.settings().ManagedFields) {
		t.Error(w.settings().ManagedFields)
	}
}

func TestAbortBringsBackTheConfigMapOfTheStableRevision(t *testing.T) {
	w := newTestWorkload(t, workload.ArgoRollout)
	w.keepConfigMaps()
	w.apply(configMapResource, "ConfigMap", "settings", "data: {pool: large}")
	w.applySpec(checkoutSpec("1.0", "", usesSettings))
	w.waitForCopies()
	w.applySpec(checkoutSpec("2.0", "", ""))
	w.setArgoState("1.0", map[string]int{"1.0": 1, "2.0": 1})
	w.cluster.Kubectl(t, "patch", "replicaset/checkout-1.0", "--namespace", w.admin.namespace, "--patch", "spec: {template: {spec: {containers: [{name: app, "+usesSettings+"}]}}}")
	w.must(w.admin.configMaps().Delete(t.Context(), "settings", metav1.DeleteOptions{}))
	if err := w.newExecutor().takeNextStep(t.Context(), "key"); !w.get().IsAborted() {
		t.Error(err)
	}
	w.expectSettings("map[pool:large]")
}
