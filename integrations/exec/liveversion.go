package exec

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/rules"
)

// liveVersionTimeout is the runner's timeout as well.
const liveVersionTimeout = 15 * time.Second

// LiveVersion runs the live command and returns what it printed.
func (e *executor) LiveVersion(ctx context.Context) (string, error) {
	if len(e.options.LiveVersionCommand) == 0 {
		return "", fmt.Errorf("%w: the executor has no live command", actions.ErrLiveVersionNotConfigured)
	}
	if err := ctx.Err(); err != nil {
		return "", fmt.Errorf("couldn't start %s: %w", e.options.LiveVersionCommand[0], err)
	}
	ctx, cancel := context.WithTimeout(ctx, e.liveVersionTimeout)
	defer cancel()
	var stdout headBuffer
	ended, err := e.runCommand(ctx, commandSpec{argv: e.options.LiveVersionCommand, stdout: &stdout, terminationGracePeriod: min(maxLiveCommandGracePeriod, time.Duration(e.options.TerminationGracePeriod))})
	if err != nil {
		if err = classifyStartError(e.options.LiveVersionCommand[0], err); actions.ClassifyError(err) == actions.ErrorClassPermanent {
			err = fmt.Errorf("%w: %w", actions.ErrLiveVersionUnknowable, err)
		}
		return "", err
	}
	return e.parseLiveVersion(ended, &stdout)
}

// parseLiveVersion returns ErrLiveVersionUnknowable after exitCodePermanentFailure, and after a success
// without a version. After other failures the command may work the next time.
func (e *executor) parseLiveVersion(ended commandResult, stdout *headBuffer) (string, error) {
	err := e.newExitError(e.options.LiveVersionCommand[0], ended)
	switch printed := strings.TrimSpace(stdout.String()); {
	case !ended.wasStopped && ended.exitCode == exitCodePermanentFailure:
		return "", fmt.Errorf("%w: %w", actions.ErrLiveVersionUnknowable, err)
	case ended.wasStopped, ended.exitCode != 0:
		return "", err
	case !rules.IsValidVersion(printed):
		excerpt := outbound.NewRedactor(e.secretsToRedact...).RedactedExcerpt(printed, 200)
		return "", fmt.Errorf("%w: %s printed %q, which is not a version", actions.ErrLiveVersionUnknowable, e.options.LiveVersionCommand[0], excerpt)
	default:
		return printed, nil
	}
}
