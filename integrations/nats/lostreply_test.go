package nats_test

import (
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestAppendFindsEntryAfterLostReply(t *testing.T) {
	s := startExternalServer(t, server.Options{})
	direct := connectWithConfig(t, nats.Config{ExternalServerURLs: s.ClientURL(), CreateStreams: true})
	directJournal := openJournal(t, direct)
	p := startProxyWithDroppableReplies(t, s.Addr().String())
	far := openJournal(t, connectWithConfig(t, nats.Config{ExternalServerURLs: p.url(), Timeout: 5 * time.Second}))
	opened := appendJournalEntries(t, far, checkoutLaneID, 0, watcher.EntryWatchOpened)[0]

	p.startDroppingReplies()
	type result struct {
		entry watcher.Entry
		err   error
	}
	results := make(chan result, 1)
	go func() {
		e, err := far.AppendIfLaneUnchanged(t.Context(), newJournalEntry(checkoutLaneID, watcher.EntryRollbackDecided, opened.Seq))
		results <- result{e, err}
	}()
	waitUntil(t, "the entry is in the journal", func() bool {
		got, err := directJournal.ReadEntriesToRebuildLane(t.Context(), checkoutLaneID)
		return err == nil && len(got) == 2
	})
	p.closeConnsAndStopDropping() // the client reconnects without having received the reply
	got := receiveWithTimeout(t, "the result", results)
	if got.err != nil {
		t.Fatalf("append: %v", got.err)
	}
	entries, err := directJournal.ReadEntriesToRebuildLane(t.Context(), checkoutLaneID)
	if err != nil || len(entries) != 2 {
		t.Fatalf("the journal has %d entries: %v", len(entries), err)
	}
	if entries[1].Seq != got.entry.Seq || entries[1].Hash != got.entry.Hash {
		t.Errorf("got entry %d with hash %s, the journal has %d with %s", got.entry.Seq, got.entry.Hash, entries[1].Seq, entries[1].Hash)
	}
}

func TestAppendWaitsForServerRestart(t *testing.T) {
	store := t.TempDir()
	s := startExternalServer(t, server.Options{StoreDir: store, SyncAlways: true})
	port := s.Addr().(interface{ AddrPort() netip.AddrPort }).AddrPort().Port()
	conn := connectWithConfig(t, nats.Config{ExternalServerURLs: s.ClientURL(), CreateStreams: true})
	j := openJournal(t, conn)
	opened := appendJournalEntries(t, j, checkoutLaneID, 0, watcher.EntryWatchOpened)[0]
	s.Shutdown()
	s.WaitForShutdown()
	waitUntil(t, "the connection is not ready", func() bool { return conn.CheckReady() != nil })

	result := make(chan error, 1)
	go func() {
		_, err := j.AppendIfLaneUnchanged(t.Context(), newJournalEntry(checkoutLaneID, watcher.EntryRollbackDecided, opened.Seq))
		result <- err
	}()
	startExternalServer(t, server.Options{StoreDir: store, SyncAlways: true, Port: int(port)})
	if err := receiveWithTimeout(t, "the result", result); err != nil {
		t.Fatalf("append: %v", err)
	}
	got, err := j.ReadEntriesToRebuildLane(t.Context(), checkoutLaneID)
	if err != nil || formatEntryKinds(got) != "[opened decided]" {
		t.Errorf("read %s: %v", formatEntryKinds(got), err)
	}
}

func TestAppendTimesOut(t *testing.T) {
	s := startExternalServer(t, server.Options{})
	conn := connectWithConfig(t, nats.Config{ExternalServerURLs: s.ClientURL(), CreateStreams: true, Timeout: 5 * time.Second})
	j := openJournal(t, conn)
	s.Shutdown()
	s.WaitForShutdown()
	_, err := j.AppendIfLaneUnchanged(t.Context(), newJournalEntry(checkoutLaneID, watcher.EntryWatchOpened, 0))
	if err == nil || errors.Is(err, watcher.ErrJournalConflict) {
		t.Errorf("got %v, want a timeout", err)
	}
}
