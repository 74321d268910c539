// Package flow measures whether events and messages get through a NATS that is connected. It has no list of causes:
// each job adds a check of its own work, and the result quotes the server.
//
// Start reading at Monitor.Run.
package flow

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// roundInterval is also the timeout of a round. It keeps the load on a shared server low.
	roundInterval = 5 * time.Second
	// roundsToChange in a row begin or end a blockage. One may fall into an election, or between two runs of a job.
	roundsToChange = 2
)

// Check returns why NATS keeps a job from its work, or nil.
type Check func(context.Context) error

// Monitor runs the checks of one connection. The zero value is ready to use.
type Monitor struct {
	mu             sync.Mutex
	checks         map[string]Check
	durables       map[string]*Durable
	blockage       error
	contraryRounds int
}

// Add runs the check in every round, until remove is called.
func (m *Monitor) Add(name string, check Check) (remove func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.checks == nil {
		m.checks = map[string]Check{}
	}
	m.checks[name] = check
	return func() { m.remove(name) }
}

// AddUntilPassed is for work that has just failed, and whose check is too costly to run all the time.
func (m *Monitor) AddUntilPassed(name string, check Check) {
	m.Add(name, func(ctx context.Context) error {
		err := check(ctx)
		if err == nil {
			m.remove(name)
		}
		return err
	})
}

func (m *Monitor) remove(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.checks, name)
}

// Blockage returns why events or messages don't get through, or nil.
func (m *Monitor) Blockage() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.blockage
}

// Run runs rounds of checks until ctx ends. A failure doesn't count while the server is away, which has its own page.
func (m *Monitor) Run(ctx context.Context, isServerThere func(context.Context) bool, onRecovery func()) {
	rounds := time.NewTicker(roundInterval)
	defer rounds.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-rounds.C:
		}
		wasBlocked := m.Blockage() != nil
		err := m.runChecks(ctx)
		if err == nil || isServerThere(ctx) {
			m.recordRound(err)
		}
		if wasBlocked && m.Blockage() == nil {
			onRecovery()
		}
	}
}

// runChecks returns the first failure by name, because one cause often fails all checks.
func (m *Monitor) runChecks(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, roundInterval)
	defer cancel()
	m.mu.Lock()
	checks := maps.Clone(m.checks)
	m.mu.Unlock()
	errs := make([]error, len(checks))
	var running sync.WaitGroup
	for i, name := range slices.Sorted(maps.Keys(checks)) {
		running.Go(func() { errs[i] = checks[name](ctx) })
	}
	running.Wait()
	return cmp.Or(errs...)
}

func (m *Monitor) recordRound(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.contraryRounds++
	isUnchanged := (err == nil) == (m.blockage == nil)
	if isUnchanged || m.contraryRounds >= roundsToChange {
		m.blockage, m.contraryRounds = err, 0
	}
}
