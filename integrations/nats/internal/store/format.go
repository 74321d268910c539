package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/storefiles"
)

// Format is that of the stores that this build writes. Raise it when older builds would misread them.
// A store without a mark has format 1.
const Format = 2

// ErrNewerFormat means that this build must leave the store alone.
var ErrNewerFormat = errors.New("the store is from a newer version of Bakewatch")

const formatFile = "format"

// CheckFormat refuses the store of a newer build.
func (s Store) CheckFormat(ctx context.Context) error {
	format, err := readFact[int](ctx, s, formatSubject)
	return errors.Join(err, refuseNewer(format))
}

// CheckFormatFile does the same for an embedded store, before an older server can change its files.
func CheckFormatFile(dir string) error {
	file, err := os.Open(filepath.Join(dir, formatFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer file.Close()
	var format int
	_, _ = fmt.Fscanf(file, "%9d", &format) // if the file is damaged, the fact decides
	if err := refuseNewer(format); err != nil {
		return fmt.Errorf("%s: %w", file.Name(), err)
	}
	return nil
}

func refuseNewer(format int) error {
	if format <= Format {
		return nil
	}
	return fmt.Errorf("%w: it has format %d, and this version knows only format %d; "+
		"run the newer version again, or restore a backup from before the upgrade", ErrNewerFormat, format, Format)
}

func (s Store) hasFormatFile() bool {
	_, err := os.Stat(filepath.Join(s.Dir, formatFile))
	return s.Dir != "" && err == nil
}

func (s Store) writeFormatFile() error {
	if s.Dir == "" {
		return nil
	}
	return storefiles.Replace(filepath.Join(s.Dir, formatFile), fmt.Appendln(nil, Format))
}
