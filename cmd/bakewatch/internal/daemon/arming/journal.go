package arming

import (
	"context"

	"github.com/bakewatch/bakewatch/internal/disarm"
	"github.com/bakewatch/bakewatch/watcher"
)

// KeepJournaledOrders brings back the orders that the facts have lost. Until ctx ends, an order then ends only if
// this replica ends it.
func (s *Switch) KeepJournaledOrders(ctx context.Context, journal watcher.Journal, partition string) error {
	entries, err := journal.ReadEntriesToRebuildLane(ctx, watcher.BudgetJournalLaneID)
	if err != nil {
		return err
	}
	if err := s.Refresh(ctx); err != nil {
		return err
	}
	s.refreshMu.Lock()
	s.isActive = func() bool { return ctx.Err() == nil }
	s.refreshMu.Unlock()
	for service, order := range foldDisarmOrders(entries, partition) {
		if !order.IsExpiredAt(s.clock.Now()) && order.String() != (*s.storedDisarmReasonsByService.Load())[service] {
			if err := s.storeUnlessShorter(ctx, service, order); err != nil {
				return err
			}
		}
	}
	return nil
}

func foldDisarmOrders(entries []watcher.Entry, partition string) map[string]disarm.Order {
	orders := map[string]disarm.Order{}
	for i := range entries {
		switch c := entries[i].ArmingChange; {
		case c == nil || entries[i].Partition != partition:
		case c.DisarmedReason == "":
			delete(orders, c.Service)
		case c.Stored != nil: // the local file is no order, and only hides one
			orders[c.Service] = *c.Stored
		}
	}
	return orders
}
