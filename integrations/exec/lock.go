package exec

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

var errRollbackStillRunning = errors.New("an earlier run of this rollback is still running")

// WaitForEarlierCall implements actions.EarlierCallWaiter.
func (e *executor) WaitForEarlierCall(ctx context.Context, key string) error {
	lock, err := e.waitAndTakeLockOfSameRollback(ctx, key)
	releaseLock(lock, false)
	return err
}

// waitAndTakeLockOfSameRollback takes the lock of one rollback. The command's processes inherit it, and keep it if the
// daemon is killed, so that the next daemon waits for them until the context ends. If no lock can be
// made, the rollback runs without one.
func (e *executor) waitAndTakeLockOfSameRollback(ctx context.Context, key string) (*os.File, error) {
	path, err := createDirAndGetLockFilePath(key)
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for err == nil {
		lock, tried := tryLock(path)
		if tried == nil {
			return lock, nil
		}
		if !errors.Is(tried, errRollbackStillRunning) {
			err = tried
			break
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil, errRollbackStillRunning
		}
	}
	e.log.Warn("running a rollback without a lock: if the daemon is killed, the next one may run it a second time", "err", err)
	return nil, nil
}

// createDirAndGetLockFilePath returns a path in a folder that only this user can write, so that no one
// else can block a rollback.
func createDirAndGetLockFilePath(key string) (string, error) {
	folder := filepath.Join(os.TempDir(), fmt.Sprintf("bakewatch-%d", os.Getuid()))
	if err := os.Mkdir(folder, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return "", err
	}
	info, err := os.Lstat(folder)
	if err != nil {
		return "", err
	}
	if !info.IsDir() || info.Mode().Perm() != 0o700 || !isOwnedByCurrentUser(info) {
		return "", fmt.Errorf("%s must be a folder of this user with mode 0700", folder)
	}
	return filepath.Join(folder, fmt.Sprintf("%x.lock", sha256.Sum256([]byte(key)))), nil
}
