package e2e

import (
	"context"
	"encoding/pem"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"text/template"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/watcher"
)

const remoteTestService = "team/shop"

// remoteFixture is a real daemon with passwords and tokens, behind a proxy. Versions 1.0.0 and 1.1.0 have passed.
type remoteFixture struct {
	*daemonFixture
	proxy   *testProxy
	process *testProcess
}

func startRemoteFixture(t *testing.T, prometheus *testPrometheusWithTarget) *remoteFixture {
	t.Helper()
	f := &remoteFixture{daemonFixture: newDaemonFixture(t, prometheus, remoteTestService, daemonFixtureOptions{})}
	for _, name := range []string{"bakewatch.toml", "plan.toml"} {
		var text strings.Builder
		if err := template.Must(template.ParseFiles("testdata/remote/"+name)).Execute(&text, f); err != nil {
			t.Fatal(err)
		}
		f.createOrReplaceDaemonFile(name, text.String())
	}
	for _, source := range []string{"ci", "billing", "blind"} {
		f.createOrReplaceDaemonFile(source+".token", "a-long-secret-of-"+source)
	}
	hash, err := bcrypt.GenerateFromPassword([]byte("a password"), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	f.createOrReplaceDaemonFile("web.yml", fmt.Sprintf("basic_auth_users:\n  ana-login: %s\n  ben-login: %[1]s\n", hash))
	f.withStoppedDaemonStore(func(_ *nats.Conn, journal *nats.Journal) {
		lane := watcher.Lane{ID: newFinishedTestDeployment(f.Service, "").LaneID()}
		for i, version := range []string{"1.0.0", "1.1.0"} {
			d := newFinishedTestDeployment(f.Service, version)
			d.OccurredAt = time.Now().Add(time.Duration(i-4) * time.Hour).UTC()
			if lane, err = appendPassedWatchToJournal(t.Context(), journal, lane, d); err != nil {
				t.Fatal(err)
			}
		}
	})
	f.setLiveVersion("1.1.0")
	f.proxy = startTestProxy(f.daemonFixture, f.daemonOutput)
	f.start()
	return f
}

func (f *remoteFixture) start() {
	f.Helper()
	f.process = f.startDaemon("")
	testkit.ExpectWithin(f.T, testkit.Patience, "the daemon answers", func() bool { return f.run(f.overHTTP("ci"), "list").exitCode == 0 })
}

// testProxy ends TLS, strips a prefix and decodes the path, as nginx does. It takes the daemons in turns.
type testProxy struct {
	url, caFile           string
	requests, badGateways atomic.Int64
	losesAnswerToPOST     atomic.Bool // once
}

var listenAddressPattern = regexp.MustCompile(`msg="Listening on" address=(\S+)`)

func startTestProxy(f *daemonFixture, daemonLogs ...*testkit.Output) *testProxy {
	p := &testProxy{caFile: filepath.Join(f.Dir, "ca.pem")}
	server := httptest.NewTLSServer(http.StripPrefix("/bakewatch", &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetXForwarded()
			r.Out.URL.Scheme, r.Out.URL.Host, r.Out.URL.RawPath = "http", "", ""
			log := daemonLogs[int(p.requests.Add(1))%len(daemonLogs)]
			for _, found := range listenAddressPattern.FindAllStringSubmatch(log.String(), -1) {
				r.Out.URL.Host = found[1]
			}
		},
		ModifyResponse: func(r *http.Response) error {
			if r.Request.Method == http.MethodPost && p.losesAnswerToPOST.Swap(false) {
				return context.DeadlineExceeded
			}
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) {
			p.badGateways.Add(1)
			w.WriteHeader(http.StatusBadGateway)
		},
	}))
	f.Cleanup(server.Close)
	p.url = server.URL + "/bakewatch"
	f.createOrReplaceDaemonFile("ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	return p
}

// testShell has the variables of whoever runs a command, and the arguments that they add to orders.
type testShell struct {
	env       map[string]string
	orderArgs []string
}

func (p *testProxy) shellWith(env map[string]string) testShell {
	shell := testShell{env: map[string]string{"BAKEWATCH_URL": p.url, "BAKEWATCH_TLS_CA": p.caFile}}
	maps.Copy(shell.env, env)
	return shell
}

// overHTTP takes a person or a source.
func (f *remoteFixture) overHTTP(who string) testShell {
	if token := filepath.Join(f.Dir, who+".token"); testkit.Exists(token) {
		return f.proxy.shellWith(map[string]string{"BAKEWATCH_TOKEN_FILE": token})
	}
	return f.proxy.shellWith(map[string]string{"BAKEWATCH_USER": who + "-login", "BAKEWATCH_PASSWORD": "a password"})
}

func (f *remoteFixture) overNATS(who string) testShell {
	return testShell{env: map[string]string{"BAKEWATCH_STORE": f.storeDir()}, orderArgs: []string{"--as", who}}
}

type commandResult struct {
	exitCode       int
	stdout, stderr string
}

func (r commandResult) String() string {
	return fmt.Sprintf("exit %d\n%s-- stderr --\n%s", r.exitCode, r.stdout, r.stderr)
}

var orderPattern = regexp.MustCompile(`^(answer|override|rollback|cancel|wrong|disarm|arm)\b`)

func (s testShell) run(ctx context.Context, line string, stdout *testkit.Output) commandResult {
	args := strings.Fields(line)
	if orderPattern.MatchString(line) {
		args = append(args, s.orderArgs...)
	}
	var stderr testkit.Output
	p := cli.NewProgram(strings.NewReader(""), stdout, &stderr)
	p.Getenv = func(name string) string { return s.env[name] }
	code := p.Run(ctx, args)
	return commandResult{code, stdout.String(), stderr.String()}
}

func (s *daemonFixture) run(shell testShell, line string) commandResult {
	ctx, cancel := context.WithTimeout(s.Context(), testkit.Patience)
	defer cancel()
	return shell.run(ctx, line, &testkit.Output{})
}

func (s *daemonFixture) expectResult(shell testShell, line string, exitCode int, text string) commandResult {
	s.Helper()
	result := s.run(shell, line)
	if result.exitCode != exitCode || !strings.Contains(result.stdout+result.stderr, text) {
		s.Errorf("%s: want exit %d and %q, got %s", line, exitCode, text, result)
	}
	return result
}
