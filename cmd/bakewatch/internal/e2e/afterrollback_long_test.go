//go:build long

package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/watcher"
)

// This file's name makes it the package's first test, so its five minutes pass while the others run.
func TestUndoneRollbackPagesAndFailsTheWatch(t *testing.T) {
	prometheus := startTestPrometheusWithTarget(t)
	fixtures := map[time.Duration]*daemonFixture{}
	for _, delay := range []time.Duration{3 * time.Second, 20 * time.Second, 5 * time.Minute} {
		s := newDaemonFixture(t, prometheus, "undone-"+delay.String(), idempotentLiveVersionFixtureOptions)
		s.withStoppedDaemonStore(func(_ *nats.Conn, journal *nats.Journal) { s.writePassedDeploymentToJournal(journal) })
		s.startDaemon("")
		s.setLiveVersion("2.0.0")
		s.publishDeploymentEvent(newFinishedTestDeployment(s.Service, "2.0.0"))
		testkit.ExpectWithin(t, testkit.Patience, "it is rolled back", func() bool { return s.wasAudienceNotifiedOfTopic(actions.AudienceChat, "done") })
		undo := time.AfterFunc(delay, func() { _ = os.WriteFile(filepath.Join(s.Dir, "live"), []byte("2.0.0\n"), 0o600) })
		defer undo.Stop()
		fixtures[delay] = s
	}
	t.Parallel()
	for delay, s := range fixtures {
		testkit.ExpectWithin(t, delay+testkit.Patience, "the page about "+s.Service, func() bool {
			return s.wasAudienceNotifiedOfTopic(actions.AudiencePage, string(watcher.NoteTopicRollbackUndone))
		})
		testkit.ExpectWithin(t, testkit.Patience, s.Service+" is shown as failed", func() bool {
			return slices.ContainsFunc(s.listLanes(), func(l watcher.LaneView) bool {
				last := l.PastWatches[len(l.PastWatches)-1]
				return l.LiveVersion == "2.0.0" && last.Outcome == watcher.OutcomeRollbackFailed && strings.Contains(last.Reason, "auto-sync")
			})
		})
		rollbacks := s.readPerformedRollbacks()
		if len(rollbacks) != 1 {
			t.Fatalf("%s: %d rollbacks, want 1", s.Service, len(rollbacks))
		}
		for _, e := range s.awaitJournal() {
			if e.NoteTopic != watcher.NoteTopicRollbackUndone {
				continue
			}
			lag := e.At.Sub(rollbacks[0].PerformedAt) - delay
			if t.Logf("noticed after %s: %s", lag, e.Text); lag < 0 || lag > 30*time.Second {
				t.Errorf("%s: that is too early or too late", s.Service)
			}
		}
	}
}
