package nats

import (
	"context"
	"fmt"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// IntegrityViolation is an entry that was changed, deleted or damaged.
type IntegrityViolation struct {
	Lane        rules.LaneID `json:"lane,omitzero"` // empty if unknown
	Seq         uint64       `json:"seq"`
	Description string       `json:"what"`
	// IsUnreadable means that the entry can't be decoded. That alone doesn't show that it was changed.
	IsUnreadable bool `json:"unreadable,omitempty"`
}

func (f IntegrityViolation) String() string {
	if f.Lane == (rules.LaneID{}) {
		return fmt.Sprintf("entry %d: %s", f.Seq, f.Description)
	}
	return fmt.Sprintf("entry %d (%s): %s", f.Seq, f.Lane, f.Description)
}

// JournalVerificationReport is the result of Journal.Verify.
type JournalVerificationReport struct {
	EntryCount uint64 `json:"entries"`
	LaneCount  int    `json:"lanes"`
	// FirstSeq and LastSeq are the range of the journal. FirstSeq is above 1 if old entries
	// were deleted because of their age.
	FirstSeq   uint64               `json:"first"`
	LastSeq    uint64               `json:"last"`
	Violations []IntegrityViolation `json:"flaws,omitempty"`
}

// Verify reads the whole journal. It checks that no entry is missing and that each entry contains
// the hash of the lane's previous one. Entries may be missing at the start, because old ones are
// deleted. If each is not nil, Verify calls it for all readable entries, in order. An error means
// that the journal could not be read.
func (j *Journal) Verify(ctx context.Context, each func(watcher.Entry)) (JournalVerificationReport, error) {
	info, err := j.stream.Info(ctx, jetstream.WithDeletedDetails(true))
	if err != nil {
		return JournalVerificationReport{}, fmt.Errorf("verify the journal: %w", err)
	}
	v := journalVerifier{lastSeqAndHashByLane: map[string]lastSeqAndHashOfLane{}, isStartTruncated: info.State.FirstSeq > 1, onEntry: each}
	v.FirstSeq, v.LastSeq = info.State.FirstSeq, info.State.LastSeq
	for _, seq := range info.State.Deleted {
		if seq >= max(v.FirstSeq, 1) { // an empty stream lists a sequence 0
			v.addViolation(rules.LaneID{}, seq, "was deleted")
		}
	}
	if info.State.Msgs > 0 {
		err = j.scanMessages(ctx, v.FirstSeq, v.LastSeq, []string{journalSubjectPrefix + ">"}, v.verifyMessage)
	}
	v.LaneCount = len(v.lastSeqAndHashByLane)
	if err != nil {
		return v.JournalVerificationReport, fmt.Errorf("verify the journal: %w", err)
	}
	return v.JournalVerificationReport, nil
}

type journalVerifier struct {
	JournalVerificationReport
	lastSeqAndHashByLane map[string]lastSeqAndHashOfLane // by lane token
	isStartTruncated     bool
	onEntry              func(watcher.Entry) // may be nil
}

func (v *journalVerifier) addViolation(lane rules.LaneID, seq uint64, format string, args ...any) {
	v.Violations = append(v.Violations, IntegrityViolation{Lane: lane, Seq: seq, Description: fmt.Sprintf(format, args...)})
}

func (v *journalVerifier) verifyMessage(msg jetstream.Msg, seq uint64) error {
	v.EntryCount++
	token, _, ok := parseLaneTokenAndEntryKind(msg.Subject())
	if !ok {
		v.addViolation(rules.LaneID{}, seq, "has the invalid subject %q", msg.Subject())
		return nil
	}
	before, known := v.lastSeqAndHashByLane[token]
	v.lastSeqAndHashByLane[token] = lastSeqAndHashOfLane{seq: seq, hash: hashEntryBody(msg.Data())}
	e := decodeEntryOrPlaceholder(msg, seq)
	if isUnreadable(e) {
		v.Violations = append(v.Violations, IntegrityViolation{Lane: e.Lane, Seq: seq, Description: "can't be read: " + e.UnreadableReason, IsUnreadable: true})
	} else if v.onEntry != nil {
		v.onEntry(e)
	}
	switch {
	case isUnreadable(e) && !namesItsLane(e): // the hash in it is lost too
	case known && e.PreviousLaneEntryHash != before.hash:
		v.addViolation(e.Lane, seq, "does not follow entry %d, which was changed, or an entry between them is missing", before.seq)
	case !known && e.PreviousLaneEntryHash != "" && !v.isStartTruncated:
		v.addViolation(e.Lane, seq, "follows an entry that is missing")
	}
	return nil
}
