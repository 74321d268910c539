//go:build long

package e2e

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/testkit"
)

// stopGrace is for a program to save its data, as a service manager would allow.
const stopGrace = 10 * time.Second

// lowerPriority begins the script of a rollback. Many come at once, and their starts would slow down the healthy releases that still bake.
const lowerPriority = "renice -n 19 -p $$ >/dev/null\n"

// thirdPartyService is one installation of a program, with its users.
type thirdPartyService struct {
	Name, Job  string
	Ports      map[string]int
	MetricsURL *url.URL // nil: it has only probes
	Probes     []blackboxProbe

	t              *testing.T
	program        thirdPartyProgram
	programVersion string
	addedToPlan    string // because init missed its probes
	folder         string
	database       string // the folder of PostgreSQL's socket
	output         testkit.Output
	users          thirdPartyUsers
	wasAsked       atomic.Bool // what is live

	mu           sync.Mutex
	process      *testProcess
	live         string
	rolledBackAt time.Time
}

// startThirdPartyService returns when the program listens with its first settings, and has its data.
func startThirdPartyService(t *testing.T, name string, p thirdPartyProgram, ports map[string]int, database string) *thirdPartyService {
	t.Helper()
	s := &thirdPartyService{Name: cmp.Or(p.Service, name), Job: name, Ports: ports, t: t, program: p, folder: t.TempDir(), database: database}
	s.users.address, s.users.requests = fmt.Sprint("127.0.0.1:", ports["front"]), p.Requests
	s.users.client.Transport = &http.Transport{}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s's log:\n%s", name, s.output.LastLinesOrRaceReport(5))
		}
	})
	for _, probe := range p.Probes {
		s.Probes = append(s.Probes, blackboxProbe{Target: s.fill(probe.Target, nil), Module: probe.Module})
	}
	if p.Metrics != "" {
		address, err := url.Parse(s.fill(p.Metrics, nil))
		if err != nil {
			t.Fatal(err)
		}
		s.MetricsURL = address
	}
	s.programVersion = s.runScript(p.Version)
	s.writeFiles(nil)
	s.runScript(p.Prepare)
	for _, script := range p.Sidecars {
		s.startScript(s.fill(script, nil), &s.output)
	}
	s.deploy(s.oldVersion(), nil)
	testkit.ExpectWithin(t, testkit.Patience, name+" listens", func() bool { return isPortOpen(ports["port"]) })
	s.runScript(p.Fill)
	return s
}

// Only the settings differ between the versions, so a version label stays as it is.
func (s *thirdPartyService) oldVersion() string { return s.programVersion + "+config.old" }
func (s *thirdPartyService) newVersion() string { return s.programVersion + "+config.new" }

// deploy restarts the program with changed settings. Like a simple deployment tool, it doesn't check that it serves.
func (s *thirdPartyService) deploy(version string, changes map[string]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.process != nil {
		stopWithinGrace(s.process)
	}
	s.writeFiles(changes)
	script := s.fill(s.program.Run, changes)
	if !s.rolledBackAt.IsZero() {
		script = lowerPriority + script
	}
	s.process, s.live = s.startScript(script, &s.output), version
}

// waitUntilItListensOrExits also accepts the unused port, to which a mistake may move the program.
func (s *thirdPartyService) waitUntilItListensOrExits() {
	s.t.Helper()
	s.mu.Lock()
	process := s.process
	s.mu.Unlock()
	testkit.ExpectWithin(s.t, testkit.Patience, s.Name+" listens or exits", func() bool {
		return hasExited(process) || isPortOpen(s.Ports["port"]) || isPortOpen(s.Ports["unused"])
	})
}

func (s *thirdPartyService) rollBack() {
	s.mu.Lock()
	s.rolledBackAt = time.Now()
	s.mu.Unlock()
	s.deploy(s.oldVersion(), nil)
}

func (s *thirdPartyService) readState() (live string, rolledBackAt time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.live, s.rolledBackAt
}

func (s *thirdPartyService) startUsers() {
	var asking sync.WaitGroup
	s.t.Cleanup(asking.Wait)
	asking.Go(func() { s.users.keepAsking(s.t.Context()) })
}

func (s *thirdPartyService) waitUntilItServes() {
	s.t.Helper()
	testkit.Poll(s.t, time.Second, testkit.Patience, s.Name+" serves all requests", func() bool { return len(s.users.askEachOnce(s.t.Context())) == 0 })
}

func (s *thirdPartyService) fill(text string, changes map[string]string) string {
	values := map[string]string{"folder": s.folder, "database": s.database, "modules": s.program.modulesFolder(s.t)}
	for name, port := range s.Ports {
		values[name] = strconv.Itoa(port)
	}
	settings := maps.Clone(s.program.Settings)
	maps.Copy(settings, changes)
	for name, value := range settings {
		values[name] = fillTestTemplate(s.t, value, values)
	}
	return fillTestTemplate(s.t, text, values)
}

func (s *thirdPartyService) writeFiles(changes map[string]string) {
	for name, text := range s.program.Files {
		path := filepath.Join(s.folder, name)
		os.MkdirAll(filepath.Dir(path), 0o700)
		os.Remove(path) // a mistake may have made it unwritable
		err := os.WriteFile(path, []byte(s.fill(text, changes)+"\n"), 0o600)
		if err != nil {
			s.t.Error(err)
		}
	}
}

func (s *thirdPartyService) startScript(script string, output *testkit.Output) *testProcess {
	home := []string{"HOME=" + s.folder, "XDG_CONFIG_HOME=" + s.folder, "XDG_DATA_HOME=" + s.folder}
	p := startTestProgram(s.t, "/bin/sh", s.folder, output, home, "-ec", script)
	s.t.Cleanup(func() { stopWithinGrace(p) }) // a kill alone would leave its workers behind
	return p
}

// runScript returns what the script has printed.
func (s *thirdPartyService) runScript(script string) string {
	s.t.Helper()
	var output testkit.Output
	p := s.startScript(s.fill(script, nil), &output)
	testkit.ExpectWithin(s.t, testkit.Patience, script, func() bool { return hasExited(p) })
	if !p.command.ProcessState.Success() {
		s.t.Fatalf("%s: %s\n%s", script, p.command.ProcessState, &output)
	}
	return strings.TrimSpace(output.String())
}

func hasExited(p *testProcess) bool {
	select {
	case <-p.exitedCh:
		return true
	default:
		return false
	}
}

func stopWithinGrace(p *testProcess) {
	p.requestStop()
	select {
	case <-p.exitedCh:
	case <-time.After(stopGrace):
		p.kill()
	}
}
