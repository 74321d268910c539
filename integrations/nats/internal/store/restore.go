package store

import (
	"context"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/watcher"
)

// restoreMark is set from a restore until a Keeper has told the lanes and people.
type restoreMark struct {
	IsSet    bool      `json:"set"`
	BackupAt time.Time `json:"backup_at,omitzero"`
}

func (m restoreMark) describe() string {
	return "Bakewatch was restored from the backup of " + m.BackupAt.UTC().Format(time.DateTime+" MST") + "."
}

// MarkRestored tells the next Keeper that anything may have happened since the backup.
func (s Store) MarkRestored(ctx context.Context, backupAt time.Time) error {
	// A backup copies events and dead letters before the facts, so they may not reach as far as those say.
	if err := writeFact(ctx, s, reachedSubject, streamEnds{}); err != nil {
		return err
	}
	return writeFact(ctx, s, restoredSubject, restoreMark{IsSet: true, BackupAt: backupAt})
}

// doubtRestoredLane returns all entries of the lane. One without a past needs no note, because it has no old target.
func (r *recovery) doubtRestoredLane(ctx context.Context, stored storedLane) ([]watcher.Entry, error) {
	lane, text := watcher.RebuildLane(stored.id, stored.entries), r.restore.describe()
	if !needsSummary(&lane) && lane.SuspendedReason == "" {
		return stored.entries, nil
	}
	r.restored = append(r.restored, stored.id)
	isNote := func(e watcher.Entry) bool { return e.NoteTopic == watcher.NoteTopicLaneRestored && e.Text == text }
	if slices.ContainsFunc(stored.entries, isNote) { // by an earlier attempt, or another partition
		return stored.entries, nil
	}
	return r.appendAll(ctx, stored, lane, lane.EntriesAfterRestore(r.cfg.Now(), text))
}

func (r *recovery) reportRestore(ctx context.Context) error {
	if !r.restore.IsSet {
		return nil
	}
	text := r.restore.describe() + " It may have missed deployments that can't be undone, so rollbacks of a service need a person until its next version passes." +
		" Open questions are as old as the backup, so check what is live before you vote. Later disarms, rejections and holds are lost."
	r.cfg.Log.Warn("the store was restored", "details", text)
	if err := r.tell(ctx, watcher.NoteTopicStoreRestored, text, r.restored); err != nil {
		return err
	}
	return writeFact(ctx, r.store, restoredSubject, restoreMark{})
}
