package store

import (
	"context"
	"slices"

	"github.com/bakewatch/bakewatch/watcher"
)

// This file takes over a store of format 1, which releases up to 0.6.0 wrote. Its entries stay as they are.
// Each step can be repeated, so a kill between any two loses nothing.

// upgradedSubject has the journal's first sequence after format 1.
const upgradedSubject = "bakewatch.fact.store.upgraded"

const upgradeText = "Bakewatch was upgraded, and its defaults are now those of edition 2027. " +
	"Without that line in your files, a version that stays below max now passes, the default rules can roll back, and old findings of a scan no longer block. " +
	"Open watches gain no power. The changelog of 0.7.0 has all steps."

// raiseFormat comes before any new entry, so that no older build reads one. Only the active replica gets here.
func (r *recovery) raiseFormat(ctx context.Context) error {
	format, err := readFact[int](ctx, r.store, formatSubject)
	if err != nil || format == Format {
		return err
	}
	last, err := r.store.readLastEntry(ctx)
	if err != nil {
		return err
	}
	isOfFirstRelease := last.Sequence > 0 && last.Header.Get(checksumHeader) == "" && last.Subject != PlaceholderSubject // it left no mark
	if format > 0 || isOfFirstRelease {
		if err := writeFact(ctx, r.store, upgradedSubject, r.damage.journal.State.LastSeq+1); err != nil {
			return err
		}
	}
	return writeFact(ctx, r.store, formatSubject, Format)
}

// reportUpgrade tells the chats of each partition once. The note itself is the proof, as long as the journal reaches back to it.
func (r *recovery) reportUpgrade(ctx context.Context) error {
	firstNewSeq, err := readFact[uint64](ctx, r.store, upgradedSubject)
	if err != nil {
		return err
	}
	wasTold := slices.ContainsFunc(r.budgetLane, func(e watcher.Entry) bool {
		return e.NoteTopic == watcher.NoteTopicDefaultsChanged && e.Partition == r.cfg.Partition
	})
	mayHaveExpired := r.damage.journal.State.FirstSeq > firstNewSeq
	if firstNewSeq == 0 || wasTold || mayHaveExpired {
		return nil
	}
	return r.tell(ctx, watcher.NoteTopicDefaultsChanged, upgradeText, nil)
}
