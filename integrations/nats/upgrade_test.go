package nats_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/bakewatch/bakewatch/watcher"
)

const (
	formatFact   = "bakewatch.fact.store.format"
	upgradedFact = "bakewatch.fact.store.upgraded"
)

func (s *keptStore) writeFact(subject string, value uint64) {
	s.Helper()
	_, err := s.conn.JetStream().Publish(s.Context(), subject, fmt.Append(nil, value))
	s.must(err)
}

func (s *keptStore) readFormatFact() string {
	s.Helper()
	facts, err := s.conn.JetStream().Stream(s.Context(), "BAKEWATCH_FACTS")
	s.must(err)
	last, err := facts.GetLastMsgForSubject(s.Context(), formatFact)
	s.must(err)
	return string(last.Data)
}

func (s *keptStore) markFileAsFormat1() {
	s.must(os.WriteFile(filepath.Join(s.dir, "format"), []byte("1\n"), 0o600))
}

func (s *keptStore) countUpgradeNotes() (count int) {
	s.Helper()
	found, err := s.journal.Verify(s.Context(), func(e watcher.Entry) {
		if e.NoteTopic == watcher.NoteTopicDefaultsChanged {
			count++
		}
	})
	if err != nil || len(found.Violations) > 0 {
		s.Fatalf("%v, %v", err, found.Violations)
	}
	return count
}

func TestUpgradeToFormat2SurvivesAKillAfterEachWrite(t *testing.T) {
	t.Parallel()
	old := newStoreWithPast(t, true)
	old.must(old.open())
	old.writeFact(formatFact, 1)
	old.stop()
	old.markFileAsFormat1()

	for lastWrite, leave := range map[string]func(*keptStore){
		"none":                   func(*keptStore) {},
		"the first new sequence": func(s *keptStore) { s.writeFact(upgradedFact, old.lastSeq+1) },
		"the format":             func(s *keptStore) { s.writeFact(upgradedFact, old.lastSeq+1); s.writeFact(formatFact, 2) },
		"the note":               func(s *keptStore) { s.must(s.load()); s.markFileAsFormat1() },
		"the format's file":      func(s *keptStore) { s.must(s.load()) },
	} {
		t.Run(lastWrite, func(t *testing.T) {
			t.Parallel()
			s := old.clone(t)
			s.must(s.open())
			if format := s.readFormatFact(); format != "1" {
				t.Errorf("a standby, which only opens the store, leaves the format %s", format)
			}
			leave(s)
			s.stop()
			s.start()
			file, err := os.ReadFile(filepath.Join(s.dir, "format"))
			if notes := s.countUpgradeNotes(); notes != 1 || s.readFormatFact() != "2" || string(file) != "2\n" {
				t.Errorf("%d notes, the format %s, and the file %q, %v", notes, s.readFormatFact(), file, err)
			}
			if target := s.deployBad("shop", "4-bad"); target != safeTargets["shop"] {
				t.Errorf("the target is %q", target)
			}
		})
	}
}

func TestNewStoreGetsNoNoteAboutAnUpgrade(t *testing.T) {
	t.Parallel()
	s := newStoreWithPast(t, true)
	s.start()
	if notes := s.countUpgradeNotes(); notes != 0 {
		t.Errorf("%d notes", notes)
	}
}
