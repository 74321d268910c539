package releaserows

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/releaserow"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/record"
	"github.com/bakewatch/bakewatch/watcher/report"
)

// progressInterval is how often the log tells of a long read.
const progressInterval = 10 * time.Second

// loader is one attempt to load the history.
type loader struct {
	*Keeper
	saved map[rules.LaneID]*savedLane
	// behind has the lanes that need more than their latest entries, with the first one that they need.
	behind map[rules.LaneID]uint64
	// pending has the entries of those lanes that are read again to resume their rows.
	pending map[rules.LaneID][]watcher.Entry
	nextSeq uint64
}

// load returns the sequence from which to follow the journal.
func (k *Keeper) load(ctx context.Context) (uint64, error) {
	saved, err := k.readSavedLanes(ctx)
	if err != nil {
		return 0, err
	}
	l := loader{Keeper: k, saved: saved, behind: map[rules.LaneID]uint64{}, pending: map[rules.LaneID][]watcher.Entry{}}
	l.nextSeq, err = k.Journal.NextSeq(ctx)
	if err != nil {
		return 0, err
	}
	if err := k.Journal.LoadEntriesToRebuildEachLane(ctx, l.loadLane); err != nil {
		return 0, err
	}
	for id, s := range saved {
		if _, isBehind := l.behind[id]; !isBehind { // the journal has nothing of it
			k.resetLane(id, s.stored)
			k.markUnsaved(id)
		}
	}
	for len(l.behind) > 0 { // a second time for the lanes whose rows turn out to be of another journal
		if err := l.catchUp(ctx); err != nil {
			return 0, err
		}
	}
	return l.nextSeq, k.forgetExpired(ctx)
}

// loadLane takes a lane's entries since its last `opened` or `closed` one.
func (l *loader) loadLane(id rules.LaneID, entries []watcher.Entry) error {
	if id == watcher.BudgetJournalLaneID {
		return nil
	}
	s := l.saved[id]
	if s == nil {
		s = &savedLane{stored: checksums{}}
	}
	l.resetLane(id, s.stored)
	isWhole := entries[0].UnreadableReason == "" && entries[0].PreviousLaneEntryHash == ""
	switch {
	case l.resume(id, s, entries), isWhole:
		delete(l.saved, id)
		for _, e := range entries {
			e.Lane = id // which a damaged entry may not say
			l.addEntry(e)
		}
	case s.seal != nil && s.seal.Seq < entries[0].Seq:
		l.behind[id], l.pending[id] = s.seal.StartSeq, nil
	default:
		l.behind[id] = 1
	}
	return nil
}

// resume restores the lane's rows if they end at one of the entries.
func (l *loader) resume(id rules.LaneID, s *savedLane, entries []watcher.Entry) bool {
	if s.seal == nil {
		return false
	}
	last := slices.IndexFunc(entries, func(e watcher.Entry) bool { return e.Seq == s.seal.Seq && e.Hash == s.seal.Hash })
	if last < 0 {
		return false
	}
	included := slices.DeleteFunc(slices.Clone(entries[:last+1]), func(e watcher.Entry) bool { return !l.Belongs(e) })
	err := l.restoreLane(id, s.seal.position, s.rows, included)
	if err != nil {
		l.Log.Warn("folding a lane's rows again", "err", err)
		l.resetLane(id, s.stored)
	}
	s.rows = nil
	return err == nil
}

func (k *Keeper) restoreLane(id rules.LaneID, at position, rows []releaserow.Row, entries []watcher.Entry) (err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	ofReport, ofRecord := releaserow.Split(rows)
	k.History.Edit(func(releases *report.History, records *record.RuleRecordBuilder) {
		err = errors.Join(releases.RestoreRows(id, ofReport, entries), records.RestoreRows(id, ofRecord, entries))
	})
	l := k.findOrAddLane(id)
	l.position, l.isUnsaved = at, false
	return err
}

// resetLane empties the lane, because an earlier attempt may have begun with it.
func (k *Keeper) resetLane(id rules.LaneID, stored checksums) {
	_ = k.restoreLane(id, position{}, nil, nil) // without rows, it can't fail
	k.mu.Lock()
	defer k.mu.Unlock()
	k.findOrAddLane(id).stored = stored
}

func (k *Keeper) markUnsaved(id rules.LaneID) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.findOrAddLane(id).isUnsaved = true
}

// catchUp reads the journal once for all lanes that are behind.
func (l *loader) catchUp(ctx context.Context) error {
	from, startedAt := l.behind, time.Now()
	l.behind = map[rules.LaneID]uint64{}
	l.Log.Info("building the rows of releases from the journal, while deployments are watched", "lanes", len(from))
	var firstSeq uint64
	loggedAt := startedAt
	err := l.Journal.ReadLanes(ctx, from, func(e watcher.Entry) error {
		firstSeq = cmp.Or(firstSeq, e.Seq)
		share := float64(e.Seq-firstSeq) / float64(max(l.nextSeq, e.Seq+1)-firstSeq)
		l.History.SetProgress(share)
		if time.Since(loggedAt) >= progressInterval {
			loggedAt = time.Now()
			l.Log.Info("building the rows of releases", "percent", int(100*share))
		}
		l.readEntry(e)
		return ctx.Err()
	})
	if err != nil {
		return err
	}
	for id := range maps.Clone(l.pending) {
		l.startOver(id)
	}
	for id := range from {
		if _, isBehind := l.behind[id]; !isBehind {
			l.markUnsaved(id)
		}
	}
	l.Log.Info("built the rows of releases", "took", time.Since(startedAt).Round(time.Millisecond))
	return nil
}

func (l *loader) readEntry(e watcher.Entry) {
	if _, startsOver := l.behind[e.Lane]; startsOver {
		return
	}
	entries, isPending := l.pending[e.Lane]
	if !isPending {
		l.addEntry(e)
		return
	}
	s := l.saved[e.Lane]
	l.pending[e.Lane] = append(entries, e)
	switch {
	case e.Seq < s.seal.Seq:
	case l.resume(e.Lane, s, l.pending[e.Lane]):
		delete(l.pending, e.Lane)
	default:
		l.startOver(e.Lane)
	}
}

func (l *loader) startOver(id rules.LaneID) {
	delete(l.pending, id)
	l.behind[id] = 1
}
