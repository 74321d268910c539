package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"strings"
	"syscall"
	_ "time/tzdata" // for calendars, because containers have no time zones

	"github.com/bakewatch/bakewatch/internal/printable"
)

// Main runs the command line of this process, and returns its exit code.
func Main() int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	// After the first signal, restore the default: a second one ends the process at once.
	context.AfterFunc(ctx, stop)
	return Run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
}

// Run runs a command line and returns its exit code.
func Run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	return NewProgram(stdin, stdout, stderr).Run(ctx, args)
}

// Run runs a command line and returns its exit code.
func (p *Program) Run(ctx context.Context, args []string) int {
	p.stdout, p.stderr = printable.Writer{Raw: p.stdout}, printable.Writer{Raw: p.stderr}
	root := NewRootCommand(p)
	root.SetArgs(args)
	suggestOnlyOurName(root, args)
	command, err := root.ExecuteContextC(ctx)
	if err == nil {
		return 0
	}
	if !p.hasCommandStarted { // cobra refused the arguments
		err = &exitError{exitCode: exitCodeUsage, err: simplifyFlagError(err), hint: fmt.Sprintf("for help: %s --help", command.CommandPath())}
	}
	return p.printErrorAndReturnExitCode(err)
}

// exclusiveFlagsErrorPattern matches cobra's error about flags that exclude each other.
var exclusiveFlagsErrorPattern = regexp.MustCompile(`^if any flags in the group \[.*\] are set none of the others can be; \[(.*)\] were all set$`)

func simplifyFlagError(err error) error {
	found := exclusiveFlagsErrorPattern.FindStringSubmatch(err.Error())
	if found == nil {
		return err
	}
	return fmt.Errorf("--%s can't be combined", strings.ReplaceAll(found[1], " ", " and --"))
}

// printErrorAndReturnExitCode prints an error with its hint, and returns its exit code.
func (p *Program) printErrorAndReturnExitCode(err error) int {
	code := exitCodeFailed
	var e *exitError
	if errors.As(err, &e) {
		code = e.exitCode
	}
	if e == nil || e.err != nil {
		fmt.Fprintln(p.stderr, "bakewatch:", replaceUnprintable(err.Error()))
	}
	if hint := cmp.Or(hintOfHTTPError(err), cmp.Or(e, &exitError{}).hint); hint != "" {
		fmt.Fprintln(p.stderr, hint)
	}
	if suggestion := p.suggestLogin(err); suggestion != "" {
		fmt.Fprintln(p.stderr, suggestion)
	}
	if refusal, ok := errors.AsType[*olderDaemonError](err); ok {
		fmt.Fprintln(p.stderr, toPrintableLine(refusal.advise()))
	}
	return code
}
