// Package storefiles checks the files of an embedded NATS store before the server opens them. The server would cut
// a block at its first damaged record, or start without the stream, and say so only in its log.
//
// A damaged file is kept in damaged/TIME/, and its intact records stay in use. A half-written last record was never
// acknowledged, so it is no damage. A file that a disk cuts at a multiple of 4 KiB looks the same, unless the journal,
// the facts or the server's index knows of more.
//
// Start reading at Mend.
package storefiles

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
)

const (
	streamsFolder = "jetstream/$G/streams"
	// Damaged files wait here until people have been told, so that a crash can't keep the damage quiet.
	unreportedFolder = "damaged/new"
)

// Mend takes what is damaged out of the streams in a store directory, and keeps the damaged files. See Unreported.
// wasRunning says that the last server started and never stopped.
func Mend(dir string, wasRunning bool) error {
	wasStarting := exists(filepath.Join(dir, startingFile))
	m := mender{dir: dir, files: os.DirFS(filepath.Join(dir, streamsFolder))}
	for _, stream := range m.list("[^.]*") { // the server deletes those with a dot
		if wasRunning || wasStarting {
			m.settleAfterKill(stream, wasStarting)
		}
		blocks := m.list(stream + "/msgs/*.blk")
		if stream != wire.JournalStream && !wasStarting { // the journal deletes nothing, so every gap shows
			m.compareWithIndex(stream, wasRunning)
		}
		m.mendBlocks(stream, blocks)
		if len(blocks) == 0 && len(m.read(stream+"/meta.sum")) > 0 {
			m.keep(stream + "/msgs/all.blk")
		}
		m.mendSettings(stream, stream)
		for _, position := range m.list(stream + "/obs/*/o.dat") {
			consumer := path.Dir(position)
			m.mendSettings(consumer, stream+"/"+path.Base(consumer))
			if !isPosition(m.read(position)) {
				m.keepAndRemove(position)
			}
		}
	}
	if m.err != nil {
		return fmt.Errorf("check the files of store %s: %w", dir, m.err)
	}
	return nil
}

// mender changes nothing after its first error. Its names are relative to streamsFolder.
type mender struct {
	dir   string
	files fs.FS
	err   error
}

func (m *mender) mendBlocks(stream string, blocks []string) {
	var buffer bytes.Buffer // one for all, because a year has a hundred blocks of 8 MB
	for _, name := range blocks {
		block := m.readInto(&buffer, name)
		if isCompressed(block) {
			continue
		}
		if intact := intactRecords(block, newBlockChecksum(stream, blockNumber(name))); len(intact) < len(block) {
			m.keep(name)
			// A block that its index doesn't know makes the server rebuild that, and still remember the last sequence.
			m.write(streamsFolder, blockName(stream, lastBlockNumber(blocks)+1), nil)
			m.write(streamsFolder, name, intact)
		}
	}
}

func blockName(stream string, number int) string {
	return fmt.Sprintf("%s/msgs/%d.blk", stream, number)
}

func lastBlockNumber(blocks []string) (last int) {
	for _, name := range blocks {
		last = max(last, blockNumber(name))
	}
	return last
}

func blockNumber(name string) int {
	n, _ := strconv.Atoi(strings.TrimSuffix(path.Base(name), ".blk"))
	return n
}

// mendSettings removes damaged settings. The daemon then creates the stream or consumer again, which finds its data.
func (m *mender) mendSettings(folder, name string) {
	settings, sum := m.read(folder+"/meta.inf"), m.read(folder+"/meta.sum")
	if len(settings)+len(sum) > 0 && hex.EncodeToString(checksumOf(settings, name)) != string(sum) {
		m.keepAndRemove(folder + "/meta.inf")
		m.keepAndRemove(folder + "/meta.sum")
	}
}

func (m *mender) keep(name string) {
	kept := name
	for exists(filepath.Join(m.dir, unreportedFolder, kept)) {
		kept += ".again"
	}
	m.write(unreportedFolder, kept, m.read(name))
}

func (m *mender) keepAndRemove(name string) {
	m.keep(name)
	m.remove(name)
}

func (m *mender) remove(name string) {
	if m.err == nil {
		m.err = os.RemoveAll(filepath.Join(m.dir, streamsFolder, name))
	}
}

func (m *mender) list(pattern string) []string {
	names, err := fs.Glob(m.files, pattern)
	m.err = errors.Join(m.err, err)
	return names
}

// read returns nothing for a missing file.
func (m *mender) read(name string) []byte {
	content, err := fs.ReadFile(m.files, name)
	if !errors.Is(err, fs.ErrNotExist) {
		m.err = errors.Join(m.err, err)
	}
	return content
}

// readInto is read, with a result that lasts until the buffer is used again.
func (m *mender) readInto(buffer *bytes.Buffer, name string) []byte {
	buffer.Reset()
	file, err := m.files.Open(name)
	if err == nil {
		_, err = buffer.ReadFrom(file)
		err = errors.Join(err, file.Close())
	}
	if !errors.Is(err, fs.ErrNotExist) {
		m.err = errors.Join(m.err, err)
	}
	return buffer.Bytes()
}

func (m *mender) write(folder, name string, content []byte) {
	if m.err == nil {
		m.err = Replace(filepath.Join(m.dir, folder, name), content)
	}
}

func exists(name string) bool {
	_, err := os.Lstat(name)
	return err == nil
}

// Replace writes a private file, so that a crash leaves either the old one or the new one.
func Replace(name string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	file, err := os.OpenFile(name+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	return os.Rename(name+".new", name)
}

// Unreported returns the files that were damaged or missing since the last MarkReported, as STREAM/PATH.
func Unreported(dir string) (names []string, err error) {
	if dir == "" || !exists(filepath.Join(dir, unreportedFolder)) {
		return nil, nil
	}
	err = fs.WalkDir(os.DirFS(filepath.Join(dir, unreportedFolder)), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			names = append(names, name)
		}
		return err
	})
	return names, err
}

// KeptIn returns where MarkReported puts the damaged files.
func KeptIn(dir string, at time.Time) string {
	return filepath.Join(dir, "damaged", at.UTC().Format("20060102T150405.000Z"))
}

// MarkReported moves the files that Unreported names to where they stay.
func MarkReported(dir string, at time.Time) error {
	return os.Rename(filepath.Join(dir, unreportedFolder), KeptIn(dir, at))
}
