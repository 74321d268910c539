//go:build long

package kubernetes

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/flagger"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

const untrackingSpec = "spec: {targetRef: {kind: Deployment, name: checkout}, analysis: {webhooks: [{type: rollback, url: gate=roll-back}]}}\n"

// setUntrackingCanary writes the status of a Flagger that tracks no ConfigMap.
func (w *testWorkload) setUntrackingCanary(phase, spec string) {
	w.apply(flagger.Kind.Resource, "Canary", "checkout", untrackingSpec+fmt.Sprintf("status: {phase: %s, lastAppliedSpec: %q}", phase, spec))
}

// newUntrackedCanary has a primary that shares the target's ConfigMap.
func newUntrackedCanary(t *testing.T) *restartedWorkload {
	w := newTestWorkload(t, workload.Deployment)
	w.keepConfigMaps()
	w.deployWithSettings("1.0", "data: {pool: large}")
	w.cluster.DefineResource(t, "flagger.app", "v1beta1", "Canary")
	w.setUntrackingCanary("Initialized", "a")
	canary, err := w.admin.Client.Resource(flagger.Kind.Resource).Namespace(w.admin.namespace).Get(w.Context(), "checkout", metav1.GetOptions{})
	w.must(err)
	owned := fmt.Sprintf("metadata: {ownerReferences: [{apiVersion: flagger.app/v1beta1, kind: Canary, name: checkout, uid: %q, controller: true}]}\n", canary.GetUID())
	toPrimary := strings.NewReplacer("app: checkout", "app: checkout-primary", "metadata: {", "metadata: {annotations: {flagger-id: a}, ")
	w.apply(workload.Deployment.Resource, "Deployment", "checkout-primary", owned+"spec: {"+toPrimary.Replace(checkoutSpec("1.0", "", usesSettings))+"}")
	w.patch(`{"spec": {"replicas": 0}}`)
	w.waitUntil(func() bool { live, _ := w.admin.LiveVersion(w.Context()); return live == "1.0" })
	followed := followRestarts(w)
	w.waitUntil(func() bool { return len(followed.followed.Load().PodOwners) == 2 })
	return followed
}

func (w *restartedWorkload) beginAnalysisOfRestart(mark string) {
	w.patch(fmt.Sprintf(`{"spec": {"replicas": 1, "template": {"metadata": {"annotations": {"kubectl.kubernetes.io/restartedAt": %q}}}}}`, mark))
	w.setUntrackingCanary("Progressing", mark)
}

func TestRestartOfACanaryIsJudgedOnlyAfterAnUntrackedEdit(t *testing.T) {
	w := newUntrackedCanary(t)
	w.beginAnalysisOfRestart("1")
	w.waitUntil(func() bool { attempt := w.attempt(); return !attempt.IsPending && attempt.Canary.IsStable })
	w.edit("data: {pool: small}")
	w.beginAnalysisOfRestart("2")
	d := w.expectRelease(restartPrefix)
	if fmt.Sprint(d.Differences) != "[the key pool of the ConfigMap settings]" || d.RollbackDoubt != "" || w.attempt().Canary.IsStable {
		t.Errorf("got %+v and %+v", d, w.attempt())
	}
	before := w.canary().Primary.GetGeneration()
	w.onFirstWrite(func() {
		w.patch(`{"spec": {"replicas": 0}}`)
		w.setUntrackingCanary("Failed", "2")
	})
	w.expectRollback(actions.ResultDone, "is restored", "1.0")
	w.expectSettings("map[pool:large]")
	if w.canary().Primary.GetGeneration() != before {
		t.Error("the healthy primary was restarted")
	}
}

func TestRestartAfterAFailedAnalysisIsJudgedAgain(t *testing.T) {
	w := newUntrackedCanary(t)
	w.edit("data: {pool: small}")
	w.beginAnalysisOfRestart("1")
	first := w.expectRelease(restartPrefix)
	w.setUntrackingCanary("Failed", "1")
	w.waitUntil(func() bool { return w.last.Load().Step == rules.DeploymentCancelled })
	w.beginAnalysisOfRestart("2")
	w.expectRelease(first.Version)
}

func TestUntrackedEditGoesBackBesideATrackedOne(t *testing.T) {
	w := newUntrackedCanary(t)
	w.edit("data: {pool: small}")
	setStatus := func(phase string) {
		w.apply(flagger.Kind.Resource, "Canary", "checkout", untrackingSpec+"status: {phase: "+phase+", trackedConfigs: {secret/checkout: b}}")
	}
	setStatus("Progressing")
	w.expectRelease(restartPrefix)
	w.onFirstWrite(func() { setStatus("Failed") })
	w.expectRollback(actions.ResultDone, "is restored", "1.0")
	w.expectSettings("map[pool:large]")
}

// onFirstWrite stands for Flagger's call of the rollback hook.
func (w *testWorkload) onFirstWrite(abort func()) {
	var once sync.Once
	w.intercept(func(response http.ResponseWriter, r *http.Request, server http.Handler) {
		server.ServeHTTP(response, r)
		if r.Method == http.MethodPatch {
			once.Do(abort)
		}
	})
}

func TestRestartOfAPrimaryGoesBackWithItsUntrackedConfigMap(t *testing.T) {
	w := newUntrackedCanary(t)
	w.edit("data: {pool: small}")
	w.cluster.Kubectl(t, "rollout", "restart", "deployment/checkout-primary", "--namespace", w.admin.namespace)
	d := w.expectRelease(restartPrefix)
	w.waitUntil(func() bool { live, _ := w.newExecutor().LiveVersion(t.Context()); return live == d.Version })
	w.edit("data: {pool: small}") // so that the rollback's mark is another
	w.expectRollback(actions.ResultDone, "is restored", "1.0")
	w.expectSettings("map[pool:large]")
	if got := w.expectRelease("1.0").Version; got != "1.0" {
		t.Errorf("the way back is called %s", got)
	}
}

func TestRollbackOfAPrimaryKeepsAndNamesANewerEdit(t *testing.T) {
	w := newUntrackedCanary(t)
	w.edit("data: {pool: small}")
	w.cluster.Kubectl(t, "rollout", "restart", "deployment/checkout-primary", "--namespace", w.admin.namespace)
	w.expectRelease(restartPrefix)
	w.edit("data: {pool: newer}")
	if result := w.expectRollback(actions.ResultDone, "edited again", "1.0"); !result.Leftovers.HasEdit {
		t.Error(result.Leftovers)
	}
	w.expectSettings("map[pool:newer]")
}

func TestCanaryNamesTheKeysThatThePrimarysCopyLacks(t *testing.T) {
	w := followRestarts(newCanaryTarget(t))
	w.waitUntil(func() bool { return len(w.followed.Load().PodOwners) == 2 })
	w.edit("data: {pool: small}")
	w.applySpec(checkoutSpec("2.0", "", usesSettings+", args: [--workers=2]"))
	w.setCanary("Progressing", "a")
	if got := fmt.Sprint(w.expectRelease("2.0").Differences); !strings.Contains(got, "the key pool of the ConfigMap settings") || !strings.Contains(got, "--workers") {
		t.Errorf("got %s", got)
	}
}
