package cli

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestPastedCommandWithoutADaemonShowsBothWaysToReachIt(t *testing.T) {
	b := newCLITest(t)
	b.injectedConnectErr = errors.New("no bakewatch daemon is running here")
	b.runAndExpectExitCode(exitCodeFailed, "answer", "13", "roll-back", "--question", "17")
	b.expectStderrContains(
		": BAKEWATCH_USER=NAME BAKEWATCH_PASSWORD_FILE=FILE bakewatch answer 13 roll-back --question 17 --url URL\n",
		": sudo -u bakewatch bakewatch answer 13 roll-back --question 17 --config /etc/bakewatch/bakewatch.toml --as NAME\n")
	b.runAndExpectExitCode(exitCodeFailed, "show", "13")
	b.expectStderrContains("bakewatch show 13 --url URL\n", "bakewatch show 13 --config /etc/bakewatch/bakewatch.toml\n")
	for _, line := range []string{"announce --service shop --version 1", "show 13 --store elsewhere"} {
		b.runAndExpectExitCode(exitCodeFailed, strings.Fields(line)...)
		if strings.Contains(b.stderr.String(), "--url URL") {
			t.Errorf("%s: %s", line, &b.stderr)
		}
	}
}

func TestRefusalOfAUserShowsTheCommandWithAName(t *testing.T) {
	b := newCLITest(t)
	b.fakeDesk.watches = []watcher.WatchView{newTestWatchWithOpenQuestion()}
	b.fakeDesk.injectedErr = fmt.Errorf("%w: root is %w", watcher.ErrRefused, authority.ErrVoterNotAsked)
	for want, args := range map[string][]string{
		"answer checkout roll-back --question 23":                        {"answer", "checkout", "roll-back", "--question=23", "--as", "root"},
		`rollback checkout --reason 'can'\''t pay' --release --with a,b`: {"rollback", "checkout", "--reason", "can't pay", "--release", "--with", "a", "--with", "b"},
		"cancel checkout --nats URL":                                     {"cancel", "checkout", "--nats", "nats://ana:secret@127.0.0.1:9"},
	} {
		b.runAndExpectExitCode(exitCodeFailed, args...)
		b.expectStderrContains(": bakewatch " + want + " --as NAME\n")
	}
}

func TestPastedCommandWithoutALoginShowsTheCommandThatWorks(t *testing.T) {
	for status, want := range map[int]string{
		http.StatusUnauthorized: ": BAKEWATCH_USER=NAME BAKEWATCH_PASSWORD_FILE=FILE bakewatch answer 13 keep --question 17 --url http://127.0.0.1:",
		http.StatusForbidden:    ": sudo -u bakewatch bakewatch answer 13 keep --question 17 --config /etc/bakewatch/bakewatch.toml --as ana\n",
	} {
		daemon := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			if r.Method == http.MethodGet {
				fmt.Fprint(w, `{"api": "bakewatch"}`)
				return
			}
			w.WriteHeader(status)
			code := map[int]string{http.StatusUnauthorized: "not-logged-in", http.StatusForbidden: "forbidden"}[status]
			fmt.Fprintf(w, `{"status": %d, "code": %q, "detail": "can't tell who you are"}`, status, code)
		}))
		t.Cleanup(daemon.Close)
		b := newCLITest(t)
		p := NewProgram(strings.NewReader(""), &b.stdout, &b.stderr)
		p.Getenv = func(string) string { return "" }
		if code := p.Run(t.Context(), []string{"answer", "13", "keep", "--question", "17", "--as", "ana", "--url", daemon.URL}); code != exitCodeFailed {
			t.Errorf("exit %d", code)
		}
		b.expectStderrContains(want)
	}
}
