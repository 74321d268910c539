package oldpod

import (
	"cmp"
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// stopPollInterval is short, because a rollback may be waiting.
const stopPollInterval = 500 * time.Millisecond

// Stop returns once nothing of the control is left. It doesn't wait for the garbage collector, which may be minutes behind.
func (c Control) Stop(ctx context.Context) error {
	var left error
	for {
		err := c.deleteAll(ctx)
		if err == nil {
			return nil
		}
		if left == nil || ctx.Err() == nil { // what is left says more than the timeout
			left = err
		}
		select {
		case <-time.After(stopPollInterval):
		case <-ctx.Done():
			return left
		}
	}
}

// deleteAll returns nil if it has found nothing.
func (c Control) deleteAll(ctx context.Context) error {
	errTimer := c.delete(ctx, Jobs)
	errSet := c.delete(ctx, ReplicaSets)
	if errSet != nil { // it would replace the pod
		return cmp.Or(errTimer, errSet)
	}
	return cmp.Or(c.delete(ctx, Pods), errTimer)
}

// delete returns nil if it has found nothing.
func (c Control) delete(ctx context.Context, resource schema.GroupVersionResource) error {
	objects, left := c.list(ctx, resource)
	for _, object := range objects {
		left = fmt.Errorf("the %s %s/%s is still there", object.GetKind(), c.Namespace, object.GetName())
		if object.GetDeletionTimestamp() != nil {
			continue
		}
		err := c.Client.Resource(resource).Namespace(c.Namespace).Delete(ctx, object.GetName(), metav1.DeleteOptions{
			Preconditions:     metav1.NewUIDPreconditions(string(object.GetUID())),
			PropagationPolicy: new(metav1.DeletePropagationBackground), // by default, a Job orphans what it owns
		})
		if err != nil {
			return fmt.Errorf("%w: %w", left, err)
		}
	}
	return left
}
