package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	client "github.com/nats-io/nats.go"
	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/client/remote"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// The pauses before `ready` asks again.
const (
	readyPollInterval  = 2 * time.Second
	readyRetryInterval = 250 * time.Millisecond // without an answer, as during a takeover
)

type readyOptions struct {
	announceOptions
	timeout, maxWait time.Duration
	failsOpen        bool
}

func newAskReadyCommand(p *Program) *cobra.Command {
	o := readyOptions{}
	cmd := &cobra.Command{
		Use:   "ready --service SERVICE --version VERSION",
		Short: "Ask whether a version may be deployed now",
		Long: `Ask whether a version may be deployed now. This prints a line for each condition, and asks for the approvals that are due.
Exit codes: 0 yes, 1 no, 2 wrong command line, 3 no answer from the daemon.

Each external check times out after 800ms, and reports "can't tell". Their answers are reused for 10s, so ask again.
Only the executor kubernetes knows the artifact: it looks for the revision, not into the registry.

Each service keeps evidence and approvals of 8 versions for an environment, for at least 30 days, with
32 KiB for each. An environment remembers the passes of its last 20 watches.`,
		Example: `  bakewatch ready --service checkout --version 2.4.0
  bakewatch ready --service checkout --version 2.4.0 --notes "Faster search" --wait 1h --fail-open`,
		Args: requireExactArguments(),
		RunE: p.toCobraRunFunc(func(cmd *cobra.Command, _ []string) error {
			deployment, err := o.validateAndBuildDeployment(p)
			if err != nil {
				return err
			}
			if !cmd.Flags().Changed("strategy") {
				deployment.Strategy = "" // the default must not replace what an earlier request said, or evade a policy
			}
			if slices.Contains(slices.Collect(maps.Values(deployment.Repairs)), rules.RepairDropped) { // a policy may depend on it
				return newUsageError("nothing was sent; correct the invalid values")
			}
			if _, err := events.EncodeRequest(events.Request{Deployment: deployment}); err != nil {
				return &exitError{exitCode: exitCodeUsage, err: err, hint: "nothing was sent"}
			}
			if o.timeout <= 0 || o.maxWait < 0 {
				return newUsageError("--timeout must be positive, and --wait must not be negative")
			}
			return p.askReady(cmd.Context(), o, deployment)
		}),
	}
	o.addReleaseFlags(cmd)
	cmd.Flags().DurationVar(&o.timeout, "timeout", 5*time.Second, "how long to wait for an answer from the daemon")
	cmd.Flags().DurationVar(&o.maxWait, "wait", 0, "after a no, keep asking for this long, such as for approvals")
	cmd.Flags().BoolVar(&o.failsOpen, "fail-open", false, "without an answer, warn and exit 0; if a policy forbids that, a new release gets a no")
	p.addSigningKeyFlag(cmd)
	return p.addConnectionFlags(cmd)
}

// askReady never fails open after a no, even if the daemon is gone by the end of --wait.
func (p *Program) askReady(ctx context.Context, o readyOptions, d rules.Deployment) error {
	to, err := p.resolveConnectionAndSigningKey()
	if err != nil {
		return err
	}
	waitEndsAt := time.Now().Add(o.maxWait)
	answer, err := p.fetchReadyAnswer(ctx, to, d, o)
	switch {
	case err != nil && (isRefusedRequest(err) || ctx.Err() != nil):
		return err
	case err != nil:
		return p.reportMissingReadyAnswer(o, d, to, err)
	case o.failsOpen && answer.FailClosedPolicyName != "":
		waitEndsAt = time.Time{} // no later answer can be yes
	case !answer.IsReady && o.maxWait > 0:
		fmt.Fprintf(p.stderr, "Waiting up to %s for:\n", phrase.Duration(o.maxWait))
		for _, c := range answer.Conditions {
			if c.Blocks {
				fmt.Fprintf(p.stderr, "  %s: %s\n", c.Condition, toPrintableLine(c.Text))
			}
		}
	}
	for !answer.IsReady && time.Now().Before(waitEndsAt) && sleepUnlessDone(ctx, min(readyPollInterval, time.Until(waitEndsAt))) {
		if newer, err := p.fetchReadyAnswer(ctx, to, d, o); err == nil {
			answer = newer
		}
	}
	if err := p.printReadyAnswer(answer); err != nil || answer.IsReady {
		return err
	}
	return &exitError{exitCode: exitCodeFailed}
}

func isRefusedRequest(err error) bool {
	return errors.Is(err, watcher.ErrInvalidRequest) || errors.Is(err, watcher.ErrRefused) || errors.Is(err, client.ErrAuthorization) || remote.IsMisconfigured(err)
}

// fetchReadyAnswer tries until the timeout. It doesn't wait for a connection that hangs.
func (p *Program) fetchReadyAnswer(ctx context.Context, to connectionOptions, d rules.Deployment, o readyOptions) (watcher.ReadyAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	type attempt struct {
		answer watcher.ReadyAnswer
		err    error
	}
	last := attempt{err: errors.New("the connection or the daemon hangs")}
	for {
		done := make(chan attempt, 1)
		go func() {
			var a attempt
			var daemon *daemonClient
			if daemon, a.err = p.connectToDaemon(ctx, to); a.err == nil {
				a.answer, a.err = daemon.askReady(ctx, d, o.failsOpen)
				daemon.close()
			}
			done <- a
		}()
		select {
		case last = <-done:
		case <-ctx.Done():
		}
		if last.err == nil || isRefusedRequest(last.err) || !sleepUnlessDone(ctx, readyRetryInterval) {
			return last.answer, last.err
		}
	}
}

func sleepUnlessDone(ctx context.Context, pause time.Duration) bool {
	select {
	case <-time.After(pause):
		return true
	case <-ctx.Done():
		return false
	}
}

func (p *Program) reportMissingReadyAnswer(o readyOptions, d rules.Deployment, to connectionOptions, cause error) error {
	missing := &exitError{exitCode: exitCodeCannotTell, err: fmt.Errorf("no answer within %s: %w", o.timeout, cause), hint: to.hintAfterFailedConnection()}
	if !o.failsOpen {
		return missing
	}
	if to.hasHTTPAddressForNATS() {
		missing.exitCode = exitCodeFailed
		return missing
	}
	if reason := p.findReasonNotToFailOpen(d); reason != "" {
		missing.exitCode, missing.hint = exitCodeFailed, reason
		return missing
	}
	fmt.Fprintf(p.stderr, "Warning: %s. %s %s goes ahead unchecked, because of --fail-open.\n", toPrintableLine(missing.err.Error()), d.Service, d.Version)
	if to.http.URL != "" { // a closed port looks like an outage
		fmt.Fprintf(p.stderr, "If this happens every time, %s.\n", missing.hint)
	}
	if p.outputFormat != outputFormatJSON {
		return nil
	}
	return p.printJSON(watcher.ReadyAnswer{
		Readiness: rules.Readiness{IsReady: true, Conditions: []rules.ConditionResult{}}, Lane: d.LaneID(), Version: d.Version, NotRecordedReason: missing.err.Error(), HasFailedOpen: true,
	})
}

// findReasonNotToFailOpen reads the daemon's file if it is at hand, because an absent daemon can't name its policies.
func (p *Program) findReasonNotToFailOpen(d rules.Deployment) string {
	file := cmp.Or(p.connectionFlagValues.daemonConfigFile, DefaultDaemonConfigFile)
	if !fileExists(file) {
		return ""
	}
	daemon, _ := settings.LoadDaemonConfigWithinPlanLimit(file, NewComponentCatalog())
	if daemon == nil {
		return "--fail-open doesn't apply, because " + file + " has errors and may have a policy that forbids it"
	}
	plans, _ := configs.LoadConfiguredPlans(daemon, NewComponentCatalog())
	d = configs.LoadedConfig{DaemonConfig: daemon, PlansInForce: plans}.ResolveAliases(d)
	plan := daemon.PlanForUnplannedService(d.Service)
	for _, own := range plans {
		if own.Service == d.Service && own.CoversEnvironment(d.Environment) {
			plan = own
		}
	}
	if name := plan.FindReadyRequirements(d, p.now()).FailClosedPolicyName; name != "" {
		return fmt.Sprintf("--fail-open doesn't apply, because the policy %q forbids it", name)
	}
	return ""
}
