package embedded

import (
	"errors"
	"log/slog"
	"testing"
)

func TestDiskErrorsInLogAreFatal(t *testing.T) {
	for line, want := range map[string]bool{
		"Critical write error: no space left on device":   true,
		"JetStream out of space, will be DISABLED":        true,
		"127.0.0.1:58430 - cid:19 - authentication error": false,
	} {
		l := &serverLog{log: slog.New(slog.DiscardHandler)}
		l.Errorf("%s", line)
		if failed := l.fatalError() != nil; failed != want {
			t.Errorf("%q: got fatal %t, want %t", line, failed, want)
		}
	}
	e := &Server{log: &serverLog{log: slog.New(slog.DiscardHandler)}}
	e.log.Fatalf("Can't start JetStream: %v", errors.New("disk"))
	if e.checkHealth() == nil {
		t.Error("the server is healthy after a fatal error")
	}
}
