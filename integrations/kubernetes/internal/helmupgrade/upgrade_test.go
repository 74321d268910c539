package helmupgrade

import (
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

var start = time.Date(2026, 3, 1, 9, 0, 0, 0, time.UTC)

func parse(format string, args ...any) *unstructured.Unstructured {
	object := &unstructured.Unstructured{}
	if err := yaml.Unmarshal(fmt.Appendf(nil, format, args...), &object.Object); err != nil {
		panic(err)
	}
	return object
}

// newPart returns a Deployment with four replicas that went from 1 to 2 at the start.
func newPart(oldReady, newReady int) Part {
	const template = `{spec: {containers: [{name: app, image: "shop:%s"}]}}`
	revision := func(version string, ready int, createdAt time.Time) workload.Revision {
		object := parse(`{kind: ReplicaSet, metadata: {name: web-%s}, spec: {replicas: 4}, status: {readyReplicas: %d}}`, version, ready)
		object.SetCreationTimestamp(metav1.NewTime(createdAt))
		return workload.Revision{Unstructured: object, Template: parse(template, version).Object}
	}
	object := parse(`{spec: {replicas: 4, template: `+template+`}, metadata: {name: web, namespace: shop, annotations: {meta.helm.sh/release-name: store},
  managedFields: [{manager: helm, time: %q, fieldsV1: {"f:spec": {"f:template": {}}}}]}}`, "2", start.Format(time.RFC3339))
	history := []workload.Revision{revision("2", newReady, start), revision("1", oldReady, start.Add(-5*time.Minute))}
	return Part{workload.Workload{Kind: workload.Deployment, Unstructured: object}, history}
}

func TestOnlyWhatHelmItselfManagesHasARelease(t *testing.T) {
	t.Parallel()
	const named = "annotations: {meta.helm.sh/release-name: store"
	for metadata, want := range map[string]string{
		named + "}": "shop/store",
		named + ", meta.helm.sh/release-namespace: ops}": "ops/store",
		named + "; reboot}":                                   "/",
		named + ", argocd.argoproj.io/tracking-id: x}":        "/",
		named + "}, labels: {helm.toolkit.fluxcd.io/name: x}": "shop/store",
		named + "}, ownerReferences: [{controller: true}]":    "/",
	} {
		if got := ReleaseOf(parse("metadata: {namespace: shop, %s}", metadata)).String(); got != want {
			t.Errorf("%s: got %s, want %s", metadata, got, want)
		}
	}
}

func TestOldPodsServeEveryoneIfMostAreLeftAndNoNewOneIsReady(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		oldReady, newReady int
		want               bool
	}{{4, 0, true}, {3, 0, true}, {2, 0, false}, {0, 0, false}, {3, 1, false}} {
		if got := newPart(c.oldReady, c.newReady).IsServedByOldPods(); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestAPodThatStillStartsIsNotFailing(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		owner, status string
		want          bool
	}{
		{"web-2", "restartCount: 1", true},
		{"web-1", "restartCount: 1", false},
		{"web-2", "state: {waiting: {reason: ErrImagePull}}", true},
		{"web-2", "state: {waiting: {reason: ContainerCreating}}", false},
	} {
		pod := parse(`{metadata: {ownerReferences: [{controller: true, name: %s}]}, status: {containerStatuses: [{%s}]}}`, c.owner, c.status)
		if got := newPart(4, 0).HasFailingNewPod([]unstructured.Unstructured{*pod}); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestOnlyTheHooksOfThisUpgradeAreNamed(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		events, instance string
		after            time.Duration
		want             int
	}{
		"a migration":              {"pre-install, pre-upgrade", "store", -time.Minute, 1},
		"one without labels":       {"post-upgrade", "", time.Minute, 1},
		"another release's":        {"pre-upgrade", "blog", -time.Minute, 0},
		"the last upgrade's first": {"pre-upgrade", "store", -6 * time.Minute, 0},
		"the last upgrade's last":  {"post-upgrade", "store", -4 * time.Minute, 0},
		"a plain Job":              {"", "store", 0, 0},
	} {
		job := parse(`metadata: {annotations: {helm.sh/hook: %q}, labels: {app.kubernetes.io/instance: %q}}`, c.events, c.instance)
		job.SetCreationTimestamp(metav1.NewTime(start.Add(c.after)))
		if got := Find(newPart(4, 0), nil).Reach(nil, []unstructured.Unstructured{*job}).Hooks; len(got) != c.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestAWorkloadThatTheUpgradeOnlyLabeledIsNoPart(t *testing.T) {
	t.Parallel()
	changed, labeled, returned := newPart(0, 4), newPart(0, 4), newPart(0, 4)
	returned.SetName("returned")
	for _, p := range []Part{labeled, returned} {
		p.History[0].SetCreationTimestamp(metav1.NewTime(start.Add(-time.Hour)))
		p.History[0].SetManagedFields([]metav1.ManagedFieldsEntry{{Manager: "kube-controller-manager", Time: new(metav1.NewTime(start))}})
	}
	returned.History[0].SetAnnotations(map[string]string{"deployment.kubernetes.io/revision-history": "1"})
	got := Find(newPart(4, 0), []Part{changed, labeled, returned}).Reach(nil, nil).Others
	if len(got) != 2 || got[0].From != "2" || got[0].To != "1" || got[1].Name != "returned" {
		t.Errorf("got %+v", got)
	}
}

func TestOnlyAWorkloadThatTheUpgradeCreatedIsAdded(t *testing.T) {
	t.Parallel()
	created, withoutHistory := newPart(0, 4), newPart(0, 4)
	created.History, withoutHistory.History = created.History[:1], withoutHistory.History[:1]
	created.SetName("created")
	created.SetCreationTimestamp(metav1.NewTime(start))
	got := Find(newPart(4, 0), []Part{newPart(0, 4), created, withoutHistory}).Reach(nil, nil).Added
	if len(got) != 1 || got[0].Name != "created" || got[0].From != "2" {
		t.Errorf("got %+v", got)
	}
}
