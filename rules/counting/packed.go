package counting

import (
	"encoding/binary"
	"math"
)

// This file stores numbers in few bytes without loss. Most of what thousands of open watches remember is small whole
// numbers, which take one or two bytes here instead of eight.

// A whole number from 0 to maxWhole is the varint of its double. Any other is the odd byte notWhole, and then its bits.
const (
	maxWhole = 1 << 48
	notWhole = 1
)

// appendPacked appends any number, including NaN and infinity.
func appendPacked(bytes []byte, number float64) []byte {
	if number <= maxWhole && !math.Signbit(number) && number == math.Trunc(number) {
		return binary.AppendUvarint(bytes, 2*uint64(number))
	}
	return binary.LittleEndian.AppendUint64(append(bytes, notWhole), math.Float64bits(number))
}

// cutPacked returns the first number and the bytes after it. It panics if Append didn't write them.
func cutPacked(bytes []byte) (number float64, rest []byte) {
	if bytes[0] == notWhole {
		return math.Float64frombits(binary.LittleEndian.Uint64(bytes[1:])), bytes[9:]
	}
	double, size := binary.Uvarint(bytes)
	return float64(double / 2), bytes[size:]
}
