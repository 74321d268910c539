// Package backup saves Bakewatch's streams in one file, checks such files and stopped stores, and restores them.
// It never changes what it reads, and never overwrites data.
//
// Start reading at Save and Restore.
package backup

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

// A file is its first line, the snapshots, the manifest, the manifest's size in 8 bytes, and the SHA-256 of all that.
const (
	firstLine        = "Bakewatch backup, format %d\n"
	format           = 1
	trailerSize      = 8 + sha256.Size
	maxFirstLineSize = 64
	maxManifestSize  = 16 << 20
	maxFileSize      = 1 << 40
)

// streamNames end with the journal, so that it has every event that counts as handled, and every entry that a fact names.
var streamNames = []string{nats.DeadLetterStreamName, nats.DefaultDeploymentStreamName, nats.FactStreamName, nats.JournalStreamName}

var errDamagedFile = errors.New("the backup is damaged or cut short; copy it again, or use an earlier one")

type manifest struct {
	At         time.Time                 `json:"at"`
	Server     string                    `json:"nats_version"`
	Snapshots  []snapshot                `json:"snapshots"`
	LateFacts  []jetstream.RawStreamMsg  `json:"late_facts,omitempty"`
	DisarmFile *string                   `json:"disarm_file,omitempty"`
	Damage     []nats.IntegrityViolation `json:"damage,omitempty"` // that the snapshots don't show
}

// writeFile calls writeSnapshots for the middle of the file.
func writeFile(to io.Writer, writeSnapshots func(io.Writer) (manifest, error)) error {
	sum := sha256.New()
	summed := io.MultiWriter(to, sum)
	if _, err := fmt.Fprintf(summed, firstLine, format); err != nil {
		return err
	}
	m, err := writeSnapshots(summed)
	if err != nil {
		return err
	}
	text, err := json.Marshal(m)
	if err != nil {
		return err
	}
	if _, err := summed.Write(binary.BigEndian.AppendUint64(text, uint64(len(text)))); err != nil {
		return err
	}
	_, err = to.Write(sum.Sum(nil))
	return err
}

// withFile calls use only if the whole file is intact.
func withFile(name string, use func(manifest) error) error {
	info, err := os.Stat(name)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() || info.Size() > maxFileSize {
		return fmt.Errorf("%s: a backup is a regular file of up to 1 TiB", name)
	}
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	m, err := readFile(file, info.Size())
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return use(m)
}

func checkFirstLine(head io.Reader) error {
	var found int
	if _, err := fmt.Fscanf(head, firstLine, &found); err != nil {
		return errors.New("this isn't a file from bakewatch backup; if it is compressed or encrypted, unpack it first")
	}
	if found != format {
		return fmt.Errorf("the backup has format %d, and this version knows only format %d; use the version that wrote it", found, format)
	}
	return nil
}

func readFile(file io.ReaderAt, size int64) (m manifest, _ error) {
	if err := checkFirstLine(io.NewSectionReader(file, 0, maxFirstLineSize)); err != nil {
		return m, err
	}
	start, end := int64(len(fmt.Sprintf(firstLine, format))), size-trailerSize
	if end < start {
		return m, errDamagedFile
	}
	sum, trailer := sha256.New(), make([]byte, trailerSize)
	if _, err := file.ReadAt(trailer, end); err != nil {
		return m, err
	}
	if _, err := io.Copy(sum, io.NewSectionReader(file, 0, size-sha256.Size)); err != nil {
		return m, err
	}
	length := binary.BigEndian.Uint64(trailer)
	if !bytes.Equal(sum.Sum(nil), trailer[8:]) || length > maxManifestSize {
		return m, errDamagedFile
	}
	end -= int64(length)
	if end < start || json.NewDecoder(io.NewSectionReader(file, end, int64(length))).Decode(&m) != nil {
		return m, errDamagedFile
	}
	return m, m.locateSnapshots(file, start, end)
}

// locateSnapshots accepts only Bakewatch's streams, in their order and up to the journal.
func (m *manifest) locateSnapshots(file io.ReaderAt, start, end int64) error {
	allowed := streamNames
	for i, s := range m.Snapshots {
		at := slices.Index(allowed, s.Stream)
		if at < 0 || s.Config == nil || s.Size <= 0 || s.Size > end-start {
			return errDamagedFile
		}
		m.Snapshots[i].data = io.NewSectionReader(file, start, s.Size)
		allowed, start = allowed[at+1:], start+s.Size
	}
	if len(allowed) > 0 || start != end {
		return errDamagedFile
	}
	return nil
}
