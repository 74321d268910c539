package embedded

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/gofrs/flock"
)

const storeLockFileName = "bakewatch.lock"

// StoreLockedError says that another process uses the store directory. Without the lock,
// two servers could write to the same directory.
type StoreLockedError struct {
	StoreDir    string    `json:"-"`
	PID         int       `json:"pid"`
	Host        string    `json:"host"`
	LockedSince time.Time `json:"since"`
}

func (e *StoreLockedError) Error() string {
	if e.PID == 0 {
		return fmt.Sprintf("store %s is in use by another process; stop it, or use another store", e.StoreDir)
	}
	return fmt.Sprintf("store %s is in use by process %d on %s since %s; stop it, or use another store",
		e.StoreDir, e.PID, e.Host, e.LockedSince.Format(time.RFC3339))
}

// lockStore locks the store directory, or returns a *StoreLockedError.
func lockStore(store string, now time.Time) (*flock.Flock, error) {
	path := filepath.Join(store, storeLockFileName)
	lock := flock.New(path, flock.SetPermissions(0o600), flock.SetFlag(os.O_CREATE|os.O_RDWR))
	held, err := lock.TryLock()
	if err != nil {
		return nil, fmt.Errorf("lock store %s: %w", store, err)
	}
	if !held {
		return nil, readStoreLockedError(store)
	}
	if err := writeHolderToLockFile(path, now); err != nil {
		_ = lock.Close()
		return nil, fmt.Errorf("lock store %s: %w", store, err)
	}
	return lock, nil
}

func writeHolderToLockFile(path string, now time.Time) error {
	host, err := os.Hostname()
	if err != nil {
		host = "unknown host"
	}
	dir, _ := filepath.Abs(filepath.Dir(path))
	line, err := json.Marshal(lockHolder{StoreLockedError{PID: os.Getpid(), Host: host, LockedSince: now.UTC().Truncate(time.Second)}, dir})
	if err != nil {
		return err
	}
	// Write in place, because a new file wouldn't be locked.
	return os.WriteFile(path, line, 0o600)
}

func readStoreLockedError(store string) error {
	held := &StoreLockedError{StoreDir: store}
	text, err := os.ReadFile(filepath.Join(store, storeLockFileName))
	if err != nil || json.Unmarshal(text, held) != nil {
		return &StoreLockedError{StoreDir: store} // the holder hasn't written its name yet
	}
	return held
}

// lockHolder is what the lock file says.
type lockHolder struct {
	StoreLockedError
	Dir string `json:"dir"`
}

// LockToRead keeps daemons out of a store directory, and changes nothing in it. The error is a *StoreLockedError
// if a daemon uses this very directory. Its address file can't tell, because a copy has that too.
func LockToRead(store string) (unlock func(), _ error) {
	lock := flock.New(filepath.Join(store, storeLockFileName), flock.SetFlag(os.O_RDONLY))
	switch held, err := lock.TryRLock(); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return nil, fmt.Errorf("lock store %s: %w", store, err)
	case !held && !isLinkedCopy(store):
		return nil, readStoreLockedError(store)
	}
	return func() { _ = lock.Close() }, nil
}

// isLinkedCopy reports whether the store only shares the lock file of another, as after cp -al.
func isLinkedCopy(store string) bool {
	var holder lockHolder
	path := filepath.Join(store, storeLockFileName)
	text, err := os.ReadFile(path)
	return err == nil && json.Unmarshal(text, &holder) == nil && holder.Dir != "" &&
		isSameFile(path, filepath.Join(holder.Dir, storeLockFileName)) && !isSameFile(store, holder.Dir)
}

func isSameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}
