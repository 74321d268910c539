//go:build long

package kubernetes

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/flagger"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

func (w *testWorkload) setCanary(phase, secretHash string) {
	w.apply(flagger.Kind.Resource, "Canary", "checkout", fmt.Sprintf(`status: {phase: %s, trackedConfigs: {secret/checkout: %s}}`, phase, secretHash))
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
	spec := strings.NewReplacer("app: checkout", "app: checkout-primary", "metadata: {", "metadata: {annotations: {flagger-id: id"+version+"}, ").Replace(checkoutSpec(version, "", ""))
	w.apply(workload.Deployment.Resource, "Deployment", "checkout-primary", fmt.Sprintf(
		"metadata: {ownerReferences: [{apiVersion: flagger.app/v1beta1, kind: Canary, name: checkout, uid: %q, controller: true}]}\nspec: {%s}", canary.GetUID(), spec))
	w.patch(`{"spec": {"replicas": 0}}`)
	w.waitUntil(func() bool { live, _ := w.admin.LiveVersion(w.Context()); return live == version })
}

func newCanaryTarget(t *testing.T) *testWorkload {
	w := newTestWorkload(t, workload.Deployment, "1.0")
	w.cluster.DefineResource(t, "flagger.app", "v1beta1", "Canary")
	w.promoteCanary("1.0")
	w.patch(`{"spec": {"replicas": 1}}`)
	return w
}

func TestCanaryIsRolledBackBeforeAndAfterPromotion(t *testing.T) {
	w := newCanaryTarget(t)
	w.deploy("2.0", "")
	w.setCanary("Progressing", "a")
	w.expectRollback(actions.ResultDone, "", "1.0")
	w.deploy("3.0", "")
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
