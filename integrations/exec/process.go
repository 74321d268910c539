package exec

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
)

// How long a stopped command may take to end: together at most actions.ExecutorStopTimeout.
const (
	exitTimeoutAfterSIGKILL          = 5 * time.Second
	maxGracePeriod                   = actions.ExecutorStopTimeout - exitTimeoutAfterSIGKILL
	terminationGracePeriodAtShutdown = 500 * time.Millisecond // a daemon that stops gives its rollbacks one second
	maxLiveCommandGracePeriod        = time.Second
)

type commandSpec struct {
	argv                   []string
	idempotencyKey         string
	extraEnv               []string  // NAME=value
	stdout                 io.Writer // nil adds it to the result's output, in order with stderr
	terminationGracePeriod time.Duration
	inheritedLocks         []*os.File
}

type commandResult struct {
	exitCode               int    // -1 after a signal
	exitStatusText         string // "exit status 3", "signal: killed"
	wasStopped             bool   // by the timeout or the daemon's end
	hasUnkillableProcesses bool   // even SIGKILL didn't end all
	outputTail             *tailBuffer
}

// runCommand runs a command and waits for it. An error means that it didn't start.
func (e *executor) runCommand(ctx context.Context, c commandSpec) (commandResult, error) {
	ended := commandResult{outputTail: &tailBuffer{}}
	cmd, err := e.newCommand(ctx, c, ended.outputTail)
	if err != nil {
		return commandResult{}, err
	}
	if c.stdout == nil {
		if relay, flush, err := startOutputRelay(ended.outputTail); err == nil {
			cmd.Stdout, cmd.Stderr = relay, relay
			defer flush()
		}
	}
	gracePeriod, stoppedAt := c.terminationGracePeriod, time.Time{}
	cmd.Cancel = func() error { // Wait reads WaitDelay after Cancel has returned
		stoppedAt = time.Now()
		if !errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
			gracePeriod = min(gracePeriod, terminationGracePeriodAtShutdown)
			cmd.WaitDelay = gracePeriod
		}
		return terminateProcessGroup(cmd.Process.Pid)
	}
	if err := cmd.Start(); err != nil {
		return commandResult{}, err
	}
	for _, lock := range c.inheritedLocks {
		_ = lock.Close() // now only the command's processes hold the lock
	}
	waitErr := cmd.Wait()
	if ended.wasStopped = !stoppedAt.IsZero(); ended.wasStopped { // its children may have ignored SIGTERM
		if ended.hasUnkillableProcesses = !waitForGroupThenKill(cmd.Process.Pid, gracePeriod-time.Since(stoppedAt)); ended.hasUnkillableProcesses {
			e.log.Warn("some processes of a stopped command are still running", "group", cmd.Process.Pid)
		}
	}
	if cmd.ProcessState == nil {
		ended.exitCode, ended.exitStatusText = -1, fmt.Sprintf("an unknown status (%v)", waitErr)
	} else {
		ended.exitCode, ended.exitStatusText = cmd.ProcessState.ExitCode(), cmd.ProcessState.String()
	}
	return ended, nil
}

func (e *executor) newCommand(ctx context.Context, c commandSpec, output io.Writer) (*exec.Cmd, error) {
	env, err := e.buildEnvironment(c.idempotencyKey)
	if err != nil {
		return nil, err
	}
	input, err := e.buildStdin(c.idempotencyKey)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, c.argv[0], slices.Concat(c.argv[1:], e.extraArgsForBothCommands)...) //nolint:gosec // the operator's own argv, never an event's
	cmd.Env, cmd.Dir = slices.Concat(env, c.extraEnv), e.options.WorkingDir
	if cmd.Dir == "" {
		cmd.Dir = "/"
	}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(input), output, output
	if c.stdout != nil {
		cmd.Stdout = c.stdout
	}
	cmd.ExtraFiles = c.inheritedLocks
	cmd.WaitDelay = c.terminationGracePeriod
	configureOwnProcessGroup(cmd)
	return cmd, nil
}
