package exec_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/exec"
	"github.com/bakewatch/bakewatch/rules"
)

var sampleRollbackSubject = actions.RollbackSubject{Service: "checkout", Environment: "production", FromVersion: "2.4.0", TargetVersion: "2.3.9", WatchID: "7"}

// newShellExecutor returns an executor that runs a line of shell, in which $0 is dir.
func newShellExecutor(t *testing.T, s actions.RollbackSubject, line, dir string, change func(*exec.Options)) actions.Executor {
	t.Helper()
	options := exec.NewExecutorKind().NewDefaultOptions().(*exec.Options)
	options.RollbackCommand = []string{"/bin/sh", "-c", line, dir}
	options.TerminationGracePeriod = rules.Duration(100 * time.Millisecond)
	if change != nil {
		change(options)
	}
	factory, err := options.BuildExecutorFactory("deployer", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	executor, err := factory.NewExecutor(nil, s)
	if err != nil {
		t.Fatal(err)
	}
	return executor
}

func TestExitCodes(t *testing.T) {
	for name, c := range map[string]struct {
		line string
		want actions.ErrorClass
	}{
		"75":                              {"exit 75", actions.ErrorClassSafeToRetry},
		"78":                              {"exit 78", actions.ErrorClassPermanent},
		"1":                               {"exit 1", actions.ErrorClassOutcomeUnknown},
		"64":                              {"exit 64", actions.ErrorClassOutcomeUnknown},
		"a missing program in the script": {"/no/such/program", actions.ErrorClassOutcomeUnknown},
		"killed":                          {"kill -9 $$", actions.ErrorClassOutcomeUnknown},
		"another signal":                  {"kill -ALRM $$; exit 75", actions.ErrorClassOutcomeUnknown},
		"75 with a background process":    {"(sleep 2)& exit 75", actions.ErrorClassSafeToRetry},
	} {
		t.Run(name, func(t *testing.T) {
			err := newShellExecutor(t, sampleRollbackSubject, c.line, "", nil).Rollback(t.Context(), "k")
			if err == nil || actions.ClassifyError(err) != c.want {
				t.Errorf("class %d, want %d: %v", actions.ClassifyError(err), c.want, err)
			}
		})
	}
}

func TestACommandThatDoesNotStartChangedNothing(t *testing.T) {
	notExecutable := filepath.Join(t.TempDir(), "plain")
	if err := os.WriteFile(notExecutable, []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func(*exec.Options){
		"a missing program":            func(o *exec.Options) { o.RollbackCommand = []string{"/no/such/program"} },
		"a file that isn't executable": func(o *exec.Options) { o.RollbackCommand = []string{notExecutable} },
		"a missing working directory":  func(o *exec.Options) { o.WorkingDir = "/no/such/dir" },
	} {
		t.Run(name, func(t *testing.T) {
			err := newShellExecutor(t, sampleRollbackSubject, "", "", change).Rollback(t.Context(), "k")
			if actions.ClassifyError(err) != actions.ErrorClassPermanent {
				t.Errorf("class %d: %v", actions.ClassifyError(err), err)
			}
		})
	}
}

func TestNULBytesAreRefused(t *testing.T) {
	bad := sampleRollbackSubject
	bad.TargetVersion = "2.3.9\x00"
	if err := newShellExecutor(t, bad, "exit 0", "", nil).Rollback(t.Context(), "k"); actions.ClassifyError(err) != actions.ErrorClassPermanent {
		t.Errorf("in a value: %v", err)
	}
	if (&exec.RollbackOptions{ExtraArgsForBothCommands: []string{"a\x00b"}}).Check() == nil {
		t.Error("in an argument: accepted")
	}
}

func TestOnlyTheNamedVariablesArePassedOn(t *testing.T) {
	t.Setenv("DAEMON_PASSWORD", "hunter2-hunter2")
	t.Setenv("REGION", "from the daemon")
	t.Setenv("ALLOWED", "yes")
	odd := sampleRollbackSubject
	odd.Reason = "$(touch pwned) `id` \"quoted\"\nsecond line"
	odd.FeatureFlag = strings.Repeat("é", 10_000)
	dir := t.TempDir()
	executor := newShellExecutor(t, odd, `env > "$0/env"; printf %s "$BAKEWATCH_REASON" > "$0/reason"`, dir, func(o *exec.Options) {
		o.Env = map[string]string{"REGION": "eu-1"}
		o.InheritedEnv = append(o.InheritedEnv, "ALLOWED", "REGION", "NOT_SET")
	})
	if err := executor.Rollback(t.Context(), "k-1"); err != nil {
		t.Fatal(err)
	}
	env, reason := readFileIfExists(t, dir, "env"), readFileIfExists(t, dir, "reason")
	for _, want := range []string{"REGION=eu-1\n", "ALLOWED=yes\n", "BAKEWATCH_TO=2.3.9\n", "BAKEWATCH_KEY=k-1\n", "BAKEWATCH_SLOT=\n", "PATH="} {
		if !strings.Contains(env, want) {
			t.Errorf("no %q in the environment:\n%s", want, env)
		}
	}
	if strings.Contains(env, "hunter2") || strings.Contains(env, "NOT_SET") {
		t.Errorf("the daemon's environment leaked:\n%s", env)
	}
	if reason != odd.Reason {
		t.Errorf("the reason arrived as %q", reason)
	}
	if _, err := os.Stat(filepath.Join(dir, "pwned")); err == nil {
		t.Error("the shell ran a value")
	}
}

func TestThePlansArgumentsAreAddedToBothCommands(t *testing.T) {
	dir := t.TempDir()
	options := exec.NewExecutorKind().NewDefaultOptions().(*exec.Options)
	options.RollbackCommand = []string{"/bin/sh", "-c", `printf '%s|' "$@" > "$0/args"; pwd > "$0/pwd"`, dir, "fixed"}
	options.LiveVersionCommand = []string{"/bin/sh", "-c", `echo "$1-$2-$3"`, dir, "fixed"}
	factory, err := options.BuildExecutorFactory("deployer", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	executor, err := factory.NewExecutor(map[string]any{"args": []any{"checkout", "two words"}}, sampleRollbackSubject)
	if err != nil {
		t.Fatal(err)
	}
	if err := executor.Rollback(t.Context(), "k"); err != nil {
		t.Fatal(err)
	}
	if args, pwd := readFileIfExists(t, dir, "args"), readFileIfExists(t, dir, "pwd"); args != "fixed|checkout|two words|" || pwd != "/\n" {
		t.Errorf("arguments %q in %q", args, pwd)
	}
	if live, err := executor.LiveVersion(t.Context()); err == nil || !strings.Contains(err.Error(), "fixed-checkout-two words") {
		t.Errorf("live: %q, %v", live, err)
	}
}

func TestAStoppedCommandLeavesNoProcesses(t *testing.T) {
	for name, line := range map[string]string{
		"ends on SIGTERM":         `echo $$ > "$0/pid"; exec sleep 600`,
		"exits with 0 on SIGTERM": `trap 'exit 0' TERM; echo $$ > "$0/pid"; while :; do sleep 0.01; done`,
		"ignores SIGTERM":         `trap '' TERM; echo $$ > "$0/pid"; while :; do sleep 600; done`,
		"a child ignores SIGTERM": `(trap '' TERM; exec sh -c 'echo $$ > "$0/pid"; exec sleep 600 >/dev/null 2>&1' "$0") & wait`,
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			executor := newShellExecutor(t, sampleRollbackSubject, line, dir, nil)
			ctx, cancel := context.WithCancel(t.Context())
			failed := make(chan error, 1)
			go func() { failed <- executor.Rollback(ctx, "k") }()
			waitUntil(t, func() bool { return strings.HasSuffix(readFileIfExists(t, dir, "pid"), "\n") })
			group := readProcessGroupFromPIDFile(t, dir)
			cancel()
			if err := <-failed; actions.ClassifyError(err) != actions.ErrorClassOutcomeUnknown || err == nil {
				t.Errorf("class %d: %v", actions.ClassifyError(err), err)
			}
			if isProcessGroupAlive(group) {
				t.Error("some processes are still running")
			}
		})
	}
}

func TestLiveVersion(t *testing.T) {
	for name, c := range map[string]struct {
		line, want string
		canRetry   bool
	}{
		"a version":                     {`echo "  2.3.9 "`, "2.3.9", false},
		"a version and a log on stderr": {`echo connecting >&2; echo 2.3.9`, "2.3.9", false},
		"nothing":                       {`:`, "", false},
		"two lines":                     {`echo 2.3.9; echo 2.4.0`, "", false},
		"a sentence":                    {`echo "no such service"`, "", false},
		"endless output":                {`head -c 1000000 /dev/zero | tr '\0' 2`, "", false},
		"78":                            {`exit 78`, "", false},
		"a version, then 1":             {`echo 2.3.9; exit 1`, "", true},
		"75":                            {`exit 75`, "", true},
		"a version, then a signal":      {`echo 2.3.9; kill -9 $$`, "", true},
	} {
		t.Run(name, func(t *testing.T) {
			executor := newShellExecutor(t, sampleRollbackSubject, "exit 1", "", func(o *exec.Options) { o.LiveVersionCommand = []string{"/bin/sh", "-c", c.line} })
			live, err := executor.LiveVersion(t.Context())
			if live != c.want || (err == nil) != (c.want != "") || err != nil && errors.Is(err, actions.ErrLiveVersionUnknowable) == c.canRetry {
				t.Errorf("live %q, %v; want %q, can retry: %v", live, err, c.want, c.canRetry)
			}
		})
	}
	t.Run("a missing live command", func(t *testing.T) {
		executor := newShellExecutor(t, sampleRollbackSubject, "", "", func(o *exec.Options) { o.LiveVersionCommand = []string{"/no/such/program"} })
		if _, err := executor.LiveVersion(t.Context()); !errors.Is(err, actions.ErrLiveVersionUnknowable) {
			t.Error(err)
		}
	})
	t.Run("no live command", func(t *testing.T) {
		if _, err := newShellExecutor(t, sampleRollbackSubject, "", "", nil).LiveVersion(t.Context()); !errors.Is(err, actions.ErrLiveVersionUnknowable) {
			t.Error(err)
		}
	})
}

func TestAVersionThatIsPrintedAfterSIGTERMDoesNotCount(t *testing.T) {
	dir := t.TempDir()
	executor := newShellExecutor(t, sampleRollbackSubject, "", "", func(o *exec.Options) {
		o.LiveVersionCommand = []string{"/bin/sh", "-c", `trap 'echo 2.3.9; exit 0' TERM; echo $$ > "$0/pid"; while :; do sleep 0.01; done`, dir}
	})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	failed := make(chan error, 1)
	go func() {
		_, err := executor.LiveVersion(ctx)
		failed <- err
	}()
	waitUntil(t, func() bool { return strings.HasSuffix(readFileIfExists(t, dir, "pid"), "\n") })
	cancel()
	if err := <-failed; err == nil || errors.Is(err, actions.ErrLiveVersionUnknowable) {
		t.Error(err)
	}
}

func TestTheErrorHasTheLastLines(t *testing.T) {
	line := `for i in 1 2 3 4 5 6 7 8 9; do echo "line $i"; done; printf '\033[31mred\000\n' >&2; exit 3`
	err := newShellExecutor(t, sampleRollbackSubject, line, "", nil).Rollback(t.Context(), "k")
	text := err.Error()
	if !strings.Contains(text, "exit status 3") || !strings.Contains(text, "line 9") || !strings.Contains(text, "red") ||
		strings.Contains(text, "line 4") || strings.ContainsAny(text, "\x1b\x00\n") {
		t.Errorf("%q", text)
	}
}

func TestASecretWithSeveralLinesIsRedacted(t *testing.T) {
	t.Setenv("DEPLOY_KEY", "first-half\nsecond-half")
	err := newShellExecutor(t, sampleRollbackSubject, `echo "no entry with $DEPLOY_KEY"; exit 1`, "", func(o *exec.Options) { o.InheritedEnv = append(o.InheritedEnv, "DEPLOY_KEY") }).
		Rollback(t.Context(), "k")
	if text := err.Error(); strings.Contains(text, "half") || !strings.Contains(text, "no entry with [redacted]") {
		t.Errorf("%q", text)
	}
}

func TestInvalidOptions(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*exec.Options)
		want   string
	}{
		"no command":              {func(o *exec.Options) { o.RollbackCommand = nil }, "command: missing"},
		"a relative program":      {func(o *exec.Options) { o.RollbackCommand = []string{"rollback.sh"} }, "not an absolute path"},
		"a relative live":         {func(o *exec.Options) { o.LiveVersionCommand = []string{"live"} }, "live: "},
		"only start_control":      {func(o *exec.Options) { o.StartControlCommand = []string{"/bin/x"} }, "needs stop_control"},
		"only stop_control":       {func(o *exec.Options) { o.StopControlCommand = []string{"/bin/x"} }, "needs start_control"},
		"a placeholder":           {func(o *exec.Options) { o.RollbackCommand = []string{"/bin/x", "$version"} }, "$version is not replaced"},
		"a secret":                {func(o *exec.Options) { o.Env = map[string]string{"DEPLOY_TOKEN": "abc"} }, "secrets must not be in this file"},
		"a variable of Bakewatch": {func(o *exec.Options) { o.Env = map[string]string{"BAKEWATCH_TO": "1"} }, "Bakewatch sets the variables"},
		"an invalid name":         {func(o *exec.Options) { o.InheritedEnv = []string{"A=B"} }, "not a valid name"},
		"a relative directory":    {func(o *exec.Options) { o.WorkingDir = "work" }, "dir: "},
		"no grace period":         {func(o *exec.Options) { o.TerminationGracePeriod = 0 }, "kill_after: must be more"},
		"a long grace period":     {func(o *exec.Options) { o.TerminationGracePeriod = rules.Duration(31 * time.Second) }, "kill_after: must be at most 30s"},
	} {
		t.Run(name, func(t *testing.T) {
			options := exec.NewExecutorKind().NewDefaultOptions().(*exec.Options)
			options.RollbackCommand = []string{"/bin/true"}
			if err := options.Check(); err != nil {
				t.Fatalf("before the change: %v", err)
			}
			c.change(options)
			if err := options.Check(); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%v; want %q", err, c.want)
			}
		})
	}
}
