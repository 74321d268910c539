package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/watcher"
)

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
