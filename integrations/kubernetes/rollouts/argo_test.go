package rollouts

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	clienttesting "k8s.io/client-go/testing"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

// These tests write the status as Argo Rollouts 1.9 does. The hash of a template is its tag.

var argoAborted = fieldChange{"status abort", true}

func (c *fakeCluster) putRollout(tag, stable string, step int64, changes ...fieldChange) {
	analysis := map[string]any{"analysis": map[string]any{}}
	object := newDeployment("web", tag, slices.Concat([]fieldChange{
		{"apiVersion", "argoproj.io/v1alpha1"},
		{"kind", "Rollout"},
		{"spec strategy canary steps", []any{map[string]any{"setWeight": int64(25)}, analysis, map[string]any{"setWeight": int64(50)}, analysis}},
		{"status currentPodHash", tag},
		{"status stableRS", stable},
		{"status currentStepIndex", step},
	}, changes)...).Unstructured
	if c.client.Tracker().Update(workload.ArgoRollout.Resource, object, "web") != nil {
		c.client.Tracker().Create(workload.ArgoRollout.Resource, object, "web")
	}
	owner := fieldChange{"metadata ownerReferences", []any{map[string]any{"controller": true}}}
	revision := newDeployment("web", tag, owner, fieldChange{"metadata name", tag}, fieldChange{"metadata labels rollouts-pod-template-hash", tag})
	c.client.Tracker().Create(workload.ArgoRollout.RevisionResource, revision.Unstructured, "web")
}

// withFakeRollout starts with a Rollout whose version 1 is stable.
func withFakeRollout(t *testing.T, test func(*fakeCluster)) {
	withFakeCluster(t, func(c *fakeCluster) {
		c.stop()
		clear(c.values)
		c.client.Tracker().Delete(workload.Deployment.Resource, "web", "shop")
		c.putRollout("1", "1", 4)
		c.start(c.t)
		c.expect()
		test(c)
	})
}

func (c *fakeCluster) attemptOfRollout() (Attempt, error) {
	load := func(_ context.Context, key string) ([]byte, error) { return c.values[key], nil }
	return ReadAttempt(c.t.Context(), c.client, rules.LaneID{Service: "shop", Environment: "production"}, load)
}

func (c *fakeCluster) expectArgoStage(name string, events ...string) {
	c.t.Helper()
	if got := c.expect(events...)[len(events)-1]; got.StageName != name {
		c.t.Fatalf("got the stage %q, want %q", got.StageName, name)
	}
}

func TestRolloutAnnouncesStagesAbortRetryAndReturn(t *testing.T) {
	withFakeRollout(t, func(c *fakeCluster) {
		c.putRollout("2", "1", 2)
		c.expectArgoStage("25%", "started 1>2", "stage 1>2")
		c.putRollout("2", "1", 0, argoAborted)
		c.expect("cancelled 1>2")
		c.putRollout("2", "1", 3)
		c.expectArgoStage("50%", "started 1>2", "stage 1>2")
		c.putRollout("2", "2", 4)
		c.expect("finished 1>2")
		c.putRollout("3", "2", 0)
		c.expect("started 2>3")
		c.putRollout("2", "2", 4)
		c.expect("started 3>2", "finished 3>2")
	})
}

func TestBlueGreenHasTwoStagesAndFinishesBesideIdlePods(t *testing.T) {
	withFakeRollout(t, func(c *fakeCluster) {
		blueGreen, active := fieldChange{"spec strategy blueGreen activeService", "shop"}, fieldChange{"status blueGreen activeSelector", "2"}
		c.putRollout("2", "1", 0, blueGreen, fieldChange{"status blueGreen prePromotionAnalysisRunStatus name", "pre"})
		c.expectArgoStage("0%", "started 1>2", "stage 1>2")
		c.putRollout("2", "1", 0, blueGreen, active)
		c.expectArgoStage("100%", "stage 1>2")
		c.putRollout("2", "2", 0, blueGreen, active, fieldChange{"status replicas", int64(3)})
		c.expect("finished 1>2")
	})
}

func TestChangeOfARolloutIsPendingUntilItIsAnnounced(t *testing.T) {
	const run = "status canary currentStepAnalysisRunStatus name"
	retried := []string{"cancelled 1>2", "started 1>2", "stage 1>2"}
	for name, test := range map[string]struct {
		change fieldChange
		events []string
	}{
		"the next stage":           {fieldChange{"status currentStepIndex", int64(3)}, []string{"stage 1>2"}},
		"a retry, at its start":    {fieldChange{"status currentStepIndex", int64(0)}, retried[:2]},
		"a retry, at the old step": {fieldChange{run, "shop-2-1.1"}, retried},
		"the template came back":   {fieldChange{"metadata annotations rollout.argoproj.io/revision", "4"}, retried},
		"a status that lags":       {fieldChange{"spec template spec hostname", "new"}, nil},
		"an invalid spec":          {fieldChange{"status conditions", []any{map[string]any{"reason": "InvalidSpec"}}}, nil},
	} {
		withFakeRollout(t, func(c *fakeCluster) {
			c.putRollout("2", "1", 1, fieldChange{run, "shop-2-1"})
			c.expect("started 1>2", "stage 1>2")
			c.stop()
			c.putRollout("2", "1", 1, test.change)
			before, _ := c.attemptOfRollout()
			c.start(c.t)
			c.expect(test.events...)
			if after, err := c.attemptOfRollout(); err != nil || !before.IsPending || after.IsPending != (test.events == nil) || after.IsRestart {
				c.t.Errorf("%s: %+v, then %+v: %v", name, before, after, err)
			}
		})
	}
}

func TestCanaryThatBeganUnseenReplacesTheStableVersion(t *testing.T) {
	withFakeRollout(t, func(c *fakeCluster) {
		c.stop()
		c.putRollout("2", "2", 4)
		c.putRollout("3", "2", 1)
		c.start(c.t)
		c.expect("started 1>2", "started 2>3", "stage 2>3")
		c.stop()
		clear(c.values)
		c.start(c.t)
		c.expect("started 2>3", "stage 2>3")
	})
}

func TestRolloutTakesItsTemplateFromItsWorkloadRef(t *testing.T) {
	withFakeRollout(t, func(c *fakeCluster) {
		c.stop()
		ref := []fieldChange{{"spec template", nil}, {"spec workloadRef", map[string]any{"apiVersion": "apps/v1", "kind": "Deployment", "name": "shop"}}}
		c.put("web", "2", scaledToZero)
		c.putRollout("2", "1", 0, ref...)
		c.start(c.t)
		c.expect()
		c.putRollout("2", "1", 0, append(ref, fieldChange{"status workloadObservedGeneration", "1"})...)
		c.expect("started 1>2")
	})
}

func TestRolloutsAreFollowedOnceTheyCanBeListed(t *testing.T) {
	handlers := utilruntime.ErrorHandlers
	defer func() { utilruntime.ErrorHandlers = handlers }()
	utilruntime.ErrorHandlers = nil // one of them waits for the real clock
	resource := workload.ArgoRollout.Resource.GroupResource()
	for _, refusal := range []error{apierrors.NewNotFound(resource, ""), apierrors.NewForbidden(resource, "", errors.New("no"))} {
		withFakeRollout(t, func(c *fakeCluster) {
			c.stop()
			var isListable atomic.Bool
			c.client.PrependReactor("list", "rollouts", func(clienttesting.Action) (bool, runtime.Object, error) { return !isListable.Load(), nil, refusal })
			c.putRollout("2", "1", 0)
			c.start(c.t)
			c.expect()
			attempt, err := c.attemptOfRollout()
			c.withLock(func() {
				if err != nil || attempt != (Attempt{}) || c.problemCount > 0 {
					c.t.Errorf("got %+v, %v and %d problems", attempt, err, c.problemCount)
				}
			})
			isListable.Store(true)
			<-time.After(time.Minute) // the informer backs off
			c.expect("started 1>2")
		})
	}
}
