package argocd

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

// pollInterval is about what a small Application's operation takes.
const pollInterval = 250 * time.Millisecond

// Client reads and patches one Application.
type Client struct {
	Cluster         dynamic.Interface
	Namespace, Name string
}

func (c Client) applications() dynamic.ResourceInterface {
	return c.Cluster.Resource(schema.GroupVersionResource{Group: "argoproj.io", Version: "v1alpha1", Resource: "applications"}).Namespace(c.Namespace)
}

// Get reads the Application.
func (c Client) Get(ctx context.Context) (app Application, _ error) {
	object, err := c.applications().Get(ctx, c.Name, metav1.GetOptions{})
	if err != nil {
		return app, err
	}
	text, err := object.MarshalJSON()
	if err != nil {
		return app, err
	}
	err = json.Unmarshal(text, &app)
	return app, err
}

// The members of merge patches.
const (
	withoutOperation = `"operation": null`
	withoutState     = `"status": {"operationState": null}`
	withTermination  = `"status": {"operationState": {"phase": "Terminating"}}`
	asDryRun         = `"status": {"operationState": {"operation": {"sync": {"dryRun": true}}}}`
)

// patch fails with a conflict if the Application has changed since it was read.
func (c Client) patch(ctx context.Context, read Application, members string) error {
	body := fmt.Appendf(nil, `{"metadata": {"resourceVersion": %q}, %s}`, read.ResourceVersion, members)
	_, err := c.applications().Patch(ctx, c.Name, types.MergePatchType, body, metav1.PatchOptions{FieldManager: workload.FieldManager})
	return err
}

// reconcile passes the current Application to step until that is done. After a conflict, it goes on.
func (c Client) reconcile(ctx context.Context, step func(Application) (isDone bool, _ error)) error {
	return wait.PollUntilContextCancel(ctx, pollInterval, true, func(ctx context.Context) (bool, error) {
		app, err := c.Get(ctx)
		if err != nil {
			return false, err
		}
		isDone, err := step(app)
		if apierrors.IsConflict(err) {
			return false, nil
		}
		return isDone, err
	})
}

// turns has a lock for each Application's UID. An Application keeps only one result, which must be read before the next
// operation begins. The locks are the process's, because several executors can reach one cluster.
var turns sync.Map

func (c Client) awaitTurn(ctx context.Context) (release func(), _ error) {
	app, err := c.Get(ctx)
	if err != nil {
		return nil, err
	}
	stored, _ := turns.LoadOrStore(app.UID, make(chan struct{}, 1))
	turn := stored.(chan struct{})
	select {
	case turn <- struct{}{}:
		return func() { <-turn }, nil
	case <-ctx.Done():
		return nil, errNoAnswer
	}
}
