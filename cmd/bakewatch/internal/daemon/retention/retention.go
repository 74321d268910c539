// Package retention sets how long the journal keeps its entries, and notices that a limit of NATS drops them earlier.
// No write fails then, and the journal's keeper takes them as expired, so nothing else shows it.
//
// Start reading at Monitor.Run and Expiry.Run.
package retention

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// checkInterval is that of the keeper, so that a limit that is soon removed again doesn't go unseen.
	checkInterval = time.Second
	// largestEntryBytes is the default max_payload. Dropping one entry can leave a full stream with that much room.
	largestEntryBytes = 1 << 20
)

// Monitor watches the limits of the journal's stream.
type Monitor struct {
	streams jetstream.StreamManager
	// intendedAge is shorter than the default if the operator manages the streams. The start has warned of that.
	intendedAge time.Duration
	problem     atomic.Pointer[error]
}

// NewMonitor takes the journal's present max_age as intended, or the setting if that is shorter. The setting may be 0.
func NewMonitor(ctx context.Context, streams jetstream.StreamManager, setting time.Duration) (*Monitor, error) {
	journal, err := streams.Stream(ctx, nats.JournalStreamName)
	if err != nil {
		return nil, fmt.Errorf("read the journal's limits: %w", err)
	}
	m := &Monitor{streams: streams, intendedAge: cmp.Or(setting, nats.JournalMaxAge)}
	if age := journal.CachedInfo().Config.MaxAge; age > 0 {
		m.intendedAge = min(m.intendedAge, age)
	}
	return m, nil
}

// Check names the limits that drop entries and what to set instead, or returns nil.
func (m *Monitor) Check() error {
	if problem := m.problem.Load(); problem != nil {
		return *problem
	}
	return nil
}

// Run watches until ctx ends. A standby only follows a problem that it found while it was active.
func (m *Monitor) Run(ctx context.Context, isActive func() bool) error {
	checks := time.NewTicker(checkInterval)
	defer checks.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-checks.C:
		}
		if !isActive() && m.Check() == nil {
			continue
		}
		journal, err := m.streams.Stream(ctx, nats.JournalStreamName)
		if err != nil {
			continue // an outage has its own page, and resolves nothing
		}
		problem := m.checkLimits(journal.CachedInfo())
		m.problem.Store(&problem)
	}
}

func (m *Monitor) checkLimits(journal *jetstream.StreamInfo) error {
	limits := journal.Config
	state := journal.State
	if state.Msgs == state.LastSeq { // it has every entry
		return nil
	}
	var causes []string
	dropsWhenFull := limits.Discard == jetstream.DiscardOld
	if dropsWhenFull && limits.MaxMsgs > 0 && int64(state.Msgs) >= limits.MaxMsgs {
		causes = append(causes, fmt.Sprintf("max_msgs is %d (set it to -1)", limits.MaxMsgs))
	}
	if dropsWhenFull && limits.MaxBytes > 0 && int64(state.Bytes)+largestEntryBytes > limits.MaxBytes {
		causes = append(causes, fmt.Sprintf("max_bytes is %d (raise it, and set discard to new)", limits.MaxBytes))
	}
	if limits.MaxAge > 0 && limits.MaxAge < m.intendedAge {
		causes = append(causes, fmt.Sprintf("max_age is %s (set it to %s)", rules.Duration(limits.MaxAge), rules.Duration(m.intendedAge)))
	}
	if limits.MaxMsgsPerSubject > 0 {
		causes = append(causes, fmt.Sprintf("max_msgs_per_subject is %d (set it to -1)", limits.MaxMsgsPerSubject))
	}
	if len(causes) == 0 {
		return nil
	}
	return fmt.Errorf("stream %s drops entries, because %s", nats.JournalStreamName, rules.JoinAnd(causes))
}
