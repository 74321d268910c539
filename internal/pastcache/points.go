package pastcache

import (
	"encoding/binary"
	"iter"
	"math"
)

// A series is a list of varints. An even one is a whole number at the next instant: twice the change of its increase,
// which is small for a counter. The odd ones are these.
const (
	codeJump  = 1 // a varint follows, and is added to the instant
	codeFloat = 3 // the bits of a value follow
	codeSame  = 5 // the last value again
)

// maxWhole is as far as a float64 has every whole number.
const maxWhole = 1 << 53

// pointState is what writer and reader both know from the earlier points.
type pointState struct {
	next            int64 // instant
	whole, increase int64
	bits            uint64
}

type pointWriter struct {
	pointState
	packed []byte
}

func (w *pointWriter) add(instant int64, value float64) {
	if instant != w.next {
		w.packed = binary.AppendVarint(binary.AppendVarint(w.packed, codeJump), instant-w.next)
	}
	bits, whole := math.Float64bits(value), int64(value)
	switch {
	case bits == w.bits:
		w.packed = binary.AppendVarint(w.packed, codeSame)
	case math.Abs(value) <= maxWhole && math.Float64bits(float64(whole)) == bits:
		increase := whole - w.whole
		w.packed = binary.AppendVarint(w.packed, 2*(increase-w.increase))
		w.whole, w.increase = whole, increase
	default:
		w.packed = binary.LittleEndian.AppendUint64(binary.AppendVarint(w.packed, codeFloat), bits)
	}
	w.next, w.bits = instant+1, bits
}

// readPoints yields the wanted instants with their values.
func readPoints(packed []byte, wanted span) iter.Seq2[int64, float64] {
	return func(yield func(int64, float64) bool) {
		var s pointState
		for rest := packed; len(rest) > 0; {
			code, size := binary.Varint(rest)
			rest = rest[size:]
			switch code {
			case codeJump:
				jump, size := binary.Varint(rest)
				s.next, rest = s.next+jump, rest[size:]
				continue
			case codeFloat:
				s.bits, rest = binary.LittleEndian.Uint64(rest), rest[8:]
			case codeSame:
			default:
				s.increase += code / 2
				s.whole += s.increase
				s.bits = math.Float64bits(float64(s.whole))
			}
			if s.next >= wanted.end || s.next >= wanted.first && !yield(s.next, math.Float64frombits(s.bits)) {
				return
			}
			s.next++
		}
	}
}
