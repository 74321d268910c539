// Package userfile reads the files that people give to Bakewatch: up to a limit, and in the encodings
// that editors and shells write. Its errors never quote a file. Start reading at ReadText.
package userfile

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
)

// Limit is the size of a kind of file, in bytes. docs/reference/daemon.md lists them.
type Limit int64

// The limits that several packages share.
const (
	MaxSecret Limit = 64 << 10
	MaxTOML   Limit = 1 << 20
	MaxPEM    Limit = 4 << 20
	MaxYAML   Limit = 4 << 20
)

// MaxPlanFiles limits the plans of a daemon and of a check. More is probably a mistake.
const MaxPlanFiles = 20_000

func (l Limit) String() string {
	if l < 1<<20 {
		return fmt.Sprintf("%d KiB", l>>10)
	}
	return fmt.Sprintf("%d MiB", l>>20)
}

func (l Limit) check(name string, size int64) error {
	if size > int64(l) {
		return &os.PathError{Op: "read", Path: name, Err: fmt.Errorf("it is larger than %s; shorten it, or check the path", l)}
	}
	return nil
}

// ReadText reads a file or a pipe, and returns its text as Decode does.
func ReadText(path string, limit Limit) ([]byte, error) {
	data, err := ReadBytes(path, limit)
	return Decode(data), err
}

// ReadBytes returns the content unchanged, as a signature needs it.
func ReadBytes(path string, limit Limit) ([]byte, error) {
	if err := CheckSize(path, limit); err != nil {
		return nil, err
	}
	file, err := os.Open(path) //nolint:gosec // the user chooses the file
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // only read
	return ReadAll(path, file, limit)
}

// ReadAll is ReadBytes for a stream, which errors call name.
func ReadAll(name string, from io.Reader, limit Limit) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(from, int64(limit)+1))
	if err = cmp.Or(err, limit.check(name, int64(len(data)))); err != nil {
		return nil, err
	}
	return data, nil
}

// CheckSize is for a file that a library opens. It leaves all other errors to that library.
func CheckSize(path string, limit Limit) error {
	if info, err := os.Stat(path); err == nil {
		return limit.check(path, info.Size())
	}
	return nil
}

// CheckPlain is CheckSize for a library that can't decode. It also refuses what Decode would change.
func CheckPlain(path string, limit Limit) error {
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
		data, _ := ReadBytes(path, limit)
		if name, _ := detectEncoding(data); name != "" {
			return fmt.Errorf("%s is in %s; save it as UTF-8 without a byte order mark (BOM)", path, name)
		}
	}
	return CheckSize(path, limit)
}

// Secrets is a secret manager for Prometheus' HTTP client. Its references are paths.
type Secrets struct{}

// Fetch returns the file's text without surrounding white space.
func (Secrets) Fetch(_ context.Context, path string) (string, error) {
	text, err := ReadText(path, MaxPEM)
	return string(bytes.TrimSpace(text)), err
}
