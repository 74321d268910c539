package nats

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	storeCheckInterval = time.Second / 2
	// Opening needs more space than staying open, so that a nearly full disk doesn't switch between the two.
	freeBytesToKeepStoreOpen = 1
	freeBytesToReopenStore   = 256 << 10
	// minTimeBetweenStoreFailures tells a broken disk from a single error.
	minTimeBetweenStoreFailures = time.Minute
)

// CheckEmbeddedStore returns an error while the embedded server can't write. With an external server it returns nil.
func (c *Conn) CheckEmbeddedStore() error {
	if c.embeddedServer == nil {
		return nil
	}
	if err := c.embeddedServer.outage.Load(); err != nil {
		return *err
	}
	return c.embeddedServer.checkHealth()
}

// RecoverEmbeddedStoreAfterDiskErrors restarts the embedded server whenever its disk has space again, because NATS
// never writes to a stream after one failed write. It runs until ctx ends, or returns an error if waiting won't help.
func (c *Conn) RecoverEmbeddedStoreAfterDiskErrors(ctx context.Context) error {
	if c.embeddedServer == nil {
		return nil
	}
	var lastFailedAt time.Time
	for {
		cause := c.embeddedServer.waitForDiskError(ctx)
		if cause == nil {
			return nil
		}
		if !isDiskFull(checkFreeSpace(c.cfg.StoreDir, freeBytesToReopenStore)) { // waiting for space won't help
			if time.Since(lastFailedAt) < minTimeBetweenStoreFailures {
				return fmt.Errorf("%s keeps failing; check its disk: %w", c.displayAddress(), cause)
			}
			lastFailedAt = time.Now()
		}
		if err := c.closeAndReopenStore(ctx, cause); err != nil && ctx.Err() == nil {
			return fmt.Errorf("%s can't be opened again; check its disk: %w", c.displayAddress(), err)
		}
	}
}

// waitForDiskError returns nil when ctx ends.
func (e *embeddedServer) waitForDiskError(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(storeCheckInterval):
		}
		if err := checkFreeSpace(e.storeDir, freeBytesToKeepStoreOpen); isDiskFull(err) {
			return errors.Unwrap(err) // without the name of the temporary file
		}
		if err := e.checkHealth(); err != nil {
			return err
		}
	}
}

func (c *Conn) closeAndReopenStore(ctx context.Context, cause error) error {
	e, outage := c.embeddedServer, fmt.Errorf("%s can't be written: %w", c.displayAddress(), cause)
	e.outage.Store(&outage)
	c.log.Error("the store is closed until its disk has space", slog.Any("error", outage))
	// Otherwise one stream may still accept events that the journal can't record.
	if err := e.server.Load().ShutdownJetStream(); err != nil {
		return err
	}
	if err := c.refuseEventsUntilDiskHasSpace(ctx, outage); err != nil {
		return err
	}
	e.stop()
	e.log.firstFatalText.Store(nil)
	if err := e.start(ctx); err != nil {
		return err
	}
	// The server also starts if it couldn't read a stream.
	for _, want := range c.cfg.requiredStreams() {
		err := backoff.Retry(func() error {
			_, err := c.js.Stream(ctx, want.Name)
			return err
		}, backoff.WithContext(backoff.WithMaxRetries(newUnlimitedRetryBackoff(), 15), ctx))
		if err != nil {
			return fmt.Errorf("stream %s: %w", want.Name, err)
		}
	}
	e.outage.Store(nil)
	c.log.Info("the store works again")
	return nil
}

// refuseEventsUntilDiskHasSpace answers in JetStream's place, so that publishers learn the reason.
func (c *Conn) refuseEventsUntilDiskHasSpace(ctx context.Context, reason error) error {
	refusal, err := json.Marshal(map[string]jetstream.APIError{"error": {Code: http.StatusServiceUnavailable, Description: reason.Error()}})
	if err != nil {
		return err
	}
	for _, subject := range c.cfg.EventSubjects {
		sub, err := c.nc.Subscribe(subject, c.guardReplies(func(msg *nats.Msg) { _ = msg.Respond(refusal) }))
		if err != nil {
			return err
		}
		defer func() { _ = sub.Unsubscribe() }()
	}
	return backoff.Retry(func() error {
		err := checkFreeSpace(c.cfg.StoreDir, freeBytesToReopenStore)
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
