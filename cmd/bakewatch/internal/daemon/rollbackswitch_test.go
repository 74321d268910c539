package daemon

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/watcher"
)

func TestFileDisarmsEveryServiceAtOnce(t *testing.T) {
	file := filepath.Join(t.TempDir(), "disarm")
	s := newRollbackSwitch(nil, file, time.Now, nil)
	s.storedDisarmReasonsByService.Store(&map[string]string{"checkout": "load test (ana)"})
	if got := s.disarmReasonForService("payments"); got != "" {
		t.Errorf("disarmed without a file: %s", got)
	}
	if err := os.WriteFile(file, []byte("NATS is down\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, service := range []string{"payments", "checkout"} {
		if got := s.disarmReasonForService(service); !strings.HasPrefix(got, "NATS is down (file ") {
			t.Errorf("%s: %q", service, got)
		}
	}
	if got := s.DisarmReasonsByService(); len(got) != 2 || !strings.HasPrefix(got[watcher.AllServicesWildcard], "NATS is down") {
		t.Errorf("disarmed services: %q", got)
	}
}
