package arming

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

// copiedFactKind has the order that was copied last, by the former and the new name.
const copiedFactKind = "copied-disarm"

// CopyOrder disarms a service's new name as its former one is. It copies each order once, so people can arm the new name.
func (s *Switch) CopyOrder(ctx context.Context, from, to string) error {
	s.refreshMu.Lock()
	order, isDisarmed := s.orders[from]
	s.refreshMu.Unlock()
	if !isDisarmed || order.IsExpiredAt(s.clock.Now()) {
		return nil
	}
	key, text := from+" "+to, order.String()
	copied, err := s.factStore.Get(ctx, copiedFactKind, key)
	if err != nil && !errors.Is(err, nats.ErrFactNotFound) {
		return err
	}
	if string(copied.Value) == text {
		return nil
	}
	order.Reason = fmt.Sprintf("%s; copied from its former name %s", strings.TrimSuffix(order.Reason, "."), from)
	if err := s.storeUnlessShorter(ctx, to, order); err != nil {
		return err
	}
	return s.factStore.Put(ctx, copiedFactKind, key, []byte(text))
}
