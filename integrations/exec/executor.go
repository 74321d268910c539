package exec

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/outbound"
)

// Exit codes with a meaning, from sysexits.h. After any other than 0 the result is unknown.
const (
	exitCodeTemporaryFailure = 75 // EX_TEMPFAIL: nothing changed, try later
	exitCodePermanentFailure = 78 // EX_CONFIG: nothing changed, and never will
)

const bakewatchEnvPrefix = "BAKEWATCH_"

// maxEnvValueLength is needed because the kernel limits the environment. Standard input has the whole value.
const maxEnvValueLength = 8 << 10

// executor runs the command for one subject.
type executor struct {
	*executorFactory
	extraArgsForBothCommands []string
	rollbackSubject          actions.RollbackSubject
	hasTimedOut              atomic.Bool // the rollback's command was stopped for that
}

// IsIdempotent returns what the options promise.
func (e *executor) IsIdempotent() bool { return e.options.Idempotent }

// Rollback runs the command once.
func (e *executor) Rollback(ctx context.Context, key string) error {
	if err := ctx.Err(); err != nil {
		return actions.MarkErrorSafeToRetry(fmt.Errorf("couldn't start %s: %w", e.options.RollbackCommand[0], err))
	}
	locks, err := e.takeLocks(ctx, key)
	if err != nil {
		return actions.MarkErrorOutcomeUnknown(fmt.Errorf("couldn't start %s: %w", e.options.RollbackCommand[0], err))
	}
	if !e.IsIdempotent() {
		var cancel context.CancelFunc
		ctx, cancel = withoutCancelWhenDaemonStops(ctx)
		defer cancel()
	}
	ended, err := e.runCommand(ctx, commandSpec{argv: e.options.RollbackCommand, idempotencyKey: key, terminationGracePeriod: time.Duration(e.options.TerminationGracePeriod), inheritedLocks: locks})
	releaseLocks(locks, ended.hasUnkillableProcesses)
	if err != nil {
		return classifyStartError(e.options.RollbackCommand[0], err)
	}
	err = e.newExitError(e.options.RollbackCommand[0], ended)
	switch {
	case ended.wasStopped && errors.Is(context.Cause(ctx), context.DeadlineExceeded):
		e.hasTimedOut.Store(true)
		return actions.MarkErrorOutcomeUnknown(fmt.Errorf("the plan's timeout was over, so %w", err))
	case ended.wasStopped: // before the exit code, because many programs exit with 0 on SIGTERM
		return actions.MarkErrorOutcomeUnknown(err)
	case ended.exitCode == 0:
		return nil
	case ended.exitCode == exitCodeTemporaryFailure:
		return actions.MarkErrorSafeToRetry(err)
	case ended.exitCode == exitCodePermanentFailure:
		return actions.MarkErrorPermanent(err)
	}
	return actions.MarkErrorOutcomeUnknown(err)
}

// CheckRollback only looks for the program, because any run could be taken for a rollback.
func (e *executor) CheckRollback(context.Context) error {
	if err := e.findProgram(e.options.RollbackCommand[0]); err != nil {
		return fmt.Errorf("this machine can't start its program: %w", err)
	}
	return fmt.Errorf("its program exists, but %w", actions.ErrNoDryRun)
}

func (e *executor) findProgram(program string) error {
	_, err := exec.LookPath(program)
	if cause, repeatsPath := errors.AsType[*fs.PathError](err); repeatsPath {
		err = &exec.Error{Name: program, Err: cause.Err}
	}
	if _, errDir := os.Stat(cmp.Or(e.options.WorkingDir, "/")); errDir != nil {
		err = &exec.Error{Name: program, Err: fmt.Errorf("its dir: %w", errDir)}
	}
	return err
}

// newExitError says how the command ended, with its last lines of output.
func (e *executor) newExitError(program string, ended commandResult) error {
	text := program + " ended with " + ended.exitStatusText
	if ended.wasStopped {
		text = program + " was stopped before it ended (" + ended.exitStatusText + ")"
	}
	if output := ended.outputTail.redactedLastLines(outbound.NewRedactor(e.secretsToRedact...)); output != "" {
		text += ": " + output
	}
	return errors.New(text)
}

// classifyStartError is for a command that didn't start, and so changed nothing.
func classifyStartError(program string, err error) error {
	err = fmt.Errorf("couldn't start %s: %w", program, err)
	for _, passing := range []error{syscall.EAGAIN, syscall.ENOMEM, syscall.EMFILE, syscall.ENFILE, syscall.ETXTBSY, context.Canceled, context.DeadlineExceeded} {
		if errors.Is(err, passing) {
			return actions.MarkErrorSafeToRetry(err)
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w (check the program, its interpreter and the working directory)", err)
	}
	return actions.MarkErrorPermanent(err)
}

// buildEnvironment returns all environment variables of the command.
func (e *executor) buildEnvironment(key string) ([]string, error) {
	values := map[string]string{}
	for name, value := range e.inheritedEnv {
		values[name] = value.Reveal()
	}
	maps.Copy(values, e.options.Env)
	s := e.rollbackSubject
	for name, value := range map[string]string{
		"SERVICE": s.Service, "ENVIRONMENT": s.Environment, "STRATEGY": s.DeploymentStrategy, "FLAG": s.FeatureFlag, "SLOT": s.Slot,
		"FROM": s.FromVersion, "TO": s.TargetVersion, "WATCH": s.WatchID, "KEY": key, "REASON": s.Reason,
	} {
		if strings.ContainsRune(value, 0) {
			return nil, fmt.Errorf("%s%s has a NUL byte", bakewatchEnvPrefix, name)
		}
		if len(value) > maxEnvValueLength {
			value = strings.ToValidUTF8(value[:maxEnvValueLength], "") + "…"
		}
		values[bakewatchEnvPrefix+name] = value
	}
	env := make([]string, 0, len(values))
	for _, name := range slices.Sorted(maps.Keys(values)) {
		env = append(env, name+"="+values[name])
	}
	return env, nil
}

func (e *executor) buildStdin(key string) ([]byte, error) {
	text, err := json.Marshal(struct {
		Key string `json:"key,omitempty"`
		actions.RollbackSubject
	}{key, e.rollbackSubject})
	return append(text, '\n'), err
}
