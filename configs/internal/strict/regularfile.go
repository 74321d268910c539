package strict

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
)

// OpenFileFunc is os.OpenFile, or the OpenFile of an os.Root.
type OpenFileFunc func(path string, flag int, perm os.FileMode) (*os.File, error)

// ReadRegularFile reads at most one byte more than maxBytes. It refuses pipes and devices, which
// could make it wait forever.
func ReadRegularFile(open OpenFileFunc, path string, maxBytes int64) ([]byte, error) {
	f, err := open(path, os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOCTTY, 0)
	if err != nil {
		return nil, NewUnreadableFileError(err)
	}
	defer f.Close() //nolint:errcheck // only read
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil, NewUnreadableFileError(cmp.Or(err, errors.New("it is not a regular file")))
	}
	data, err := io.ReadAll(io.LimitReader(f, maxBytes+1))
	if err != nil {
		return nil, NewUnreadableFileError(err)
	}
	return data, nil
}

// NewUnreadableFileError says why a file can't be read. It leaves out the path, which a Problem has.
func NewUnreadableFileError(cause error) error {
	return fmt.Errorf("cannot be read: %w", cmp.Or(errors.Unwrap(cause), cause))
}
