//go:build long

package kubernetes

import (
	"errors"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

func TestRollbackFindsItsVersionAndCanBeRepeated(t *testing.T) {
	t.Parallel()
	for _, kind := range []workload.Kind{workload.Deployment, workload.StatefulSet, workload.DaemonSet} {
		t.Run(kind.Name, func(t *testing.T) {
			w := newTestWorkload(t, kind)
			good := w.deploy("1.0", "").NameWithConfiguration()
			w.deploy("1.1", "args: [added]")
			w.deployNeverReady("2.0")
			w.useRole(readRoleRights(t))
			if live, err := w.newExecutor().LiveVersion(t.Context()); !errors.Is(err, actions.ErrLiveVersionUnknowable) {
				t.Errorf("during the rollout: %q, %v", live, err)
			}
			result, after := w.expectRollback(actions.ResultDone, "", good), w.get()
			w.expectRollback(actions.ResultDone, "", good)
			if result.LiveVersion != "1.0" || result.Notes != "" || w.get().GetGeneration() != after.GetGeneration() || !w.newExecutor().isAnnotated(after, "key") {
				t.Errorf("got %+v and %v", result, w.get().Object)
			}
		})
	}
}

func TestRollbackNeverRestoresABadConfiguration(t *testing.T) {
	w := newTestWorkload(t, workload.Deployment)
	deploy := func(args string) string { return w.deploy("1.0", "args: ["+args+"]").NameWithConfiguration() }
	first, passed, bad := deploy("first"), deploy("passed"), deploy("bad")
	w.subject.KnownConfigurations = passed + " " + bad
	w.subject.FromVersion, w.subject.TargetVersion = bad, passed
	w.expectRollback(actions.ResultDone, "", passed)

	deploy("bad")
	w.deploy("2.0", "")
	w.subject.FromVersion, w.subject.TargetVersion = "2.0", "1.0"
	w.expectRollback(actions.ResultDone, "", first)
}

func TestRollbackSkipsAConfigurationThatNeverServed(t *testing.T) {
	w := newTestWorkload(t, workload.Deployment)
	good := w.deploy("1.0", "").NameWithConfiguration()
	w.deployNeverReady("1.0")
	w.deployNeverReady("2.0")
	w.expectRollback(actions.ResultDone, "several configurations", good)
}

func TestRollbackTellsOfDeletedAndEditedConfigMaps(t *testing.T) {
	w := newTestWorkload(t, workload.Deployment)
	w.deploy("1.0", "envFrom: [{configMapRef: {name: settings}}, {configMapRef: {name: extras, optional: true}}]")
	w.deploy("2.0", "")
	w.expectRollback(actions.ResultFailed, "/settings, which was deleted", "2.0")
	w.apply(configMapResource, "ConfigMap", "settings", "data: {pool: large}")
	createdAt := time.Now()
	if notes := w.expectRollback(actions.ResultDone, "", "1.0").Notes; notes != "" {
		t.Errorf("without an edit: %s", notes)
	}
	w.waitUntil(func() bool { return time.Since(createdAt) > time.Second }) // Kubernetes stores whole seconds
	w.apply(configMapResource, "ConfigMap", "settings", "data: {pool: small}")
	w.expectRollback(actions.ResultDone, "/settings was edited in place", "1.0")
}

func TestRollbackThatCannotWorkChangesNothing(t *testing.T) {
	w := newTestWorkload(t, workload.Deployment)
	w.applySpec(checkoutSpec("latest", workload.VersionLabel+": '0.9'", ""))
	w.waitUntil(func() bool { return w.get().IsStatusCurrent() })
	w.deploy("1.0", "")
	w.deploy("2.0", "")
	w.subject.TargetVersion = "0.8"
	w.expectRollback(actions.ResultFailed, "has no revision with 0.8", "2.0")
	w.subject.TargetVersion = "0.9"
	w.expectRollback(actions.ResultFailed, "other than latest", "2.0")
	w.subject.TargetVersion = "1.0"
	w.patch(`{"spec": {"paused": true}}`)
	w.expectRollback(actions.ResultFailed, "is paused", "2.0")
	w.patch(`{"spec": {"paused": false, "replicas": 0}, "metadata": {"finalizers": ["example.com/wait"]}}`)
	w.expectRollback(actions.ResultFailed, "scaled to 0", "2.0")
	w.must(w.admin.Client.Resource(w.admin.kind.Resource).Namespace(w.admin.namespace).Delete(t.Context(), "checkout", metav1.DeleteOptions{}))
	w.expectRollback(actions.ResultFailed, "being deleted", "2.0")
	w.patch(`{"metadata": {"finalizers": null}}`)
}

func TestTargetThatNeverBecomesReadyIsUnknown(t *testing.T) {
	w := newTestWorkload(t, workload.Deployment)
	w.deployNeverReady("1.0")
	w.deploy("2.0", "")
	w.timeout = 20 * time.Second
	w.expectRollback(actions.ResultUnknown, "1.0 isn't live yet", "1.0")
}

func TestVersionLabelCanNameTheVersion(t *testing.T) {
	w := newTestWorkload(t, workload.Deployment)
	w.applySpec(checkoutSpec("build-7", workload.VersionLabel+": v1.0", ""))
	x := w.newExecutor()
	w.patch(`{"metadata": {"annotations": {"bakewatch.dev/version-from": "label"}}}`)
	w.waitUntil(func() bool { live, _ := x.LiveVersion(t.Context()); return live == "1.0" })
}

func TestTargetExistsWhileItsRevisionDoes(t *testing.T) {
	for _, kind := range []workload.Kind{workload.Deployment, workload.StatefulSet} {
		t.Run(kind.Name, func(t *testing.T) {
			w := newTestWorkload(t, kind, "1.0", "2.0")
			for version, want := range map[string]string{"1.0": "revision 1", "2.0": "revision 2", "0.9": ""} {
				w.subject.TargetVersion = version
				found, err := w.newExecutor().CheckTargetExists(t.Context())
				if isGone := actions.ClassifyError(err) == actions.ErrorClassPermanent; isGone != (want == "") || !strings.Contains(found, want) {
					t.Errorf("%s: %q, %v", version, found, err)
				}
			}
		})
	}
}
