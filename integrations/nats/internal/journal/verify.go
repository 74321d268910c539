package journal

import (
	"context"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/store"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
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
	// IsLoss means that entries are missing, or that another part of the store is damaged. Seq is 0 then.
	IsLoss bool `json:"lost,omitempty"`
}

func (f IntegrityViolation) String() string {
	if f.Seq == 0 {
		return f.Description
	}
	if f.Lane == (rules.LaneID{}) {
		return fmt.Sprintf("entry %d: %s", f.Seq, f.Description)
	}
	return fmt.Sprintf("entry %d (%s): %s", f.Seq, f.Lane, f.Description)
}

// VerificationReport is the result of Journal.Verify.
type VerificationReport struct {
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
func (j *Journal) Verify(ctx context.Context, each func(watcher.Entry)) (VerificationReport, error) {
	damage, err := j.store.InspectAll(ctx)
	if err != nil {
		return VerificationReport{}, fmt.Errorf("verify the journal: %w", err)
	}
	v := verifier{lastSeqAndHashByLane: map[string]lastSeqAndHashOfLane{}, onEntry: each}
	v.FirstSeq, v.LastSeq = damage.Range()
	v.addDamage(damage)
	for _, span := range damage.Readable() {
		if err == nil {
			err = j.scanMessages(ctx, span.From, span.To, []string{wire.JournalPrefix + ">"}, v.verifyMessage)
		}
	}
	if len(v.Violations) == 0 && v.lastLossNoteSeq > 0 { // the oldest entries leave no gap
		v.Violations = []IntegrityViolation{{Seq: v.lastLossNoteSeq, Description: "says that earlier entries were lost", IsLoss: true}}
	}
	if err == nil && len(v.Violations) == 0 { // no hash vouches for the last entry of a lane
		err = v.addUnmatchedLanes(ctx, damage, j)
	}
	v.LaneCount = len(v.lastSeqAndHashByLane)
	if err != nil {
		return v.VerificationReport, fmt.Errorf("verify the journal: %w", err)
	}
	return v.VerificationReport, nil
}

func (v *verifier) addUnmatchedLanes(ctx context.Context, found store.Findings, j *Journal) error {
	lanes, err := found.ListUnmatchedLanes(ctx, j)
	for _, lane := range lanes {
		v.Violations = append(v.Violations, IntegrityViolation{Lane: lane, Description: fmt.Sprintf("the last entries of %s are changed or missing", lane), IsLoss: true})
	}
	return err
}

func (v *verifier) addDamage(d store.Findings) {
	for _, sentence := range d.OtherLosses {
		v.Violations = append(v.Violations, IntegrityViolation{Description: sentence, IsLoss: true})
	}
	for _, file := range d.Files {
		v.Violations = append(v.Violations, IntegrityViolation{Description: "the file " + file + " is damaged or missing", IsLoss: true})
	}
	for _, span := range slices.Concat(d.Early, d.Lost) {
		text := "was deleted or lost"
		if span.To > span.From {
			text += fmt.Sprintf(", like all entries up to %d", span.To)
		}
		v.Violations = append(v.Violations, IntegrityViolation{Seq: span.From, Description: text, IsLoss: true})
	}
}

type verifier struct {
	VerificationReport
	lastSeqAndHashByLane map[string]lastSeqAndHashOfLane // by lane token
	lastLossNoteSeq      uint64
	onEntry              func(watcher.Entry) // may be nil
}

func (v *verifier) addViolation(lane rules.LaneID, seq uint64, format string, args ...any) {
	v.Violations = append(v.Violations, IntegrityViolation{Lane: lane, Seq: seq, Description: fmt.Sprintf(format, args...)})
}

func (v *verifier) verifyMessage(msg wire.Message) error {
	v.EntryCount++
	token, _, ok := ParseSubject(msg.Subject)
	if !ok {
		v.addViolation(rules.LaneID{}, msg.Seq, "has the invalid subject %q", msg.Subject)
		return nil
	}
	before, known := v.lastSeqAndHashByLane[token]
	v.lastSeqAndHashByLane[token] = lastSeqAndHashOfLane{seq: msg.Seq, hash: hashEntryBody(msg.Data)}
	e := decodeEntryOrPlaceholder(msg)
	if e.NoteTopic == watcher.NoteTopicEntriesLost {
		v.lastLossNoteSeq = msg.Seq
	}
	if isUnreadable(e) {
		v.Violations = append(v.Violations, IntegrityViolation{Lane: e.Lane, Seq: msg.Seq, Description: "can't be read: " + e.UnreadableReason, IsUnreadable: true})
	} else if v.onEntry != nil {
		v.onEntry(e)
	}
	switch {
	case isUnreadable(e) && !namesItsLane(e): // the hash in it is lost too
	case known && e.PreviousLaneEntryHash != before.hash:
		v.addViolation(e.Lane, msg.Seq, "does not follow entry %d, which was changed, or an entry between them is missing", before.seq)
	case !known && e.PreviousLaneEntryHash != "" && v.FirstSeq <= 1: // or it has expired
		v.addViolation(e.Lane, msg.Seq, "follows an entry that is missing")
	}
	return nil
}
