package storefiles

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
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

func TestOnlyARecordThatAKillCutIsUnfinished(t *testing.T) {
	sized := func(seq uint64, size int) []byte {
		return newRecord(seq, strings.Repeat("x", size-len(newRecord(0, ""))))
	}
	flipped := func(b []byte, at int) []byte { b[at] ^= 1; return b }
	check := func(name string, block []byte, indexed uint64, want int) {
		if got := finishedSize(block, newChecksum("S-1"), indexed); got != want {
			t.Errorf("%s: got %d, want %d", name, got, want)
		}
	}
	for written := 1; written < 50; written++ {
		first := sized(7, pageSize-written)
		check("message", slices.Concat(first, sized(8, 50))[:pageSize], 7, len(first))
		check("tombstone", slices.Concat(first, sized(1<<62|3, 50))[:pageSize], 7, len(first))
		check("once whole", slices.Concat(first, sized(8, 50))[:pageSize], 8, pageSize)
	}
	check("first of its block", sized(8, 5000)[:pageSize], 7, 0)
	check("within a page", sized(8, 5000)[:4000], 0, 4000)
	check("whole", sized(8, pageSize), 0, pageSize)
	check("flipped body", flipped(sized(8, pageSize), 99), 0, pageSize)
	check("flipped length", flipped(slices.Concat(sized(7, 96), sized(8, 4000)), 2), 0, pageSize)
	check("zeros", make([]byte, pageSize), 0, pageSize)
	check("ones", bytes.Repeat([]byte{255}, pageSize), 0, pageSize)
}
