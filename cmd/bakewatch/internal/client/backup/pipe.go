package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/watcher"
)

// SaveTo is Save for a pipe. It writes nothing before the trial restore has worked.
func SaveTo(ctx context.Context, from Store, to io.Writer, now time.Time) (Report, error) {
	parent, err := from.findScratchParent()
	if err != nil {
		return Report{}, err
	}
	// The draft loses its name before it is copied, because a closed pipe kills the process.
	var file *os.File
	r, err := withDraft(ctx, from, parent, now, func(draft string) (err error) {
		file, err = os.Open(draft)
		return err
	})
	if err != nil {
		return r, err
	}
	defer file.Close()
	if _, err := io.Copy(to, file); err != nil {
		return r, fmt.Errorf("write the backup: %w", err)
	}
	return r, nil
}

// RestoreFrom is Restore for a pipe.
func RestoreFrom(ctx context.Context, from io.Reader, to Store) (r Report, err error) {
	parent, err := to.findScratchParent()
	if err != nil {
		return r, err
	}
	err = withPipedFile(from, parent, func(m manifest) error { return r.restore(ctx, m, to) })
	return r, err
}

// VerifyFrom is VerifyFile for a pipe.
func VerifyFrom(ctx context.Context, from io.Reader, each func(watcher.Entry)) (r Report, err error) {
	err = withPipedFile(from, "", func(m manifest) error {
		return withScratch("", func(scratch nats.Config) error { return r.restoreStreams(ctx, m, scratch, each) })
	})
	return r, err
}

// withPipedFile is like withFile. It keeps the input in a file without a name, because the checksum comes last.
func withPipedFile(from io.Reader, scratchParent string, use func(manifest) error) error {
	head, err := io.ReadAll(io.LimitReader(from, maxFirstLineSize))
	if err != nil {
		return fmt.Errorf("read the backup: %w", err)
	}
	if len(head) == 0 {
		return errors.New("the input is empty; with docker or kubectl, add -i")
	}
	if err := checkFirstLine(bytes.NewReader(head)); err != nil {
		return err
	}
	file, err := createUnnamedFile(scratchParent)
	if err != nil {
		return err
	}
	defer file.Close()
	size, err := io.Copy(file, io.LimitReader(io.MultiReader(bytes.NewReader(head), from), maxFileSize+1))
	if err != nil {
		return fmt.Errorf("read the backup: %w", err)
	}
	if size > maxFileSize {
		return errors.New("a backup has at most 1 TiB")
	}
	m, err := readFile(file, size)
	if err != nil {
		return err
	}
	return use(m)
}

// findScratchParent falls back to the store, because a container may be able to write nowhere else.
func (s Store) findScratchParent() (string, error) {
	probe, err := createUnnamedFile(os.TempDir())
	switch {
	case err == nil:
		return os.TempDir(), probe.Close()
	case s.NATS.IsEmbedded():
		return s.NATS.StoreDir, os.MkdirAll(s.NATS.StoreDir, 0o700)
	}
	return "", err
}

func createUnnamedFile(dir string) (*os.File, error) {
	file, err := os.CreateTemp(dir, ".bakewatch-")
	if err != nil {
		return nil, fmt.Errorf("make a temporary file: %w; set TMPDIR to a folder that you can write", err)
	}
	if err := os.Remove(file.Name()); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}
