package nats_test

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// cutBeforeMigration ends the block with a whole record, so that nothing in the file shows the loss.
func cutBeforeMigration(block []byte) []byte {
	const bytesBeforeSubject = 22
	return block[:bytes.LastIndex(block[:bytes.Index(block, []byte("3-migration"))], []byte("\x00bakewatch.journal."))+1-bytesBeforeSubject]
}

func TestWholeStorePagesNoOneAndRollsBack(t *testing.T) {
	for _, hasRecord := range []bool{true, false} {
		s := newStoreWithPast(t, hasRecord)
		s.start()
		for service, want := range safeTargets {
			if got := s.deployBad(service, "9-bad"); got != want {
				t.Errorf("%s went back to %q, want %q", service, got, want)
			}
		}
		if pages, flaws := s.deliver(), s.verify(); pages != "" || len(flaws) > 0 {
			t.Errorf("with a record: %t; pages %q, flaws %v", hasRecord, pages, flaws)
		}
	}
}

func TestShortenedJournalStopsOnlyTheLanesThatLostEntries(t *testing.T) {
	past := newStoreWithPast(t, true)
	for _, isExternal := range []bool{false, true} {
		t.Run(fmt.Sprint("external=", isExternal), func(t *testing.T) {
			s := past.clone(t)
			s.isExternal = isExternal
			s.edit(journalBlock, cutBeforeMigration)
			s.must(os.Remove(s.path("BAKEWATCH_JOURNAL/msgs/index.db"))) // as after a crash
			s.must(s.open())
			if len(s.verify()) == 0 {
				t.Error("verify finds nothing before a daemon has run")
			}
			s.must(s.load())
			if l := s.lanes[laneOf("shop")]; l.Ledger.RollbackFloorVersion != "3-migration" || l.DamageReason == "" || l.LastEntrySeq <= past.lastSeq {
				t.Errorf("want the floor, the damage and an unused sequence: %+v", l)
			}
			if shop, quiet := s.deployBad("shop", "4-bad"), s.deployBad("quiet", "2-bad"); shop != "" || quiet != "1" {
				t.Errorf("shop went back to %q, and quiet to %q", shop, quiet)
			}
			if pages := s.deliver(); !strings.Contains(pages, "for production/baking, production/shop.") {
				t.Errorf("pages: %q", pages)
			}
			s.stop()
			s.start()
			if target, pages := s.deployBad("shop", "5-bad"), s.deliver(); target != "" || pages != "" || len(s.verify()) == 0 {
				t.Errorf("after a restart: target %q, pages %q, flaws %v", target, pages, s.verify())
			}
			s.drive("shop", 0, watcher.LaneInput{DamageClearance: &authority.Vote{Person: "ana", Choice: authority.OrderArm}})
			if target := s.breach("shop"); target != "3-migration" {
				t.Errorf("after a person has cleared it, shop went back to %q", target)
			}
		})
	}
}

func TestPassedVersionEndsTheDoubtButNotAboutEarlierTargets(t *testing.T) {
	s := newStoreWithPast(t, false)
	s.edit(journalBlock, cutBeforeMigration)
	s.start()
	s.pass("shop", "4")
	if target := s.deployBad("shop", "5-bad"); target != "4" {
		t.Errorf("5-bad went back to %q", target)
	}
	if target := s.deployBad("shop", "4"); target != "" {
		t.Errorf("4 went back to %q, past the lost migration", target)
	}
}

func TestBadSectorCostsOnlyItsEntriesAndTheFileIsKept(t *testing.T) {
	s := newStoreWithPast(t, true)
	before := s.lastSeq
	damaged := s.edit(journalBlock, func(b []byte) []byte { clear(b[4096:8192]); return b })
	s.must(s.open())
	s.stop() // a crash before anyone was told
	s.start()
	if left := s.stream(nats.JournalStreamName).State.Msgs; left < before-6 {
		t.Errorf("%d of %d entries are left", left, before)
	}
	if target, pages := s.deployBad("shop", "4-bad"), s.deliver(); target != "3-migration" || !strings.Contains(pages, journalBlock) {
		t.Errorf("target %q, pages %q", target, pages)
	}
	kept, _ := filepath.Glob(filepath.Join(s.dir, "damaged", "2*", journalBlock))
	if content, err := os.ReadFile(strings.Join(kept, "")); err != nil || !bytes.Equal(content, damaged) {
		t.Errorf("the damaged file isn't kept: %v", err)
	}
}

func TestLostStreamsArePagedAbout(t *testing.T) {
	past := newStoreWithPast(t, true)
	for _, c := range []struct {
		folder, target string
		isExternal     bool
	}{{"BAKEWATCH_JOURNAL", "", true}, {"BAKEWATCH_FACTS", "3-migration", true}, {".", "", false}} {
		s := past.clone(t)
		s.isExternal = c.isExternal
		s.must(os.RemoveAll(s.path(c.folder)))
		s.start()
		isDoubted := s.lanes[laneOf("shop")].Ledger.DamagedEntrySeq != 0
		if target, pages := s.deployBad("shop", "4-bad"), s.deliver(); target != c.target || pages == "" || isDoubted != (c.target == "") {
			t.Errorf("without %s: target %q, doubted: %t, pages %q", c.folder, target, isDoubted, pages)
		}
	}
}

func TestFactsThatWentBackArePagedAboutUnlessTheyWereRestored(t *testing.T) {
	past := newStoreWithPast(t, true)
	for _, isRestored := range []bool{false, true} {
		s := past.clone(t)
		s.isExternal = true
		s.edit("BAKEWATCH_FACTS/msgs/1.blk", func(b []byte) []byte { return b[:len(b)/2] })
		if s.must(s.open()); isRestored {
			s.must(s.conn.AcceptOlderFacts(t.Context()))
		}
		s.must(s.load())
		if target, pages := s.deployBad("shop", "4-bad"), s.deliver(); target != "3-migration" || strings.Contains(pages, "Facts are lost") == isRestored {
			t.Errorf("restored: %t; target %q, pages %q", isRestored, target, pages)
		}
	}
}

func TestLanesGoOnBehindAnEntryThatTheServerCannotRead(t *testing.T) {
	t.Parallel()
	past := newStoreWithPast(t, true)
	for _, service := range []string{"search", "baking"} { // the last of a lane, and the last of all
		s := past.clone(t)
		s.isExternal = true
		s.edit(journalBlock, func(b []byte) []byte { b[bytes.LastIndex(b, []byte(service))] ^= 1; return b })
		s.start()
		if target, other, pages := s.deployBad(service, "3-bad"), s.deployBad("quiet", "2-bad"), s.deliver(); target != "" || other != "1" || !strings.Contains(pages, service) {
			t.Errorf("%s went back to %q, and quiet to %q; pages %q", service, target, other, pages)
		}
	}
}

func TestNothingIsAppendedAfterTheServerComesBackWithLess(t *testing.T) {
	s := newStoreWithPast(t, true)
	s.isExternal = true
	s.start()
	address, _ := s.server.Addr().(*net.TCPAddr)
	s.server.Shutdown()
	s.server.WaitForShutdown()
	s.edit(journalBlock, cutBeforeMigration)
	s.server = startExternalServer(t, server.Options{StoreDir: s.dir, Port: address.Port})
	waitUntil(t, "a new connection", func() bool { return s.conn.RawConn().Stats().Reconnects > 0 && s.conn.CheckReady() == nil })
	_, err := s.keeper.AppendIfLaneUnchanged(t.Context(), watcher.Entry{Lane: laneOf("new"), Kind: watcher.EntryNoted})
	if !errors.Is(err, nats.ErrEntriesLost) || !errors.Is(s.keeper.Run(t.Context()), nats.ErrEntriesLost) {
		t.Fatalf("append: %v", err)
	}
	s.must(s.load())
	if target, pages := s.deployBad("shop", "4-bad"), s.deliver(); target != "" || pages == "" {
		t.Errorf("target %q, pages %q", target, pages)
	}
}

func TestQuietServiceOutlastsItsEntries(t *testing.T) {
	s := newStoreWithPast(t, false) // its summaries come from the first load
	s.start()
	s.pass("baking", "3")
	s.must(s.keeper.Flush(t.Context()))
	s.setMaxAge(nats.JournalStreamName, 100*time.Millisecond)
	waitUntil(t, "all entries to expire", func() bool { return s.stream(nats.JournalStreamName).State.Msgs == 0 })
	entries, err := s.keeper.ReadEntriesToRebuildLane(t.Context(), laneOf("search"))
	if l := watcher.RebuildLane(laneOf("search"), entries).Ledger; err != nil || !slices.Equal(l.QuarantinedVersions, []string{"2"}) {
		t.Errorf("while the daemon runs: %+v, %v", l, err)
	}
	waitUntil(t, "its note to expire", func() bool { return s.stream(nats.JournalStreamName).State.Msgs == 0 })
	_, err = s.keeper.ReadEntriesToRebuildLane(t.Context(), laneOf("unknown")) // accepts what has expired, like Run
	s.must(err)
	s.stop()
	s.start()
	if l := s.lanes[laneOf("shop")].Ledger; l.History().Expected().Version != "3-migration" || l.RollbackFloorVersion != "3-migration" || !slices.Equal(l.QuarantinedVersions, []string{"2-bad"}) {
		t.Errorf("after a restart: %+v", l)
	}
	if target, pages := s.deployBad("search", "4-bad"), s.deliver(); target != "1" || pages != "" || len(s.verify()) > 0 {
		t.Errorf("target %q, pages %q, flaws %v", target, pages, s.verify())
	}
}

func TestEntriesThatExpiredBeforeALongerRetentionAreNoDamage(t *testing.T) {
	s := newStoreWithPast(t, true)
	s.start()
	s.pass("baking", "3")
	s.must(s.keeper.Flush(t.Context()))
	s.setMaxAge(nats.JournalStreamName, 2*time.Second)
	_, err := s.keeper.ReadEntriesToRebuildLane(t.Context(), laneOf("unknown")) // checks like Run
	s.must(err)
	waitUntil(t, "all entries to expire", func() bool { return s.stream(nats.JournalStreamName).State.Msgs == 0 })
	if entries, err := s.journal.ReadWatch(t.Context(), laneOf("shop"), 1, s.lastSeq); len(entries) > 0 || err != nil {
		t.Errorf("an expired watch has %d entries: %v", len(entries), err)
	}
	s.stop()
	s.start() // raises max_age
	if target, pages := s.deployBad("search", "4-bad"), s.deliver(); target != "1" || pages != "" || len(s.verify()) > 0 {
		t.Errorf("target %q, pages %q, flaws %v", target, pages, s.verify())
	}
}

func TestHistoryThatALimitDropsIsNoDamage(t *testing.T) {
	past := newStoreWithPast(t, true)
	for name, notice := range map[string]func(*keptStore) error{
		"at a takeover": (*keptStore).load,
		"while it runs": func(s *keptStore) error {
			_, err := s.keeper.ReadEntriesToRebuildLane(s.Context(), laneOf("shop")) // checks like Run
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := past.clone(t)
			s.start()
			cfg := s.stream(nats.JournalStreamName).Config
			cfg.MaxMsgsPerSubject = 1
			_, err := s.conn.JetStream().UpdateStream(t.Context(), cfg)
			s.must(err)
			s.pass("quiet", "2") // drops the journal's first entry
			s.must(notice(s))
			s.pass("quiet", "3") // only leaves gaps
			s.must(notice(s))
			s.stop()
			s.start() // removes the limit
			target := s.deployBad("shop", "4-bad")
			pages := s.deliver()
			if target != "3-migration" || pages != "" || len(s.verify()) == 0 {
				t.Errorf("target %q, pages %q, flaws %v", target, pages, s.verify())
			}
		})
	}
}

func TestRestartNeverShortensRetention(t *testing.T) {
	ages := map[string]time.Duration{nats.JournalStreamName: 2555 * 24 * time.Hour, nats.DefaultDeploymentStreamName: 720 * time.Hour, nats.DeadLetterStreamName: 0}
	s := newKeptStore(t)
	s.start()
	for name, age := range ages {
		s.setMaxAge(name, age)
	}
	s.stop()
	s.start()
	for name, age := range ages {
		if got := s.stream(name).Config.MaxAge; got != age {
			t.Errorf("%s: max_age is %s, want %s", name, got, age)
		}
	}
}

func TestStoreOfNewerFormatIsRefused(t *testing.T) {
	s := newKeptStore(t)
	s.start()
	if mark, err := os.ReadFile(filepath.Join(s.dir, "format")); string(mark) != "2\n" {
		t.Errorf("the mark is %q, %v", mark, err)
	}
	_, err := s.conn.JetStream().Publish(t.Context(), "bakewatch.fact.store.format", []byte("3"))
	s.must(err)
	s.stop()
	s.must(os.WriteFile(filepath.Join(s.dir, "format"), []byte("4\n"), 0o600))
	for _, format := range []string{"4", "3"} {
		if err := s.open(); err == nil || !strings.Contains(err.Error(), "newer version of Bakewatch: it has format "+format) {
			t.Errorf("external: %t: %v", s.isExternal, err)
		}
		s.isExternal = true
	}
}

func TestAcknowledgementInPlaceOfTheRecordIsNotBelieved(t *testing.T) {
	s := newStoreWithPast(t, true)
	s.must(s.open())
	for _, fact := range []string{"end", "format"} {
		_, err := s.conn.JetStream().Publish(t.Context(), "bakewatch.fact.store."+fact, []byte(`{"stream":"DEPLOYMENTS","seq":500}`))
		s.must(err)
	}
	s.must(s.load())
	if target, pages := s.deployBad("shop", "4-bad"), s.deliver(); target != "3-migration" || s.lastSeq > 500 || !strings.Contains(pages, "Facts are lost") {
		t.Errorf("target %q, last entry %d, pages %q", target, s.lastSeq, pages)
	}
}

func TestRollbackAfterARestoreHasItsOwnKey(t *testing.T) {
	backup, keys := newStoreWithPast(t, true), map[string]uint64{}
	for hours := range time.Duration(2) {
		s := backup.clone(t)
		s.now = s.now.Add(hours * time.Hour)
		s.start()
		s.announce("shop", "4-bad")
		w := s.judge("shop", time.Minute, rules.VerdictBreached)
		keys[w.RollbackIntent.IdempotencyKey] = w.Seq
	}
	if len(keys) != 2 {
		t.Errorf("a tool would drop the second rollback: %v", keys)
	}
}

func TestLanesLoadEvenIfTheirSummariesAreRefused(t *testing.T) {
	s := newStoreWithPast(t, false)
	s.must(s.open())
	cfg := s.stream(nats.FactStreamName).Config
	cfg.MaxMsgSize = 300
	_, err := s.conn.JetStream().UpdateStream(t.Context(), cfg)
	s.must(errors.Join(err, s.load()))
	if target := s.deployBad("shop", "4-bad"); target != "3-migration" || s.keeper.Flush(t.Context()) == nil {
		t.Errorf("target %q, or the limit has no effect", target)
	}
}
