package dashboard

import (
	"time"

	"github.com/bakewatch/bakewatch/internal/history"
)

// History is what the pages know about the past, so that they never read the journal. It is safe for concurrent use.
type History = history.History

// NewHistory returns a history that waits for the journal's entries.
func NewHistory(now time.Time) *History { return history.New(now) }
