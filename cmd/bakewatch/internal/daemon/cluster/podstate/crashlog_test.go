package podstate_test

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podstate"
)

func TestLogLinesInATerminationMessageAreMasked(t *testing.T) {
	const lines = "connecting to postgres://shop:hunter2@db/shop\nERROR login failed: password=hunter2\nbye\n"
	long := strings.Repeat("INFO served a request\n", 40) + "panic: nil map\n" + strings.Repeat("main.handle()\n\t/app/handler.go:42\n", 30)
	for name, c := range map[string]struct{ policy, reason, message, want string }{
		"the kubelet copied the log":     {"FallbackToLogsOnError", "Error", lines, "login failed: password=<*>"},
		"the cause is in the middle":     {"FallbackToLogsOnError", "Error", long, "panic: nil map"},
		"the program wrote its message":  {"File", "Error", "port 8080 is taken", "port 8080 is taken"},
		"the runtime says why it failed": {"FallbackToLogsOnError", "StartError", `exec: "/bin/shop2": not found`, "/bin/shop2"},
	} {
		crashing := pod{messagePolicy: c.policy, main: crashes{until: forever, after: 2, readyIn: 10, reason: c.reason, message: c.message}.run}
		var messages []string
		for _, s := range podstate.Series(world{fresh: []pod{crashing}}.view(100)) {
			messages = append(messages, s.Labels["message"])
		}
		if all := strings.Join(messages, "\n"); !strings.Contains(all, c.want) || strings.Contains(all, "hunter2") {
			t.Errorf("%s: %q", name, all)
		}
	}
}
