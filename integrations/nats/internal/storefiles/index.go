package storefiles

import (
	"bytes"
	"encoding/binary"
)

const indexFile = "/msgs/index.db"

// index is what a stream held when the server last wrote it down: every few minutes, and when it stops.
type index struct{ messages, lastSeq uint64 }

// readIndex returns zeros unless the index is intact.
func (m *mender) readIndex(stream string) (found index) {
	const versionSize = 2
	file := m.read(stream + indexFile)
	end := len(file) - checksumSize
	if end < versionSize || !bytes.Equal(checksumOf(file[:end], stream), file[end:]) {
		return found
	}
	var size, firstSeq, firstTime uint64
	fields := bytes.NewReader(file[versionSize:end])
	for _, field := range []*uint64{&found.messages, &size, &firstSeq, &firstTime, &found.lastSeq} {
		*field, _ = binary.ReadUvarint(fields)
	}
	return found
}

// compareWithIndex notices whole records that are gone, which the server takes for deleted. It leaves a tombstone
// when it deletes the last message itself. After a kill, the index may count messages that have expired since.
func (m *mender) compareWithIndex(stream string, wasKilled bool) {
	var found index
	for _, name := range m.list(stream + "/msgs/*.blk") {
		block, sum := m.read(name), newBlockChecksum(stream, blockNumber(name))
		for len(block) > 0 {
			size := recordSize(block, sum)
			if size == 0 { // compressed, or for mendBlocks to report
				return
			}
			found.messages++
			found.lastSeq = max(found.lastSeq, binary.LittleEndian.Uint64(block[4:])&^seqFlags)
			block = block[size:]
		}
	}
	indexed := m.readIndex(stream)
	lacksEnd := indexed.messages > 0 && found.lastSeq < indexed.lastSeq
	if lacksEnd || !wasKilled && found.messages < indexed.messages {
		m.keep(stream + indexFile)
	}
}
