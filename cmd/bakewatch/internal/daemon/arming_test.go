package daemon

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

func TestDisarmOrderExpiresAndIsNeverShortened(t *testing.T) {
	s, _ := newTestRollbackSwitch(t)
	if err := errors.Join(
		s.factStore.Put(t.Context(), nats.FactKindDisarm, "old", []byte(`{"by":"ana","reason":"before the upgrade"}`)),
		s.DisarmServiceOrAll(t.Context(), "", "ana", "emergency", 4*time.Hour),
		s.DisarmServiceOrAll(t.Context(), "long", "zoe", "moving", 48*time.Hour),
		s.DisarmServiceOrAll(t.Context(), "long", "kim", "to arm it", time.Second),
		s.DisarmServiceOrAll(t.Context(), "old", "kim", "to arm it", time.Second),
	); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		after time.Duration
		want  string
	}{{3 * time.Hour, "* long old"}, {4 * time.Hour, "long old"}, {48 * time.Hour, "old"}} {
		err := s.deleteExpiredOrders(t.Context(), time.Now().Add(c.after))
		if got := strings.Join(slices.Sorted(maps.Keys(s.DisarmReasonsByService())), " "); err != nil || got != c.want {
			t.Errorf("disarmed after %s: %q, %v; want %q", c.after, got, err, c.want)
		}
	}
}
