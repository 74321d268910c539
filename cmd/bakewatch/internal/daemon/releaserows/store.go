package releaserows

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc64"
	"maps"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/releaserow"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/record"
	"github.com/bakewatch/bakewatch/watcher/report"
)

const factKind = "release"

// storedRow is the value of a fact.
type storedRow struct {
	releaserow.Row
	// Seal is only in the row of a lane, which is written last.
	Seal *seal `json:"seal,omitempty"`
}

// seal vouches for the rows of a lane's releases.
type seal struct {
	position
	Format     string `json:"format"`
	FirstWatch uint64 `json:"first,omitempty"`
	Sum        uint64 `json:"sum"` // of their checksums
}

// covers is false for rows that a kill has left behind.
func (s seal) covers(watch uint64) bool {
	return s.FirstWatch > 0 && s.FirstWatch <= watch && watch <= s.Seq
}

// checksums has one for each stored row of a lane, by watch.
type checksums map[uint64]uint64

var checksumTable = crc64.MakeTable(crc64.ECMA)

func checksumOf(value []byte) uint64 { return crc64.Checksum(value, checksumTable) }

func (c checksums) hasWatchBefore(seq uint64) bool {
	for watch := range c {
		if watch > 0 && watch < seq {
			return true
		}
	}
	return false
}

// factKey has a hash, because names may be longer than a subject.
func factKey(key releaserow.Key) string {
	sum := sha256.Sum256([]byte(key.Lane.Environment + "\x00" + key.Lane.Service + "\x00" + key.Lane.FeatureFlag))
	return fmt.Sprintf("%x-%d", sum[:10], key.Watch)
}

// savedLane is what the store has of a lane.
type savedLane struct {
	seal   *seal // nil: its rows don't count
	rows   []releaserow.Row
	stored checksums
}

// readSavedLanes deletes the facts that are no rows.
func (k *Keeper) readSavedLanes(ctx context.Context) (map[rules.LaneID]*savedLane, error) {
	facts, err := k.Facts.ListFactsOfKind(ctx, factKind)
	saved := map[rules.LaneID]*savedLane{}
	for i, fact := range facts {
		facts[i].Value = nil
		var row storedRow
		if json.Unmarshal(fact.Value, &row) != nil || factKey(row.Key) != fact.Key {
			err = errors.Join(err, k.Facts.Delete(ctx, factKind, fact.Key))
			continue
		}
		if saved[row.Lane] == nil {
			saved[row.Lane] = &savedLane{stored: checksums{}}
		}
		s := saved[row.Lane]
		s.rows, s.stored[row.Watch] = append(s.rows, row.Row), checksumOf(fact.Value)
		if row.Watch == 0 {
			s.seal = row.Seal
		}
	}
	for _, s := range saved {
		s.keepSealedRows()
	}
	return saved, err
}

func (s *savedLane) keepSealedRows() {
	var sealed []releaserow.Row
	var sum uint64
	for _, row := range s.rows {
		switch {
		case row.Watch == 0:
			sealed = append(sealed, row)
		case s.seal != nil && s.seal.covers(row.Watch):
			sealed, sum = append(sealed, row), sum+s.stored[row.Watch]
		}
	}
	s.rows = sealed
	if s.seal == nil || s.seal.Format != releaserow.Format() || s.seal.Sum != sum {
		s.seal, s.rows = nil, nil
	}
}

// save writes the rows that have changed.
func (k *Keeper) save(ctx context.Context) error {
	unsaved := k.listUnsavedLanes()
	if len(unsaved) == 0 || !k.IsActive() {
		return nil
	}
	var firstErr error
	for _, id := range unsaved {
		if err := k.checkRoom(ctx); err != nil {
			return err
		}
		if err := k.saveLane(ctx, id); err != nil && firstErr == nil {
			firstErr = fmt.Errorf("%s: %w", id, err)
		}
	}
	return firstErr
}

func (k *Keeper) listUnsavedLanes() (ids []rules.LaneID) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for id, l := range k.lanes {
		if l.isUnsaved {
			ids = append(ids, id)
		}
	}
	return ids
}

// checkRoom leaves half of a limited stream to the facts that decide something, such as the lease.
func (k *Keeper) checkRoom(ctx context.Context) error {
	stream, err := k.Conn.JetStream().Stream(ctx, nats.FactStreamName)
	if err != nil {
		return err
	}
	limits, state := stream.CachedInfo().Config, stream.CachedInfo().State
	isHalfFull := func(used uint64, limit int64) bool { return limit > 0 && 2*used > uint64(limit) }
	if isHalfFull(state.Bytes, limits.MaxBytes) || isHalfFull(state.Msgs, limits.MaxMsgs) {
		return fmt.Errorf("stream %s is half full; raise or remove its limits", nats.FactStreamName)
	}
	return nil
}

func (k *Keeper) saveLane(ctx context.Context, id rules.LaneID) error {
	k.mu.Lock()
	l := k.lanes[id]
	l.isUnsaved = false
	at, stored := l.position, maps.Clone(l.stored)
	rows, err := k.encodeLane(id)
	k.mu.Unlock()
	if err == nil {
		err = k.writeRows(ctx, id, rows, at, stored)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	l.stored, l.isUnsaved = stored, l.isUnsaved || err != nil
	if l.Seq == 0 && len(stored) == 0 {
		delete(k.lanes, id)
	}
	return err
}

// encodeLane returns the lane's own row first, even if the history has nothing of it.
func (k *Keeper) encodeLane(id rules.LaneID) (rows []releaserow.Row, err error) {
	k.History.Edit(func(releases *report.History, records *record.RuleRecordBuilder) {
		ofReport, reportErr := releases.EncodeRows(id, func(*report.Release) bool { return true })
		ofRecord, recordErr := records.EncodeRows(id, time.Time{})
		rows, err = releaserow.Join(id, ofReport, ofRecord), errors.Join(reportErr, recordErr)
	})
	if len(rows) == 0 {
		rows = []releaserow.Row{{Key: releaserow.Key{Lane: id}}}
	}
	return rows, err
}

// writeRows keeps the checksums current, also if it fails.
func (k *Keeper) writeRows(ctx context.Context, id rules.LaneID, rows []releaserow.Row, at position, stored checksums) error {
	sealed, isWanted := seal{position: at, Format: releaserow.Format()}, map[uint64]bool{}
	for _, row := range rows[1:] {
		if err := k.putIfChanged(ctx, storedRow{Row: row}, stored); err != nil {
			return err
		}
		isWanted[row.Watch] = true
		sealed.FirstWatch, sealed.Sum = rows[1].Watch, sealed.Sum+stored[row.Watch]
	}
	if at.Seq > 0 { // otherwise the journal has nothing of the lane
		isWanted[0] = true
		if err := k.putIfChanged(ctx, storedRow{rows[0], &sealed}, stored); err != nil {
			return err
		}
	}
	for watch := range stored {
		mayComeAgain := at.Seq > 0 && watch > at.Seq // while the lane is folded again
		if isWanted[watch] || mayComeAgain {
			continue
		}
		if err := k.Facts.Delete(ctx, factKind, factKey(releaserow.Key{Lane: id, Watch: watch})); err != nil {
			return err
		}
		delete(stored, watch)
	}
	return nil
}

func (k *Keeper) putIfChanged(ctx context.Context, row storedRow, stored checksums) error {
	value, err := json.Marshal(row)
	sum := checksumOf(value)
	if err != nil || sum == stored[row.Watch] {
		return err
	}
	stored[row.Watch] = 0 // a write that fails may have arrived
	if err := k.Facts.Put(ctx, factKind, factKey(row.Key), value); err != nil {
		return err
	}
	stored[row.Watch] = sum
	return nil
}
