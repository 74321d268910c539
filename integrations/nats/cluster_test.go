//go:build long

package nats_test

import (
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/bakewatch/bakewatch/integrations/freeport"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/watcher"
)

func startThreeNATSServers(t *testing.T) []*server.Server {
	t.Helper()
	start := newClusterServerStarter(t)
	servers := make([]*server.Server, 3)
	var wait sync.WaitGroup
	for i := range servers {
		wait.Go(func() { servers[i] = start(i) })
	}
	wait.Wait()
	return servers
}

// newClusterServerStarter returns a function that starts one of the three servers of a cluster.
func newClusterServerStarter(t *testing.T) func(i int) *server.Server {
	t.Helper()
	var ports [3]int
	var routes []*url.URL
	for i := range ports {
		address, err := freeport.Reserve(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		ports[i], routes = address.Port, append(routes, &url.URL{Scheme: "nats", Host: address.String()})
	}
	return func(i int) *server.Server {
		return startExternalServer(t, server.Options{
			ServerName: fmt.Sprintf("n%d", i), SyncAlways: true, Routes: routes,
			Cluster: server.ClusterOpts{Name: "three", Host: "127.0.0.1", Port: ports[i]},
		})
	}
}

func TestConnectWaitsForCluster(t *testing.T) {
	start := newClusterServerStarter(t)
	first := start(0)
	start(1)

	logLines := make(chan string, 100)
	connected := make(chan error, 1)
	cfg := nats.Config{
		ExternalServerURLs: first.ClientURL(), CreateStreams: true, ReplicasOfNewStreams: 3, Timeout: time.Second,
		Log: slog.New(slog.NewTextHandler(logLineChannelWriter(logLines), nil)),
	}
	go func() {
		conn, err := nats.StartOrConnectAndEnsureStreams(t.Context(), cfg)
		if err == nil {
			err = conn.Close(t.Context())
		}
		connected <- err
	}()
	for !strings.Contains(receiveWithTimeout(t, "a warning in the log", logLines), "not ready for the stream") {
		continue
	}
	start(2)
	if err := receiveWithTimeout(t, "the connection", connected); err != nil {
		t.Errorf("connect: %v", err)
	}
}

func TestJournalOnClusterSurvivesLossOfLeader(t *testing.T) {
	servers := startThreeNATSServers(t)
	var all string
	for _, s := range servers {
		all += "," + s.ClientURL()
	}
	var journals []*nats.Journal
	for range 4 {
		conn := connectWithConfig(t, nats.Config{ExternalServerURLs: all[1:], CreateStreams: true, ReplicasOfNewStreams: 3, Timeout: 20 * time.Second})
		journals = append(journals, openJournal(t, conn))
	}
	const rounds = 60
	written := map[uint64]string{}
	after := uint64(0)
	for round := range rounds {
		if round == rounds/2 {
			stopServerLeadingJournalStream(t, servers)
		}
		var mu sync.Mutex
		var won []watcher.Entry
		var wait sync.WaitGroup
		for _, j := range journals {
			wait.Go(func() {
				e, err := j.AppendIfLaneUnchanged(t.Context(), newJournalEntry(checkoutLaneID, watcher.EntryRollbackDecided, after))
				mu.Lock()
				defer mu.Unlock()
				if err == nil {
					won = append(won, e)
				} else if !errors.Is(err, watcher.ErrJournalConflict) {
					t.Logf("round %d: %v", round, err)
				}
			})
		}
		wait.Wait()
		if len(won) > 1 {
			t.Fatalf("round %d: %d writers won", round, len(won))
		}
		for _, e := range won {
			written[e.Seq] = e.Hash
		}
		entries, err := journals[0].ReadEntriesToRebuildLane(t.Context(), checkoutLaneID)
		if err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		if n := len(entries); n > 0 {
			after = entries[n-1].Seq
		}
	}
	entries, err := journals[1].ReadEntriesToRebuildLane(t.Context(), checkoutLaneID)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if hash, ok := written[e.Seq]; ok && hash == e.Hash {
			delete(written, e.Seq)
		}
	}
	if len(written) > 0 {
		t.Errorf("%d acknowledged entries are lost", len(written))
	}
	if v, err := journals[2].Verify(t.Context(), nil); err != nil || len(v.Violations) > 0 {
		t.Errorf("verify: %+v, %v", v, err)
	}
}

func stopServerLeadingJournalStream(t *testing.T, servers []*server.Server) {
	t.Helper()
	for _, s := range servers {
		if s.JetStreamIsStreamLeader("$G", nats.JournalStreamName) {
			s.Shutdown()
			s.WaitForShutdown()
			return
		}
	}
	t.Fatal("the journal has no leader")
}
