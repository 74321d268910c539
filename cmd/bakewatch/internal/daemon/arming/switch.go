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
	"github.com/bakewatch/bakewatch/internal/disarm"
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

	plans   Plans
	watched atomic.Pointer[map[string]Watched] // by service

	refreshMu sync.Mutex // one refresh at a time, so that an older state can't replace a newer one
	expiryMu  sync.Mutex // so that a new order isn't deleted in place of an expired one

	// Guarded by refreshMu.
	orders   map[string]disarm.Order // by service
	isActive func() bool             // see KeepJournaledOrders
}

var _ watcher.ArmableServiceLister = (*Switch)(nil)

func decodeDisarmOrder(fact nats.Fact) (order disarm.Order) {
	if json.Unmarshal(fact.Value, &order) != nil {
		return disarm.Order{Reason: "unreadable order"} // still disarmed
	}
	return order
}

// Plans are those in force.
type Plans interface {
	Services() []string
	ListOwners(service string) []string
}

// New returns a switch that needs a Refresh before it is read.
func New(facts *nats.FactStore, file string, c *clock.Steady, plans Plans, log *slog.Logger) *Switch {
	return &Switch{factStore: facts, disarmFilePath: file, clock: c, plans: plans, log: log, isActive: func() bool { return false }}
}

// DisarmServiceOrAll implements loop.RollbackSwitch.
func (s *Switch) DisarmServiceOrAll(ctx context.Context, service, by, reason string, duration time.Duration) error {
	now := s.clock.Now()
	return s.storeUnlessShorter(ctx, disarmedServiceFactKey(service), disarm.Order{DisarmedBy: by, Reason: reason, DisarmedAt: now, ExpiresAt: now.Add(duration)})
}

func (s *Switch) storeUnlessShorter(ctx context.Context, key string, order disarm.Order) error {
	s.expiryMu.Lock()
	defer s.expiryMu.Unlock()
	orders, err := s.readOrders(ctx)
	if earlier, ok := orders[key]; err != nil || ok && earlier.Outlasts(order) {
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
	state := disarm.State{Reasons: *s.storedDisarmReasonsByService.Load(), ListOwners: s.ListOwners}
	if newName := s.findWatched(service).NewName; newName != "" {
		return cmp.Or(state.FindReason(service), state.FindReason(newName))
	}
	return state.FindReason(service)
}

// FindOrder returns the key's order if that is the reason, which may also be the disarm file's. Otherwise it returns nil.
func (s *Switch) FindOrder(key, reason string) *disarm.Order {
	s.refreshMu.Lock()
	defer s.refreshMu.Unlock()
	if order, isStored := s.orders[key]; isStored && order.String() == reason {
		return &order
	}
	return nil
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
func (s *Switch) PlannedServices() []string { return s.plans.Services() }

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

func (s *Switch) readOrders(ctx context.Context) (map[string]disarm.Order, error) {
	s.refreshMu.Lock()
	defer s.refreshMu.Unlock()
	facts, err := s.factStore.ListFactsOfKind(ctx, nats.FactKindDisarm)
	if err != nil {
		return nil, err
	}
	if !s.isActive() { // another replica may have armed
		s.orders = map[string]disarm.Order{}
	}
	for _, fact := range facts {
		order := decodeDisarmOrder(fact)
		if known, ok := s.orders[fact.Key]; !ok || !known.Outlasts(order) {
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

// readReasonFromDisarmFile reads the file at every call, so that it works at once in an emergency. Journals have its
// words, and disarm.ParseOrder knows them.
func (s *Switch) readReasonFromDisarmFile() (string, bool) {
	if s.disarmFilePath == "" {
		return "", false
	}
	text, err := userfile.ReadText(s.disarmFilePath, userfile.MaxSecret)
	switch {
	case os.IsNotExist(err):
		return "", false
	case err != nil:
		return "the file " + s.disarmFilePath + " exists but can't be read", true
	}
	why := strings.TrimSpace(strings.ToValidUTF8(string(text[:min(len(text), 200)]), ""))
	return strings.TrimSpace(why + " (file " + s.disarmFilePath + ", until bakewatch arm --local)"), true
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
		if order.IsExpiredAt(now) {
			if err := s.ArmServiceOrAll(ctx, service, ""); err != nil {
				return err
			}
		}
	}
	return nil
}
