package nats_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

const (
	factBlock    = "BAKEWATCH_FACTS/msgs/1.blk"
	eventBlock   = "DEPLOYMENTS/msgs/1.blk"
	phoneFolder  = "BAKEWATCH_JOURNAL/obs/channel-phone/"
	journalSum   = "BAKEWATCH_JOURNAL/meta.sum"
	journalSetup = "BAKEWATCH_JOURNAL/meta.inf"
)

func cutAtLastPage(b []byte) []byte { return b[:(len(b)-1)/4096*4096] }

func (s *keptStore) remove(name string) { s.must(os.Remove(s.path(name))) }

func (s *keptStore) backdate(name string) {
	s.must(os.Chtimes(s.path(name), time.Time{}, time.Unix(1, 0)))
}

func (s *keptStore) takeFrom(other *keptStore, name string) {
	content, err := os.ReadFile(other.path(name))
	s.must(err)
	s.must(os.WriteFile(s.path(name), content, 0o600))
}

func TestWhatAKillLeavesIsToldFromDamage(t *testing.T) {
	const maxAge = 1000 * 24 * time.Hour
	past := newStoreWithPast(t, true)
	// The files of later are one long write ahead.
	later := past.clone(t)
	later.must(later.open())
	past.must(os.Rename(filepath.Join(later.dir, "nats.json"), filepath.Join(past.dir, "nats.json"))) // as if it never stopped
	for _, subject := range []string{"bakewatch.fact.plan.shop", "bakewatch.journal.shop.noted", "deployments.production.shop"} {
		publishEvent(t, later.conn, subject, bytes.Repeat([]byte("x"), 9000), nil)
	}
	later.setMaxAge(nats.JournalStreamName, maxAge)
	later.stop()
	tear := func(s *keptStore, block string) { s.takeFrom(later, block); s.edit(block, cutAtLastPage) }

	for name, c := range map[string]struct {
		isDamage bool
		leave    func(*keptStore)
	}{
		"unfinished records": {false, func(s *keptStore) { tear(s, factBlock); tear(s, journalBlock); tear(s, eventBlock) }},
		"unfinished index, compaction and new block": {false, func(s *keptStore) {
			s.edit("BAKEWATCH_JOURNAL/msgs/index.db", func([]byte) []byte { return nil })
			for name, content := range map[string]string{"1.new": "half", "1.blk.tmp": "half", "2.blk": ""} {
				s.must(os.WriteFile(s.path("BAKEWATCH_FACTS/msgs/"+name), []byte(content), 0o600))
			}
		}},
		"new stream and consumer without checksums": {false, func(s *keptStore) { s.remove(journalSum); s.remove(phoneFolder + "meta.sum") }},
		"half-deleted consumer":                     {false, func(s *keptStore) { s.remove(phoneFolder + "meta.inf") }},
		"new settings with the old checksum": {false, func(s *keptStore) {
			s.takeFrom(later, journalSetup)
			s.backdate(journalSum)
			s.must(s.open())
			if got := s.stream(nats.JournalStreamName).Config.MaxAge; got != maxAge {
				s.Errorf("max_age is %s", got)
			}
			s.stop()
		}},
		"staged settings with their checksum": {false, func(s *keptStore) {
			old, err := os.ReadFile(s.path(journalSetup))
			s.must(err)
			s.takeFrom(later, journalSetup)
			s.must(os.Rename(s.path(journalSetup), s.path(journalSetup+".new")))
			s.must(os.WriteFile(s.path(journalSetup), old, 0o600))
			s.backdate(journalSetup)
			s.takeFrom(later, journalSum)
		}},
		"unfinished purge": {false, func(s *keptStore) { s.must(os.Rename(s.path("DEPLOYMENTS/msgs"), s.path("DEPLOYMENTS/__new_msgs__"))) }},
		"empty block that a starting server replaces": {false, func(s *keptStore) {
			s.must(os.WriteFile(filepath.Join(s.dir, "starting"), nil, 0o600))
			s.remove(nats.DeadLetterStreamName + "/msgs/1.blk")
		}},

		"missing block":                   {true, func(s *keptStore) { s.remove(eventBlock) }},
		"cut record that the index knows": {true, func(s *keptStore) { tear(s, factBlock); s.takeFrom(later, "BAKEWATCH_FACTS/msgs/index.db") }},
		"cut record after a clean stop":   {true, func(s *keptStore) { tear(s, factBlock); s.must(os.Remove(filepath.Join(s.dir, "nats.json"))) }},
		"cut entry that the facts know":   {true, func(s *keptStore) { s.edit(journalBlock, cutAtLastPage); s.remove("BAKEWATCH_JOURNAL/msgs/index.db") }},
		"settings that changed unwritten": {true, func(s *keptStore) { s.takeFrom(later, journalSetup); s.backdate(journalSetup) }},
	} {
		t.Run(name, func(t *testing.T) {
			s := past.clone(t)
			s.isScratch = true
			c.leave(s)
			s.start()
			if target, pages := s.deployBad("quiet", "2-bad"), s.deliver(); target != "1" || (pages != "") != c.isDamage {
				t.Errorf("target %q, pages %q", target, pages)
			}
		})
	}
}
