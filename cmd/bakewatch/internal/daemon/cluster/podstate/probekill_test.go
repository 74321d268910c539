package podstate_test

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podstate"
)

func TestCrashNamesAProbeOnlyIfThatKilledItsContainer(t *testing.T) {
	stopped := crashes{until: forever, after: 9, isClean: true}.run
	killing := func(message string) podstate.Warning { return podstate.Warning{Reason: "Killing", Message: message} }
	for name, c := range map[string]struct {
		main    process
		warning podstate.Warning
		want    string
	}{
		"liveness":          {stopped, killing("Container shop failed liveness probe, will be restarted"), "its liveness probe failed"},
		"startup":           {stopped, killing("Container shop failed startup probe, will be restarted"), "its startup probe failed"},
		"another container": {stopped, killing("Container proxy failed liveness probe, will be restarted"), ""},
		"one failed probe":  {stopped, podstate.Warning{Reason: "Unhealthy", Message: "Liveness probe failed: timeout"}, ""},
		"out of memory":     {leaks, killing("Container shop failed liveness probe, will be restarted"), ""},
	} {
		_, _, e := world{fresh: one(c.main), warning: c.warning}.judge(t)
		if !strings.Contains(e.Reason, "exit code") || !strings.Contains(e.Reason, c.want) || strings.Contains(e.Reason, "probe") != (c.want != "") {
			t.Errorf("%s: %s", name, e.Reason)
		}
	}
}
