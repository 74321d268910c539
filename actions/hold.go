package actions

import (
	"context"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/panics"
)

// Holder is optional for an Executor that pauses what would undo its rollback, such as the auto-sync of Argo CD. Such a
// hold outlasts the rollback and its watch.
type Holder interface {
	// SetHoldRecorder sets a function that must succeed before anything is held, so that no hold is forgotten.
	SetHoldRecorder(record func(ctx context.Context, heldObject string) error)
	// ReviewHold ends the hold of the rollback with this key, if it is no longer needed.
	ReviewHold(ctx context.Context, heldObject, key string) (HoldStatus, error)
}

// Hold is what a rollback holds, or is about to.
type Hold struct {
	Intent         RollbackIntent `json:"intent"`
	HeldObject     string         `json:"object"` // such as "Application argocd/shop"
	StartedAt      time.Time      `json:"since"`
	RollbackEndsBy time.Time      `json:"rollback_ends_by"`
	// Commit has taken Git back to the target; empty: Bakewatch has made none.
	Commit string `json:"-"`
}

// gitHolder is a Holder that can end its hold when the rollback's own commit has arrived.
type gitHolder interface {
	ReviewHoldAfterCommit(ctx context.Context, heldObject, key, commit string) (HoldStatus, error)
}

// HoldStatus is the result of a review. It is zero if there is no trace of the hold.
type HoldStatus struct {
	IsHeld  bool   `json:"held,omitempty"`
	Text    string `json:"text,omitempty"`    // how to end the hold, or why it has ended
	Doubt   string `json:"doubt,omitempty"`   // why a person should decide whether the hold is still needed
	Command string `json:"command,omitempty"` // ends the hold
	// Services are all that the held object deploys, each as NAME.NAMESPACE, separated by spaces.
	Services string `json:"services,omitempty"`
}

// ReviewHold asks the executor that made a hold to review it.
func (r RollbackRunner) ReviewHold(ctx context.Context, h Hold) (_ HoldStatus, err error) {
	defer panics.Into(&err)
	x, err := r.createExecutor(h.Intent.ExecutorName, h.Intent.ExecutorOptions, h.Intent.Subject)
	if err != nil {
		return HoldStatus{}, err
	}
	if holder, ok := x.(gitHolder); ok {
		return holder.ReviewHoldAfterCommit(ctx, h.HeldObject, h.Intent.IdempotencyKey, h.Commit)
	}
	holder, ok := x.(Holder)
	if !ok {
		return HoldStatus{}, fmt.Errorf("[executor.%s] is of another kind now", h.Intent.ExecutorName)
	}
	return holder.ReviewHold(ctx, h.HeldObject, h.Intent.IdempotencyKey)
}

func (r RollbackRunner) connectHoldRecorder(x Executor, g Grant, recorded *string) {
	if holder, ok := x.(Holder); ok && r.RecordHold != nil {
		holder.SetHoldRecorder(func(ctx context.Context, heldObject string) error {
			now := time.Now()
			*recorded = heldObject
			return r.RecordHold(ctx, Hold{Intent: g.intent, HeldObject: heldObject, StartedAt: now, RollbackEndsBy: now.Add(g.MaxDuration())})
		})
	}
}
