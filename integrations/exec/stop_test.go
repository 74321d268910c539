package exec_test

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	osexec "os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/exec"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
)

const longGracePeriod = 30 * time.Second

func withLongGracePeriod(o *exec.Options) {
	o.TerminationGracePeriod = rules.Duration(longGracePeriod)
}

// manualDeadlineContext reaches its deadline when the test closes expired.
type manualDeadlineContext struct {
	context.Context
	doneCh chan struct{}
}

func (o manualDeadlineContext) Done() <-chan struct{} { return o.doneCh }

func (o manualDeadlineContext) Err() error {
	select {
	case <-o.doneCh:
		return context.DeadlineExceeded
	default:
		return nil
	}
}

func TestACommandMayCleanUpAfterItsTimeout(t *testing.T) {
	dir, ctx := t.TempDir(), manualDeadlineContext{t.Context(), make(chan struct{})}
	line := `trap 'sleep 1; echo put back > "$0/end"; exit 0' TERM; echo $$ > "$0/pid"; while :; do sleep 0.01; done`
	executor, failed := newShellExecutor(t, sampleRollbackSubject, line, dir, withLongGracePeriod), make(chan error, 1)
	go func() { failed <- executor.Rollback(ctx, "k") }()
	waitUntil(t, func() bool { return strings.HasSuffix(readFileIfExists(t, dir, "pid"), "\n") })
	close(ctx.doneCh)
	if err := <-failed; actions.ClassifyError(err) != actions.ErrorClassOutcomeUnknown || readFileIfExists(t, dir, "end") != "put back\n" {
		t.Errorf("%v, and it wrote %q", err, readFileIfExists(t, dir, "end"))
	}
}

// Otherwise the processes would still run while the next daemon resumes the rollback.
func TestADaemonThatLosesTheLeaseStopsAnIdempotentCommand(t *testing.T) {
	dir := t.TempDir()
	ctx, stop := context.WithCancelCause(t.Context())
	line := `trap '' TERM; echo $$ > "$0/pid"; while :; do sleep 600; done`
	asIdempotent := func(o *exec.Options) { withLongGracePeriod(o); o.Idempotent = true }
	executor, failed := newShellExecutor(t, sampleRollbackSubject, line, dir, asIdempotent), make(chan error, 1)
	go func() { failed <- executor.Rollback(ctx, "k") }()
	waitUntil(t, func() bool { return strings.HasSuffix(readFileIfExists(t, dir, "pid"), "\n") })
	group, began := readProcessGroupFromPIDFile(t, dir), time.Now()
	stop(actions.ErrDaemonStops)
	if err := <-failed; actions.ClassifyError(err) != actions.ErrorClassOutcomeUnknown {
		t.Error(err)
	}
	if took := time.Since(began); isProcessGroupAlive(group) || took >= longGracePeriod {
		t.Errorf("after %s, still running: %v", took, isProcessGroupAlive(group))
	}
}

func TestOnlyItsTimeoutEndsACommandThatIsNotIdempotent(t *testing.T) {
	for timeout, wantsEnd := range map[time.Duration]bool{time.Minute: true, 2 * time.Second: false} {
		dir := t.TempDir()
		active, loseLease := context.WithCancelCause(t.Context())
		ctx, cancel := context.WithTimeout(active, timeout)
		defer cancel()
		line := `echo $$ > "$0/pid"; while [ ! -e "$0/go" ]; do sleep 0.01; done; sleep 0.2`
		executor, ended := newShellExecutor(t, sampleRollbackSubject, line, dir, nil), make(chan error, 1)
		go func() { ended <- executor.Rollback(ctx, "k") }()
		waitUntil(t, func() bool { return strings.HasSuffix(readFileIfExists(t, dir, "pid"), "\n") })
		finder := executor.(interface{ FindCall(string) (bool, bool) })
		if hasStarted, isRunning := finder.FindCall("k"); !hasStarted || !isRunning {
			t.Errorf("while it runs: %t, %t", hasStarted, isRunning)
		}
		loseLease(actions.ErrDaemonStops)
		if wantsEnd {
			os.WriteFile(dir+"/go", nil, 0o600)
		}
		err := <-ended
		left := executor.(release.LeftoverFinder).FindLeftovers(t.Context())
		if wantsEnd != (err == nil) || wantsEnd == left.NeedPeople || !wantsEnd && !strings.Contains(err.Error(), "the plan's timeout") {
			t.Errorf("with a timeout of %s: %v, %+v", timeout, err, left)
		}
		if hasStarted, isRunning := finder.FindCall("k"); hasStarted || isRunning {
			t.Errorf("after its end: %t, %t", hasStarted, isRunning)
		}
	}
}

// killedDaemonDirEnvName is set in the test process that plays a daemon.
const killedDaemonDirEnvName = "BAKEWATCH_TEST_KILLED_DAEMON"

func TestMain(m *testing.M) { os.Exit(runTestsWithOwnLockDir(m)) }

// runTestsWithOwnLockDir gives each run of the tests its own folder for locks.
func runTestsWithOwnLockDir(m *testing.M) int {
	if os.Getenv(killedDaemonDirEnvName) == "" {
		dir, err := os.MkdirTemp("", "bakewatch-exec")
		if err != nil {
			panic(err)
		}
		defer func() { _ = os.RemoveAll(dir) }()
		_ = os.Setenv("TMPDIR", dir)
	}
	return m.Run()
}

func TestARollbackWaitsForTheOneOfAKilledDaemon(t *testing.T) {
	first := `echo $$ > "$0/pid"; while [ ! -e "$0/go" ]; do sleep 0.01; done; echo first >> "$0/order"`
	if dir := os.Getenv(killedDaemonDirEnvName); dir != "" {
		t.Error(newShellExecutor(t, sampleRollbackSubject, first, dir, nil).Rollback(t.Context(), "k"))
		return
	}
	dir := t.TempDir()
	daemon := osexec.CommandContext(t.Context(), os.Args[0], "-test.run", "^"+t.Name()+"$")
	daemon.Env = append(os.Environ(), killedDaemonDirEnvName+"="+dir)
	if err := daemon.Start(); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, func() bool { return strings.HasSuffix(readFileIfExists(t, dir, "pid"), "\n") })
	if err := daemon.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = daemon.Wait()
	second := newShellExecutor(t, sampleRollbackSubject, `echo second >> "$0/order"`, dir, nil)
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	err := second.Rollback(ctx, "k")
	if actions.ClassifyError(err) != actions.ErrorClassOutcomeUnknown || !strings.Contains(err.Error(), "is still running") || readFileIfExists(t, dir, "order") != "" {
		t.Errorf("during the first: %v, %q", err, readFileIfExists(t, dir, "order"))
	}
	if err := second.Rollback(t.Context(), "another"); err != nil {
		t.Errorf("another rollback: %v", err)
	}
	if err := os.WriteFile(dir+"/go", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := second.Rollback(t.Context(), "k"); err != nil || readFileIfExists(t, dir, "order") != "second\nfirst\nsecond\n" {
		t.Errorf("after the first: %v, %q", err, readFileIfExists(t, dir, "order"))
	}
}

func TestABackgroundProcessDoesNotBlockRetries(t *testing.T) {
	dir := t.TempDir()
	executor := newShellExecutor(t, sampleRollbackSubject, `sleep 600 >/dev/null 2>&1 & echo $! >> "$0/pids"; exit 75`, dir, nil)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for range 2 {
		if err := executor.Rollback(ctx, "k"); actions.ClassifyError(err) != actions.ErrorClassSafeToRetry {
			t.Error(err)
		}
	}
	for pid := range strings.FieldsSeq(readFileIfExists(t, dir, "pids")) {
		killProcess(t, pid)
	}
}

func TestWithoutALockTheRollbackStillRuns(t *testing.T) {
	for name, folder := range map[string]func(t *testing.T) string{
		"no folder": func(*testing.T) string { return "/no/such/folder" },
		"a folder that others can write": func(t *testing.T) string {
			dir := t.TempDir()
			open := dir + "/bakewatch-" + currentUserID()
			if err := os.Mkdir(open, 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.Chmod(open, 0o777); err != nil { //nolint:gosec // that is the point
				t.Fatal(err)
			}
			return dir
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("TMPDIR", folder(t))
			var log logBuffer
			options := exec.NewExecutorKind().NewDefaultOptions().(*exec.Options)
			options.RollbackCommand = []string{"/bin/true"}
			factory, err := options.BuildExecutorFactory("deployer", slog.New(slog.NewTextHandler(&log, nil)))
			if err != nil {
				t.Fatal(err)
			}
			executor, err := factory.NewExecutor(nil, sampleRollbackSubject)
			if err != nil {
				t.Fatal(err)
			}
			if err := executor.Rollback(t.Context(), "k"); err != nil || !strings.Contains(log.String(), "level=WARN msg=\"running a rollback without a lock") {
				t.Errorf("%v, and the log is %q", err, log.String())
			}
		})
	}
}

type logBuffer struct {
	mu sync.Mutex
	bytes.Buffer
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.Buffer.Write(p)
}
