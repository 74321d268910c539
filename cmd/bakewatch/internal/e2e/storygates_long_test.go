//go:build long

package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"sync"
	"syscall"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/bakewatch/bakewatch/internal/testkit/manual"
)

// newGateCommands returns what each tool would run to ask about a version, by file. The pipelines ask over NATS.
func (s *story) newGateCommands(service, version string, failsOpen bool) map[string]*exec.Cmd {
	setup := gateSetup{url: "http://" + s.httpAddress(), service: service, version: version, failsOpen: failsOpen}
	commands := map[string]*exec.Cmd{}
	for _, file := range []string{"action.yml", "gitlab-ready.yml"} {
		commands[file] = manual.NewCITemplateCommand(s, repositoryRoot, file, map[string]string{
			"command": "ready", "service": service, "environment": "production", "version": version, "wait": "true", "timeout": "1ms", "fail-open": fmt.Sprint(failsOpen),
			"notes": "$(exit 1) `x`", "known-issues": "Export is 'slow'",
		})
		commands[file].Env = append(commands[file].Env, "BAKEWATCH_STORE="+filepath.Join(s.dir, "store"))
	}
	for _, file := range gateJobFiles {
		commands[file] = setup.newJobCommand(s, file)
		commands[file].Args = append(commands[file].Args, "--timeout=5s")
	}
	if _, err := exec.LookPath("curl"); err == nil && failsOpen {
		commands["flagger.yaml"] = setup.newFlaggerCommand(s)
	}
	return commands
}

// expectAnswerOfGatesInStory is the command "[!] gates VERSION fail-open|fail-closed REGEXP [SERVICE]". It tries again, because a
// busy machine can take more than the 5s after which the gates give up.
func expectAnswerOfGatesInStory(ts *testscript.TestScript, neg bool, args []string) {
	if args = append(args, "checkout"); len(args) < 4 {
		ts.Fatalf("usage: [!] gates VERSION fail-open|fail-closed REGEXP [SERVICE]")
	}
	pattern, err := regexp.Compile(args[2])
	ts.Check(err)
	waitUntilInTestScript(ts, "all gates say "+args[2], func() bool {
		var running sync.WaitGroup
		surprises := make(chan string, 10)
		for file, cmd := range storyStateOfScript(ts).newGateCommands(args[3], args[0], args[1] == "fail-open") {
			running.Go(func() {
				output, err := cmd.CombinedOutput()
				if goesAhead := err == nil; goesAhead == neg || !pattern.Match(output) {
					surprises <- fmt.Sprintf("%s: %v: %s", file, err, output)
				}
			})
		}
		running.Wait()
		close(surprises)
		areAllAsExpected := len(surprises) == 0
		for surprise := range surprises {
			ts.Logf("%s", surprise)
		}
		return areAllAsExpected
	})
}

// hangDaemonInStory is the command "[!] hang". The daemon's ports stay open, but nothing answers. With !, it goes on.
func hangDaemonInStory(ts *testscript.TestScript, neg bool, _ []string) {
	process := storyStateOfScript(ts).daemon.command.Process
	resume := func() { _ = process.Signal(syscall.SIGCONT) }
	if neg {
		resume()
		return
	}
	ts.Defer(resume)
	ts.Check(process.Signal(syscall.SIGSTOP))
}
