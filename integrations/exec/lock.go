package exec

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/bakewatch/bakewatch/actions"
)

var errRollbackStillRunning = errors.New("an earlier run of this rollback is still running")

// WithLockDir returns a factory whose rollbacks are locked in a folder that outlasts the daemon.
func (b *executorFactory) WithLockDir(dir string) actions.ExecutorFactory {
	locking := *b
	locking.lockDir = dir
	return &locking
}

// listLockDirs ends with a temporary folder, which a restart may empty. Older versions lock only there, and it is all
// that a standby on this machine may share.
func (b *executorFactory) listLockDirs() []string {
	temporary := filepath.Join(os.TempDir(), fmt.Sprintf("bakewatch-%d", os.Getuid()))
	if b.lockDir == "" {
		return []string{temporary}
	}
	return []string{b.lockDir, temporary}
}

// WaitForEarlierCall implements actions.EarlierCallWaiter.
func (e *executor) WaitForEarlierCall(ctx context.Context, key string) error {
	locks, err := e.takeLocks(ctx, key)
	releaseLocks(locks, false)
	return err
}

// FindCall says whether a rollback's command has started on this machine, and still runs. Its lock file stays only if
// its daemon has ended before it.
func (b *executorFactory) FindCall(key string) (hasStarted, isRunning bool) {
	for _, dir := range b.listLockDirs() {
		path, err := createDirAndGetLockFilePath(dir, key)
		if err != nil {
			continue
		}
		exists, isHeld := probeLock(path)
		hasStarted = hasStarted || exists
		isRunning = isRunning || isHeld
	}
	return hasStarted, isRunning
}

// takeLocks locks one rollback in each folder. The command's processes inherit the locks, and keep them if the
// daemon is killed, so that the next daemon waits for them until the context ends. If no lock can be
// made, the rollback runs without one.
func (e *executor) takeLocks(ctx context.Context, key string) (locks []*os.File, _ error) {
	if e.lockDir != "" {
		// Kubernetes opens the folders of a volume to the pod's group at each start. An error shows below.
		_ = errors.Join(os.MkdirAll(e.lockDir, 0o700), os.Chmod(e.lockDir, 0o700)) //nolint:gosec // a folder
	}
	var failures error
	for _, dir := range e.listLockDirs() {
		lock, err := waitForLock(ctx, dir, key)
		switch {
		case err == nil:
			locks = append(locks, lock)
		case errors.Is(err, errRollbackStillRunning):
			releaseLocks(locks, false)
			return nil, err
		case dir == e.lockDir:
			e.log.Warn("can't lock a rollback beside the store, so its lock may not outlast a restart", "err", err)
		}
		failures = errors.Join(failures, err)
	}
	if len(locks) == 0 {
		e.log.Warn("running a rollback without a lock: if the daemon is killed, the next one may run it a second time", "err", failures)
	}
	return locks, nil
}

func waitForLock(ctx context.Context, dir, key string) (*os.File, error) {
	path, err := createDirAndGetLockFilePath(dir, key)
	if err != nil {
		return nil, err
	}
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		lock, err := tryLock(path)
		if !errors.Is(err, errRollbackStillRunning) {
			return lock, err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil, errRollbackStillRunning
		}
	}
}

func releaseLocks(locks []*os.File, hasRemainingProcesses bool) {
	for _, lock := range locks {
		releaseLock(lock, hasRemainingProcesses)
	}
}

// createDirAndGetLockFilePath returns a path in a folder that only this user can write, so that no one
// else can block a rollback.
func createDirAndGetLockFilePath(folder, key string) (string, error) {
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
