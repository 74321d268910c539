package storefiles

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"

	"github.com/minio/highwayhash"
)

// A block of the NATS server is a run of records:
//
//	length(4) sequence(8) time(8) subject length(2) subject [header length(4) headers] body checksum(8)
const (
	prefixSize    = 22
	checksumSize  = 8
	hasHeaders    = 1 << 31 // in the length
	seqFlags      = 3 << 62 // the record is erased, or a tombstone
	maxRecordSize = 32 << 20
)

func newChecksum(name string) hash.Hash64 {
	key := sha256.Sum256([]byte(name))
	sum, _ := highwayhash.New64(key[:]) // fails only for a key of another size
	return sum
}

func newBlockChecksum(stream string, number int) hash.Hash64 {
	return newChecksum(fmt.Sprintf("%s-%d", stream, number))
}

// intactRecords returns the block without the bytes that are no record. Each record has a checksum, so those
// behind a damaged one can be found again.
func intactRecords(block []byte, sum hash.Hash64) []byte {
	whole := 0
	for size := recordSize(block, sum); size > 0; size = recordSize(block[whole:], sum) {
		whole += size
	}
	intact, block := block[:whole:whole], block[whole:] // nothing is copied unless there is damage
	for len(block) > 0 {
		size := recordSize(block, sum)
		intact, block = append(intact, block[:size]...), block[max(size, 1):]
	}
	return intact
}

// recordSize returns 0 unless b begins with an intact record.
func recordSize(b []byte, sum hash.Hash64) int {
	if len(b) < prefixSize {
		return 0
	}
	length := binary.LittleEndian.Uint32(b)
	size, subjectEnd := int(length&^hasHeaders), prefixSize+int(binary.LittleEndian.Uint16(b[20:]))
	if size > len(b) || size < subjectEnd+checksumSize {
		return 0
	}
	content := b[subjectEnd : size-checksumSize]
	if length&hasHeaders != 0 {
		if len(content) < 4 || !isHeaderLength(int(binary.LittleEndian.Uint32(content)), content[4:]) {
			return 0
		}
		content = content[4:]
	}
	sum.Reset()
	sum.Write(b[4:20])
	sum.Write(b[prefixSize:subjectEnd])
	sum.Write(content)
	if !bytes.Equal(sum.Sum(nil), b[size-checksumSize:size]) {
		return 0
	}
	return size
}

// isHeaderLength checks the one field that the checksum leaves out.
func isHeaderLength(n int, content []byte) bool {
	return 0 <= n && n <= len(content) && bytes.HasSuffix(content[:n], []byte("\r\n\r\n"))
}

// isCompressed is true only if an operator has turned on compression.
func isCompressed(block []byte) bool { return bytes.HasPrefix(block, []byte("cmp")) }

func checksumOf(content []byte, name string) []byte {
	sum := newChecksum(name)
	sum.Write(content)
	return sum.Sum(nil)
}

// isPosition reports whether b has the form of a consumer's position, which has no checksum: two bytes of
// version, four sequences, the pending messages and the redelivered ones.
func isPosition(b []byte) bool {
	b, ok := bytes.CutPrefix(b, []byte{22, 2})
	next := func() uint64 {
		value, size := binary.Uvarint(b)
		ok, b = ok && size > 0, b[max(size, 0):]
		return value
	}
	skip := func(n uint64) {
		for ; ok && n > 0; n-- {
			next()
		}
	}
	skip(4)
	if pending := next(); pending > 0 {
		skip(1 + 3*pending)
	}
	skip(2 * next())
	return ok && len(b) == 0
}
