//go:build long

package loop_test

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestLostPrometheusIsJournaledOverSeveralTicksAndPagesAndStagesGoFirst(t *testing.T) {
	t.Parallel()
	skipIfShort(t)
	const watches = 1000
	runLostMetricsTest(t, func(s *ownerHarness, sampler *failingSampler) {
		s.announceMany("same-", watches, "2")
		s.announceMany("owner-", 1, "2")
		s.deployAndAnnounce("2", func(d *rules.Deployment) { d.Step, d.StageName = rules.DeploymentStageReached, "10%" })
		s.advanceFakeTime(4*time.Minute + 30*time.Second)
		s.expectPages("owner", "same")
		notes := s.journal.entriesOfKind(watcher.EntryNoted)
		if lost := s.journal.countNotes(watcher.NoteTopicMetricsLost); lost != 752 || notes[len(notes)-1].Lane.Service != "checkout" {
			t.Errorf("%d notes at the first tick, the last of %s", lost, notes[len(notes)-1].Lane)
		}
		s.advanceFakeTime(time.Minute)
		sampler.failAll("")
		s.advanceFakeTime(4 * time.Minute)
		if lost, back := s.journal.countNotes(watcher.NoteTopicMetricsLost), s.journal.countNotes(watcher.NoteTopicMetricsBack); lost != watches+2 || back != lost {
			t.Errorf("%d watches lost Prometheus, %d have it back", lost, back)
		}
	})
}
