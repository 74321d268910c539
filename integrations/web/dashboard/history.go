package dashboard

import (
	"iter"
	"strconv"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/rules"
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

// MarkCaughtUp says that the old entries have been added. Until then, pages show no figures.
func (h *History) MarkCaughtUp() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.isCaughtUp = true
}

// ShareLanes is that of report.History.
func (h *History) ShareLanes(lanes iter.Seq[*watcher.Lane]) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.releases.ShareLanes(lanes)
}

// ForgetBefore drops old releases, and old watches from the rules' records.
func (h *History) ForgetBefore(releases, records time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.releases.ForgetBefore(releases)
	h.records.ForgetBefore(records)
}

// SumDegradedTime is that of report.History, and unknown until the old entries have been added.
func (h *History) SumDegradedTime(lane rules.LaneID, since time.Time) (sum time.Duration, isKnown bool) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	sum, isKnown = h.releases.SumDegradedTime(lane, since)
	return sum, isKnown && h.isCaughtUp
}

// buildPage calls build, which must copy what it keeps. The page is written afterwards, so that a slow browser holds no lock.
func (h *History) buildPage(section string, build func(*report.History) (page, error)) (page, error) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if !h.isCaughtUp {
		return page{Title: "Reading the journal", Section: section, UpdatesItself: true, templateName: "reading history"}, nil
	}
	p, err := build(&h.releases)
	p.Section = section
	return p, err
}

func (h *History) buildRecords(now time.Time) (records []record.RuleTrackRecord, isCaughtUp bool) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if !h.isCaughtUp {
		return nil, false
	}
	return h.records.BuildRecords(now), true
}

// findRelease returns a copy, which is zero if the watch isn't known yet. Its slices must not be read.
func (h *History) findRelease(watch uint64) report.Release {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if r := h.releases.FindRelease(strconv.FormatUint(watch, 10)); r != nil && r.WatchSeq == watch && h.isCaughtUp {
		return *r
	}
	return report.Release{}
}
