package exec

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/release"
)

// OutlivesDaemon is true for a command that can't be repeated. It also returns how long that may take to stop after its timeout.
func (b *executorFactory) OutlivesDaemon() (stopTimeout time.Duration, outlives bool) {
	return time.Duration(b.options.TerminationGracePeriod), !b.options.Idempotent
}

// withoutCancelWhenDaemonStops keeps an upgrade of the daemon, or the loss of its lease, from leaving a rollback half done.
// The deadline still holds.
func withoutCancelWhenDaemonStops(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(parent))
	stop := context.AfterFunc(parent, func() {
		deadline, hasDeadline := parent.Deadline()
		switch {
		case !errors.Is(context.Cause(parent), actions.ErrDaemonStops):
			cancel(parent.Err())
		case hasDeadline:
			timer := time.AfterFunc(time.Until(deadline), func() { cancel(context.DeadlineExceeded) })
			context.AfterFunc(ctx, func() { timer.Stop() })
		}
	})
	return ctx, func() { stop(); cancel(nil) }
}

// FindLeftovers implements release.LeftoverFinder. That the target is live doesn't show that the command's later steps have run.
func (e *executor) FindLeftovers(context.Context) release.Leftovers {
	if !e.hasTimedOut.Load() || e.IsIdempotent() {
		return release.Leftovers{}
	}
	text := "Bakewatch stopped " + e.options.RollbackCommand[0] + " at the plan's timeout. Check what it has left undone."
	return release.Leftovers{Text: text, NeedPeople: true, AreOfTimeout: true}
}

// outputFlushTimeout is reached if a command's background process keeps its output open.
const outputFlushTimeout = 2 * time.Second

// startOutputRelay returns a pipe to output that is still read when the daemon is gone. With the daemon's own pipe, a
// command would die of SIGPIPE at its next line. A file would make it fail on a full disk.
func startOutputRelay(output io.Writer) (pipe io.Writer, flush func(), err error) {
	cat, err := exec.LookPath("cat")
	if err != nil {
		return nil, nil, err
	}
	reader, writer, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = reader.Close() }()
	relay := exec.CommandContext(context.Background(), "/bin/sh", "-c", `"$0" || exec "$0" >/dev/null`, cat) //nolint:gosec // a fixed script
	relay.Stdin, relay.Stdout, relay.Env = reader, output, []string{}
	configureOwnProcessGroup(relay)
	if err := relay.Start(); err != nil {
		return nil, nil, errors.Join(err, writer.Close())
	}
	ended := make(chan struct{})
	go func() { _ = relay.Wait(); close(ended) }()
	return writer, func() {
		_ = writer.Close()
		select {
		case <-ended:
		case <-time.After(outputFlushTimeout):
		}
	}, nil
}
