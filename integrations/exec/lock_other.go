//go:build !unix || solaris || aix

package exec

import (
	"errors"
	"os"
)

func tryLock(string) (*os.File, error) { return nil, errors.New("this system has no flock") }

func probeLock(string) (exists, isHeld bool) { return false, false }

func releaseLock(*os.File, bool) {}

func isOwnedByCurrentUser(os.FileInfo) bool { return true }
