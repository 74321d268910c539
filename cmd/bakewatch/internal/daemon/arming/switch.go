// Package arming is the switch that turns rollbacks off and on.
package arming

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/clock"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/watcher"
)

// Switch stores whether rollbacks are disarmed: in NATS for all replicas, or with a file on
// this machine, which works without NATS.
type Switch struct {
	clock                        *clock.Steady
	factStore                    *nats.FactStore
	disarmFilePath               string
	log                          *slog.Logger
	storedDisarmReasonsByService atomic.Pointer[map[string]string] // from NATS; also for watcher.AllServicesWildcard

	services func() []string
	newNames atomic.Pointer[map[string]string] // see ShareOrders

	refreshMu sync.Mutex // one refresh at a time, so that an older state can't replace a newer one
	expiryMu  sync.Mutex // so that a new order isn't deleted in place of an expired one

	// Guarded by refreshMu.
	orders   map[string]disarmOrder // by service
	isActive func() bool            // see KeepJournaledOrders
}

// These are in journals, and are read from there.
const (
	disarmTimeLayout     = "2006-01-02 15:04 MST"
	disarmFileSuffix     = ", until bakewatch arm --local)"
	unreadableFileSuffix = " exists but can't be read"
)

var _ watcher.ArmableServiceLister = (*Switch)(nil)

type disarmOrder struct {
	DisarmedBy string    `json:"by"`
	Reason     string    `json:"reason"`
	DisarmedAt time.Time `json:"at"`
	ExpiresAt  time.Time `json:"until,omitzero"` // zero: never, as older versions of Bakewatch promised
}

func decodeDisarmOrder(fact nats.Fact) (order disarmOrder) {
	if json.Unmarshal(fact.Value, &order) != nil {
		return disarmOrder{Reason: "unreadable order"} // still disarmed
	}
	return order
}

func (o disarmOrder) isExpiredAt(at time.Time) bool {
	return !o.ExpiresAt.IsZero() && !at.Before(o.ExpiresAt)
}

func (o disarmOrder) outlasts(other disarmOrder) bool {
	return o.ExpiresAt.IsZero() || !other.ExpiresAt.IsZero() && o.ExpiresAt.After(other.ExpiresAt)
}

func (o disarmOrder) String() string {
	details := o.DisarmedBy
	if !o.ExpiresAt.IsZero() {
		details += ", until " + o.ExpiresAt.Format(disarmTimeLayout)
	}
	return strings.TrimSpace(o.Reason + " (" + details + ")")
}

// New returns a switch that needs a Refresh before it is read.
func New(facts *nats.FactStore, file string, c *clock.Steady, services func() []string, log *slog.Logger) *Switch {
	return &Switch{factStore: facts, disarmFilePath: file, clock: c, services: services, log: log, isActive: func() bool { return false }}
}

// DisarmServiceOrAll implements loop.RollbackSwitch.
func (s *Switch) DisarmServiceOrAll(ctx context.Context, service, by, reason string, duration time.Duration) error {
	now := s.clock.Now()
	return s.storeUnlessShorter(ctx, disarmedServiceFactKey(service), disarmOrder{DisarmedBy: by, Reason: reason, DisarmedAt: now, ExpiresAt: now.Add(duration)})
}

func (s *Switch) storeUnlessShorter(ctx context.Context, key string, order disarmOrder) error {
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
	return s.Refresh(ctx)
}

// ArmServiceOrAll implements loop.RollbackSwitch.
func (s *Switch) ArmServiceOrAll(ctx context.Context, service, _ string) error {
	if err := s.factStore.Delete(ctx, nats.FactKindDisarm, disarmedServiceFactKey(service)); err != nil {
		return err
	}
	s.refreshMu.Lock()
	delete(s.orders, disarmedServiceFactKey(service))
	s.refreshMu.Unlock()
	return s.Refresh(ctx)
}

func disarmedServiceFactKey(service string) string {
	return cmp.Or(service, watcher.AllServicesWildcard)
}

// DisarmReason returns why a service is disarmed; empty: it is armed.
func (s *Switch) DisarmReason(service string) string {
	if why, ok := s.readReasonFromDisarmFile(); ok {
		return why
	}
	state := *s.storedDisarmReasonsByService.Load()
	if why, ok := state[watcher.AllServicesWildcard]; ok {
		return why
	}
	return cmp.Or(state[service], state[s.findNewName(service)])
}

// DisarmReasonsByService implements watcher.ArmableServiceLister.
func (s *Switch) DisarmReasonsByService() map[string]string {
	state := maps.Clone(*s.storedDisarmReasonsByService.Load())
	if why, ok := s.readReasonFromDisarmFile(); ok {
		state[watcher.AllServicesWildcard] = why
	}
	return state
}

// PlannedServices implements watcher.ArmableServiceLister.
func (s *Switch) PlannedServices() []string { return s.services() }

// Run reads the state from NATS every second. After an error, the last state stays.
func (s *Switch) Run(ctx context.Context) error {
	return everySecond(ctx, func() {
		if err := s.Refresh(ctx); err != nil && ctx.Err() == nil {
			s.log.Warn("reading whether rollbacks are disarmed failed; keeping the last state", "err", err)
		}
	})
}

// Refresh reads the orders from NATS.
func (s *Switch) Refresh(ctx context.Context) error {
	_, err := s.readOrders(ctx)
	return err
}

func (s *Switch) readOrders(ctx context.Context) (map[string]disarmOrder, error) {
	s.refreshMu.Lock()
	defer s.refreshMu.Unlock()
	facts, err := s.factStore.ListFactsOfKind(ctx, nats.FactKindDisarm)
	if err != nil {
		return nil, err
	}
	if !s.isActive() { // another replica may have armed
		s.orders = map[string]disarmOrder{}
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
func (s *Switch) readReasonFromDisarmFile() (string, bool) {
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

// RunExpiry runs until ctx ends. No order expires just after the clock has jumped.
func (s *Switch) RunExpiry(ctx context.Context, recordChanges func(context.Context)) error {
	return everySecond(ctx, func() {
		if s.clock.DistrustReason() == "" {
			if err := s.DeleteExpired(ctx, s.clock.Now()); err != nil && ctx.Err() == nil {
				s.log.Warn("ending expired orders failed; rollbacks stay disarmed", "err", err)
			}
		}
		recordChanges(ctx)
	})
}

func everySecond(ctx context.Context, do func()) error {
	for ticks := time.Tick(time.Second); ; do() {
		select {
		case <-ctx.Done():
			return nil
		case <-ticks:
		}
	}
}

// DeleteExpired arms the services whose orders have run out.
func (s *Switch) DeleteExpired(ctx context.Context, now time.Time) error {
	if len(*s.storedDisarmReasonsByService.Load()) == 0 {
		return nil
	}
	s.expiryMu.Lock()
	defer s.expiryMu.Unlock()
	orders, err := s.readOrders(ctx)
	if err != nil {
		return err
	}
	for service, order := range orders {
		if order.isExpiredAt(now) {
			if err := s.ArmServiceOrAll(ctx, service, ""); err != nil {
				return err
			}
		}
	}
	return nil
}
