package daemon

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/notify"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/presence"
	"github.com/bakewatch/bakewatch/configs"
)

func (d *Daemon) newStoreMonitor() *presence.Monitor {
	if n := d.settings.AtStart.NATS; n.IsEmbedded() {
		return presence.OfFolder(n.StoreDir)
	}
	return presence.OfServer(d.natsConn.JetStream())
}

func (h *health) watchStore(ctx context.Context) error {
	return h.store.Run(ctx, h.natsConn.RecoverEmbeddedStoreAfterDiskErrors)
}

func (h *health) newLostStoreProblem(cause error) notify.Problem {
	p := notify.Problem{Channels: h.chooseOutageChannels()}
	next := "Don't restart it yet, because it may still have the files open. Try now: bakewatch backup rescue.backup. " +
		"Then stop it, move the store away, and restore that file or your last backup."
	if !h.settings.AtStart.NATS.IsEmbedded() {
		p.Delay, next = journalProblemPageDelay, "Stop all daemons, and restore your last backup: bakewatch restore FILE"
	}
	p.Message = actions.Message{
		Topic: "store-gone", Level: actions.LevelUrgent, Service: "bakewatch", Lines: []string{fmt.Sprintf("Cause: %v.", cause), next},
		Title: fmt.Sprintf("Bakewatch (%s) has lost its store, so don't count on rollbacks", h.role.replicaName),
	}
	return p
}

// lockingFactory makes executors whose rollbacks can outlive the daemon, and which lock a file for that.
type lockingFactory interface {
	WithLockDir(dir string) actions.ExecutorFactory
}

// findExecutor returns the factory for rollbacks.
func (d *Daemon) findExecutor(name string) (actions.ExecutorFactory, bool) {
	factory, exists := d.settings.FindExecutor(name)
	if locking, locks := factory.(lockingFactory); locks {
		return locking.WithLockDir(rollbackLockDir(d.settings.AtStart)), exists
	}
	return factory, exists
}

// rollbackLockDir outlasts a restart. Without an embedded store, it is in systemd's StateDirectory, or where the
// store would be.
func rollbackLockDir(file *configs.DaemonConfig) string {
	if file.NATS.IsEmbedded() {
		return filepath.Join(file.NATS.StoreDir, "locks")
	}
	state, _, _ := strings.Cut(os.Getenv("STATE_DIRECTORY"), ":")
	return filepath.Join(cmp.Or(state, filepath.Join(filepath.Dir(file.FilePath), "data")), "locks")
}
