package daemon

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/watcher"
)

// rollbackSwitch stores whether rollbacks are disarmed: in NATS for all replicas, or with a file on
// this machine, which works without NATS.
type rollbackSwitch struct {
	now                          func() time.Time
	factStore                    *nats.FactStore
	disarmFilePath               string
	log                          *slog.Logger
	storedDisarmReasonsByService atomic.Pointer[map[string]string] // from NATS; also for watcher.AllServicesWildcard

	listServicesWithPlans func() []string

	refreshMu sync.Mutex // one refresh at a time, so that an older state can't replace a newer one
	expiryMu  sync.Mutex // so that a new order isn't deleted in place of an expired one

	// Guarded by refreshMu.
	orders   map[string]storedRollbackDisarmOrder // by service
	isActive func() bool                          // see keepJournaledOrders
}

// These are in journals, and are read from there.
const (
	disarmTimeLayout     = "2006-01-02 15:04 MST"
	disarmFileSuffix     = ", until bakewatch arm --local)"
	unreadableFileSuffix = " exists but can't be read"
)

var _ watcher.ArmableServiceLister = (*rollbackSwitch)(nil)

type storedRollbackDisarmOrder struct {
	DisarmedBy string    `json:"by"`
	Reason     string    `json:"reason"`
	DisarmedAt time.Time `json:"at"`
	ExpiresAt  time.Time `json:"until,omitzero"` // zero: never, as older versions of Bakewatch promised
}

func decodeDisarmOrder(fact nats.Fact) (order storedRollbackDisarmOrder) {
	if json.Unmarshal(fact.Value, &order) != nil {
		return storedRollbackDisarmOrder{Reason: "unreadable order"} // still disarmed
	}
	return order
}

func (o storedRollbackDisarmOrder) isExpiredAt(at time.Time) bool {
	return !o.ExpiresAt.IsZero() && !at.Before(o.ExpiresAt)
}

func (o storedRollbackDisarmOrder) outlasts(other storedRollbackDisarmOrder) bool {
	return o.ExpiresAt.IsZero() || !other.ExpiresAt.IsZero() && o.ExpiresAt.After(other.ExpiresAt)
}

func (o storedRollbackDisarmOrder) String() string {
	details := o.DisarmedBy
	if !o.ExpiresAt.IsZero() {
		details += ", until " + o.ExpiresAt.Format(disarmTimeLayout)
	}
	return strings.TrimSpace(o.Reason + " (" + details + ")")
}

func newRollbackSwitch(facts *nats.FactStore, file string, now func() time.Time, log *slog.Logger) *rollbackSwitch {
	return &rollbackSwitch{factStore: facts, disarmFilePath: file, now: now, log: log, isActive: func() bool { return false }}
}

// DisarmServiceOrAll implements loop.RollbackSwitch.
func (s *rollbackSwitch) DisarmServiceOrAll(ctx context.Context, service, by, reason string, duration time.Duration) error {
	now := s.now()
	return s.storeUnlessShorter(ctx, disarmedServiceFactKey(service), storedRollbackDisarmOrder{DisarmedBy: by, Reason: reason, DisarmedAt: now, ExpiresAt: now.Add(duration)})
}

func (s *rollbackSwitch) storeUnlessShorter(ctx context.Context, key string, order storedRollbackDisarmOrder) error {
	s.expiryMu.Lock()
	defer s.expiryMu.Unlock()
	orders, err := s.readOrders(ctx)
	if earlier, ok := orders[key]; err != nil || ok && earlier.outlasts(order) {
		return err
	}
	text, err := json.Marshal(order)
	if err != nil {
		return err
	}
	if err := s.factStore.Put(ctx, nats.FactKindDisarm, key, text); err != nil {
		return err
	}
	return s.refreshDisarmReasons(ctx)
}

// ArmServiceOrAll implements loop.RollbackSwitch.
func (s *rollbackSwitch) ArmServiceOrAll(ctx context.Context, service, _ string) error {
	if err := s.factStore.Delete(ctx, nats.FactKindDisarm, disarmedServiceFactKey(service)); err != nil {
		return err
	}
	s.refreshMu.Lock()
	delete(s.orders, disarmedServiceFactKey(service))
	s.refreshMu.Unlock()
	return s.refreshDisarmReasons(ctx)
}

func disarmedServiceFactKey(service string) string {
	if service == "" {
		return watcher.AllServicesWildcard
	}
	return service
}

// disarmReasonForService returns why a service is disarmed; empty: it is armed.
func (s *rollbackSwitch) disarmReasonForService(service string) string {
	if why, ok := s.readReasonFromDisarmFile(); ok {
		return why
	}
	state := *s.storedDisarmReasonsByService.Load()
	if why, ok := state[watcher.AllServicesWildcard]; ok {
		return why
	}
	return state[service]
}

// DisarmReasonsByService implements watcher.ArmableServiceLister.
func (s *rollbackSwitch) DisarmReasonsByService() map[string]string {
	state := maps.Clone(*s.storedDisarmReasonsByService.Load())
	if why, ok := s.readReasonFromDisarmFile(); ok {
		state[watcher.AllServicesWildcard] = why
	}
	return state
}

// PlannedServices implements watcher.ArmableServiceLister.
func (s *rollbackSwitch) PlannedServices() []string { return s.listServicesWithPlans() }

// refreshDisarmReasonsPeriodically reads the state from NATS every second. After an error, the last state stays.
func (s *rollbackSwitch) refreshDisarmReasonsPeriodically(ctx context.Context) error {
	t := time.NewTicker(time.Second)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-t.C:
			if err := s.refreshDisarmReasons(ctx); err != nil && ctx.Err() == nil {
				s.log.Warn("reading whether rollbacks are disarmed failed; keeping the last state", "err", err)
			}
		}
	}
}

func (s *rollbackSwitch) refreshDisarmReasons(ctx context.Context) error {
	_, err := s.readOrders(ctx)
	return err
}

func (s *rollbackSwitch) readOrders(ctx context.Context) (map[string]storedRollbackDisarmOrder, error) {
	s.refreshMu.Lock()
	defer s.refreshMu.Unlock()
	facts, err := s.factStore.ListFactsOfKind(ctx, nats.FactKindDisarm)
	if err != nil {
		return nil, err
	}
	if !s.isActive() { // another replica may have armed
		s.orders = map[string]storedRollbackDisarmOrder{}
	}
	for _, fact := range facts {
		order := decodeDisarmOrder(fact)
		if known, ok := s.orders[fact.Key]; !ok || !known.outlasts(order) {
			s.orders[fact.Key] = order
		}
	}
	state := make(map[string]string, len(s.orders))
	for service, order := range s.orders {
		state[service] = order.String()
	}
	s.storedDisarmReasonsByService.Store(&state)
	return maps.Clone(s.orders), nil
}

// readReasonFromDisarmFile reads the file at every call, so that it works at once in an emergency.
func (s *rollbackSwitch) readReasonFromDisarmFile() (string, bool) {
	if s.disarmFilePath == "" {
		return "", false
	}
	text, err := userfile.ReadText(s.disarmFilePath, userfile.MaxSecret)
	switch {
	case os.IsNotExist(err):
		return "", false
	case err != nil:
		return "the file " + s.disarmFilePath + unreadableFileSuffix, true
	}
	why := strings.TrimSpace(strings.ToValidUTF8(string(text[:min(len(text), 200)]), ""))
	return strings.TrimSpace(why + " (file " + s.disarmFilePath + disarmFileSuffix), true
}
