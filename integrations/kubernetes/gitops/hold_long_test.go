//go:build long

package gitops

import (
	"archive/tar"
	"compress/gzip"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/kubetest"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/integrations/outbound"
)

// holdTest has one owner in a real cluster. Bakewatch has only the rights of role-gitops.yaml.
type holdTest struct {
	*testing.T
	cluster           *kubetest.Cluster
	bakewatch, person Client
	owner             Ref
}

func TestHolds(t *testing.T) {
	cluster := kubetest.Start(t)
	for _, kind := range []string{kindApplication, kindHelmRelease, kindKustomization, "GitRepository"} {
		cluster.DefineResource(t, apisByKind[kind].group, apisByKind[kind].versions[0], kind)
	}
	namespace := cluster.NewNamespace(t)
	cluster.Apply(t, namespace, strings.Replace(string(must(os.ReadFile("../../../configs/kubernetes/role-gitops.yaml"))), "namespace: bakewatch", "namespace: "+namespace, 1))
	bakewatch, person := connect(cluster.ServiceAccountKubeconfig(t, namespace, "bakewatch")), connect(cluster.Kubeconfig)
	for name, test := range map[string]func(*holdTest){
		"the-last-of-two-services-restores-auto-sync":  testTwoServices,
		"a-revert-ends-it-but-not-any-commit":          testRevert,
		"argo-cd-tells-of-a-fix":                       testArgoCDAPI,
		"the-command-in-the-note-resumes":              testResumeCommand,
		"what-a-person-suspended-stays-so":             testPersonSuspends,
		"a-version-that-moves-out-of-sight-is-no-fix":  testHelmValues,
		"only-the-own-overlay-counts":                  testFluxArtifact,
		"a-value-must-change-if-the-image-is-the-same": testConfigurationOnly,
		"a-restored-configmap-must-be-synced-too":      testRestoredConfigMap,
		"the-note-names-what-else-stops":               testStopped,
		"it-outlives-its-annotation":                   testLostAnnotation,
		"a-later-pause-is-the-persons":                 testPauseAfterHold,
		"so-is-a-pause-just-before-the-patch":          testPauseBeforePatch,
	} {
		t.Run(name, func(t *testing.T) {
			h := &holdTest{t, cluster, bakewatch, person, Ref{Namespace: namespace, Name: name}}
			h.restart(&memoryStore{})
			test(h)
		})
	}
}

func testTwoServices(t *holdTest) {
	t.create(kindApplication, `spec: {syncPolicy: {automated: {prune: true, selfHeal: false}, retry: {limit: 2}}, source: {kustomize: {images: ["checkout:2", "cart:2"]}}}`)
	before := t.spec("syncPolicy")
	var rollbacks sync.WaitGroup
	for _, service := range []string{"checkout", "cart", "checkout"} {
		rollbacks.Go(func() { t.hold(service) })
	}
	rollbacks.Wait()
	t.edit(kindApplication, `spec: {source: {kustomize: {images: ["checkout:3", "cart:2"]}}}`)
	t.review("cart", paused, "is off")
	t.review("checkout", paused, "stays held for the rollback of Deployment shop/cart 2")
	t.edit(kindApplication, `spec: {source: {kustomize: {images: ["checkout:3", "cart:1"]}}}`)
	t.review("cart", resumed, "has resumed")
	if after := t.spec("syncPolicy"); after != before {
		t.Errorf("%s became %s", before, after)
	}
}

const autoSyncSpec = "spec: {syncPolicy: {automated: {selfHeal: true}}}"

func (t *holdTest) reportComparison(revision, status string) {
	t.edit(kindApplication, fmt.Sprintf(`status: {sync: {revision: %s}, resources: [{kind: Deployment, namespace: shop, name: checkout, status: %s}]}`, revision, status))
}

func testRevert(t *holdTest) {
	t.create(kindApplication, autoSyncSpec)
	t.reportComparison("bad", "Synced")
	t.hold("checkout")
	t.review("checkout", paused, "is off") // the status is from before the rollback
	t.reportComparison("unrelated", "OutOfSync")
	t.review("checkout", paused, "can't see which version")
	t.reportComparison("revert", "Synced")
	t.review("checkout", resumed, "has resumed")
}

func testArgoCDAPI(t *holdTest) {
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		tag := map[string]string{"unrelated": "2", "fix": "3"}[r.FormValue("revision")]
		if tag == "" || r.Header.Get("Authorization") != "Bearer token" || r.URL.Path != "/api/v1/applications/"+t.owner.Name+"/manifests" {
			w.WriteHeader(http.StatusForbidden)
		}
		fmt.Fprintf(w, `{"manifests": [%q]}`, toJSON(t.newWorkload("checkout", tag).Object))
	}))
	defer api.Close()
	t.bakewatch.argoURL, t.bakewatch.argoToken = api.URL, outbound.NewSecret("token")
	t.create(kindApplication, autoSyncSpec)
	t.hold("checkout")
	t.review("checkout", paused, "status 403")
	t.reportComparison("unrelated", "OutOfSync")
	t.review("checkout", paused, "is off")
	t.reportComparison("fix", "OutOfSync")
	t.review("checkout", resumed, "has resumed")
}

func testResumeCommand(t *holdTest) {
	t.create(kindApplication, autoSyncSpec)
	before := t.spec()
	t.hold("checkout")
	_, arguments, _ := strings.Cut(t.review("checkout", paused, "kubectl"), "kubectl")
	t.cluster.Kubectl(t, strings.Fields(strings.ReplaceAll(arguments, "'", ""))...)
	if t.review("checkout", resumed, ""); t.spec() != before {
		t.Errorf("%s became %s", before, t.spec())
	}
}

func testPersonSuspends(t *holdTest) {
	t.create(kindHelmRelease, `spec: {suspend: true, values: {tag: 2}}`)
	t.hold("checkout")
	t.edit(kindHelmRelease, `spec: {values: {tag: 3}}`)
	t.review("checkout", paused, "")

	t.edit(kindHelmRelease, `spec: {suspend: false, values: {tag: 2}}`)
	t.hold("checkout")
	t.edit(kindHelmRelease, `spec: {suspend: false}`)
	t.edit(kindHelmRelease, `spec: {suspend: true, values: {tag: 3}}`)
	t.review("checkout", paused, "paused again by hand")
}

func testHelmValues(t *holdTest) {
	t.create(kindHelmRelease, `spec: {values: {image: {tag: 2}, proxy: {tag: 9}}}`)
	t.hold("checkout")
	t.edit(kindHelmRelease, `spec: {values: {image: null}}`)
	t.review("checkout", paused, "can't see which version")
	t.edit(kindHelmRelease, `spec: {values: {image: {tag: 3}}}`)
	if t.review("checkout", resumed, "has resumed"); t.spec("suspend") != "null" {
		t.Errorf("suspend is still set: %s", t.spec())
	}
}

func testFluxArtifact(t *holdTest) {
	artifacts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		production, staging, _ := strings.Cut(path.Base(r.URL.Path), "-")
		const overlay = "resources: [../base]\nimages: [{name: checkout, newTag: %q}]"
		zipped := gzip.NewWriter(w)
		defer zipped.Close()
		archive := tar.NewWriter(zipped)
		defer archive.Close()
		archive.AddFS(fstest.MapFS{
			"base/checkout.yaml":            {Data: []byte("image: checkout:1")},
			"production/kustomization.yaml": {Data: fmt.Appendf(nil, overlay, production)},
			"staging/kustomization.yaml":    {Data: fmt.Appendf(nil, overlay, staging)},
		})
	}))
	defer artifacts.Close()
	commit := func(tags string) {
		t.edit("GitRepository", fmt.Sprintf(`status: {artifact: {revision: %q, url: %q}}`, tags, artifacts.URL+"/"+tags))
	}
	t.create("GitRepository", "spec: {}")
	t.create(kindKustomization, `spec: {path: ./production, sourceRef: {kind: GitRepository, name: `+t.owner.Name+`}}`)
	commit("2-2")
	t.hold("checkout")
	commit("2-3")
	t.review("checkout", paused, "flux resume kustomization")
	commit("1-2")
	t.review("checkout", resumed, "has resumed")
}

func (t *holdTest) holdConfiguration() {
	w := t.newWorkload("checkout", "2")
	version := must(w.Version(""))
	must(0, t.bakewatch.HoldForRollback(t.Context(), t.owner, "checkout", Rollback{
		Workload: w, Bad: version, Target: version, TargetTemplate: w.Template(), RestoredConfigMaps: []string{"db"},
		BadConfigMaps: map[string]map[string]string{"db": {"POOL_SIZE": "1"}}, TargetConfigMaps: map[string]map[string]string{"db": {"POOL_SIZE": "9"}},
	}))
}

func testConfigurationOnly(t *holdTest) {
	t.create(kindHelmRelease, `spec: {values: {tag: 2, poolSize: 1, replicas: 1}}`)
	t.holdConfiguration()
	t.edit(kindHelmRelease, `spec: {values: {tag: 3, replicas: 9}}`)
	t.review("checkout", paused, "may still have the configuration")
	t.edit(kindHelmRelease, `spec: {values: {poolSize: 5}}`)
	t.review("checkout", resumed, "has resumed")
}

func testRestoredConfigMap(t *holdTest) {
	const status = `status: {sync: {revision: %s}, resources: [{kind: ConfigMap, namespace: shop, name: db, status: %[1]s},
		{kind: Deployment, namespace: shop, name: checkout, status: Synced}, {kind: Rollout, namespace: shop, name: cart}]}`
	t.create(kindApplication, autoSyncSpec)
	t.holdConfiguration()
	t.edit(kindApplication, fmt.Sprintf(status, "OutOfSync"))
	t.review("checkout", paused, "stops changes to Rollout shop/cart.")
	t.edit(kindApplication, fmt.Sprintf(status, "Synced"))
	t.review("checkout", resumed, "has resumed")
}

func testStopped(t *holdTest) {
	for name, on := range map[string]string{"mail": "{name: shop}", "news": "{name: mail}", "wiki": "{name: shop, namespace: other}"} {
		t.owner.Name = name
		t.create(kindKustomization, "spec: {dependsOn: ["+on+"]}")
	}
	t.owner.Name = "shop"
	t.create(kindKustomization, `spec: {dependsOn: [{name: news}]},
		status: {inventory: {entries: [{id: shop_checkout_apps_Deployment}, {id: shop_db_apps_StatefulSet}, {id: shop_db__Service}]}}`)
	t.hold("checkout")
	t.review("checkout", paused, fmt.Sprintf("to StatefulSet shop/db. What depends on it stops too: Kustomization %s/mail, Kustomization %[1]s/news.", t.owner.Namespace))
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func connect(kubeconfig string) Client {
	config := must(clientcmd.BuildConfigFromFlags("", kubeconfig))
	config.QPS = -1
	return *must(NewClient(dynamic.NewForConfigOrDie(config), ArgoCDOptions{}))
}

func (t *holdTest) create(kind, spec string) {
	t.owner.Kind = kind
	api := apisByKind[kind]
	o := parseObject(t.T, fmt.Sprintf("{apiVersion: %s/%s, kind: %s, metadata: {name: %s}, %s}", api.group, api.versions[0], kind, t.owner.Name, spec))
	must(t.person.resource(t.owner, api.versions[0]).Create(t.Context(), o, metav1.CreateOptions{}))
}

func (t *holdTest) edit(kind, patch string) {
	resource := t.person.resource(Ref{Kind: kind, Namespace: t.owner.Namespace}, apisByKind[kind].versions[0])
	must(resource.Patch(t.Context(), t.owner.Name, types.MergePatchType, []byte(toJSON(parseObject(t.T, patch).Object)), metav1.PatchOptions{}))
}

func (t *holdTest) spec(path ...string) string {
	return toJSON(field[any](must(t.person.get(t.Context(), t.owner)).Object["spec"], path...))
}

func (t *holdTest) newWorkload(service, tag string) workload.Workload {
	const text = `{apiVersion: apps/v1, kind: Deployment, metadata: {namespace: shop, name: %s}, spec: {template: {spec: {containers: [{image: "%[1]s:%s"}]}}}}`
	return workload.Workload{Kind: workload.Deployment, Unstructured: parseObject(t.T, fmt.Sprintf(text, service, tag))}
}

// hold is for a rollback from version 2 to 1. The service is its key.
func (t *holdTest) hold(service string) {
	w := t.newWorkload(service, "2")
	if err := t.bakewatch.Hold(t.Context(), t.owner, service, w, must(w.Version(""))); err != nil {
		t.Error(err)
	}
}

const paused, resumed = true, false

func (t *holdTest) review(service string, wantPaused bool, wantText string) string {
	t.Helper()
	status := must(t.bakewatch.Review(t.Context(), t.owner, service, must(t.newWorkload(service, "1").Version(""))))
	owner := must(t.person.get(t.Context(), t.owner))
	if isPaused(owner) != wantPaused || !wantPaused && len(owner.GetAnnotations()) > 0 || !strings.Contains(status.Text+status.Doubt, wantText) {
		t.Fatalf("want paused = %v and %q, got %+v\n%s", wantPaused, wantText, status, toJSON(owner.Object))
	}
	return status.Text
}
