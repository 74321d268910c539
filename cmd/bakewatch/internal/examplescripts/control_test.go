//go:build long

package examplescripts

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/control"
)

// After each story, a stop must succeed and leave nothing. The names are short, because they become a socket's path.
func TestHAProxyControl(t *testing.T) {
	t.Parallel()
	skipWithoutPrograms(t, "haproxy", "socat", "setsid")
	shop := t.TempDir() + "/shop"
	runShell(t, exampleFolder, "go build -o "+shop+" ./shop")
	for name, story := range map[string]func(controlSite){
		"a rollback":      servesUnseenByTheRollbackScript,
		"its lifetime":    drainsAndEndsByItself,
		"another key":     survivesTheCommandsOfAnotherKey,
		"a hung start":    isStoppedBesideItsStart,
		"a crash":         keepsItsTargetAfterACrash,
		"a reboot":        losesAllItsProcesses,
		"a reload":        isForgottenByHAProxy,
		"no HAProxy":      func(s controlSite) { s.startServing(); s.stopHAProxy() },
		"a taken port":    func(s controlSite) { failsToStart("ADDRESS", s.address, control.ErrRefused, "is in use")(s) },
		"staging":         failsToStart("ENVIRONMENT", "staging", control.ErrRefused, "is for staging"),
		"no build":        failsToStart("SHOP", "/no/such/build", control.ErrTargetBroken, "/no/such/build"),
		"a wrong build":   failsToStart("BEFORE", "BAKEWATCH_TO=0.9.0", nil, "runs 0.9.0"),
		"a wrong backend": failsToStart("BACKEND", "typo", nil, "No such backend"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newControlSite(t, shop)
			story(s)
			for range 2 {
				failOnError(t, s.stop())
				if left := s.listParts(); left != "" {
					t.Fatalf("the stop left: %s", left)
				}
			}
		})
	}
}

func servesUnseenByTheRollbackScript(s controlSite) {
	s.env["LABELS"] = "zone: a"
	s.startServing()
	expectOutput(s.t, s.folder, "cat *.yml", "[{targets: ['"+s.env["ADDRESS"]+"'], labels: {version: '1.1.0', zone: a}}]")
	rollback := newScript(s.t, "haproxy.sh", s.env)
	rollback.expectLive(badVersion)
	rollback.expectRollback("done", "")
}

func drainsAndEndsByItself(s controlSite) {
	s.order.Lifetime = 10 * time.Second // has room for a start on a busy machine
	delete(s.env, "DRAIN_SECONDS")
	s.startServing()
	s.waitForParts("process server")
	s.waitForParts("")
}

func survivesTheCommandsOfAnotherKey(s controlSite) {
	s.startServing()
	s.order.Key = "k2"
	s.expectStartError(control.ErrRefused, "another control")
	failOnError(s.t, s.stop())
	s.waitForParts("process target server users")
}

func isStoppedBesideItsStart(s controlSite) {
	s.env["BEFORE"] = "trap '' TERM; sleep 600"
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		s.expectStartError(nil, "stopped before it was ready")
	}()
	s.waitForParts("process")
	failOnError(s.t, s.stop())
	<-ended
}

func keepsItsTargetAfterACrash(s controlSite) {
	s.startServing()
	runShell(s.t, s.folder, "kill -9 $(cat pid)")
	for range 20 { // a clean-up would pass through this state too
		s.waitForParts("target server")
	}
}

func losesAllItsProcesses(s controlSite) {
	s.startServing()
	runShell(s.t, s.folder, `group=$(cut -d' ' -f5 "/proc/$(cat pid)/stat"); kill -9 "-$group"`)
}

func isForgottenByHAProxy(s controlSite) {
	s.startServing()
	old := runShell(s.t, s.folder, "echo show info | socat -t 60 - ./admin | sed -n 's/^Pid: //p'")
	startProgram(s.t, "haproxy", "-db", "-f", s.folder+"/haproxy.cfg", "-sf", old)
	s.waitForParts("process target")
}

func failsToStart(setting, value string, kind error, reason string) func(controlSite) {
	return func(s controlSite) {
		s.env[setting] = value
		s.expectStartError(kind, reason)
		s.waitForParts("")
	}
}

// expectStartError takes nil as the kind of a plain error.
func (s controlSite) expectStartError(kind error, reason string) {
	s.t.Helper()
	err := s.start()
	if err == nil || !strings.Contains(err.Error(), reason) {
		s.t.Errorf("got %v, want %q", err, reason)
	}
	for _, special := range []error{control.ErrRefused, control.ErrTargetBroken} {
		if errors.Is(err, special) != errors.Is(kind, special) {
			s.t.Errorf("got %v, want the kind %v", err, kind)
		}
	}
}
