package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// With runAsDaemonEnvVar, this test binary is bakewatch. killPointEnvVar says when it kills itself.
const (
	runAsDaemonEnvVar = "BAKEWATCH_TEST_AS_DAEMON"
	killPointEnvVar   = "BAKEWATCH_TEST_DIE_AT"
)

func runTestBinaryAsDaemon() int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	p := cli.NewProgram(os.Stdin, os.Stdout, os.Stderr)
	if at := os.Getenv(killPointEnvVar); at != "" {
		point, err := parseKillPoint(at)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return exitCodeUsage
		}
		p.WrapJournal = func(j watcher.Journal) watcher.Journal { return &processKillingJournal{Journal: j, killPoint: point} }
	}
	return p.Run(ctx, os.Args[1:])
}

// journalKillPoint is right before or after the n-th append of a kind, written as "before decided 1".
type journalKillPoint struct {
	beforeOrAfter    string
	entryKind        string
	occurrenceNumber int
}

const anyEntryKind = "any"

func (p journalKillPoint) String() string {
	return fmt.Sprintf("%s %s %d", p.beforeOrAfter, p.entryKind, p.occurrenceNumber)
}

func parseKillPoint(text string) (p journalKillPoint, err error) {
	if _, err := fmt.Sscan(text, &p.beforeOrAfter, &p.entryKind, &p.occurrenceNumber); err != nil {
		return p, fmt.Errorf("%s=%q: %w", killPointEnvVar, text, err)
	}
	return p, nil
}

// processKillingJournal kills the process at an append.
type processKillingJournal struct {
	watcher.Journal
	killPoint           journalKillPoint
	matchingAppendCount int
}

func (d *processKillingJournal) AppendIfLaneUnchanged(ctx context.Context, e watcher.Entry) (watcher.Entry, error) {
	if d.killPoint.entryKind != anyEntryKind && d.killPoint.entryKind != string(e.Kind) {
		return d.Journal.AppendIfLaneUnchanged(ctx, e)
	}
	d.matchingAppendCount++
	if d.matchingAppendCount == d.killPoint.occurrenceNumber && d.killPoint.beforeOrAfter == "before" {
		killThisProcess()
	}
	written, err := d.Journal.AppendIfLaneUnchanged(ctx, e)
	if d.matchingAppendCount == d.killPoint.occurrenceNumber && d.killPoint.beforeOrAfter == "after" {
		killThisProcess()
	}
	if d.killPoint.beforeOrAfter == "pause-after" { // every time; the test sends SIGSTOP and SIGCONT
		continued := make(chan os.Signal, 1)
		signal.Notify(continued, syscall.SIGCONT)
		defer signal.Stop(continued)
		fmt.Println(waitingForFreezeLogLine)
		<-continued
	}
	return written, err
}

const waitingForFreezeLogLine = "waiting to be frozen"

func killThisProcess() {
	_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	select {}
}

var _ watcher.Journal = (*processKillingJournal)(nil)

// testProcess is a running bakewatch.
type testProcess struct {
	t        testing.TB
	command  *exec.Cmd
	output   *testkit.Output
	exitedCh chan struct{}

	stopOnce sync.Once
}

// startBakewatchTestProcess starts the program in a folder, and kills it at the end of the test.
func startBakewatchTestProcess(t testing.TB, folder string, log *testkit.Output, env []string, args ...string) *testProcess {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return startTestProgram(t, self, folder, log, env, args...)
}

func startTestProgram(t testing.TB, program, folder string, log *testkit.Output, env []string, args ...string) *testProcess {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = folder, log, log
	// The locks of rollbacks are in TMPDIR, and overlapping tests must not wait for each other's.
	cmd.Env = append(os.Environ(), append(env, runAsDaemonEnvVar+"=1", "TMPDIR="+folder)...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	p := &testProcess{t: t, command: cmd, output: log, exitedCh: make(chan struct{})}
	go func() { _ = cmd.Wait(); close(p.exitedCh) }()
	t.Cleanup(p.kill)
	return p
}

func (p *testProcess) sendSignal(s syscall.Signal) {
	p.t.Helper()
	if err := p.command.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		p.t.Errorf("signal %s: %v", s, err)
	}
}

// kill sends SIGKILL and waits for the end of the process.
func (p *testProcess) kill() {
	p.sendSignal(syscall.SIGKILL)
	<-p.exitedCh
}

// requestStop sends SIGTERM once, because a second one would end the process at once.
func (p *testProcess) requestStop() {
	p.t.Helper()
	p.stopOnce.Do(func() { p.sendSignal(syscall.SIGTERM) })
}

// stopGracefully fails the test if the process doesn't exit 0 within the documented ten seconds.
func (p *testProcess) stopGracefully() {
	p.t.Helper()
	limit := 10 * time.Second
	if testing.Short() { // the race detector is many times slower
		limit = testkit.Patience
	}
	p.requestStop()
	select {
	case <-p.exitedCh:
	case <-time.After(limit):
		p.sendSignal(syscall.SIGQUIT) // prints all goroutines
		<-p.exitedCh
		p.t.Fatalf("SIGTERM didn't end the process within %s:\n%s", limit, p.output.LastLinesOrRaceReport(100))
	}
	if code := p.command.ProcessState.ExitCode(); code != 0 {
		p.t.Errorf("SIGTERM: exit %d, want 0:\n%s", code, p.output.LastLinesOrRaceReport(20))
	}
}

// journalPollInterval is long, because each reading connects anew, which costs more than all that the daemon does.
const journalPollInterval = 400 * time.Millisecond

// readTestFileLines returns the lines of a file, or nothing if it doesn't exist.
func readTestFileLines(t testing.TB, path ...string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")[:strings.Count(string(text), "\n")]
}

func createEmptyTestFile(t testing.TB, path ...string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(path...), nil, 0o600); err != nil {
		t.Fatal(err)
	}
}

func newFinishedTestDeployment(service, version string) rules.Deployment {
	return rules.Deployment{
		EventID: service + "-" + version, Service: service, Environment: "production", Version: version,
		Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: time.Now().UTC(), DeployedBy: "ana",
	}
}
