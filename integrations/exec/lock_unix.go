//go:build unix && !solaris && !aix

package exec

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

// tryLock takes the lock or returns errRollbackStillRunning. The lock belongs to the open file, so every
// process that inherits the file holds it.
func tryLock(path string) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR|syscall.O_NOFOLLOW, 0o600) //nolint:gosec // not a path from outside
	if err != nil {
		return nil, err
	}
	err = syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) || err == nil && !isLockFileStillAtPath(file) {
		err = errRollbackStillRunning
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// probeLock neither creates nor removes the file.
func probeLock(path string) (exists, isHeld bool) {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW, 0) //nolint:gosec // not a path from outside
	if err != nil {
		return false, false
	}
	defer func() { _ = file.Close() }()
	return true, errors.Is(syscall.Flock(int(file.Fd()), syscall.LOCK_SH|syscall.LOCK_NB), syscall.EWOULDBLOCK)
}

// isLockFileStillAtPath is false if the previous holder has removed the file.
func isLockFileStillAtPath(file *os.File) bool {
	mine, err := file.Stat()
	if err != nil {
		return false
	}
	named, err := os.Lstat(file.Name())
	return err == nil && os.SameFile(mine, named)
}

// releaseLock removes the lock's file, so that background processes that still have it open block no
// one. Processes that couldn't be stopped keep the lock.
func releaseLock(lock *os.File, hasRemainingProcesses bool) {
	if !hasRemainingProcesses {
		_ = os.Remove(lock.Name())
	}
	_ = lock.Close()
}

func isOwnedByCurrentUser(info os.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && fmt.Sprint(stat.Uid) == fmt.Sprint(os.Getuid())
}
