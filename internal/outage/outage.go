// Package outage logs a server's outage once, however many jobs fail because of it. It changes only the log:
// errors keep their text and class, and no job waits or stops because of it.
//
// A client marks the server's errors with Tracker.Blame, and calls Tracker.End when the server answers.
// Jobs log their failures as usual, to a logger from NewLogger.
package outage

import (
	"errors"
	"log/slog"
	"sync"
	"time"
)

// reminderInterval keeps a long outage, and a new error during it, visible in the recent part of the log.
const reminderInterval = 10 * time.Minute

// Tracker knows whether one server has an outage. It is safe for concurrent use.
type Tracker struct {
	log    *slog.Logger
	server string

	mu       sync.Mutex
	beganAt  time.Time // zero: there is no outage
	warnedAt time.Time
	endedAt  time.Time // of the last outage
}

// NewTracker returns a tracker whose log lines begin with the server's name, as in "NATS is unavailable".
func NewTracker(log *slog.Logger, server string) *Tracker {
	return &Tracker{log: log, server: server}
}

// blamedError is an error whose cause is known.
type blamedError struct {
	error
	tracker *Tracker // nil: the cause is no outage
	at      time.Time
}

func (e *blamedError) Unwrap() error { return e.error }

// Blame marks err as caused by the server, unless it is nil or already marked. The outage begins when a job warns about it.
func (t *Tracker) Blame(err error) error { return mark(err, t) }

// Exempt keeps an error that isn't marked yet from being blamed on any server.
func Exempt(err error) error { return mark(err, nil) }

// IsMarked reports whether err was blamed or exempted.
func IsMarked(err error) bool {
	_, isMarked := errors.AsType[*blamedError](err)
	return isMarked
}

func mark(err error, t *Tracker) error {
	if err == nil || IsMarked(err) {
		return err
	}
	return &blamedError{error: err, tracker: t, at: time.Now()}
}

// Begin is for a client that knows the server is down. During an outage, it only repeats the warning when that is due.
func (t *Tracker) Begin(err error) {
	t.recordFailure(time.Now(), t.log.With("err", err.Error()))
}

// recordFailure warns on the log, which has the failure's details, if the outage is new or a reminder is due.
func (t *Tracker) recordFailure(at time.Time, log *slog.Logger) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case at.Before(t.endedAt): // a job has kept the error until after its outage
	case t.beganAt.IsZero():
		t.beganAt = at
		t.warnedAt = time.Now()
		log.Warn(t.server + " is unavailable")
	case time.Since(t.warnedAt) >= reminderInterval:
		t.warnedAt = time.Now()
		log.Warn(t.server+" is still unavailable", "for", t.describeLength(t.warnedAt))
	}
}

// End ends the outage, if there is one. The server has worked since at.
func (t *Tracker) End(at time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.beganAt.IsZero() {
		return
	}
	t.log.Info(t.server+" is available again", "lasted", t.describeLength(at))
	t.beganAt = time.Time{}
	t.endedAt = at
}

func (t *Tracker) describeLength(until time.Time) string {
	return until.Sub(t.beganAt).Round(time.Second).String()
}
