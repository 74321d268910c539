package podstate_test

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podstate"
)

func TestLogLinesInATerminationMessageAreMasked(t *testing.T) {
	const lines = "connecting to postgres://shop:hunter2@db/shop\nERROR login failed: password=hunter2\nbye\n"
	long := strings.Repeat("INFO served a request\n", 40) + "panic: nil map\n" + strings.Repeat("main.handle()\n\t/app/handler.go:42\n", 30)
	for name, c := range map[string]struct{ reason, message, want string }{
		"the kubelet copied the log":     {"Error", lines, "login failed: password=<*>"},
		"the cause is in the middle":     {"Error", long, "panic: nil map"},
		"the program wrote its message":  {"Error", "can't reach postgres://shop:hunter2@db/shop", "can't reach <*>"},
		"the runtime says why it failed": {"StartError", `exec: "/bin/shop2": not found`, "/bin/shop2"},
	} {
		crashing := pod{main: crashes{until: forever, after: 2, readyIn: 10, reason: c.reason, message: c.message}.run}
		var messages []string
		for _, s := range podstate.Series(world{fresh: []pod{crashing}}.view(100)) {
			messages = append(messages, s.Labels["message"])
		}
		if all := strings.Join(messages, "\n"); !strings.Contains(all, c.want) || strings.Contains(all, "hunter2") {
			t.Errorf("%s: %q", name, all)
		}
	}
}
