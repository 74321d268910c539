package retention

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

// fakeServer can have a journal of any age. The daemon's tests set the limits on a real one.
type fakeServer struct {
	jetstream.StreamManager
	journal jetstream.StreamInfo
	err     error
}

func (s *fakeServer) Stream(context.Context, string) (jetstream.Stream, error) {
	return fakeStream{info: &s.journal}, s.err
}

type fakeStream struct {
	jetstream.Stream
	info *jetstream.StreamInfo
}

func (s fakeStream) CachedInfo() *jetstream.StreamInfo { return s.info }

func newTestMonitor(t *testing.T, ageAtStart time.Duration) (*Monitor, *fakeServer) {
	server := &fakeServer{}
	server.journal.Config.MaxAge = ageAtStart
	server.journal.State = jetstream.StreamState{Msgs: 100, Bytes: 5_000_000, LastSeq: 150}
	m, err := NewMonitor(t.Context(), server, 0)
	if err != nil {
		t.Fatal(err)
	}
	return m, server
}

func runOneCheck(t *testing.T, m *Monitor, isActive bool) error {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), checkInterval*3/2)
		defer cancel()
		m.Run(ctx, func() bool { return isActive })
	})
	return m.Check()
}

func TestOnlyALimitThatDropsEntriesEarlyIsAProblem(t *testing.T) {
	type limits = jetstream.StreamConfig
	const (
		month = 30 * 24 * time.Hour
		none  = "<nil>"
	)
	for name, c := range map[string]struct {
		ageAtStart time.Duration
		now        limits
		want       string
	}{
		"the daemon's own retention":  {nats.JournalMaxAge, limits{MaxAge: nats.JournalMaxAge}, none},
		"back to that retention":      {2 * nats.JournalMaxAge, limits{MaxAge: nats.JournalMaxAge}, none},
		"the operator's retention":    {month, limits{MaxAge: month}, none},
		"limits that are far away":    {0, limits{MaxMsgs: 1000, MaxBytes: 1 << 30}, none},
		"a full journal that refuses": {0, limits{MaxMsgs: 100, MaxBytes: 5_000_000, Discard: jetstream.DiscardNew}, none},
		"a shorter retention":         {0, limits{MaxAge: month}, "max_age is 30d (set it to 400d)"},
		"a large entry was dropped":   {0, limits{MaxBytes: 5_500_000}, "max_bytes is 5500000"},
		"two limits":                  {0, limits{MaxMsgs: 100, MaxMsgsPerSubject: 5}, "max_msgs is 100 (set it to -1) and max_msgs_per_subject is 5"},
	} {
		m, server := newTestMonitor(t, c.ageAtStart)
		server.journal.Config = c.now
		got := runOneCheck(t, m, true)
		if !strings.Contains(fmt.Sprint(got), c.want) {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
		server.journal.State.LastSeq = server.journal.State.Msgs
		got = runOneCheck(t, m, true)
		if got != nil {
			t.Errorf("%s, with every entry there: %v", name, got)
		}
	}
}

func TestProblemBeginsOnTheActiveDaemonAndEndsWithTheLimit(t *testing.T) {
	m, server := newTestMonitor(t, 0)
	for _, step := range []struct {
		name                 string
		maxMsgs              int64
		err                  error
		isActive, hasProblem bool
	}{
		{name: "a standby", maxMsgs: 100},
		{name: "it takes over", maxMsgs: 100, isActive: true, hasProblem: true},
		{name: "NATS is away", err: context.DeadlineExceeded, isActive: true, hasProblem: true},
		{name: "it has lost the lease", maxMsgs: 100, hasProblem: true},
		{name: "the limit is removed"},
	} {
		server.journal.Config.MaxMsgs = step.maxMsgs
		server.err = step.err
		got := runOneCheck(t, m, step.isActive)
		if (got != nil) != step.hasProblem {
			t.Errorf("%s: %v", step.name, got)
		}
	}
}
