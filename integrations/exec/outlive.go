package exec

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"time"

	"github.com/bakewatch/bakewatch/actions"
)

// withoutCancelWhenDaemonStops keeps an upgrade of the daemon from leaving a rollback half done.
func withoutCancelWhenDaemonStops(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(parent))
	stop := context.AfterFunc(parent, func() {
		if !errors.Is(context.Cause(parent), actions.ErrDaemonStops) {
			cancel(parent.Err())
		}
	})
	return ctx, func() { stop(); cancel(nil) }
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
