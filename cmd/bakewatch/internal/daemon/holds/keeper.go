// Package holds follows what a rollback has paused in a deployment tool, until it is resumed.
package holds

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const (
	holdReviewInterval       = 5 * time.Second
	holdReviewTimeout        = 30 * time.Second
	maxConcurrentHoldReviews = 8
)

// Keeper stores holds, reviews them, and reminds people of them.
type Keeper struct {
	Facts        *nats.FactStore
	Journal      *nats.Journal
	Partition    string
	FindExecutor func(name string) (actions.ExecutorFactory, bool)
	Send         func(ctx context.Context, key string, m actions.Message, skipped []string) (done []string, shouldRetry bool)
	Log          *slog.Logger

	heldLanes atomic.Pointer[map[rules.LaneID]release.Hold]
}

// Runner returns a runner that records its holds here.
func (k *Keeper) Runner() actions.RollbackRunner {
	return actions.RollbackRunner{
		FindExecutorFactoryByName: k.FindExecutor, Logger: k.Log,
		RecordHold: func(ctx context.Context, h actions.Hold) error {
			return k.storeHold(ctx, trackedHold{Hold: h, LastMessageAt: h.StartedAt})
		},
	}
}

func (k *Keeper) storeHold(ctx context.Context, h trackedHold) error {
	value, err := json.Marshal(h)
	if err != nil {
		return err
	}
	return k.Facts.Put(ctx, nats.FactKindHold, h.Intent.IdempotencyKey, value)
}

// Run decides nothing from memory, so the next active replica simply goes on.
func (k *Keeper) Run(ctx context.Context) error {
	if facts, err := k.Facts.ListFactsOfKind(ctx, nats.FactKindHold); err == nil { // the search for lost ones grows with the journal
		k.heldLanes.Store(new(findHeldLanes(facts)))
	}
	var restoreErr error
	for isFirst := true; ; isFirst = false {
		if isFirst || restoreErr != nil {
			restoreErr = restoreJournaledHolds(ctx, k.Journal, k.Facts, k.Partition)
		}
		facts, err := k.Facts.ListFactsOfKind(ctx, nats.FactKindHold)
		var reviews errgroup.Group
		reviews.SetLimit(maxConcurrentHoldReviews)
		for _, fact := range facts {
			reviews.Go(func() error { return k.reviewHold(ctx, fact) })
		}
		if err = errors.Join(restoreErr, err, reviews.Wait()); err != nil && ctx.Err() == nil {
			k.Log.Warn("reading or storing holds failed; retrying", "err", err)
		}
		if len(facts) > 0 {
			facts, err = k.Facts.ListFactsOfKind(ctx, nats.FactKindHold)
		}
		if err == nil {
			k.heldLanes.Store(new(findHeldLanes(facts)))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(holdReviewInterval):
		}
	}
}

func (k *Keeper) reviewHold(ctx context.Context, fact nats.Fact) error {
	var h trackedHold
	if err := json.Unmarshal(fact.Value, &h); err != nil {
		return fmt.Errorf("hold %s: %w", fact.Key, err)
	}
	if !h.hasEnded() {
		reviewing, cancel := context.WithTimeout(ctx, holdReviewTimeout)
		defer cancel()
		h.Commit = k.findCommit(reviewing, h.Intent)
		status, err := k.Runner().ReviewHold(reviewing, h.Hold)
		if err != nil && h.FailingSince.IsZero() && ctx.Err() == nil {
			k.Log.Warn("reviewing a hold failed; retrying", "held", h.HeldObject, "err", err)
		}
		h.applyReview(status, err, time.Now())
	}
	if m := h.PendingMessage; m != nil {
		done, shouldRetry := k.Send(ctx, fmt.Sprintf("%s-%d", m.ProblemID, h.MessageCount), *m, h.NotifiedChannels)
		h.NotifiedChannels = append(h.NotifiedChannels, done...)
		if !shouldRetry || time.Since(m.At) >= holdMessageRetryPeriod {
			h.PendingMessage = nil
		}
	}
	if h.canBeForgotten(time.Now()) {
		return errors.Join(k.Facts.Put(ctx, factKindEndedHold, fact.Key, nil), k.Facts.Delete(ctx, fact.Kind, fact.Key))
	}
	if value, _ := json.Marshal(h); slices.Equal(value, fact.Value) {
		return nil
	}
	return k.storeHold(ctx, h)
}

// findCommit returns the commit with which the rollback has taken Git back, or "".
func (k *Keeper) findCommit(ctx context.Context, intent actions.RollbackIntent) string {
	if intent.Then == nil {
		return ""
	}
	id := rules.LaneID{Service: intent.Subject.Service, Environment: intent.Subject.Environment}
	entries, _ := k.Journal.ReadEntriesToRebuildLane(ctx, id) // the next review reads again
	for _, p := range watcher.RebuildLane(id, entries).Ledger.Proposals {
		if p.Intent.IdempotencyKey == intent.IdempotencyKey && p.Status.State == proposal.Agreed {
			return p.Status.Commit
		}
	}
	return ""
}

// factKindEndedHold tells a hold that has ended from a lost one.
const factKindEndedHold = "hold-ended"

// restoreJournaledHolds brings back the holds that the facts have lost. A review quietly drops those that are over.
func restoreJournaledHolds(ctx context.Context, journal *nats.Journal, facts *nats.FactStore, partition string) error {
	results, resultsErr := journal.ReadEntriesOfKind(ctx, watcher.EntryRollbackEnded)
	open, openErr := facts.ListFactsOfKind(ctx, nats.FactKindHold)
	ended, endedErr := facts.ListFactsOfKind(ctx, factKindEndedHold)
	lost := map[string]string{} // held objects, by the rollback's key
	for i := range results {
		if r := results[i].RollbackResult; r != nil && r.HeldObject != "" && results[i].Partition == partition {
			lost[r.IdempotencyKey] = r.HeldObject
		}
	}
	for _, fact := range slices.Concat(open, ended) {
		delete(lost, fact.Key)
	}
	if err := errors.Join(resultsErr, openErr, endedErr); err != nil || len(lost) == 0 {
		return err
	}
	intents, err := journal.ReadEntriesOfKind(ctx, watcher.EntryRollbackIntended)
	for i := range intents {
		if intent, at := intents[i].RollbackIntent, intents[i].At; intent != nil && lost[intent.IdempotencyKey] != "" {
			hold := actions.Hold{Intent: *intent, HeldObject: lost[intent.IdempotencyKey], StartedAt: at}
			value, _ := json.Marshal(trackedHold{Hold: hold, LastMessageAt: at}) // it was read from JSON
			err = errors.Join(err, facts.Put(ctx, nats.FactKindHold, intent.IdempotencyKey, value))
		}
	}
	return err
}
