package e2e

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit"
)

func TestInterruptedDemoLeavesNothingBehind(t *testing.T) {
	for name, signals := range map[string]int{"one signal": 1, "two signals": 2} {
		t.Run(name, func(t *testing.T) {
			folder, output := t.TempDir(), &testkit.Output{}
			p := startBakewatchTestProcess(t, folder, output, []string{"TMPDIR=" + folder}, "demo")
			testkit.ExpectWithin(t, testkit.Patience, "the demo starts", func() bool { return strings.Contains(output.String(), "A shop opens") })
			p.sendSignal(syscall.SIGINT)
			testkit.ExpectWithin(t, testkit.Patience, "the demo stops", func() bool { return strings.Contains(output.String(), "Stopping") })
			if signals == 2 {
				p.sendSignal(syscall.SIGINT)
			}
			<-p.exitedCh
			left, err := os.ReadDir(folder)
			if err != nil || len(left) > 0 {
				t.Errorf("files left: %v, %v", left, err)
			}
			// The second signal may end the process at any point.
			if code := p.command.ProcessState.ExitCode(); code != 0 && (signals == 1 || code != 130 && code != -1) {
				t.Errorf("exit %d:\n%s", code, output)
			}
		})
	}
}
