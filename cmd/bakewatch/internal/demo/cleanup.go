package demo

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"
)

const (
	exitCodeInterrupted = 130
	// stopTimeout is how long a demo gets to stop by itself. While it runs, it could create its removed folder again.
	stopTimeout = 5 * time.Second
)

// removeFolderDespiteSignals returns a function that removes the folder. Until it has, a second Ctrl-C doesn't kill the
// process, but only limits how long the demo may take to stop.
func removeFolderDespiteSignals(ctx context.Context, folder string, tell *storyPrinter) (remove func()) {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	cancel := context.AfterFunc(ctx, func() {
		tell.printLine("Stopping …")
		<-signals // this one has ended the context
		if _, isSecond := <-signals; isSecond {
			time.AfterFunc(stopTimeout, func() {
				_ = os.RemoveAll(folder)
				os.Exit(exitCodeInterrupted)
			})
		}
	})
	return func() {
		cancel()
		_ = os.RemoveAll(folder)
		signal.Stop(signals)
		close(signals)
	}
}
