package messages

import (
	"fmt"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/watcher"
)

// addLiveVersionCommand adds the command to type to a note about what is live.
func addLiveVersionCommand(m *actions.Message, e watcher.Entry) {
	switch e.NoteTopic {
	case watcher.NoteTopicLiveVersionDiffers:
		m.Lines = append(m.Lines, fmt.Sprintf("If %s should be live: %s", e.LiveMismatch.LiveVersion, e.LiveMismatch.AnnounceCommand))
	case watcher.NoteTopicVersionDiscovered:
		m.Lines = append(m.Lines, "To watch it: "+watcher.AnnounceCommand(e.Lane, e.DiscoveredVersion))
	case watcher.NoteTopicRollbackUndone:
		m.Lines = append(m.Lines, "Bakewatch doesn't roll back a second time by itself. To see how you can: bakewatch show "+m.Watch)
	case watcher.NoteTopicRollbackInterrupted, watcher.NoteTopicRollbackStalled, watcher.NoteTopicRollbackStuck, watcher.NoteTopicRollbackLate:
		m.Lines = append(m.Lines, "Details: bakewatch show "+m.Watch)
	default:
	}
}
