//go:build long

package kubernetes

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/release"
)

// fluxRelease stands in for helm-controller, which is built on Helm: the real Helm writes under its name and with its labels.
// As there, an upgrade waits for its pods, then runs its hook, and goes on while the HelmRelease is suspended.
type fluxRelease struct {
	helmRelease
	asController string // a kubeconfig
}

func newFluxRelease(t *testing.T) fluxRelease {
	if _, err := exec.LookPath("helm"); err != nil {
		t.Skip(err)
	}
	r := fluxRelease{helmRelease: helmRelease{newTestWorkload(t, workload.Deployment)}}
	r.intercept(func(response http.ResponseWriter, request *http.Request, server http.Handler) {
		request.URL.RawQuery = strings.Replace(request.URL.RawQuery, "fieldManager=helm", "fieldManager=helm-controller", 1)
		server.ServeHTTP(response, request)
	})
	r.asController, r.kubeconfig, r.hold = r.kubeconfig, r.cluster.Kubeconfig, "flux"
	r.cluster.DefineResource(t, "helm.toolkit.fluxcd.io", "v2", "HelmRelease")
	r.cluster.Apply(t, r.admin.namespace, "apiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nmetadata: {name: store}\nspec: {interval: 1m}")
	r.must(r.startUpgrade("1.0", "").Wait())
	return r
}

// startUpgrade returns when both workloads are written.
func (r fluxRelease) startUpgrade(version, podLabels string, flags ...string) *exec.Cmd {
	deployment := func(labels string) string {
		return "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: checkout, labels: {helm.toolkit.fluxcd.io/name: store}}\nspec: {" +
			checkoutSpec(version, labels, "envFrom: [configMapRef: {name: settings}]") + "}\n---\n"
	}
	manifest := deployment(podLabels) + strings.ReplaceAll(deployment(""), "checkout", "worker") +
		"apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\ndata: {for: '" + version + "'}\n---\n" +
		"apiVersion: v1\nkind: ConfigMap\nmetadata: {name: upgraded, annotations: {helm.sh/hook: post-upgrade}}\ndata: {for: hook}"
	chart := filepath.Join(r.TempDir(), "chart")
	r.must(os.CopyFS(chart, fstest.MapFS{"Chart.yaml": {Data: []byte("{apiVersion: v2, name: store, version: 1.0.0}")}, "templates/all.yaml": {Data: []byte(manifest)}}))
	args := []string{"upgrade", "--install", "--wait", "--disable-openapi-validation", "store", chart, "--namespace", r.admin.namespace}
	helm := exec.CommandContext(r.Context(), "helm", append(args, flags...)...)
	helm.Env = append(os.Environ(), "KUBECONFIG="+r.asController, "KUBECACHEDIR="+os.DevNull)
	r.must(helm.Start())
	r.waitUntil(func() bool {
		return strings.Count(r.kubectl("get", "replicasets", "--output=jsonpath={..image}"), ":"+version) == 2
	})
	return helm
}

const neverReady = "kubetest/never-ready: 'true'"

func TestFluxGetsTheTimeToRemediateItsFailingUpgrade(t *testing.T) {
	r := newFluxRelease(t)
	upgrade := r.startUpgrade("2.0", neverReady, "--rollback-on-failure")
	for _, x := range []*executor{r.newExecutor(), r.executorOf("checkout", release.Order{})} {
		reach, err := x.SurveyRelease(t.Context())
		if err != nil || reach.LeftToToolUntil.IsZero() || reach.Step != "" || !strings.Contains(fmt.Sprint(reach.Others), "worker") {
			t.Errorf("got %+v, %v", reach, err)
		}
	}
	r.must(upgrade.Process.Signal(os.Interrupt)) // in place of its timeout
	if upgrade.Wait() == nil {
		t.Error("the bad upgrade counts as a success")
	}
	r.expect("checkout:1.0 worker:1.0 1.0 superseded failed deployed")
}

func TestFluxIsSuspendedBeforeHelmTakesItsReleaseBack(t *testing.T) {
	r := newFluxRelease(t)
	r.must(r.startUpgrade("2.0", "").Wait())
	order := release.Order{Step: r.survey().Step}
	r.hold = ""
	r.rollBack("checkout", order, `add hold = "flux"`)
	r.hold = "flux"
	r.rollBack("checkout", order, "revision 1. HelmRelease "+r.admin.namespace+"/store is suspended")
	r.expect("checkout:1.0 worker:1.0 1.0 hook superseded superseded deployed")
}

func TestUnderFluxARestoreAloneSaysWhatItLeaves(t *testing.T) {
	r := newFluxRelease(t)
	r.keepConfigMaps()
	r.restores = false
	r.waitForCopies()
	upgrade := r.startUpgrade("2.0", neverReady)
	r.waitForCopies()
	result := r.expectRollback(actions.ResultDone, "Helm's result will mislead", "1.0")
	r.must(upgrade.Wait())
	if !result.Leftovers.NeedPeople || !strings.Contains(result.Leftovers.Text, "ConfigMap settings") || !strings.Contains(result.Notes, "--force") {
		t.Errorf("got %+v", result)
	}
}
