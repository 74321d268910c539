package storefiles

import (
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"hash"
	"io/fs"
	"os"
	"path"
	"path/filepath"
)

const (
	startingFile       = "starting"
	stagedSettingsFile = "meta.inf.new"
	// pageSize divides that of every machine. A kill ends a write only between two pages.
	pageSize = 4096
)

// MarkStarting and MarkStarted enclose the server's start, in which it removes empty blocks before it makes a new one.
func MarkStarting(dir string) error {
	return os.WriteFile(filepath.Join(dir, startingFile), nil, 0o600)
}

// MarkStarted undoes MarkStarting.
func MarkStarted(dir string) error { return os.Remove(filepath.Join(dir, startingFile)) }

// settleAfterKill finishes or undoes the changes that take the server more than one step. None was acknowledged, so
// nothing is lost. All other files are replaced by a rename or, like the index, rebuilt.
func (m *mender) settleAfterKill(stream string, wasStarting bool) {
	if last := lastBlockNumber(m.list(stream + "/msgs/*.blk")); last > 0 {
		m.dropUnfinishedRecord(stream, last)
	} else if wasPurging := len(m.list(stream+"/__new_msgs__/*.blk")) > 0; wasPurging || wasStarting && len(m.list(stream+"/msgs")) > 0 {
		m.write(streamsFolder, blockName(stream, 1), nil)
	}
	m.finishSettings(stream, stream)
	for _, file := range m.list(stream + "/obs/*/meta.*") {
		consumer := path.Dir(file)
		m.finishSettings(consumer, stream+"/"+path.Base(consumer))
		if !exists(filepath.Join(m.dir, streamsFolder, consumer, "meta.inf")) { // it was being deleted
			m.remove(consumer + "/meta.sum")
		}
	}
}

func (m *mender) dropUnfinishedRecord(stream string, number int) {
	name, indexed := blockName(stream, number), m.readIndex(stream).lastSeq
	block := m.read(name)
	if end := finishedSize(block, newBlockChecksum(stream, number), indexed); end < len(block) && m.err == nil {
		m.err = os.Truncate(filepath.Join(m.dir, streamsFolder, name), int64(end))
	}
}

// commitStagedSettings does the last step of the server, which writes new settings beside the old, then their checksum, and then renames them.
func (m *mender) commitStagedSettings(folder, name string) {
	staged := m.read(folder + "/" + stagedSettingsFile)
	if len(staged) > 0 && hex.EncodeToString(checksumOf(staged, name)) == string(m.read(folder+"/meta.sum")) && m.err == nil {
		dir := filepath.Join(m.dir, streamsFolder, folder)
		m.err = os.Rename(filepath.Join(dir, stagedSettingsFile), filepath.Join(dir, "meta.inf"))
	}
}

// finishSettings also adds the checksum, which the server of earlier releases wrote after the settings. A bad disk doesn't make a file newer.
func (m *mender) finishSettings(folder, name string) {
	m.commitStagedSettings(folder, name)
	written, err := fs.Stat(m.files, folder+"/meta.inf")
	if err != nil {
		return
	}
	summed, err := fs.Stat(m.files, folder+"/meta.sum")
	isBehind := errors.Is(err, fs.ErrNotExist) || err == nil && summed.ModTime().Before(written.ModTime())
	if settings := m.read(folder + "/meta.inf"); isBehind && json.Valid(settings) {
		m.write(streamsFolder, folder+"/meta.sum", hex.AppendEncode(nil, checksumOf(settings, name)))
	}
}

// finishedSize returns where a record begins whose write a kill may have ended, or else the block's size.
// The records up to the sequence indexed are known to have been whole.
func finishedSize(block []byte, sum hash.Hash64, indexed uint64) int {
	if len(block)%pageSize != 0 || isCompressed(block) {
		return len(block)
	}
	rest, reached := block, uint64(0)
	for size := recordSize(rest, sum); size > 0; size = recordSize(rest, sum) {
		reached, rest = max(reached, binary.LittleEndian.Uint64(rest[4:])&^seqFlags), rest[size:]
	}
	if len(rest) >= prefixSize {
		size, seq := int(binary.LittleEndian.Uint32(rest)&^hasHeaders), binary.LittleEndian.Uint64(rest[4:])
		if size <= len(rest) || size > maxRecordSize || len(intactRecords(rest, sum)) > 0 {
			return len(block)
		}
		reached = max(reached+1, seq&^seqFlags) - 1 // it may be the block's first
	}
	if reached < indexed {
		return len(block)
	}
	return len(block) - len(rest)
}
