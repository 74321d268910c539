package cluster

import (
	"errors"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/controlmark"
)

func (w *world) putControl(name, template string) {
	set := &unstructured.Unstructured{}
	set.SetNamespace("shop")
	set.SetName(name)
	set.SetLabels(map[string]string{controlmark.Label: "4"})
	pod := set.DeepCopy()
	pod.SetOwnerReferences([]metav1.OwnerReference{{Kind: kindReplicaSet, Name: name, Controller: new(true)}})
	set.SetAnnotations(map[string]string{controlmark.DeploymentAnnotation: "web", controlmark.TemplateAnnotation: template})
	store := w.client.Tracker()
	err := errors.Join(store.Create(resourceByKind[kindReplicaSet], set, "shop"), store.Create(podResource, pod, "shop"))
	if err != nil {
		w.t.Fatal(err)
	}
}

func TestAControlCountsOnlyInQueriesAndUntilItsVersionIsBack(t *testing.T) {
	for _, name := range []string{"web-4", strings.Repeat("a", MaxPodPrefix)} {
		inWorld(t, "Deployment", func(t *testing.T, w *world) {
			w.putControl(name, "old")
			w.want(webLane, pass(time.Minute), "others:0")

			f, _ := w.Followed(webLane)
			f.NameRevision = func(r workload.RevisionID) string { return r.Configuration }
			for _, c := range []struct {
				live, asked string
				want        int
			}{{"new", "old", 1}, {"new", "new", 0}, {"new", "older", 0}, {"old", "old", 0}} {
				f.Version = c.live
				w.SetFollowed("main", f)
				if pods := w.PodsOf(webLane, c.asked); len(pods.ReplicaSets)+len(pods.Named) != c.want {
					t.Errorf("%s, %+v: got %+v", name, c, pods)
				}
			}
		})
	}
}
