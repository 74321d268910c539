//go:build long

package kubernetes

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/flagger"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/release"
)

func (w *testWorkload) setCanary(phase, secretHash string) {
	settingsHash := sha256.Sum256(fmt.Appendf(nil, `{"pool":%q}`, w.settings().Data["pool"]))
	w.apply(flagger.Kind.Resource, "Canary", "checkout", fmt.Sprintf(`status: {phase: %s, trackedConfigs: {secret/checkout: %s, configmap/settings: "%.8x"}}`, phase, secretHash, settingsHash))
}

func (w *testWorkload) canary() canaryRollback {
	c, err := w.admin.readCanary(w.Context())
	w.must(err)
	return c
}

// promoteCanary does what Flagger does after an analysis.
func (w *testWorkload) promoteCanary(version string) {
	w.setCanary("Succeeded", "a")
	canary, err := w.admin.Client.Resource(flagger.Kind.Resource).Namespace(w.admin.namespace).Get(w.Context(), "checkout", metav1.GetOptions{})
	w.must(err)
	owned := fmt.Sprintf("metadata: {ownerReferences: [{apiVersion: flagger.app/v1beta1, kind: Canary, name: checkout, uid: %q, controller: true}]}\n", canary.GetUID())
	toPrimary := strings.NewReplacer("app: checkout", "app: checkout-primary", "settings", "settings-primary", "metadata: {", "metadata: {annotations: {flagger-id: id"+rand.Text()+"}, ")
	w.apply(configMapResource, "ConfigMap", "settings-primary", owned+"data: {pool: "+w.settings().Data["pool"]+"}")
	w.apply(workload.Deployment.Resource, "Deployment", "checkout-primary", owned+"spec: {"+toPrimary.Replace(checkoutSpec(version, "", usesSettings))+"}")
	w.patch(`{"spec": {"replicas": 0}}`)
	w.waitUntil(func() bool { live, _ := w.admin.LiveVersion(w.Context()); return live == version })
}

func newCanaryTarget(t *testing.T) *testWorkload {
	w := newTestWorkload(t, workload.Deployment)
	w.keepConfigMaps()
	w.deployWithSettings("1.0", "data: {pool: large}")
	w.cluster.DefineResource(t, "flagger.app", "v1beta1", "Canary")
	w.promoteCanary("1.0")
	w.patch(`{"spec": {"replicas": 1}}`)
	return w
}

func TestCanaryIsRolledBackBeforeAndAfterPromotion(t *testing.T) {
	w := newCanaryTarget(t)
	w.deploy("2.0", usesSettings)
	w.setCanary("Progressing", "a")
	if _, err := w.newExecutor().LiveVersion(t.Context()); !errors.As(err, new(release.ProgressError)) {
		t.Errorf("an analysis would log a warning: %v", err)
	}
	w.expectRollback(actions.ResultDone, "", "1.0")
	w.deploy("3.0", usesSettings)
	w.promoteCanary("3.0")
	w.subject.FromVersion = "3.0"
	w.must(w.newExecutor().CheckRollback(w.Context()))
	w.expectRollback(actions.ResultDone, "", "1.0")
	primary := w.canary().Primary
	if version, _ := primary.Version("app"); version.Name != "1.0" || primary.HasOutdatedPods() {
		t.Errorf("users still get %v", primary.Object)
	}
}

func TestChangedSecretIsOnlyRolledBackOnceFlaggerHasAborted(t *testing.T) {
	w := newCanaryTarget(t)
	w.setCanary("Progressing", "b")
	w.subject.FromVersion = flagger.WithData("1.0", w.canary().Data())
	w.expectRollback(actions.ResultFailed, "lacks Bakewatch's rollback hook", "1.0")
	w.setCanary("Succeeded", "b")
	w.expectRollback(actions.ResultFailed, "Flagger has promoted it", "1.0")
	w.setCanary("Failed", "b")
	w.expectRollback(actions.ResultDone, "", "1.0")
}

func TestPromotedConfigMapGoesBackOnlyIfThePlanAsks(t *testing.T) {
	w := newCanaryTarget(t)
	before := w.canary().Primary.Template().Hash()
	w.cluster.Kubectl(t, "patch", "--namespace", w.admin.namespace, "configmap/settings", "--patch", `{"data": {"pool": "small"}}`)
	w.waitForCopies()
	w.promoteCanary("1.0")
	w.subject.FromVersion, w.restores = flagger.WithData("1.0", w.canary().Data()), false
	w.expectRollback(actions.ResultFailed, "restore_configmaps", "1.0")
	w.restores = true
	w.expectRollback(actions.ResultDone, "", "1.0")
	w.expectSettings("map[pool:large]")
	copied, err := getConfigMap(t.Context(), w.admin.configMaps(), "settings-primary")
	if w.must(err); copied.Data["pool"] != "large" || w.canary().Primary.Template().Hash() != before {
		t.Errorf("the primary has %v, and %v", copied.Data, w.canary().Primary.Template())
	}
}
