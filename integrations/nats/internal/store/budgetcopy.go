package store

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/gob"
	"errors"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
)

const budgetCopySubject = "bakewatch.fact.store.budget"

// WriteBudgetCopy compresses the messages, so that a fact holds about ten thousand.
func (s Store) WriteBudgetCopy(ctx context.Context, messages []wire.Message) error {
	var packed bytes.Buffer
	packer := gzip.NewWriter(&packed)
	if err := errors.Join(gob.NewEncoder(packer).Encode(messages), packer.Close()); err != nil {
		return err
	}
	return writeFact(ctx, s, budgetCopySubject, packed.Bytes())
}

// ReadBudgetCopy returns nothing if there is no copy, or none that it understands.
func (s Store) ReadBudgetCopy(ctx context.Context) ([]wire.Message, error) {
	packed, err := readFact[[]byte](ctx, s, budgetCopySubject)
	return unpackMessages(packed), err
}

func unpackMessages(packed []byte) (messages []wire.Message) {
	unpacker, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil || gob.NewDecoder(unpacker).Decode(&messages) != nil {
		return nil
	}
	return messages
}
