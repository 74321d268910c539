package exec_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/exec"
	"github.com/bakewatch/bakewatch/internal/control"
)

var sampleOrder = control.Order{Key: "k1", Lifetime: 15 * time.Minute}

func newStarter(t *testing.T, start, stop []string) control.Starter {
	t.Helper()
	return newShellExecutor(t, sampleRollbackSubject, "", "", func(o *exec.Options) {
		withLongGracePeriod(o)
		o.StartControlCommand, o.StopControlCommand = start, stop
	}).(control.Starter)
}

// inShell runs a line in which $0 is dir.
func inShell(line, dir string) []string { return []string{"/bin/sh", "-c", line, dir} }

func TestHowTheCommandsOfAControlFail(t *testing.T) {
	for name, c := range map[string]struct {
		command             []string
		isRefused, isBroken bool
		text                string
	}{
		"75":                {command: inShell("exit 75", ""), isRefused: true},
		"78":                {command: inShell("echo no room; exit 78", ""), isRefused: true, text: "status 78: no room"},
		"70":                {command: inShell("echo no build; exit 70", ""), isBroken: true, text: "status 70: no build"},
		"1":                 {command: inShell("exit 1", "")},
		"a missing program": {command: []string{"/no/such/program"}, isRefused: true, text: "/no/such/program"},
		"no commands":       {isRefused: true, text: "needs start_control and stop_control"},
	} {
		t.Run(name, func(t *testing.T) {
			starter := newStarter(t, c.command, c.command)
			startErr := starter.StartControl(t.Context(), sampleOrder)
			if errors.Is(startErr, control.ErrRefused) != c.isRefused || errors.Is(startErr, control.ErrTargetBroken) != c.isBroken {
				t.Errorf("the wrong kind of error: %v", startErr)
			}
			for _, err := range []error{startErr, starter.StopControl(t.Context(), sampleOrder)} {
				if err == nil || !strings.Contains(err.Error(), c.text) {
					t.Errorf("%v; want %q", err, c.text)
				}
			}
		})
	}
}

func TestNoControlStartsThatCouldNotBeStopped(t *testing.T) {
	err := newStarter(t, []string{"/bin/true"}, []string{"/no/such/program"}).StartControl(t.Context(), sampleOrder)
	if !errors.Is(err, control.ErrRefused) {
		t.Error(err)
	}
}

func TestAControlInTheBackgroundSurvivesAndBlocksNothing(t *testing.T) {
	dir := t.TempDir()
	start := `(while [ -d "$0" ] && [ ! -e "$0/stop" ]; do sleep 0.01; done; echo a line of its log
		echo "$BAKEWATCH_TO $BAKEWATCH_KEY $BAKEWATCH_LIFETIME" > "$0/end") &`
	starter := newStarter(t, inShell(start, dir), inShell(`touch "$0/stop"`, dir))
	ctx, cancel := context.WithTimeout(t.Context(), longGracePeriod)
	if err := errors.Join(starter.StartControl(ctx, sampleOrder), ctx.Err()); err != nil {
		t.Error(err)
	}
	if err := newShellExecutor(t, sampleRollbackSubject, "", "", nil).Rollback(ctx, sampleOrder.Key); err != nil {
		t.Error(err)
	}
	cancel()
	if err := starter.StopControl(t.Context(), sampleOrder); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, func() bool { return readFileIfExists(t, dir, "end") == "2.3.9 k1 900\n" })
}

func TestAHungCommandOfAControlEndsWithItsContext(t *testing.T) {
	for name, c := range map[string]struct {
		call      func(control.Starter, context.Context, control.Order) error
		onSIGTERM string
	}{
		"a start that ignores SIGTERM": {control.Starter.StartControl, ""},
		"a start that then refuses":    {control.Starter.StartControl, "exit 75"},
		"a stop that then succeeds":    {control.Starter.StopControl, "exit 0"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, ctx := t.TempDir(), manualDeadlineContext{t.Context(), make(chan struct{})}
			hang := inShell(`trap '`+c.onSIGTERM+`' TERM; echo $$ > "$0/pid"; while :; do sleep 0.01; done`, dir)
			starter, failed := newStarter(t, hang, hang), make(chan error, 1)
			go func() { failed <- c.call(starter, ctx, sampleOrder) }()
			waitUntil(t, func() bool { return strings.HasSuffix(readFileIfExists(t, dir, "pid"), "\n") })
			began := time.Now()
			close(ctx.doneCh)
			err := <-failed
			if err == nil || errors.Is(err, control.ErrRefused) || time.Since(began) >= longGracePeriod {
				t.Errorf("after %s: %v", time.Since(began), err)
			}
		})
	}
}

func TestTheCommandsOfAControlNeedPaths(t *testing.T) {
	options := exec.NewExecutorKind().NewDefaultOptions().(*exec.Options)
	options.RollbackCommand = []string{"/bin/true"}
	options.StartControlCommand, options.StopControlCommand = []string{"./start"}, []string{"./stop"}
	if err := options.Check(); err == nil || strings.Count(err.Error(), "not an absolute path") != 2 {
		t.Error(err)
	}
	options.ResolvePaths(func(path string) string { return "/etc/" + path })
	if err := options.Check(); err != nil {
		t.Error(err)
	}
}
