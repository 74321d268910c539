//go:build long

package examplescripts

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gofrs/flock"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/exec"
)

const goodVersion, badVersion = "1.1.0", "1.2.0"

// script is an example script as the executor of a rollback from badVersion to goodVersion.
type script struct {
	t       *testing.T
	name    string
	env     map[string]string
	subject actions.RollbackSubject
}

func newScript(t *testing.T, name string, env map[string]string) script {
	return script{t, name, env, actions.RollbackSubject{Service: "shop", Environment: "production", FromVersion: badVersion, TargetVersion: goodVersion}}
}

func (s script) withVersions(from, to string) script {
	s.subject.FromVersion, s.subject.TargetVersion = from, to
	return s
}

func (s script) newExecutor() actions.Executor {
	path := absolutePath(filepath.Join(exampleFolder, "scripts", s.name))
	options := exec.NewExecutorKind().NewDefaultOptions().(*exec.Options)
	options.RollbackCommand, options.LiveVersionCommand = []string{path, "rollback"}, []string{path, "live"}
	options.StartControlCommand, options.StopControlCommand = []string{path, "start", absolutePath("testdata/run-control")}, []string{path, "stop"}
	options.Env, options.Idempotent = s.env, true
	options.InheritedEnv = append(options.InheritedEnv, "LD_LIBRARY_PATH") // for programs that are only unpacked
	factory, err := options.BuildExecutorFactory("deployer", slog.New(slog.DiscardHandler))
	failOnError(s.t, err)
	executor, err := factory.NewExecutor(nil, s.subject)
	failOnError(s.t, err)
	return executor
}

// expectRollback wants "done", "failed", "retry" or "unknown", with the reason in the error.
func (s script) expectRollback(want, reason string) {
	s.t.Helper()
	s.expectRollbackWithin(waitTimeout, want, reason)
}

func (s script) expectRollbackWithin(timeout time.Duration, want, reason string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), timeout)
	defer cancel()
	got := "done"
	if err := s.newExecutor().Rollback(ctx, rand.Text()); err != nil {
		got = []string{"unknown: ", "retry: ", "failed: "}[actions.ClassifyError(err)] + err.Error()
	}
	if !strings.HasPrefix(got, want) || !strings.Contains(got, reason) {
		s.t.Fatalf("got %q, want %s with %q", got, want, reason)
	}
}

// expectLive takes "" for "ask again later".
func (s script) expectLive(want string) {
	s.t.Helper()
	if live, err := s.newExecutor().LiveVersion(s.t.Context()); live != want || errors.Is(err, actions.ErrLiveVersionUnknowable) {
		s.t.Fatalf("live is %q (%v), want %q", live, err, want)
	}
}

// expectWrongRollbacksToChangeNothing checks what all scripts promise, while badVersion is live.
func (s script) expectWrongRollbacksToChangeNothing() {
	s.t.Helper()
	s.withVersions(badVersion, "0.9.0").expectRollback("failed", "0.9.0")
	s.withVersions("1.1.5", goodVersion).expectRollback("failed", "1.2.0 is deployed now")
	s.withVersions(badVersion, goodVersion+"/.").expectRollback("failed", "can't handle the version")
	staging := s
	staging.subject.Environment = "staging"
	staging.expectRollback("failed", "is for production")
	s.expectLive(badVersion)
}

func (s script) expectRetryWhileLocked(folder string) {
	s.t.Helper()
	lock := flock.New(folder, flock.SetFlag(os.O_RDONLY))
	failOnError(s.t, lock.Lock())
	defer lock.Unlock()
	s.expectRollback("retry", "a deployment has locked")
}
