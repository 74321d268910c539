//go:build long

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/watcher"
)

// operatorFixture looks at a daemon as its operator does: by commands, HTTP and notifications.
type operatorFixture struct {
	*daemonFixture
	target *testPrometheusWithTarget
}

func newOperatorFixture(t *testing.T) operatorFixture {
	target := startTestPrometheusWithTarget(t)
	return operatorFixture{newDaemonFixture(t, target, "shop", daemonFixtureOptions{ReportsLiveVersion: true}), target}
}

// runOverlappingSubtests is for subtests that mostly wait. Unlike t.Parallel, it isn't limited by the number of CPUs.
func runOverlappingSubtests[C any](t *testing.T, cases map[string]C, test func(*testing.T, C)) {
	var running sync.WaitGroup
	for name, c := range cases {
		running.Go(func() { t.Run(name, func(t *testing.T) { test(t, c) }) })
	}
	running.Wait()
}

func (s operatorFixture) replaceInFile(name string, oldAndNew ...string) {
	s.createOrReplaceDaemonFile(name, strings.NewReplacer(oldAndNew...).Replace(strings.Join(readTestFileLines(s.T, s.Dir, name), "\n")+"\n"))
}

// useEmbeddedPrometheus puts its store on the same disk as the journal.
func (s operatorFixture) useEmbeddedPrometheus() {
	registry := prometheus.NewRegistry()
	registry.MustRegister(s.target)
	target := httptest.NewServer(promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	s.Cleanup(target.Close)
	s.replaceInFile("bakewatch.toml", fmt.Sprintf("url    = %q", s.PrometheusURL),
		fmt.Sprintf("embedded = true\nstore = 'nats/prometheus'\nscrape = [%q]\nscrape_interval = '500ms'", target.Listener.Addr()))
}

func (s operatorFixture) letFirstVersionPass() {
	s.withStoppedDaemonStore(func(_ *nats.Conn, j *nats.Journal) { s.writePassedDeploymentToJournal(j) })
}

func (s operatorFixture) runCommand(args ...string) (output string, exitCode int) {
	s.Helper()
	var out testkit.Output
	p := startBakewatchTestProcess(s.T, s.Dir, &out, nil, args...)
	select {
	case <-p.exitedCh:
	case <-time.After(testkit.Patience):
		p.kill()
		s.Errorf("%v didn't end within %s:\n%s", args, testkit.Patience, out.String())
	}
	return out.String(), p.command.ProcessState.ExitCode()
}

func (s operatorFixture) deployAndAnnounce(version string, flags ...string) {
	s.Helper()
	s.setLiveVersion(version)
	if out, code := s.runCommand(append([]string{"announce", "--service", s.Service, "--version", version}, flags...)...); code != 0 {
		s.Fatalf("announce: exit %d: %s", code, out)
	}
}

func (s operatorFixture) waitForHTTP(path string, status int, text string) {
	s.Helper()
	testkit.ExpectWithin(s.T, testkit.Patience, fmt.Sprintf("%s returns %d with %q", path, status, text), func() bool {
		addresses := loggedHTTPAddressPattern.FindAllStringSubmatch(s.daemonOutput.String(), -1)
		if addresses == nil {
			return false
		}
		response, err := http.Get("http://" + addresses[len(addresses)-1][1] + path)
		if err != nil {
			return false
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		return response.StatusCode == status && strings.Contains(string(body), text)
	})
}

func (s operatorFixture) waitUntilActive() {
	s.Helper()
	s.waitForHTTP("/metrics", 200, "\nbakewatch_active 1")
}

func (s operatorFixture) waitForNotification(topic, text string) (m actions.Message) {
	s.Helper()
	testkit.ExpectWithin(s.T, testkit.Patience, fmt.Sprintf("a notification %q says %q", topic, text), func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return slices.ContainsFunc(s.receivedNotifications, func(got actions.Message) bool {
			m = got
			return m.Topic == topic && strings.Contains(fmt.Sprint(m.Title, m.Lines), text)
		})
	})
	s.Log(m.Audience, m.Title, m.Lines)
	return m
}

func (s operatorFixture) expectOneRollbackTo(version string) {
	s.Helper()
	s.waitForNotification(string(watcher.EntryRollbackVerification), ") has recovered")
	if got := s.readPerformedRollbacks(); len(got) != 1 || got[0].TargetVersion != version {
		s.Errorf("rollbacks: %+v, want one to %s", got, version)
	}
}

func (s operatorFixture) expectValidJournal() {
	s.Helper()
	if out, code := s.runCommand("journal", "verify", "--authority"); code != 0 {
		s.Errorf("journal verify: exit %d: %s", code, out)
	}
}
