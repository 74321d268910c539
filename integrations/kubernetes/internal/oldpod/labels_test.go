package oldpod

import (
	"maps"
	"testing"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

func TestTheTimerHasTheLabelsOfTheWorkloadButNotOfItsTools(t *testing.T) {
	deployment := parse(`metadata: {labels: {team: shop, notfluxcd.io/a: b, app.kubernetes.io/managed-by: Helm, argocd.argoproj.io/instance: a,
  kustomize.toolkit.fluxcd.io/name: a, helm.toolkit.fluxcd.io/name: a, applyset.kubernetes.io/part-of: a}}`)
	template := parse(`metadata: {labels: {app: web, app.kubernetes.io/instance: store, kapp.k14s.io/app: a, job-name: a}}`)
	target := Target{workload.Revision{Unstructured: deployment, Template: template.Object}, deployment.GetLabels()}
	timer := Control{Deployment: "web", Key: "a1"}.newTimer(target, 0)
	want := labels.Set{
		"team": "shop", "app": "web", "notfluxcd.io/a": "b", "bakewatch.dev/control": "48c4849679",
		"app.kubernetes.io/managed-by": "bakewatch", "app.kubernetes.io/instance": "bakewatch-control-48c4849679",
	}
	if got := timer.GetLabels(); !maps.Equal(got, want) {
		t.Errorf("the Job has %v", got)
	}
	type job struct {
		Spec struct{ Template podTemplate }
	}
	if got := decode[job](timer.Object).Spec.Template.Metadata.Labels; got.String() != "app.kubernetes.io/instance=store,app=web" {
		t.Errorf("its template has %v", got)
	}
}
