package journal

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/cenkalti/backoff/v4"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const maxUnreadableReasonLength = 160

// decodeEntryOrPlaceholder returns the entry, or what is known about it and why it can't be read. A placeholder
// keeps its place in the lane, so that the next entry can follow it.
func decodeEntryOrPlaceholder(msg wire.Message) watcher.Entry {
	e, err := Decode(msg.Subject, msg.Seq, msg.Data)
	if err == nil {
		return e
	}
	token, kind, _ := ParseSubject(msg.Subject)
	e = watcher.Entry{
		Kind: kind, At: msg.StoredAt.UTC(), Seq: msg.Seq, Hash: hashEntryBody(msg.Data),
		UnreadableReason: actions.TruncateText(actions.ToPrintableSingleLine(errors.Unwrap(err).Error()), maxUnreadableReasonLength),
	}
	var header struct {
		Lane         rules.LaneID `json:"lane"`
		PreviousHash string       `json:"prev"`
	}
	if json.Unmarshal(msg.Data, &header) == nil && laneSubjectToken(header.Lane) == token {
		e.Lane, e.PreviousLaneEntryHash = header.Lane, header.PreviousHash
	}
	return e
}

// ListEntriesOfUnknownLanes returns one sequence for each loaded lane in which no entry says whose lane it is.
func (j *Journal) ListEntriesOfUnknownLanes() []uint64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Sorted(maps.Values(j.firstSeqByUnknownLane))
}

func isUnreadable(e watcher.Entry) bool { return e.UnreadableReason != "" }

func namesItsLane(e watcher.Entry) bool { return e.Lane != rules.LaneID{} }

func withoutUnreadableEntries(entries []watcher.Entry) []watcher.Entry {
	return slices.DeleteFunc(entries, isUnreadable)
}

// publishBehindDamagedEnd appends to a lane whose last message the server can't read, so that every condition on the
// lane fails. The condition is then that the whole journal is unchanged. For any other lane it reports a conflict.
func (j *Journal) publishBehindDamagedEnd(ctx context.Context, token string, e watcher.Entry, body []byte) (uint64, error) {
	stream, err := j.js.Stream(ctx, wire.JournalStream)
	if err != nil {
		return 0, err
	}
	last, err := wire.LastSeq(ctx, stream, laneSubjectFilter(token))
	if err != nil {
		return 0, err
	}
	if e.Seq > 0 {
		_, err = j.readEntryHash(ctx, token, e.Seq)
	}
	if last > 0 || err != nil {
		return 0, backoff.Permanent(watcher.ErrJournalConflict)
	}
	return j.publishIf(ctx, EntrySubject(token, e.Kind), body, jetstream.WithExpectLastSequence(stream.CachedInfo().State.LastSeq))
}
