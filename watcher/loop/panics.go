package loop

import (
	"context"
	"fmt"

	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/watcher"
)

// maxPanicsPerLane is how many panics a lane may cause before it is suspended.
const maxPanicsPerLane = 3

// runAndSuspendLaneOnRepeatedPanic turns a panic into an error of the lane that caused it, and suspends
// the lane after maxPanicsPerLane. Other lanes continue.
func (o *Owner) runAndSuspendLaneOnRepeatedPanic(ctx context.Context, h *laneState, do func() error) (err error) {
	defer panics.Recover(func(cause error) { err = o.logPanicAndSuspendLaneIfRepeated(ctx, h, cause) })
	return do()
}

func (o *Owner) logPanicAndSuspendLaneIfRepeated(ctx context.Context, h *laneState, cause error) error {
	h.panicCount++
	o.Logger.Error("lane panicked", "lane", h.ID.String(), "count", h.panicCount)
	if h.panicCount >= maxPanicsPerLane && h.SuspendedReason == "" {
		h.Lane = new(*h.Lane)
		h.SuspendedReason = fmt.Sprintf("There were %d internal errors (see Bakewatch's log).", h.panicCount)
		o.lanes.Publish(h.State)
		o.journalLaneSuspension(ctx, h)
	}
	return fmt.Errorf("lane %s: %w", h.ID, cause)
}

// journalLaneSuspension notifies people that the lane is suspended. It builds the entry itself, because
// NextEntry or WithEntryApplied may be what panics.
func (o *Owner) journalLaneSuspension(ctx context.Context, h *laneState) {
	defer panics.Recover(nil)
	e := watcher.Entry{
		SchemaVersion: watcher.EntrySchemaVersion, Lane: h.ID, Kind: watcher.EntryNoted, NoteTopic: watcher.NoteTopicLaneSuspendedAfterPanics, At: o.Now(), ReplicaName: o.ReplicaName, LeaseEpoch: o.LeaseEpoch,
		Partition: o.Partition, Seq: h.LastEntrySeq, PreviousLaneEntryHash: h.LastEntryHash, Text: "Bakewatch doesn't watch this service until you restart it. " + h.SuspendedReason,
	}
	if h.OpenWatch != nil {
		e.WatchSeq = h.OpenWatch.Seq
	}
	written, err := o.Journal.AppendIfLaneUnchanged(ctx, e)
	if err != nil {
		o.Logger.Error("recording that the lane is suspended failed", "lane", h.ID.String(), "err", err)
		return
	}
	h.Lane = new(*h.Lane)
	h.LastEntrySeq, h.LastEntryHash = written.Seq, written.Hash
}
