package main

import (
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestInterruptedDemoLeavesNothingBehind(t *testing.T) {
	for name, signals := range map[string]int{"one signal": 1, "two signals": 2} {
		t.Run(name, func(t *testing.T) {
			folder, output := t.TempDir(), &testProcessOutput{}
			p := startBakewatchTestProcess(t, folder, output, []string{"TMPDIR=" + folder}, "demo")
			expectTrueWithin(t, patience, "the demo starts", func() bool { return strings.Contains(output.String(), "A shop opens") })
			p.sendSignal(syscall.SIGINT)
			expectTrueWithin(t, patience, "the demo stops", func() bool { return strings.Contains(output.String(), "Stopping") })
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
