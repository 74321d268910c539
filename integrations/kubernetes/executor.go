package kubernetes

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/gitops"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/argo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/edits"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/stall"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/internal/release"
)

// requestTimeout leaves time to try again if the API server hangs.
const requestTimeout = 30 * time.Second

const podsStoppingText = "pods of another revision are still shutting down"

type executor struct {
	*executorFactory
	with            RollbackOptions
	subject         actions.RollbackSubject
	kind            workload.Kind
	namespace, name string
	createdAt       time.Time
	recordHold      func(ctx context.Context, heldObject string) error // may be nil
	loadedStarts    atomic.Pointer[edits.Starts]

	// What Rollback remembers between its calls.
	firstSeen                       edits.Template
	hasRestoredTemplate, hasAborted bool
	heldOwner                       gitops.Ref
	pollsForAbort                   int
	deletedPods                     []string
	ownersBefore                    undo.Owners
	restoredRevision                string
	hasPlannedWrites                bool
	hasTriedConfigMaps              bool
	isWriteComplete                 bool
	stepOutcome                     stepOutcome
	refusals                        map[string]string // why a ConfigMap couldn't be restored

	targetLabels, targetAnnotations map[string]string // written with the template, if Argo CD is held

	stalls stall.Tracker // only for FindStall, which runs beside Rollback
}

// IsIdempotent is true: a rollback names its target, and changes nothing if that is there.
func (x *executor) IsIdempotent() bool { return true }

// LiveVersion returns the version that all pods run.
func (x *executor) LiveVersion(ctx context.Context) (string, error) {
	switch canary, err := x.readCanary(ctx); {
	case err != nil:
		return "", err
	case canary.Service != nil:
		return canary.liveVersion(ctx)
	}
	w, err := x.getWorkload(ctx)
	if err != nil {
		return "", err
	}
	if err := x.checkStartsAreKnown(); err != nil {
		return "", err
	}
	return x.liveVersionOf(ctx, w)
}

func (x *executor) liveVersionOf(ctx context.Context, w workload.Workload) (string, error) {
	var live workload.Template
	state, progress := w.Rollout()
	switch {
	case w.GetDeletionTimestamp() != nil:
		progress = "being deleted"
	case state == workload.RolloutComplete && x.hasStoppingPodOfOtherRevision(ctx, w):
		progress = podsStoppingText
	case state == workload.RolloutComplete:
		live = w.Template()
	case state == workload.RolloutFailed && w.IsAborted():
		revisions, err := x.listRevisions(ctx, w)
		if err != nil {
			return "", err
		}
		live = w.TemplateAfterAbort(revisions)
	}
	isUnderWay := state != workload.RolloutFailed || w.IsAborted()
	if live == nil && isUnderWay {
		return "", fmt.Errorf("%w: %s: %w", actions.ErrLiveVersionUnknowable, w, release.ProgressError{Text: progress})
	}
	if live == nil {
		return "", fmt.Errorf("%w: %s: %s", actions.ErrLiveVersionUnknowable, w, progress)
	}
	version, err := x.versionOf(w, live)
	if err != nil {
		return "", fmt.Errorf("%w: %w", actions.ErrLiveVersionUnknowable, err)
	}
	return version.Name, nil
}

func (x *executor) getWorkload(ctx context.Context) (workload.Workload, error) {
	object, err := x.Client.Resource(x.kind.Resource).Namespace(x.namespace).Get(ctx, x.name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		err = fmt.Errorf("%w in the namespace %s: check the plan's `with`", err, x.namespace)
	}
	w := workload.Workload{Kind: x.kind, Unstructured: object}
	if err == nil {
		x.loadStarts(ctx, w)
		err = argo.ResolveTemplate(ctx, x.Client, w)
	}
	return w, classifyReadError(err)
}
