//go:build long

package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/argocd"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/kubetest"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/internal/testkit/argotest"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

const (
	syncSecret = "apiVersion: v1\nkind: Secret\nmetadata: {name: db}\nstringData: {password: hunterVERSION}"
	syncHook   = "apiVersion: v1\nkind: Pod\nmetadata: {name: migrate, annotations: {argocd.argoproj.io/hook: Sync}}\nspec: {restartPolicy: Never, containers: [{name: a, image: a}]}"
	syncIsBack = "checkout:1.0 worker:1.0 1.0"
)

// syncTest has the Deployment checkout and a ConfigMap, and in a later wave the Deployment worker.
type syncTest struct {
	helmRelease
	app    *argotest.Application
	option string // "through" or "hold"
	hangs  bool   // checkout 2.0 never becomes ready
}

func TestArgoCD(t *testing.T) {
	if !testsize.IsFull() {
		t.Skip("make test-full runs these stories")
	}
	if !argotest.Isolate(t) {
		return
	}
	cluster := kubetest.Start(t)
	argotest.Start(t, cluster, cluster.Kubeconfig)
	argotest.StartSetController(t, cluster, cluster.Kubeconfig)
	for name, test := range map[string]func(*syncTest){
		"a hold alone ends the sync, and moves nothing else": testHoldAlone,
		"a hook finishes, and no wave follows it":            testRunningHook,
		"a person decides about the rest":                    testRestOfSync,
		"the daemon dies after each patch":                   testDeathAfterEachPatch,
		"the history lacks the good sync":                    testShortHistory,
		"Git is down":                                        testGitIsDown,
		"a person syncs meanwhile":                           testSyncByHand,
		"several sources, and a fix that fails too":          testSecondBadSync,
		"people restart and edit, and a Service is gone":     testEditsByPeople,
		"a later sync needs a person":                        testLaterSync,
		"labels need no person":                              testOnlyLabels,
		"nor do they under an ApplicationSet":                testOnlyLabelsInSet,
		"a change beside labels needs a person":              testMoreThanLabels,
		"an added workload is named, or the survey fails":    testAddedWorkload,
	} {
		t.Run(name, func(t *testing.T) {
			s := &syncTest{helmRelease: helmRelease{newTestWorkload(t, workload.Deployment)}, option: "through"}
			s.app = argotest.NewApplication(t, cluster, s.admin.namespace, s.render("1.0"))
			test(s)
		})
	}
}

func (s *syncTest) render(version string, objects ...string) map[string]string {
	deployment := func(metadata, labels string) string {
		return "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: checkout" + metadata + "}\nspec: {" +
			checkoutSpec(version, labels, "envFrom: [configMapRef: {name: settings}, secretRef: {name: db}]") + "}"
	}
	checkout := deployment("", "")
	if s.hangs && version == "2.0" {
		checkout = deployment("", "kubetest/never-ready: 'true'")
	}
	worker := strings.ReplaceAll(deployment(", annotations: {argocd.argoproj.io/sync-wave: '1'}", ""), "checkout", "worker")
	objects = append(objects, checkout, worker, "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\ndata: {for: 'VERSION'}")
	return map[string]string{"app/all.yaml": strings.ReplaceAll(strings.Join(objects, "\n---\n"), "VERSION", version)}
}

func (s *syncTest) release(version string, objects ...string) {
	s.app.Push(s.render(version, objects...))
	s.waitUntil(func() bool { return s.version().Name == version })
	if !s.hangs {
		s.awaitSync()
	}
}

func (s *syncTest) awaitSync() {
	s.app.Await("{.status.history}", s.app.Repository.Git("rev-parse", "main"))
}

func (s *syncTest) executorWith(order release.Order) *executor {
	s.subject.Release = order
	x, err := s.newFactory().NewExecutor(map[string]any{"namespace": s.admin.namespace, s.option: "argocd"}, s.subject)
	s.must(err)
	return x.(*executor)
}

func (s *syncTest) surveySync(risks ...string) release.Reach {
	s.Helper()
	reach, err := s.executorWith(release.Order{}).SurveyRelease(s.Context())
	if err != nil || reach.ID == "" || !slices.Equal(reach.Risks, risks) {
		s.Fatalf("got %+v, %v; want the risks %q", reach, err, risks)
	}
	return reach
}

func (s *syncTest) goBack(order release.Order, texts ...string) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), 5*time.Minute)
	defer cancel()
	x := s.executorWith(order)
	err, left := x.Rollback(ctx, "key"), x.FindLeftovers(ctx)
	said := fmt.Sprintf("%v {%s %t} %v", err, left.Text, left.NeedPeople, x.RollbackNotes(ctx))
	for _, text := range append(texts, "Auto-sync of") {
		if !strings.Contains(said, text) || strings.Contains(said, "hunter") {
			s.Fatalf("got %s\nwant %q", said, text)
		}
	}
}

func (s *syncTest) review() actions.HoldStatus {
	status, err := s.executorWith(release.Order{}).ReviewHold(s.Context(), "Application argocd/"+s.admin.namespace, "key")
	s.must(err)
	return status
}

func (s *syncTest) awaitRest() { s.app.Await("[{.operation}]", "[]") }

func testHoldAlone(s *syncTest) {
	s.option, s.hangs = "hold", true
	s.release("2.0")
	s.goBack(release.Order{Step: s.surveySync().Step}, "<nil>", "isn't back: ConfigMap settings. A new pod may not start")
	s.awaitRest()
	s.expect("checkout:1.0 worker:1.0 2.0")
	s.app.Push(map[string]string{"README.md": "unrelated"})
	if status := s.review(); !status.IsHeld || !strings.Contains(status.Doubt, "still names 2.0") {
		s.Fatalf("after an unrelated commit: %+v", status)
	}
	s.app.Push(s.render("2.1"))
	s.review()
	s.awaitSync() // the dry run must not count as that commit's sync
	s.expect("checkout:2.1 worker:2.1 2.1")
}

func testRunningHook(s *syncTest) {
	s.app.Push(s.render("2.0", syncHook))
	s.app.Await("{.status.operationState.syncResult.resources[*].name}", "migrate")
	order := release.Order{Step: s.surveySync().Step}
	s.goBack(order, "still running: Pod migrate")
	s.kubectl("patch", "pod/migrate", "--subresource=status", `--patch={"status": {"phase": "Succeeded"}}`)
	s.awaitRest()
	s.expect("checkout:2.0 worker:1.0 2.0")
	s.goBack(order, "<nil>")
	s.expect(syncIsBack)
}

func testRestOfSync(s *syncTest) {
	s.release("1.0", syncSecret)
	s.hangs = true
	s.release("2.0", syncSecret, helmVolume)
	s.goBack(release.Order{Step: s.surveySync().Step, IsByPeople: true}, "<nil>", "isn't back: Secret db")
	s.expect(syncIsBack)
	rest := s.surveySync("Argo CD would delete the PersistentVolumeClaim data.", "Argo CD would change the Secret db.")
	s.goBack(release.Order{Step: rest.Step}, "needs a person")
	s.kubectl("patch", "pvc/data", `--patch={"metadata": {"finalizers": null}}`) // it is still there, and its controller doesn't run
	s.goBack(release.Order{Step: rest.Step, IsByPeople: true}, "<nil> { false}")
	s.surveySync()
}

func testDeathAfterEachPatch(s *syncTest) {
	s.hangs = true
	s.release("2.0")
	order := release.Order{Step: s.surveySync().Step}
	var patchesLeft atomic.Int32
	s.intercept(func(response http.ResponseWriter, r *http.Request, server http.Handler) {
		if patchesLeft.Load() <= 0 {
			response.WriteHeader(http.StatusUnauthorized)
			return
		}
		server.ServeHTTP(response, r)
		if r.Method == http.MethodPatch {
			patchesLeft.Add(-1)
		}
	})
	// The first patches are made once. Those of the dry run are repeated.
	for _, patches := range []int32{1, 1, 1, 1, 2, 3, 4} {
		patchesLeft.Store(patches)
		_ = s.executorWith(order).Rollback(s.Context(), "key")
	}
	s.kubeconfig = s.cluster.Kubeconfig
	s.goBack(order, "<nil>")
	s.awaitRest()
	s.expect(syncIsBack)
}

func testShortHistory(s *syncTest) {
	s.app.Kubectl("patch", "--type=merge", `--patch={"spec": {"revisionHistoryLimit": 1}}`)
	s.release("2.0")
	if reach := s.surveySync(); reach.Step != "" || !strings.Contains(reach.Obstacle, "no complete sync with 1.0") || len(reach.Others) != 1 {
		s.Fatalf("got %+v", reach)
	}
	s.goBack(release.Order{}, "<nil>")
	s.expect("checkout:1.0 worker:2.0 2.0")
}

func testGitIsDown(s *syncTest) {
	s.release("2.0")
	s.must(os.RemoveAll(s.app.Repository.Dir))
	uncached := fmt.Sprintf(`--patch=[{"op": "replace", "path": "/status/history/0/revision", "value": "%040d"}]`, 1)
	s.app.Kubectl("patch", "--type=json", uncached)
	s.goBack(release.Order{Step: s.surveySync().Step}, "<nil>", "couldn't fetch or render", "argocd app rollback")
	s.expect("checkout:1.0 worker:2.0 2.0")
	if status := s.review(); !status.IsHeld {
		s.Errorf("got %+v", status)
	}
}

func testSyncByHand(s *syncTest) {
	s.hangs = true
	s.release("2.0")
	order := release.Order{Step: s.surveySync().Step}
	earlier := s.executorWith(order)
	s.goBack(order, "<nil>")
	s.app.Kubectl("patch", "--type=merge", `--patch={"operation": {"sync": {}, "initiatedBy": {"username": "admin"}}, "status": {"operationState": null}}`)
	s.waitUntil(func() bool { return s.version().Name == "2.0" })
	if err := earlier.Rollback(s.Context(), "key"); !errors.Is(err, argocd.ErrSyncedByOthers) || !s.review().IsHeld {
		s.Errorf("got %v", err)
	}
	s.app.Await("{.status.operationState.phase}", "Running")
}

func testSecondBadSync(s *syncTest) {
	source := fmt.Sprintf(`"repoURL": "file://%s", "targetRevision": "main"`, s.app.Repository.Dir)
	s.app.Push(map[string]string{"more/service.yaml": strings.Replace(helmService, ", annotations: null", "", 1)})
	s.app.Kubectl("patch", "--type=merge", fmt.Sprintf(`--patch={"spec": {"source": null, "sources": [{%s, "path": "app"}, {%[1]s, "path": "more"}]}}`, source))
	s.awaitSync()
	s.keepConfigMaps()
	for _, version := range []string{"2.0", "2.1"} {
		s.waitForCopies()
		s.app.Push(s.render(version))
		s.review()
		s.awaitSync()
		s.waitForCopies()
		s.subject.FromVersion = version
		reach := s.surveySync()
		if len(reach.Others) != 1 || reach.Others[0].To != "1.0" {
			s.Fatalf("got %+v", reach)
		}
		s.goBack(release.Order{Step: reach.Step}, "<nil>", "back to ID 1")
		s.expect(syncIsBack)
	}
}

func testLaterSync(s *syncTest) {
	s.release("2.0")
	before := s.surveySync()
	s.release("2.0", syncSecret)
	s.surveySync("Argo CD would undo several syncs, back to ID 0 of its history.")
	s.goBack(release.Order{Step: before.Step}, "<nil>", "needs a person")
	s.expect("checkout:1.0 worker:2.0 2.0")
}

func testEditsByPeople(s *syncTest) {
	const flags = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: flags}\ndata: {pay: 'on'}"
	s.app.Kubectl("patch", "--type=merge", `--patch={"spec": {"syncPolicy": {"automated": {"selfHeal": false}}}}`)
	s.release("1.0", flags, helmService)
	s.release("2.0", flags)
	s.kubectl("rollout", "restart", "deployment/checkout")
	s.kubectl("patch", "configmap/flags", `--patch={"data": {"pay": "off"}}`)
	s.goBack(release.Order{Step: s.surveySync().Step}, "<nil>", "Service web (deleted)", " true}")
	s.expect(syncIsBack)
	s.surveySync("Argo CD would create the Service web again.", "Argo CD would overwrite the ConfigMap flags, which was edited outside Argo CD.")
}

func testOnlyLabels(s *syncTest) {
	const ignored = `[{"jsonPointers":["/spec/suspend"],"kind":"CronJob"}]`
	s.app.Kubectl("patch", "--type=merge", `--patch={"spec": {"ignoreDifferences": `+ignored+`}}`)
	s.release("1.0", helmPassword)
	s.hangs = true
	s.release("2.0", helmPassword)
	s.goBack(release.Order{Step: s.surveySync().Step}, "<nil> { false}")
	s.surveySync()
	if got := s.app.Kubectl("get", "--output=jsonpath={.spec.ignoreDifferences}"); got != ignored {
		s.Errorf("the Application now ignores %s", got)
	}
}

func testOnlyLabelsInSet(s *syncTest) {
	s.copies = &memoryStore{} // as in the daemon, because the set's controller can drop the hold's annotation
	s.app.JoinSet()
	s.release("1.0", helmPassword)
	s.release("2.0", helmPassword)
	s.goBack(release.Order{Step: s.surveySync().Step}, "<nil> { false}")
	s.surveySync()
}

func testMoreThanLabels(s *syncTest) {
	s.release("1.0", helmPassword)
	s.release("2.0", helmPassword+"\ndata: {user: YQ==}")
	s.goBack(release.Order{Step: s.surveySync().Step}, "<nil>", "isn't back: Secret db")
	s.surveySync("Argo CD would change the Secret db.")
}

func testAddedWorkload(s *syncTest) {
	s.release("2.0", addedDeployment())
	reach := s.surveySync()
	if len(reach.Added) != 1 || reach.Added[0].Name != "extra" || reach.Added[0].From != "2.0" {
		s.Fatalf("got %+v", reach)
	}
	s.goBack(release.Order{Step: reach.Step}, "<nil>")
	s.app.Kubectl("annotate", "argocd.argoproj.io/skip-reconcile=true")
	if reach, err := s.executorWith(release.Order{}).SurveyRelease(s.Context()); err == nil {
		s.Fatalf("without Argo CD: %+v", reach)
	}
	s.app.Kubectl("annotate", "argocd.argoproj.io/skip-reconcile-")
	s.surveySync("Argo CD would delete the Deployment extra.")
}
