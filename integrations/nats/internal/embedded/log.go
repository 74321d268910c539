package embedded

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
)

// serverLog forwards the embedded server's log to slog. It also remembers the first fatal
// error, because the server reports a full or broken disk only in its log.
type serverLog struct {
	log            *slog.Logger
	firstFatalText atomic.Pointer[string]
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
	l.firstFatalText.CompareAndSwap(nil, &text)
}

func (l *serverLog) Errorf(format string, args ...any) {
	text := formatLogText(format, args)
	l.log.Error(text)
	lower := strings.ToLower(text)
	if slices.ContainsFunc(diskErrorPhrases, func(phrase string) bool { return strings.Contains(lower, phrase) }) {
		l.firstFatalText.CompareAndSwap(nil, &text)
	}
}

func (l *serverLog) fatalError() error {
	if text := l.firstFatalText.Load(); text != nil {
		return errors.New("embedded NATS: " + *text)
	}
	return nil
}

func formatLogText(format string, args []any) string {
	return strings.TrimSpace(fmt.Sprintf(format, args...))
}
