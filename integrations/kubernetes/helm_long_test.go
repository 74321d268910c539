//go:build long

package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/release"
)

const (
	helmPassword = "apiVersion: v1\nkind: Secret\nmetadata: {name: db, labels: {chart: vVERSION}}\nstringData: {password: hunter2}"
	helmService  = "apiVersion: v1\nkind: Service\nmetadata: {name: web, annotations: null}\nspec: {clusterIP: None, ports: [{port: 80}]}"
	helmVolume   = "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: data}\nspec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1024Mi}}}"
	helmBadHook  = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: migrate, annotations: {helm.sh/hook: pre-rollback}, labels: {a: hunter2!}}"
)

// helmRelease is called store. It has the Deployments checkout and worker, and a ConfigMap.
type helmRelease struct{ *testWorkload }

// newHelmRelease releases 1.0 and 2.0, both with the further objects.
func newHelmRelease(t *testing.T, objects ...string) helmRelease {
	if _, err := exec.LookPath("helm"); err != nil {
		t.Skip(err)
	}
	r := helmRelease{newTestWorkload(t, workload.Deployment)}
	r.upgrade("1.0", objects...)
	r.upgrade("2.0", objects...)
	return r
}

// helm is the deployer's. BAKEWATCH_TEST_HELM may name another version than the executor finds on the PATH.
func (r helmRelease) helm(args ...string) string {
	r.Helper()
	program := cmp.Or(os.Getenv("BAKEWATCH_TEST_HELM"), "helm")
	cmd := exec.CommandContext(r.Context(), program, append(args, "--namespace", r.admin.namespace)...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+r.cluster.Kubeconfig, "KUBECACHEDIR="+os.DevNull)
	output, err := cmd.CombinedOutput()
	if err != nil {
		r.Fatalf("%s: %v\n%s", cmd, err, output)
	}
	return string(output)
}

func (r helmRelease) kubectl(args ...string) string {
	return r.cluster.Kubectl(r.T, append(args, "--namespace", r.admin.namespace)...)
}

func (r helmRelease) upgrade(version string, objects ...string) {
	r.Helper()
	checkout := "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: checkout}\nspec: {" + checkoutSpec(version, "", "") + "}"
	settings := "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\ndata: {for: 'VERSION'}"
	manifest := strings.Join(append([]string{checkout, strings.ReplaceAll(checkout, "checkout", "worker"), settings}, objects...), "\n---\n")
	chart := r.TempDir()
	r.must(os.Mkdir(filepath.Join(chart, "templates"), 0o700))
	r.must(os.WriteFile(filepath.Join(chart, "Chart.yaml"), []byte("{apiVersion: v2, name: store, version: 1.0.0}"), 0o600))
	r.must(os.WriteFile(filepath.Join(chart, "templates", "all.yaml"), []byte(strings.ReplaceAll(manifest, "VERSION", version)), 0o600))
	r.helm("upgrade", "--install", "--disable-openapi-validation", "store", chart)
	r.waitUntil(func() bool { state, _ := r.get().Rollout(); return state == workload.RolloutComplete })
}

func (r helmRelease) executorOf(name string, order release.Order) *executor {
	options := Options{ConnectionOptions: ConnectionOptions{Kubeconfig: r.kubeconfig}, Helm: true}
	factory, err := options.BuildExecutorFactory("cluster", slog.New(slog.DiscardHandler))
	r.must(err)
	subject := r.subject
	subject.Service, subject.Release = name, order
	x, err := factory.NewExecutor(map[string]any{"namespace": r.admin.namespace, "hold": r.hold}, subject)
	r.must(err)
	return x.(*executor)
}

func (r helmRelease) survey(risks ...string) release.Reach {
	r.Helper()
	reach, err := r.executorOf("checkout", release.Order{}).SurveyRelease(r.Context())
	if err != nil || reach.Coupling != release.Joint || reach.Step == "" || !slices.Equal(reach.Risks, risks) {
		r.Fatalf("got %+v, %v; want a step with the risks %q", reach, err, risks)
	}
	return reach
}

// rollBack expects a text in the error or the notes, and never a password.
func (r helmRelease) rollBack(name string, order release.Order, text string) {
	r.Helper()
	ctx, cancel := context.WithTimeout(r.Context(), 5*time.Minute)
	defer cancel()
	x := r.executorOf(name, order)
	said := fmt.Sprint(x.Rollback(ctx, "key"), x.RollbackNotes(ctx))
	r.Log(said)
	if !strings.Contains(said, text) || strings.Contains(said, "hunter") {
		r.Fatalf("want %q", text)
	}
}

// expect compares the images, the ConfigMap and the statuses of Helm's revisions.
func (r helmRelease) expect(want string) {
	r.Helper()
	const fields = "{range .items[*]}{.spec.template.spec.containers[1].image}{.data.for}{.metadata.labels.status} {end}"
	if got := strings.Join(strings.Fields(r.kubectl("get", "deployments,configmaps,secrets", "--output=jsonpath="+fields)), " "); got != want {
		r.Fatalf("got  %s\nwant %s", got, want)
	}
}

const helmIsBack = "checkout:1.0 worker:1.0 1.0 superseded superseded deployed"

func TestHelmTakesTheRestBackOnceAfterAPartWentAlone(t *testing.T) {
	r := newHelmRelease(t, helmPassword, helmService, helmVolume)
	r.rollBack("checkout", release.Order{}, "<nil>")
	r.expect("checkout:1.0 worker:2.0 2.0 superseded deployed")
	reach := r.survey()
	worker := release.Workload{Kind: "Deployment", Namespace: r.admin.namespace, Name: "worker", From: "2.0", To: "1.0"}
	if !slices.Equal(reach.Others, []release.Workload{worker}) {
		t.Errorf("got %+v", reach)
	}
	for range 2 {
		r.rollBack("checkout", release.Order{Step: reach.Step}, "<nil> [Helm has rolled the release store back to revision 1.]")
	}
	r.rollBack("worker", release.Order{Step: reach.Step, Follows: true}, "<nil> []")
	r.expect(helmIsBack)
	r.upgrade("3.0")
}

func TestHelmTakesOnlyTheRisksThatPeopleAccepted(t *testing.T) {
	r := newHelmRelease(t, helmPassword)
	before := r.survey()
	r.kubectl("patch", "secret/db", `--patch={"stringData": {"password": "hunter3"}}`)
	const risk = "Helm would overwrite the Secret db, which was edited outside Helm."
	r.rollBack("checkout", release.Order{Step: before.Step, IsByPeople: true}, risk)
	after := r.survey(risk)
	r.rollBack("worker", release.Order{Step: after.Step, IsHealthy: true}, "needs a person")
	r.expect("checkout:1.0 worker:2.0 2.0 superseded deployed")
	r.rollBack("checkout", release.Order{Step: after.Step, IsByPeople: true}, "Helm has rolled")
	r.expect(helmIsBack)
}

func TestHelmLeavesOnlyTheHealthyPartsIfAHookFails(t *testing.T) {
	r := newHelmRelease(t, helmBadHook)
	reach := r.survey("Helm would run the hook ConfigMap migrate.")
	r.rollBack("checkout", release.Order{Step: reach.Step, IsByPeople: true}, reach.Command)
	r.rollBack("worker", release.Order{Step: reach.Step, Follows: true}, reach.Command)
	r.rollBack("checkout", release.Order{Step: reach.Step, IsByPeople: true}, "hooks twice")
	r.expect("checkout:1.0 worker:2.0 2.0 superseded deployed pending-rollback")
}

func TestHelmDoesNotRepeatSomeonesOwnRollback(t *testing.T) {
	r := newHelmRelease(t)
	reach := r.survey()
	r.intercept(func(response http.ResponseWriter, request *http.Request, server http.Handler) {
		if request.Method == http.MethodPost && strings.HasSuffix(request.URL.Path, "/secrets") {
			r.helm("rollback", "store")
		}
		server.ServeHTTP(response, request)
	})
	r.rollBack("checkout", release.Order{Step: reach.Step}, "<nil> [Helm has rolled")
	r.expect(helmIsBack)
}

func TestHelmFinishesARollbackThatWasCutOffBetweenTheParts(t *testing.T) {
	r := newHelmRelease(t)
	order := release.Order{Step: r.survey().Step}
	var isCutOff atomic.Bool
	r.intercept(func(response http.ResponseWriter, request *http.Request, server http.Handler) {
		if request.Method == http.MethodPatch && strings.HasSuffix(request.URL.Path, "/worker") || isCutOff.Load() {
			isCutOff.Store(true)
			response.WriteHeader(http.StatusUnauthorized)
			return
		}
		server.ServeHTTP(response, request)
	})
	r.rollBack("checkout", order, "`helm rollback` failed")
	r.expect("checkout:1.0 worker:2.0 1.0 superseded deployed pending-rollback")
	r.kubeconfig = r.cluster.Kubeconfig
	r.rollBack("checkout", order, "<nil> [Helm was interrupted")
	r.expect("checkout:1.0 worker:1.0 1.0 superseded superseded pending-rollback deployed")
	r.upgrade("3.0")
}

func TestHelmNamesMissingRightsBeforehand(t *testing.T) {
	r := newHelmRelease(t)
	rights, secrets := readRoleRights(t), podResource.GroupVersion().WithResource("secrets")
	for _, missing := range []string{`cannot list resource "secrets"`, "create secrets, update secrets"} {
		r.useRole(rights)
		x := r.executorOf("checkout", release.Order{})
		reach, err := x.SurveyRelease(t.Context())
		caveats := fmt.Sprint(x.RollbackCaveats(t.Context()))
		if err != nil || reach.Step != "" || !strings.Contains(reach.Obstacle, missing) || !strings.Contains(caveats, missing) {
			t.Errorf("got %+v, %v and %s; want %s", reach, err, caveats, missing)
		}
		rights = append(rights, right{verb: "get", resource: secrets}, right{verb: "list", resource: secrets})
	}
}

func TestHelmNamesTheWorkloadThatAnUpgradeAdded(t *testing.T) {
	r := newHelmRelease(t)
	r.upgrade("3.0", addedDeployment())
	r.subject.FromVersion, r.subject.TargetVersion = "3.0", "2.0"
	if added := r.survey("Helm would delete the Deployment extra.").Added; len(added) != 1 || added[0].Name != "extra" {
		t.Errorf("got %+v", added)
	}
}

func addedDeployment() string {
	return "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: extra}\nspec: {" + strings.ReplaceAll(checkoutSpec("VERSION", "", ""), "checkout", "extra") + "}"
}
