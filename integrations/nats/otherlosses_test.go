package nats_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/watcher"
)

// verifyCopy leaves a stopped store as it is, like bakewatch journal verify.
func (s *keptStore) verifyCopy() []nats.IntegrityViolation {
	c := s.clone(s.T)
	c.isScratch, c.isExternal = true, s.isExternal
	c.must(c.open())
	defer c.stop()
	return c.verify()
}

func keepFirstRecord(block []byte) []byte {
	const hasHeaders = 1 << 31
	return block[:binary.LittleEndian.Uint32(block)&^hasHeaders]
}

// startWithLetters returns a running store with three events and three dead letters.
func startWithLetters(t *testing.T) *keptStore {
	s := newKeptStore(t)
	s.isScratch = true
	s.start()
	for range 3 {
		publishEvent(t, s.conn, "deployments.production.shop", []byte("{}"), nil)
		publishEvent(t, s.conn, "bakewatch.dead.shop", []byte("{}"), nil)
	}
	s.pass("search", "1")
	s.must(s.keeper.Flush(t.Context()))
	s.pass("shop", "1")
	s.must(s.keeper.Flush(t.Context()))
	return s
}

func TestVerifyAndDaemonTellOfTheSameLossesOutsideTheJournal(t *testing.T) {
	t.Parallel()
	past := startWithLetters(t)
	past.stop()
	for stream, want := range map[string]string{
		nats.DeadLetterStreamName: "Dead letters are lost", nats.DefaultDeploymentStreamName: "Events are lost", nats.FactStreamName: "Facts are lost",
	} {
		for how, damage := range map[string]func(*keptStore){
			"deleted": func(s *keptStore) { s.must(os.RemoveAll(s.path(stream))) },
			"cut":     func(s *keptStore) { s.edit(stream+"/msgs/1.blk", keepFirstRecord) },
			"cut after a crash": func(s *keptStore) {
				s.edit(stream+"/msgs/1.blk", keepFirstRecord)
				s.must(os.Remove(s.path(stream + "/msgs/index.db")))
			},
		} {
			t.Run(stream+" "+how, func(t *testing.T) {
				t.Parallel()
				s := past.clone(t)
				s.isScratch = true
				damage(s)
				flaws := fmt.Sprint(s.verifyCopy())
				s.start()
				s.expectTarget(s.deployBad("shop", "2-bad"), "1")
				if pages := s.deliver(); !strings.Contains(pages, want) || !strings.Contains(flaws, want) {
					t.Errorf("pages %q, flaws %s", pages, flaws)
				}
				s.stop()
				if flaws := s.verifyCopy(); len(flaws) > 0 {
					t.Errorf("the next start would page again: %v", flaws)
				}
			})
		}
	}
}

func TestExpiredAndReplayedMessagesAreNoLoss(t *testing.T) {
	t.Parallel()
	s := startWithLetters(t)
	letters, err := s.conn.JetStream().Stream(t.Context(), nats.DeadLetterStreamName)
	s.must(err)
	s.must(letters.DeleteMsg(t.Context(), 3))
	s.setMaxAge(nats.DefaultDeploymentStreamName, 100*time.Millisecond)
	waitUntil(t, "the events to expire", func() bool { return s.stream(nats.DefaultDeploymentStreamName).State.Msgs == 0 })
	s.must(s.keeper.Flush(t.Context()))
	s.stop()
	if flaws := s.verifyCopy(); len(flaws) > 0 {
		t.Error(flaws)
	}
}

func TestDeadLettersThatAreLostUnderARunningDaemonPageOnce(t *testing.T) {
	t.Parallel()
	s := startWithLetters(t)
	s.must(s.conn.JetStream().DeleteStream(t.Context(), nats.DeadLetterStreamName))
	if err := s.keeper.Flush(t.Context()); !errors.Is(err, nats.ErrEntriesLost) {
		t.Fatalf("the daemon wouldn't load again: %v", err)
	}
	s.must(s.load())
	s.pass("shop", "2")
	s.must(s.keeper.Flush(t.Context()))
	if pages := s.deliver(); !strings.Contains(pages, "Dead letters are lost") {
		t.Errorf("pages %q", pages)
	}
}

func TestVerifyFindsALaneThatDoesNotEndAsItsSummarySays(t *testing.T) {
	t.Parallel()
	s := startWithLetters(t)
	s.announce("shop", "2")
	lane := s.lanes[laneOf("shop")]
	s.keeper.RecordEntry(&lane, watcher.Entry{Kind: watcher.EntryNoted, Seq: lane.LastEntrySeq, Hash: "of another entry"})
	s.must(s.keeper.Flush(t.Context()))
	flaws := fmt.Sprint(s.verify())
	s.must(s.load())
	s.pass("search", "2")
	if pages := s.deliver(); !strings.Contains(pages, "production/shop") || !strings.Contains(flaws, "production/shop") {
		t.Errorf("pages %q, flaws %s", pages, flaws)
	}
}
