package nats

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
)

// serverLog forwards the embedded server's log to slog. It also remembers the first fatal
// error, because the server reports a full or broken disk only in its log.
type serverLog struct {
	log *slog.Logger

	mu            sync.Mutex
	firstFatalErr error
}

// diskErrorPhrases identify errors after which the server runs on, but doesn't store messages.
var diskErrorPhrases = []string{"critical write error", "out of space", "will be disabled", "write permission"}

func (l *serverLog) Noticef(format string, args ...any) { l.log.Debug(formatLogText(format, args)) }
func (l *serverLog) Warnf(format string, args ...any)   { l.log.Warn(formatLogText(format, args)) }
func (l *serverLog) Debugf(string, ...any)              {}
func (l *serverLog) Tracef(string, ...any)              {}

func (l *serverLog) Fatalf(format string, args ...any) {
	text := formatLogText(format, args)
	l.log.Error(text)
	l.recordFatalError(text)
}

func (l *serverLog) Errorf(format string, args ...any) {
	text := formatLogText(format, args)
	l.log.Error(text)
	lower := strings.ToLower(text)
	if slices.ContainsFunc(diskErrorPhrases, func(phrase string) bool { return strings.Contains(lower, phrase) }) {
		l.recordFatalError(text)
	}
}

func (l *serverLog) recordFatalError(text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.firstFatalErr == nil {
		l.firstFatalErr = errors.New("embedded NATS: " + text)
	}
}

func (l *serverLog) forgetFatalError() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.firstFatalErr = nil
}

func (l *serverLog) fatalError() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.firstFatalErr
}

func formatLogText(format string, args []any) string {
	return strings.TrimSpace(fmt.Sprintf(format, args...))
}
