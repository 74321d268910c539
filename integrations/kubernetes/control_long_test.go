//go:build long

package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/oldpod"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/controlmark"
)

var firstOrder = control.Order{Key: "first", Lifetime: control.Lifetime}

func newServingWorkload(t *testing.T, versions ...string) *testWorkload {
	w := newTestWorkload(t, workload.Deployment, versions...)
	w.apply(oldpod.Services, "Service", "front", "spec: {selector: {app: checkout}, ports: [port: 80]}")
	w.useRole(append(readRoleRights(t), controlRights...))
	return w
}

func (w *testWorkload) kubectlHere(args ...string) string {
	w.Helper()
	return w.cluster.Kubectl(w.T, append(args, "--namespace", w.admin.namespace)...)
}

func (w *testWorkload) listControls(kinds string) string {
	return w.kubectlHere("get", kinds, "--selector", controlmark.Label, "--output=name")
}

func (w *testWorkload) readControlOwners() string {
	return w.kubectlHere("get", "replicasets", "--selector", controlmark.Label, "--output=jsonpath={..ownerReferences[*].kind}")
}

func (w *testWorkload) hasNoControl() bool { return w.listControls("jobs,replicasets,pods") == "" }

// startControl and stopControl each act as a new process.
func (w *testWorkload) startControl(o control.Order) error {
	ctx, cancel := context.WithTimeout(w.Context(), 2*time.Minute)
	defer cancel()
	return w.newExecutor().StartControl(ctx, o)
}

func (w *testWorkload) stopControl(o control.Order, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(w.Context(), timeout)
	defer cancel()
	return w.newExecutor().StopControl(ctx, o)
}

// expectNoControl takes a nil mark for a plain failure.
func (w *testWorkload) expectNoControl(err, mark error, text string) {
	w.Helper()
	for _, known := range []error{control.ErrRefused, control.ErrTargetBroken} {
		if errors.Is(err, known) != errors.Is(mark, known) || !strings.Contains(fmt.Sprint(err), text) {
			w.Fatalf("got %v; want %q with the mark %v", err, text, mark)
		}
	}
	if !errors.Is(err, control.ErrRefused) {
		w.must(w.stopControl(firstOrder, time.Minute))
	}
	if !w.hasNoControl() {
		w.Error("something is left")
	}
}

func TestAControlIsOneOldPodThatOnlyItsOrderStops(t *testing.T) {
	w := newServingWorkload(t)
	w.applySpec(strings.Replace(checkoutSpec("1.0", "", "lifecycle: {preStop: {sleep: {seconds: 20}}}"), "Seconds: 0", "Seconds: 30", 1))
	w.kubectlHere("rollout", "status", "deployment/checkout")
	w.deploy("2.0", "")
	before := w.get().GetResourceVersion()
	w.must(w.startControl(firstOrder))
	w.must(w.startControl(firstOrder))

	pods := w.kubectlHere("get", "pods", "--selector=app=checkout,"+controlmark.Label, "--output=jsonpath={..generateName} {..image} {..terminationGracePeriodSeconds}")
	if !regexp.MustCompile(`^checkout-4[4-9bcdf]{9}- envoy:9 checkout:1.0 5$`).MatchString(pods) {
		t.Errorf("got the pods %q", pods)
	}
	all := w.kubectlHere("get", "jobs,replicasets,pods", "--output=name")
	second := control.Order{Key: "second", Lifetime: control.Lifetime}
	w.must(w.startControl(second))
	w.must(w.stopControl(second, time.Minute))
	w.must(w.stopControl(second, time.Minute))
	if left := w.kubectlHere("get", "jobs,replicasets,pods", "--output=name"); left != all || w.get().GetResourceVersion() != before {
		t.Errorf("the Deployment has changed, or %q isn't %q", left, all)
	}
	w.deploy("3.0", "")
	w.expectNoControl(w.startControl(firstOrder), nil, "no longer has 2.0")
}

func TestAControlThatIsSlowToStopHoldsNothingUp(t *testing.T) {
	w := newServingWorkload(t, "1.0", "2.0")
	w.must(w.startControl(firstOrder))
	w.kubectlHere("patch", w.listControls("pods"), `--patch={"metadata": {"finalizers": ["example.com/slow"]}}`)
	if err := w.stopControl(firstOrder, 10*time.Second); !strings.Contains(fmt.Sprint(err), "the Pod "+w.admin.namespace) {
		t.Errorf("got %v", err)
	}
	if live, err := w.newExecutor().LiveVersion(t.Context()); live != "2.0" {
		t.Errorf("%q is live: %v", live, err)
	}
	w.expectRollback(actions.ResultDone, "", "1.0")
}

func TestAControlEndsWithoutADaemon(t *testing.T) {
	w := newServingWorkload(t, "1.0", "2.0")
	w.must(w.startControl(control.Order{Key: "short", Lifetime: 20 * time.Second}))
	w.waitUntil(w.hasNoControl)

	w.must(w.startControl(firstOrder))
	w.kubectlHere("delete", "deployment/checkout")
	w.waitUntil(w.hasNoControl)
	w.must(w.stopControl(firstOrder, time.Minute))
}

func TestAControlIsStoppedAfterItHasLostItsTimer(t *testing.T) {
	w := newServingWorkload(t, "1.0", "2.0")
	w.must(w.startControl(firstOrder))
	w.kubectlHere("delete", w.listControls("jobs"), "--cascade=orphan")
	w.waitUntil(func() bool { return w.readControlOwners() == "Deployment" })
	if revisions, err := w.admin.listRevisions(t.Context(), w.get()); len(revisions) != 2 {
		t.Errorf("got %d revisions: %v", len(revisions), err)
	}
	w.expectNoControl(nil, nil, "")
}

func TestAControlNamesTheFullQuota(t *testing.T) {
	w := newServingWorkload(t, "1.0", "2.0")
	w.kubectlHere("create", "quota", "full", "--hard=pods=1")
	w.kubectlHere("patch", "quota/full", "--subresource=status", `--patch={"status": {"hard": {"pods": "1"}, "used": {"pods": "1"}}}`) // its controller doesn't run
	w.expectNoControl(w.startControl(firstOrder), nil, "exceeded quota: full")
}

func TestAControlWithoutItsImageShowsABrokenTarget(t *testing.T) {
	w := newServingWorkload(t)
	w.deployNeverReady("1.0")
	w.deploy("2.0", "")
	started := make(chan error, 1)
	go func() { started <- w.startControl(firstOrder) }()
	w.waitUntil(func() bool { return w.listControls("pods") != "" })
	w.kubectlHere("patch", w.listControls("pods"), "--subresource=status",
		`--patch={"status": {"containerStatuses": [{"name": "app", "state": {"waiting": {"reason": "ErrImagePull", "message": "checkout:1.0: manifest unknown"}}}]}}`)
	w.expectNoControl(<-started, control.ErrTargetBroken, "manifest unknown")
}

func TestNoControlStartsDuringARollout(t *testing.T) {
	w := newServingWorkload(t, "1.0")
	w.deployNeverReady("2.0")
	w.expectNoControl(w.startControl(firstOrder), control.ErrRefused, "may need the room")
}

func TestNoControlRunsOnNewSettings(t *testing.T) {
	w := newServingWorkload(t)
	w.keepConfigMaps()
	w.deployWithSettings("1.0", "data: {pool: small}")
	w.deployWithSettings("2.0", "data: {pool: large}")
	w.expectNoControl(w.startControl(firstOrder), control.ErrRefused, "settings was edited in place")
	w.apply(configMapResource, "ConfigMap", "settings", "data: {pool: small}")
	w.must(w.newExecutor().CheckControl(t.Context()))
	w.kubectlHere("delete", "configmap/settings")
	w.expectNoControl(w.startControl(firstOrder), control.ErrRefused, "settings is gone")
	w.patch(`{"spec": {"template": {"metadata": {"annotations": {"checksum/secret": "new"}}}}}`)
	w.expectNoControl(w.startControl(firstOrder), control.ErrRefused, "checksum of a Secret")
}

func TestTheCheckOfAControlNeedsNoVersions(t *testing.T) {
	w := newServingWorkload(t, "1.0")
	w.subject = actions.RollbackSubject{Service: "checkout"}
	w.must(w.newExecutor().CheckControl(t.Context()))
	w.kubectlHere("delete", "service/front")
	w.expectNoControl(w.newExecutor().CheckControl(t.Context()), nil, "no Service")
	w.useRole(readRoleRights(t))
	w.expectNoControl(w.newExecutor().CheckControl(t.Context()), nil, "set rbac.control")
	w.admin.kind = workload.StatefulSet
	w.expectNoControl(w.newExecutor().CheckControl(t.Context()), nil, "only a Deployment")
}

// labelPolicy wants team on the object, and app on the object and its template. The Service and the Deployment select by app.
const labelPolicy = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: %[1]s}
spec:
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %[1]s}}
    resourceRules: [{apiGroups: ["*"], apiVersions: [v1], operations: [CREATE], resources: [%[2]s]}]
  validations:
    - {expression: "'team' in object.metadata.labels", message: name the team}
    - {expression: "object.metadata.labels.app == object.spec.template.metadata.labels.app"}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: %[1]s}
spec: {policyName: %[1]s, validationActions: [Deny]}`

func TestAControlMeetsAPolicyOrTheCheckNamesIt(t *testing.T) {
	t.Parallel()
	for _, resource := range []string{"jobs", "replicasets"} {
		t.Run(resource, func(t *testing.T) {
			w := newServingWorkload(t, "1.0", "2.0")
			w.cluster.Apply(t, w.admin.namespace, fmt.Sprintf(labelPolicy, w.admin.namespace, resource))
			x := w.newExecutor()
			w.waitUntil(func() bool { return x.CheckControl(t.Context()) != nil })
			w.expectNoControl(x.CheckControl(t.Context()), nil, "name the team")

			w.kubectlHere("label", "deployment/checkout", "team=shop")
			w.must(x.CheckControl(t.Context()))
			w.must(w.startControl(firstOrder))
			if owners := w.readControlOwners(); owners != "Job" {
				t.Errorf("the ReplicaSet belongs to %s", owners)
			}
			if pods := w.kubectlHere("get", "pods", "--selector=job-name", "--output=name"); pods != "" {
				t.Errorf("the timer runs %s", pods)
			}
		})
	}
}
