package settings

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
)

// lastGoodPlanStore keeps the last valid version of every plan in NATS.
type lastGoodPlanStore struct{ factStore *nats.FactStore }

func (l lastGoodPlanStore) Put(ctx context.Context, p rules.Plan) error {
	text, err := json.Marshal(p)
	if err != nil {
		return err
	}
	if stored, err := l.factStore.Get(ctx, nats.FactKindLastGoodPlan, p.File); err == nil && bytes.Equal(stored.Value, text) {
		return nil // every start puts all plans, and each write waits for the disk
	}
	return l.factStore.Put(ctx, nats.FactKindLastGoodPlan, p.File, text)
}

func (l lastGoodPlanStore) Get(ctx context.Context, file string) (p rules.Plan, ok bool, err error) {
	fact, err := l.factStore.Get(ctx, nats.FactKindLastGoodPlan, file)
	switch {
	case errors.Is(err, nats.ErrFactNotFound):
		return p, false, nil
	case err != nil:
		return p, false, err
	}
	err = json.Unmarshal(fact.Value, &p)
	return p, err == nil, err
}
