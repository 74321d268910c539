// Package presence notices that a store is deleted, moved or unmounted while a daemon uses it. An embedded server
// doesn't: it goes on with the files that it has open. The package changes nothing.
//
// Start reading at Monitor.Run.
package presence

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

// checkInterval is short, because the server closes idle files, and a backup can only save what is still open.
const checkInterval = time.Second

// exitDelay is enough to notice a loss, and to send the page with a few retries.
const exitDelay = 15 * time.Second

// Monitor watches one store.
type Monitor struct {
	find       func(context.Context) error
	isEmbedded bool
	loss       atomic.Pointer[error]
}

// OfFolder returns the monitor of an embedded store that has its streams by now.
func OfFolder(dir string) *Monitor {
	journal := streamFolder(dir, nats.JournalStreamName)
	opened, _ := os.Stat(journal) // CheckFiles tells if it is missing
	return &Monitor{isEmbedded: true, find: func(context.Context) error {
		if now, err := os.Stat(journal); err == nil && opened != nil && !os.SameFile(opened, now) {
			return fmt.Errorf("store %s was replaced with another copy", dir)
		}
		return CheckFiles(dir)
	}}
}

// OfServer returns the monitor of an external NATS. A server that doesn't answer hasn't lost anything yet.
func OfServer(js jetstream.StreamManager) *Monitor {
	return &Monitor{find: func(ctx context.Context) error {
		for _, name := range []string{nats.JournalStreamName, nats.FactStreamName} {
			if _, err := js.Stream(ctx, name); errors.Is(err, jetstream.ErrStreamNotFound) {
				return fmt.Errorf("the stream %s no longer exists", name)
			}
		}
		return nil
	}}
}

// Check says what is gone, or returns nil.
func (m *Monitor) Check() error {
	if loss := m.loss.Load(); loss != nil {
		return *loss
	}
	return nil
}

// Run watches until ctx ends or keepOpen fails, which restarts an embedded server after disk errors. If the store is
// gone then, Run returns late: the daemon must page before it exits, because the next one may find no trace.
func (m *Monitor) Run(ctx context.Context, keepOpen func(context.Context) error) error {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	watcher.Go(func() { m.watch(ctx) })
	err := keepOpen(ctx)
	switch {
	case err == nil: // at once for an external server
		<-ctx.Done()
	case m.find(ctx) != nil:
		select {
		case <-ctx.Done():
		case <-time.After(exitDelay):
		}
	}
	return err
}

// watch returns once files are gone. Those that appear later aren't the ones that the server has written to.
func (m *Monitor) watch(ctx context.Context) {
	wasMissing := false // once may be a moment in which the server replaces a file
	for !m.isEmbedded || m.Check() == nil {
		select {
		case <-ctx.Done():
			return
		case <-time.After(checkInterval):
		}
		loss := m.find(ctx)
		if wasMissing {
			m.loss.Store(&loss)
		}
		wasMissing = loss != nil
	}
}

// CheckFiles returns an error if a stream of a running embedded server has no file of messages. Even an empty one has.
func CheckFiles(dir string) error {
	isBlock := func(file fs.DirEntry) bool { return filepath.Ext(file.Name()) == ".blk" }
	for _, name := range []string{nats.JournalStreamName, nats.FactStreamName, nats.DefaultDeploymentStreamName, nats.DeadLetterStreamName} {
		files, err := os.ReadDir(filepath.Join(streamFolder(dir, name), "msgs"))
		if errors.Is(err, fs.ErrNotExist) || err == nil && !slices.ContainsFunc(files, isBlock) {
			return fmt.Errorf("the files of %s are gone from store %s", name, dir)
		}
	}
	return nil
}

func streamFolder(dir, stream string) string {
	return filepath.Join(dir, "jetstream", "$G", "streams", stream)
}
