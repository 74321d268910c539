package embedded

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/cenkalti/backoff/v4"
)

const (
	storeCheckInterval = time.Second / 2
	// Opening needs more space than staying open, so that a nearly full disk doesn't switch between the two.
	freeBytesToKeepStoreOpen = 1
	freeBytesToReopenStore   = 256 << 10
	// minTimeBetweenStoreFailures tells a broken disk from a single error.
	minTimeBetweenStoreFailures = time.Minute
)

// Check returns an error while the embedded server can't write. A nil server has none.
func (e *Server) Check() error {
	if e == nil {
		return nil
	}
	if err := e.outage.Load(); err != nil {
		return *err
	}
	return e.checkHealth()
}

// Recover restarts the embedded server whenever its disk has space again, because NATS
// never writes to a stream after one failed write. It runs until ctx ends, or returns an error if waiting won't help.
// whileClosed gets the reason, and must call WaitForSpace. A nil server has nothing to do.
func (e *Server) Recover(ctx context.Context, whileClosed func(context.Context, error) error, waitForStreams func(context.Context) error) error {
	if e == nil {
		return nil
	}
	var lastFailedAt time.Time
	for {
		cause := e.waitForDiskError(ctx)
		if cause == nil {
			return nil
		}
		if !isDiskFull(checkFreeSpace(e.cfg.StoreDir, freeBytesToReopenStore)) { // waiting for space won't help
			if time.Since(lastFailedAt) < minTimeBetweenStoreFailures {
				return fmt.Errorf("store %s keeps failing; check its disk: %w", e.cfg.StoreDir, cause)
			}
			lastFailedAt = time.Now()
		}
		if err := e.closeAndReopenStore(ctx, cause, whileClosed, waitForStreams); err != nil && ctx.Err() == nil {
			return fmt.Errorf("store %s can't be opened again; check its disk: %w", e.cfg.StoreDir, err)
		}
	}
}

// waitForDiskError returns nil when ctx ends.
func (e *Server) waitForDiskError(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(storeCheckInterval):
		}
		if err := checkFreeSpace(e.cfg.StoreDir, freeBytesToKeepStoreOpen); isDiskFull(err) {
			return errors.Unwrap(err) // without the name of the temporary file
		}
		if err := e.checkHealth(); err != nil {
			return err
		}
	}
}

func (e *Server) closeAndReopenStore(ctx context.Context, cause error, whileClosed func(context.Context, error) error, waitForStreams func(context.Context) error) error {
	outage := fmt.Errorf("store %s can't be written: %w", e.cfg.StoreDir, cause)
	e.outage.Store(&outage)
	e.cfg.Log.Error("the store is closed until its disk has space", slog.Any("error", outage))
	// Otherwise one stream may still accept events that the journal can't record.
	if err := e.current().ShutdownJetStream(); err != nil {
		return err
	}
	if err := whileClosed(ctx, outage); err != nil {
		return err
	}
	e.stop()
	e.log.firstFatalText.Store(nil)
	if err := e.start(ctx); err != nil {
		return err
	}
	// The server also starts if it couldn't read a stream.
	if err := waitForStreams(ctx); err != nil {
		return err
	}
	e.outage.Store(nil)
	e.cfg.Log.Info("the store works again")
	return nil
}

// WaitForSpace returns nil once the store can be opened again.
func (e *Server) WaitForSpace(ctx context.Context) error {
	return backoff.Retry(func() error {
		err := checkFreeSpace(e.cfg.StoreDir, freeBytesToReopenStore)
		if isDiskFull(err) {
			return err
		}
		return backoff.Permanent(err)
	}, backoff.WithContext(backoff.NewConstantBackOff(storeCheckInterval), ctx))
}

// checkFreeSpace writes a temporary file. Unlike the disk's statistics, that also respects quotas and inodes.
func checkFreeSpace(dir string, bytes int) error {
	file, err := os.CreateTemp(dir, ".free-space-")
	if err != nil {
		return err
	}
	defer file.Close()
	if err := os.Remove(file.Name()); err != nil {
		return err
	}
	_, err = file.Write(make([]byte, bytes))
	return err
}

// isDiskFull compares texts, because the server's errors come from its log.
func isDiskFull(err error) bool {
	return err != nil && slices.ContainsFunc([]error{syscall.ENOSPC, syscall.EDQUOT, syscall.EFBIG}, func(full error) bool {
		return strings.Contains(err.Error(), full.Error())
	})
}
