package nats_test

import (
	"os"
	"path/filepath"
	"testing"

	natsgo "github.com/nats-io/nats.go"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/watcher"
)

const (
	formatFact   = "bakewatch.fact.store.format"
	upgradedFact = "bakewatch.fact.store.upgraded"
)

func (s *keptStore) readFact(subject string) *natsgo.Msg {
	s.Helper()
	facts, err := s.conn.JetStream().Stream(s.Context(), nats.FactStreamName)
	s.must(err)
	last, err := facts.GetLastMsgForSubject(s.Context(), subject)
	s.must(err)
	return &natsgo.Msg{Subject: subject, Header: last.Header, Data: last.Data}
}

func (s *keptStore) writeFacts(facts ...*natsgo.Msg) {
	s.Helper()
	for _, fact := range facts {
		_, err := s.conn.JetStream().PublishMsg(s.Context(), fact)
		s.must(err)
	}
}

func (s *keptStore) readFormatFact() string { return string(s.readFact(formatFact).Data) }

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
	old.writeFacts(&natsgo.Msg{Subject: formatFact, Data: []byte("1")})
	old.stop()
	old.markFileAsFormat1()
	done := old.clone(t)
	done.start()
	upgraded, format := done.readFact(upgradedFact), done.readFact(formatFact)

	for lastWrite, leave := range map[string]func(*keptStore){
		"none":                   func(*keptStore) {},
		"the first new sequence": func(s *keptStore) { s.writeFacts(upgraded) },
		"the format":             func(s *keptStore) { s.writeFacts(upgraded, format) },
		"the note":               func(s *keptStore) { s.must(s.load()); s.markFileAsFormat1() },
		"the format's file":      func(s *keptStore) { s.must(s.load()) },
	} {
		t.Run(lastWrite, func(t *testing.T) {
			t.Parallel()
			s := old.clone(t)
			s.must(s.open())
			if got := s.readFormatFact(); got != "1" {
				t.Errorf("a standby, which only opens the store, leaves the format %s", got)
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
