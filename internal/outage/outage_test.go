package outage

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

var errRefused = errors.New("refused")

// newTestLog returns a logger, and a function that compares the lines since its last call.
func newTestLog(t *testing.T, level slog.Level) (*slog.Logger, func(want ...string)) {
	var text strings.Builder
	dropTime := func(_ []string, attr slog.Attr) slog.Attr {
		if attr.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return attr
	}
	log := NewLogger(slog.New(slog.NewTextHandler(&text, &slog.HandlerOptions{Level: level, ReplaceAttr: dropTime})), nil)
	return log, func(want ...string) {
		t.Helper()
		if got := strings.TrimSpace(text.String()); got != strings.Join(want, "\n") {
			t.Errorf("got\n%s\nwant\n%s", got, strings.Join(want, "\n"))
		}
		text.Reset()
	}
}

func TestOutageIsLoggedWhenItBeginsGoesOnAndEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, expect := newTestLog(t, slog.LevelInfo)
		server := NewTracker(log, "NATS")
		server.End(time.Now())
		kept := server.Blame(errRefused)
		expect()

		log.Warn("can't read", "err", fmt.Errorf("read: %w", kept))
		log.With("job", 2).Warn("can't write", "error", server.Blame(errRefused))
		server.Begin(errRefused)
		expect(`level=WARN msg="NATS is unavailable" err="read: refused" effect="can't read"`)

		<-time.After(reminderInterval)
		log.Warn("can't write", "err", server.Blame(errors.New("timeout")))
		log.Warn("can't write", "err", server.Blame(errRefused))
		expect(`level=WARN msg="NATS is still unavailable" err=timeout effect="can't write" for=10m0s`)

		<-time.After(time.Minute)
		server.End(time.Now())
		server.End(time.Now())
		log.Warn("can't read", "err", kept)
		expect(`level=INFO msg="NATS is available again" lasted=11m0s`)

		server.Begin(errRefused)
		expect(`level=WARN msg="NATS is unavailable" err=refused`)
	})
}

func TestOutageLowersOnlyItsOwnWarnings(t *testing.T) {
	log, expect := newTestLog(t, slog.LevelDebug)
	server := NewTracker(log, "NATS")
	server.Begin(errRefused)
	log.Warn("repeat", "err", server.Blame(errRefused))
	log.Warn("other cause", "err", errRefused)
	log.Warn("exempt", "err", server.Blame(Exempt(errRefused)))
	log.Error("lost", "err", server.Blame(errRefused))
	log.Warn("other server", "err", server.Blame(NewTracker(log, "Prometheus").Blame(errRefused)))
	expect(
		`level=WARN msg="NATS is unavailable" err=refused`,
		`level=DEBUG msg=repeat err=refused`,
		`level=WARN msg="other cause" err=refused`,
		`level=WARN msg=exempt err=refused`,
		`level=ERROR msg=lost err=refused`,
		`level=WARN msg="Prometheus is unavailable" err=refused effect="other server"`,
		`level=DEBUG msg="other server" err=refused`,
	)
}
