package rollouts

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/flagger"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

// fakeFlagger writes what Flagger 1.42 does, in its order.
type fakeFlagger struct {
	*fakeCluster
	tag, data string
	since     time.Time
	followed  Followed
}

func withFlagger(t *testing.T, test func(*fakeFlagger)) {
	withFakeCluster(t, func(c *fakeCluster) {
		f := &fakeFlagger{fakeCluster: c, tag: "1", data: "a", since: time.Now()}
		c.stop()
		c.config.OnFollowed = func(followed Followed) { f.followed = followed }
		c.start(c.t)
		f.putTarget("1")
		f.setPhase("Initializing", 0)
		f.putPrimary("1", "a")
		f.end("Initialized")
		f.expect()
		test(f)
	})
}

func (f *fakeFlagger) write(kind workload.Kind, object *unstructured.Unstructured) {
	if f.client.Tracker().Update(kind.Resource, object, "web") != nil {
		f.client.Tracker().Create(kind.Resource, object, "web")
	}
}

func (f *fakeFlagger) putTarget(tag string) {
	f.put("web", tag)
	revision := newDeployment("web", tag, fieldChange{"metadata name", "shop-" + tag})
	revision.SetOwnerReferences([]metav1.OwnerReference{{Controller: new(true)}})
	f.client.Tracker().Create(workload.Deployment.RevisionResource, revision.Unstructured, "web")
}

func newPrimary(tag, data string, changes ...fieldChange) workload.Workload {
	w := newDeployment("web", tag, append(changes, fieldChange{"metadata name", "shop-primary"}, fieldChange{"spec template metadata annotations flagger-id", tag + data})...)
	w.SetOwnerReferences([]metav1.OwnerReference{{Kind: "Canary", Name: "shop", Controller: new(true)}})
	return w
}

func (f *fakeFlagger) putPrimary(tag, data string, changes ...fieldChange) {
	f.write(workload.Deployment, newPrimary(tag, data, changes...).Unstructured)
}

func (f *fakeFlagger) setPhase(phase string, weight int) {
	canary := &unstructured.Unstructured{}
	canary.UnmarshalJSON(fmt.Appendf(nil, `{"apiVersion": "flagger.app/v1beta1", "kind": "Canary", "metadata": {"namespace": "web", "name": "shop"},
		"spec": {"targetRef": {"kind": "Deployment", "name": "shop"}, "analysis": {"maxWeight": 50}},
		"status": {"phase": %q, "canaryWeight": %d, "lastAppliedSpec": %q, "trackedConfigs": {"secret/shop": %q}, "conditions": [{"lastTransitionTime": %q}]}}`,
		phase, weight, f.tag, f.data, f.since.Format(time.RFC3339)))
	f.write(flagger.Kind, canary)
}

func (f *fakeFlagger) begin(tag, data string) {
	f.tag, f.data, f.since = tag, data, time.Now()
	f.putTarget(tag)
	f.setPhase("Progressing", 0)
}

func (f *fakeFlagger) end(phase string) {
	f.put("web", f.tag, scaledToZero)
	f.setPhase(phase, 0)
}

func (f *fakeFlagger) attempt() Attempt {
	a, err := ReadAttempt(f.t.Context(), f.client, rules.LaneID{Service: "shop", Environment: "production"}, func(_ context.Context, key string) ([]byte, error) { return f.values[key], nil })
	if err != nil {
		f.t.Fatal(err)
	}
	return a
}

func (f *fakeFlagger) expectPods(want string, of workload.Workload) {
	f.t.Helper()
	if got := f.followed.NameRevision(workload.RevisionID{Owner: of.ID(), Configuration: of.Template().Hash()}); got != want || !slices.Contains(f.followed.PodOwners, of.ID()) {
		f.t.Fatalf("the pods of %s are %q, want %q; the owners are %v", of, got, want, f.followed.PodOwners)
	}
}

func (f *fakeFlagger) nameWithData() string {
	var c flagger.Canary
	c.Status.TrackedConfigs = &map[string]string{"secret/shop": f.data}
	return flagger.WithData(f.tag, c.Data())
}

func TestCanaryAndItsPrimaryAreOneService(t *testing.T) {
	withFlagger(t, func(f *fakeFlagger) {
		f.begin("2", "a")
		if e := f.expect("started 1>2")[0]; !e.WasPreviousHealthy || e.Strategy != rules.StrategyCanary || !f.attempt().Canary.IsWaiting {
			f.t.Errorf("got %+v and %+v", e, f.attempt())
		}
		f.setPhase("Progressing", 50)
		if e := f.expect("stage 1>2")[0]; e.StageName != "50%" || f.attempt().Canary.IsWaiting {
			f.t.Errorf("got %+v and %+v", e, f.attempt())
		}
		f.setPhase("WaitingPromotion", 0)
		f.expect()
		f.putPrimary("2", "a", unavailable)
		f.setPhase("Promoting", 0)
		f.expect()
		f.putPrimary("2", "a")
		f.end("Succeeded")
		f.expect("finished 1>2")
		f.expectPods("1", newPrimary("1", "a"))
		f.expectPods("2", newPrimary("2", "a"))
		f.putPrimary("2", "a", scaledToZero)
		f.expect("Deployment web/shop-primary was scaled to zero.")
	})
}

func TestEachRevisionAndRetryOfACanaryHasItsOwnWatch(t *testing.T) {
	withFlagger(t, func(f *fakeFlagger) {
		f.begin("2", "a")
		f.expect("started 1>2")
		f.putTarget("3")
		if f.expect("cancelled 1>2"); !f.attempt().IsPending {
			f.t.Error("a template that Flagger hasn't seen has a verdict")
		}
		f.begin("3", "a")
		f.expect("started 1>3")
		f.stop()
		f.end("Failed")
		if f.begin("3", "a"); !f.attempt().IsPending {
			f.t.Error("an unseen retry has a verdict")
		}
		f.start(f.t)
		f.expect("cancelled 1>3", "started 1>3")
		f.putTarget("1")
		if f.expect("cancelled 1>3"); !f.attempt().Canary.IsWithdrawn {
			f.t.Error("the analysis goes on without its template")
		}
	})
}

func TestCanaryWithOnlyANewSecretIsANewVersion(t *testing.T) {
	withFlagger(t, func(f *fakeFlagger) {
		f.begin("1", "b")
		name := f.nameWithData()
		f.expect("started 1>" + name)
		f.expectPods(name, newDeployment("web", "1"))
		f.expectPods("1", newPrimary("1", "a"))
		f.stop()
		clear(f.values) // also at first sight
		f.start(f.t)
		f.expect("started 1>" + name)
		f.end("Failed")
		f.expect("cancelled 1>" + name)
	})
}

func TestMissedPromotionIsAnnouncedAndItsRollbackNeedsNoNewWatch(t *testing.T) {
	withFlagger(t, func(f *fakeFlagger) {
		f.stop()
		f.begin("2", "b")
		f.putPrimary("2", "b")
		f.end("Succeeded")
		f.start(f.t)
		f.expect("started 1>2", "finished 1>2")
		f.putPrimary("1", "a")
		f.expect("started 2>1", "finished 2>1")
		f.begin("1", "b")
		if f.expect(); !f.attempt().Canary.IsStable {
			f.t.Error("Flagger would wait forever")
		}
	})
}

func TestChecksumsAreThoseThatFlaggerSent(t *testing.T) {
	var c flagger.Canary // recorded from Flagger 1.42
	c.Status.LastAppliedSpec, c.Status.TrackedConfigs = "6785857bdd", &map[string]string{"configmap/late": "ece1fa5e6f63aea7", "secret/late": "81c9b2633e85ef3b"}
	if c.Checksum() != "5d4c988b5f" || c.DataWith("late", map[string]string{"v": "a"}) != c.Data() || c.DataWith("late", nil) == c.Data() {
		t.Errorf("got %s and %s", c.Checksum(), c.Data())
	}
}

func TestVariableThatEndsInPrimaryIsNoCopyByFlagger(t *testing.T) {
	for field, want := range map[string]bool{"secretName": true, "value": false} {
		if flagger.IsCopy(workload.Template{field: "db-primary"}, workload.Template{field: "db"}) != want {
			t.Errorf("%s: want %t", field, want)
		}
	}
}
