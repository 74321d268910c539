package storefiles

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"
)

// The tests of package nats try blocks that the real server wrote.
func newRecord(seq uint64, body string) []byte {
	const subject = "a.b"
	record := binary.LittleEndian.AppendUint32(nil, uint32(prefixSize+len(subject)+len(body)+checksumSize))
	record = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(record, seq), 1)
	sum := newChecksum("S-1")
	sum.Write(slices.Concat(record[4:], []byte(subject+body)))
	return sum.Sum(append(binary.LittleEndian.AppendUint16(record, uint16(len(subject))), subject+body...))
}

func FuzzRecordsSurviveWhatIsBetweenThem(f *testing.F) {
	f.Add(make([]byte, 64))
	f.Add(newRecord(2, "cut short")[:30])
	f.Add(append([]byte{34, 0, 0, 128}, make([]byte, 30)...))
	f.Fuzz(func(t *testing.T, between []byte) {
		first, last := newRecord(1, "first"), newRecord(3, "last")
		if got := intactRecords(slices.Concat(first, between, last), newChecksum("S-1")); !bytes.Equal(got, slices.Concat(first, last)) {
			t.Errorf("got %q", got)
		}
	})
}

func FuzzShortenedPositionIsRefused(f *testing.F) {
	f.Add([]byte{22, 2, 1, 1, 2, 2, 1, 9, 1, 1, 0, 1, 1, 2})
	f.Fuzz(func(t *testing.T, b []byte) {
		if isPosition(b) && isPosition(b[:len(b)-1]) {
			t.Errorf("%v is a position without its last byte too", b)
		}
	})
}
