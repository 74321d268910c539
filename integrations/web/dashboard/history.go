package dashboard

import (
	"cmp"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/record"
	"github.com/bakewatch/bakewatch/watcher/report"
)

// History is what the pages know about the past, so that they never read the journal. It is safe for concurrent use.
type History struct {
	mu         sync.RWMutex
	releases   report.History
	records    *record.RuleRecordBuilder
	isCaughtUp bool
	readShare  atomic.Pointer[float64] // nil: it isn't known
}

// NewHistory returns a history that waits for the journal's entries.
func NewHistory(now time.Time) *History {
	return &History{records: record.NewRuleRecordBuilder(now.Add(-record.DefaultPeriod))}
}

// AddEntry adds the journal's next entry.
func (h *History) AddEntry(e watcher.Entry) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.releases.AddEntry(e)
	h.records.AddEntry(e)
}

// Edit is for Bakewatch's own store of rows. It calls edit while no page reads.
func (h *History) Edit(edit func(*report.History, *record.RuleRecordBuilder)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	edit(&h.releases, h.records)
}

// SetProgress says which share of the old entries has been added.
func (h *History) SetProgress(share float64) { h.readShare.Store(&share) }

// MarkCaughtUp says that the old entries have been added. Until then, pages show no figures.
func (h *History) MarkCaughtUp() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.isCaughtUp = true
}

// Read calls read, which must copy what it keeps. It doesn't until the old entries have been added.
func (h *History) Read(read func(*report.History)) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if h.isCaughtUp {
		read(&h.releases)
	}
}

// BuildRecords returns how well each rule has done.
func (h *History) BuildRecords(now time.Time) (records []record.RuleTrackRecord, isCaughtUp bool) {
	h.Read(func(*report.History) {
		records, isCaughtUp = h.records.BuildRecordsSince(now.Add(-record.DefaultPeriod), now), true
	})
	return records, isCaughtUp
}

// FindRelease returns a copy, which is zero if the watch isn't known yet. Its slices must not be read.
func (h *History) FindRelease(watch uint64) (found report.Release) {
	h.Read(func(releases *report.History) {
		if r := releases.FindRelease(strconv.FormatUint(watch, 10)); r != nil && r.WatchSeq == watch {
			found = *r
		}
	})
	return found
}

// readPercent is 0 while that isn't known.
func (h *History) readPercent() int {
	return int(100 * *cmp.Or(h.readShare.Load(), new(0.0)))
}
