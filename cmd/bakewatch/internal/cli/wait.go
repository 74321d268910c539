package cli

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/client/remote"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/watcher"
)

// waitOptions are the flags of wait.
type waitOptions struct {
	watchRef                        watcher.WatchRef
	timeout                         time.Duration
	unknownOrUnreachableGracePeriod time.Duration
	pollInterval                    time.Duration
	endsWhenPeopleAreAsked          bool
	stageName                       string
}

func newWaitForWatchCommand(p *Program) *cobra.Command {
	var w waitOptions
	cmd := &cobra.Command{
		Use:   "wait ID|SERVICE",
		Short: "Wait until a watch ends; the exit code is the result",
		Long: `Wait until a watch ends, and print its progress to stderr every 30s. The exit code is the result:

   0  the version passed, people passed it early, or its stage can be promoted (--stage)
   1  it was rolled back
   2  wrong command line, or no answer from the daemon
   3  --timeout is over, or it is undecided. The output names the cause, such as too little data,
      an approval request that reached nobody, or a problem that the previous version had too
   4  someone must answer whether to roll back (--until-asked, --timeout)
   5  the rollback failed
   6  it is unknown whether the rollback worked
   7  it stays live by vote
   8  it stays live although a rule was breached
   9  a newer version replaced it
  10  the watch was cancelled, or the rollout failed and breached no rule
  11  it isn't watched: it was already live, or has no plan`,
		Example: `  id=$(bakewatch announce --service checkout --version 2.4.0)
  bakewatch wait "$id" --timeout 1h

  bakewatch announce --id "$id" --service checkout --version 2.4.0 --step stage --stage 25%
  bakewatch wait "$id" --stage 25% --timeout 30m`,
		Args: requireExactArguments("ID or SERVICE"),
		RunE: p.toCobraRunFunc(func(cmd *cobra.Command, args []string) error {
			if w.pollInterval <= 0 {
				return newUsageError("--every must be more than 0s")
			}
			if w.timeout < 0 || w.unknownOrUnreachableGracePeriod < 0 {
				return newUsageError("--timeout and --grace can't be negative")
			}
			w.watchRef.NumberEventIDOrService = args[0]
			return p.waitAndPrintWatchResult(cmd.Context(), w)
		}),
	}
	addEnvironmentFlag(cmd, &w.watchRef)
	flags := cmd.Flags()
	flags.DurationVar(&w.timeout, "timeout", 0, "stop waiting after this time (default: never)")
	flags.DurationVar(&w.unknownOrUnreachableGracePeriod, "grace", time.Minute, "how long the watch may be unknown, or the daemon unreachable")
	flags.DurationVar(&w.pollInterval, "every", 2*time.Second, "time between requests, at most 30s")
	flags.StringVar(&w.stageName, "stage", "", "exit 0 as soon as this stage can be promoted")
	flags.BoolVar(&w.endsWhenPeopleAreAsked, "until-asked", false, "exit 4 as soon as someone must answer")
	return p.addConnectionFlags(cmd)
}

func (p *Program) waitAndPrintWatchResult(ctx context.Context, w waitOptions) error {
	end := ctx
	if w.timeout > 0 {
		var cancel context.CancelFunc
		end, cancel = context.WithTimeout(ctx, w.timeout)
		defer cancel()
	}
	waiter := watchWaiter{Program: p, waitOptions: w}
	defer waiter.closeConnection()
	view, err := waiter.pollUntilDone(end)
	switch {
	case err == nil && w.mayGoOn(view):
		return p.printWaitResultAndReturnExitError(view, 0)
	case err == nil && view.Outcome == "":
		return p.printWaitResultAndReturnExitError(view, exitCodeWaitingForPeople)
	case err == nil:
		return p.printWaitResultAndReturnExitError(view, waitExitCodeOfOutcome(view.Outcome))
	case ctx.Err() == nil && end.Err() != nil && waiter.wasWatchFound:
		return p.printWaitTimeoutAndReturnExitError(view, w.timeout)
	case isVersionNotWatchedError(err), waiter.wasWatchFound && view.WatchSeq == 0 && errors.As(err, new(*exitError)):
		return err
	}
	hint := "check the ID, and that the service has a plan; to see what happened: bakewatch tail --since 15m"
	if e := new(exitError); errors.As(err, &e) {
		err, hint = e.err, e.hint
	}
	return &exitError{exitCode: exitCodeUsage, err: fmt.Errorf("wait for %s: %w", w.watchRef.NumberEventIDOrService, err), hint: hint}
}

// mayGoOn reports whether the stage of --stage can be promoted, or people have passed the version early.
func (w waitOptions) mayGoOn(view watcher.WatchView) bool {
	waitsForStage := w.stageName != "" && view.Outcome == ""
	mayBePromoted := waitsForStage || !view.PassedEarlyAt.IsZero()
	return mayBePromoted && view.PromotionAdviceFor("", w.stageName).Verdict == watcher.PromotionVerdictPromote
}

// printWaitResultAndReturnExitError prints the state of the watch, and returns the exit code as an error.
func (p *Program) printWaitResultAndReturnExitError(view watcher.WatchView, code int) error {
	if p.outputFormat == outputFormatJSON {
		if err := p.printJSON(view); err != nil {
			return err
		}
	} else {
		p.printWatchSummary(view, strconv.FormatUint(view.WatchSeq, 10))
	}
	if code == 0 {
		return nil
	}
	return &exitError{exitCode: code}
}

func (p *Program) printWaitTimeoutAndReturnExitError(view watcher.WatchView, after time.Duration) error {
	code := waitExitCodeOfOutcome(watcher.OutcomeUndecided)
	if isWaitingForPeople(view) {
		code = exitCodeWaitingForPeople
	}
	result := p.printWaitResultAndReturnExitError(view, code)
	if e := new(exitError); errors.As(result, &e) {
		e.err = fmt.Errorf("no result after %s", phrase.Duration(after))
	}
	return result
}

// watchWaiter polls the daemon, and connects again when the connection is lost.
type watchWaiter struct {
	*Program
	waitOptions
	daemonClient  *daemonClient
	progressDueAt time.Time
	wasWatchFound bool
	lastWatchView watcher.WatchView
}

// pollUntilDone returns the watch once isDone, or its last known state with an error.
func (w *watchWaiter) pollUntilDone(ctx context.Context) (watcher.WatchView, error) {
	ticker := time.NewTicker(min(w.pollInterval, waitProgressInterval))
	defer ticker.Stop()
	answered, troubled := time.Now(), false
	for {
		err := w.connectAndUpdateLastWatchView(ctx)
		if errors.Is(err, watcher.ErrNotFound) && !w.wasWatchFound && time.Since(answered) >= announcedEventArrivalTimeout {
			err = w.switchToWatchOfSameVersion(ctx, err)
		}
		switch view := w.lastWatchView; {
		case err == nil && view.PreparedCandidate != nil:
			return view, &exitError{
				exitCode: exitCodeUsage, err: fmt.Errorf("this is the number of %s %s before its release, and not of a watch", view.Lane.Service, view.Version),
				hint: "wait for approvals with bakewatch ready --wait, or for the bake with the ID that announce prints",
			}
		case errors.Is(err, watcher.ErrNotFound) && w.wasWatchFound && view.WatchSeq == 0:
			return view, &exitError{
				exitCode: waitExitCodeOfOutcome(watcher.OutcomeCancelled), err: fmt.Errorf("%s never appeared: it was cancelled, has failed, or a newer version came first", view.Version),
			}
		case err == nil && w.isDone():
			return w.lastWatchView, nil
		case err == nil:
			answered, troubled = time.Now(), false
		case isVersionNotWatchedError(err):
			return w.lastWatchView, err
		case !w.wasWatchFound && (remote.IsMisconfigured(err) || isUsageError(err)): // later, a proxy may say anything during a restart
			return w.lastWatchView, err
		case ctx.Err() == nil && time.Since(answered) >= w.unknownOrUnreachableGracePeriod:
			return w.lastWatchView, err
		case !troubled && ctx.Err() == nil:
			troubled = true
			fmt.Fprintf(w.stderr, "No answer yet, trying again for %s: %s\n", phrase.Duration(w.unknownOrUnreachableGracePeriod), replaceUnprintable(err.Error()))
		}
		w.printProgressIfDue(err)
		select {
		case <-ctx.Done():
			return w.lastWatchView, errors.Join(ctx.Err(), err)
		case <-ticker.C:
		}
	}
}

func (w *watchWaiter) isDone() bool {
	return w.lastWatchView.Outcome != "" || w.mayGoOn(w.lastWatchView) || w.endsWhenPeopleAreAsked && isWaitingForPeople(w.lastWatchView)
}

func isWaitingForPeople(view watcher.WatchView) bool {
	return view.Phase == watcher.PhaseAwaitingVotes || view.Phase == watcher.PhaseVetoCountdown
}

// connectAndUpdateLastWatchView asks the daemon once. After the first answer, it asks by the watch's
// number, because the service's name would find the next watch after the next deployment.
func (w *watchWaiter) connectAndUpdateLastWatchView(ctx context.Context) error {
	ctx, cancel := withDaemonRequestTimeout(ctx)
	defer cancel()
	if w.daemonClient == nil {
		to, err := w.resolveConnection()
		if err != nil {
			return err
		}
		daemon, err := w.connectToDaemon(ctx, to)
		if err != nil {
			return &exitError{exitCode: exitCodeFailed, err: err, hint: to.hintAfterFailedConnection()}
		}
		w.daemonClient = daemon
	}
	view, err := w.daemonClient.desk.ShowWatch(ctx, w.watchRef)
	if err != nil {
		if !errors.Is(err, watcher.ErrNotFound) {
			w.closeConnection() // the daemon may come back at another address
		}
		return err
	}
	isAskedByService := !w.wasWatchFound && w.watchRef.NumberEventIDOrService != view.EventID && w.watchRef.NumberEventIDOrService != strconv.FormatUint(view.WatchSeq, 10)
	if isAskedByService && view.QueuedEventID != "" { // the last announcement is meant, and not the version before it
		w.wasWatchFound, w.watchRef.NumberEventIDOrService = true, view.QueuedEventID
		return w.connectAndUpdateLastWatchView(ctx)
	}
	w.wasWatchFound, w.lastWatchView = true, view
	if view.WatchSeq != 0 {
		w.watchRef.NumberEventIDOrService = strconv.FormatUint(view.WatchSeq, 10)
	}
	return nil
}

func (w *watchWaiter) closeConnection() {
	if w.daemonClient != nil {
		w.daemonClient.close()
		w.daemonClient = nil
	}
}
