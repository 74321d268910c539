package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	client "github.com/nats-io/nats.go"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

// dataFolder is where the embedded server keeps its files in a store.
const dataFolder = "jetstream"

// Store is where a daemon keeps its data.
type Store struct {
	NATS       nats.Config
	DisarmFile string // empty: unknown
}

func withConn(ctx context.Context, cfg nats.Config, use func(*nats.Conn) error) error {
	cfg.HasPrivateInbox = true // facts hold keys
	conn, err := nats.StartOrConnectWithoutStreamCheck(ctx, cfg)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(ctx) }() // every write was acknowledged
	if err = use(conn); err != nil && errors.Is(conn.RawConn().LastError(), client.ErrPermissionViolation) {
		return fmt.Errorf(`%w; use the daemon's NATS user, and let it publish to "$JS.SNAPSHOT.>"`, err)
	}
	return err
}

// withScratch makes a private store for a while. An empty parent means the folder for temporary files.
func withScratch(parent string, use func(nats.Config) error) error {
	dir, err := os.MkdirTemp(parent, ".bakewatch-")
	if err != nil {
		return fmt.Errorf("make a temporary folder: %w", err)
	}
	defer os.RemoveAll(dir)
	return use(nats.Config{StoreDir: dir, IsScratch: true})
}

// withCopy opens a copy of a stopped store, because the server repairs the files that it opens. It passes on the
// damage that opening hides. The error is a *nats.StoreLockedError if a daemon runs there.
func withCopy(ctx context.Context, dir, scratchParent string, use func(*nats.Conn, []nats.IntegrityViolation) error) error {
	unlock, err := nats.LockStoreToRead(dir)
	if err != nil {
		return err
	}
	defer unlock()
	streams := filepath.Join(dir, dataFolder, "$G", "streams")
	if isMissing(filepath.Join(streams, nats.JournalStreamName)) {
		return fmt.Errorf("store %s has no journal; name the folder that has %s/ in it, or use another copy", dir, dataFolder)
	}
	var damage []nats.IntegrityViolation
	if isMissing(filepath.Join(streams, nats.FactStreamName)) {
		damage = append(damage, missingFacts)
	}
	return withScratch(scratchParent, func(scratch nats.Config) error {
		for _, name := range []string{dataFolder, "format", "damaged/new", "nats.json", "starting"} { // the last two tell of a kill
			if err := copyTree(filepath.Join(dir, name), filepath.Join(scratch.StoreDir, name)); err != nil {
				return fmt.Errorf("copy store %s: %w", dir, err)
			}
		}
		unlock()
		return withConn(ctx, scratch, func(conn *nats.Conn) error {
			if err := conn.EnsureStreamsOrOnlyCheck(ctx); err != nil { // finds the data of streams with damaged settings
				return err
			}
			return use(conn, damage)
		})
	})
}

// copyTree follows links. A copied link would let the server change the original.
func copyTree(from, to string) error {
	info, err := os.Stat(from)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode().IsRegular():
		if err := copyFile(from, to); err != nil {
			return err
		}
		return os.Chtimes(to, info.ModTime(), info.ModTime()) // tells an unfinished change from damage
	}
	entries, err := os.ReadDir(from)
	err = errors.Join(err, os.MkdirAll(to, 0o700))
	for _, e := range entries {
		if err == nil {
			err = copyTree(filepath.Join(from, e.Name()), filepath.Join(to, e.Name()))
		}
	}
	return err
}

func copyFile(from, to string) error {
	file, err := os.Open(from)
	if err != nil {
		return err
	}
	defer file.Close()
	return createFile(to, func(w io.Writer) error {
		_, err := io.Copy(w, file)
		return err
	})
}

func createFile(name string, write func(io.Writer) error) error {
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(write(file), file.Close())
}

// moveIntoPlace gives a file or folder its name once all of it is on the disk.
func moveIntoPlace(from, to string) error {
	err := filepath.WalkDir(from, func(name string, _ fs.DirEntry, err error) error { return errors.Join(err, syncFile(name)) })
	if err != nil {
		return err
	}
	if !isMissing(to) {
		return fmt.Errorf("%s: %w", to, fs.ErrExist)
	}
	return errors.Join(os.Rename(from, to), syncFile(filepath.Dir(to)))
}

func syncFile(name string) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}

func isMissing(name string) bool {
	_, err := os.Lstat(name)
	return errors.Is(err, fs.ErrNotExist)
}
