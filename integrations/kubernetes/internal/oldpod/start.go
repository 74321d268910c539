package oldpod

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/stall"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/internal/controlmark"
)

// startPollInterval is short beside a scrape interval, and spares the API server during a start of minutes.
const startPollInterval = 2 * time.Second

// Start is what the executor gives to Control.Start.
type Start struct {
	Lifetime time.Duration
	// FindTarget returns the revision to run, or why none may start now.
	FindTarget func(context.Context) (Target, error)
	// ListCauses says why the ReplicaSet has no ready pod.
	ListCauses func(ctx context.Context, sets []workload.Revision, pods []unstructured.Unstructured) []stall.Cause
}

// markedError is one of package control's errors, without its words.
type markedError struct{ reason, mark error }

func (e markedError) Error() string   { return e.reason.Error() }
func (e markedError) Unwrap() []error { return []error{e.reason, e.mark} }

// Start creates what is missing, and waits until the pod is ready.
func (c Control) Start(ctx context.Context, s Start) error {
	timers, errTimers := c.list(ctx, Jobs)
	target, err := s.FindTarget(ctx)
	err = cmp.Or(err, errTimers)
	switch {
	case err != nil && len(timers) == 0:
		return markedError{err, control.ErrRefused}
	case err != nil:
		return err
	case len(timers) == 0: // first, so that no pod is ever without one
		timer, err := c.create(ctx, Jobs, c.newTimer(target, s.Lifetime))
		if apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) {
			return markedError{err, control.ErrRefused}
		}
		if err != nil {
			return err
		}
		timers = append(timers, *timer)
	}
	_, err = c.create(ctx, ReplicaSets, c.newReplicaSet(target, &timers[0]))
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return err
	}
	return c.awaitPod(ctx, s)
}

// DryRun returns why the API server would refuse the Job or the ReplicaSet. Bakewatch has no right to try the pod.
func (c Control) DryRun(ctx context.Context, target Target) error {
	timer, err := c.create(ctx, Jobs, c.newTimer(target, control.Lifetime), metav1.DryRunAll)
	if err == nil {
		_, err = c.create(ctx, ReplicaSets, c.newReplicaSet(target, timer), metav1.DryRunAll)
	}
	if err != nil {
		return fmt.Errorf("in a dry run, %w", err)
	}
	return nil
}

// awaitPod gives up when a rollback would count as stuck. It outlasts an API server that is away for a while.
func (c Control) awaitPod(ctx context.Context, s Start) error {
	var tracker stall.Tracker
	late := errors.New("its pod didn't become ready in time")
	for {
		sets, errSets := c.list(ctx, ReplicaSets)
		pods, errPods := c.list(ctx, Pods)
		switch {
		case cmp.Or(errSets, errPods) != nil:
		case len(sets) == 0:
			return errors.New("its ReplicaSet was deleted")
		case hasReadyPod(pods):
			return nil
		default:
			cause, hasLasted := tracker.Observe(s.ListCauses(ctx, []workload.Revision{{Unstructured: &sets[0]}}, pods), time.Now())
			switch {
			case hasLasted && cause.Blame == stall.OnVersion:
				return markedError{errors.New(cause.Clause()), control.ErrTargetBroken}
			case hasLasted && cause.Blame != stall.Untold:
				return errors.New(cause.Clause())
			case cause.Text != "":
				late = fmt.Errorf("its pod didn't become ready in time. Last seen: %s", cause.Clause())
			}
		}
		select {
		case <-time.After(startPollInterval):
		case <-ctx.Done():
			return late
		}
	}
}

func hasReadyPod(pods []unstructured.Unstructured) bool {
	for _, pod := range pods {
		if pod.GetDeletionTimestamp() == nil && workload.IsPodReady(&pod) {
			return true
		}
	}
	return false
}

func (c Control) create(ctx context.Context, resource schema.GroupVersionResource, object *unstructured.Unstructured, dryRun ...string) (*unstructured.Unstructured, error) {
	created, err := c.Client.Resource(resource).Namespace(c.Namespace).Create(ctx, object, metav1.CreateOptions{FieldManager: workload.FieldManager, DryRun: dryRun})
	if err != nil {
		return nil, fmt.Errorf("creating its %s failed: %w", object.GetKind(), err)
	}
	return created, nil
}

// list returns only this control's objects.
func (c Control) list(ctx context.Context, resource schema.GroupVersionResource) ([]unstructured.Unstructured, error) {
	list, err := c.Client.Resource(resource).Namespace(c.Namespace).List(ctx, metav1.ListOptions{LabelSelector: controlmark.Label + "=" + c.hash()})
	if err != nil {
		return nil, err
	}
	return list.Items, nil
}
