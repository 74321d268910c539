package record

import (
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// DefaultPeriod is how far back records go unless people choose otherwise.
const DefaultPeriod = 90 * 24 * time.Hour

// ForgetBefore drops older watches, and services without a newer one, so that a builder can follow a journal forever.
func (b *RuleRecordBuilder) ForgetBefore(t time.Time) {
	b.countedSince = t
	maps.DeleteFunc(b.lanesByID, func(_ rules.LaneID, l *laneHistory) bool {
		l.watches = slices.DeleteFunc(l.watches, func(w *watchHistory) bool { return w.openedAt.Before(t) })
		return len(l.watches) == 0
	})
}
