package journal

import (
	"context"
	"errors"
	"slices"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/watcher"
)

// The budget's lane has no "opened" or "closed" entry, so its state is all its entries. They are few, but they lie in every
// file of the journal. So the daemon keeps a copy, which counts only while the journal has its last entry.

var budgetToken = laneSubjectToken(watcher.BudgetJournalLaneID)

func (j *Journal) readBudgetLane(ctx context.Context) (entries []watcher.Entry, _ error) {
	messages, _, err := j.readBudgetMessages(ctx)
	for _, msg := range messages {
		entries = append(entries, decodeEntryOrPlaceholder(msg))
	}
	return entries, err
}

// copyBudgetLane brings the copy up to date.
func (j *Journal) copyBudgetLane(ctx context.Context) error {
	messages, copied, err := j.readBudgetMessages(ctx)
	if err != nil || len(messages) == copied {
		return err
	}
	return j.store.WriteBudgetCopy(ctx, messages)
}

// readBudgetMessages also returns how many of them are from the copy.
func (j *Journal) readBudgetMessages(ctx context.Context) (messages []wire.Message, copied int, err error) {
	if j.keeper.Load() != nil { // commands may not read the facts
		messages, err = j.readValidBudgetCopy(ctx)
		if err != nil {
			return nil, 0, err
		}
	}
	copied = len(messages)
	from := uint64(1)
	if copied > 0 {
		from = messages[copied-1].Seq + 1
	}
	err = j.readLaneByRequest(ctx, budgetToken, from, func(msg wire.Message) { messages = append(messages, msg) })
	return messages, copied, err
}

// readValidBudgetCopy leaves out what has expired.
func (j *Journal) readValidBudgetCopy(ctx context.Context) ([]wire.Message, error) {
	messages, err := j.store.ReadBudgetCopy(ctx)
	if err != nil || len(messages) == 0 {
		return nil, err
	}
	last := messages[len(messages)-1]
	hash, err := j.readEntryHash(ctx, budgetToken, last.Seq)
	if err != nil && !errors.Is(err, watcher.ErrJournalConflict) {
		return nil, err
	}
	if hash != hashEntryBody(last.Data) {
		return nil, nil
	}
	stream, err := j.js.Stream(ctx, wire.JournalStream)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(messages, func(msg wire.Message) bool { return msg.Seq < stream.CachedInfo().State.FirstSeq }), nil
}
