//go:build long

package e2e

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/watcher"
)

var dashboardEnvironments = []string{"production", "staging", "africa", "america", "asia", "australia", "europe"}

// dashboardFixture is a daemon that asks ben about the service "shop", which runs in all dashboardEnvironments.
type dashboardFixture struct {
	operatorFixture
	process *testProcess
	url     string // of the first page
}

// startDashboard runs the test in parallel with others. configure may change the daemon's files.
func startDashboard(t *testing.T, configure ...func(*dashboardFixture)) (*dashboardFixture, *browserTab) {
	t.Parallel()
	b, target := startBrowser(t), startTestPrometheusWithTarget(t)
	options := daemonFixtureOptions{ReportsLiveVersion: true, RequiresVote: true}
	s := &dashboardFixture{operatorFixture: operatorFixture{newDaemonFixture(t, target, "shop", options), target}}
	s.replaceInFile("plan.toml", `"40s"`, `"20m"`, `bake_min = "30s"`, `bake_min = "20m"`, `within  = "60s"`, `within = "10m"`)
	s.replaceInFile("bakewatch.toml", "[budget]", "believe_local = true\n[budget]") // the end of [http]
	s.withStoppedDaemonStore(func(_ *nats.Conn, j *nats.Journal) {
		for _, environment := range dashboardEnvironments {
			d := newFinishedTestDeployment(s.Service, "1.0.0")
			d.EventID, d.Environment, d.OccurredAt = "first-in-"+environment, environment, d.OccurredAt.Add(-time.Hour)
			if _, err := appendPassedWatchToJournal(t.Context(), j, watcher.Lane{ID: d.LaneID()}, d); err != nil {
				t.Fatal(err)
			}
		}
	})
	for _, change := range configure {
		change(s)
	}
	s.process = s.startDaemon("")
	testkit.ExpectWithin(t, browserTimeout, "the daemon answers", func() bool {
		return loggedHTTPAddressPattern.MatchString(s.daemonOutput.String()) && s.listLanes() != nil
	})
	s.url = "http://" + loggedHTTPAddressPattern.FindStringSubmatch(s.daemonOutput.String())[1] + "/"
	return s, b
}

const testExternalURL = "https://bakewatch.example.com/"

// withPasswords gives the password "secret" to ben, who also gets personal links, and to eve, who is in no group.
func withPasswords(s *dashboardFixture) {
	hash, err := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
	if err != nil {
		s.Fatal(err)
	}
	s.createOrReplaceDaemonFile("web.yml", fmt.Sprintf("basic_auth_users: {ben: %q, eve: %[1]q}", hash))
	s.replaceInFile("bakewatch.toml", "believe_local = true", fmt.Sprintf("web_config_file = 'web.yml'\nexternal_url = %q", testExternalURL),
		"[group.oncall]", `[person]
ben = { basic = "ben", link = true }
eve = { basic = "eve" }
[channel.phone]
use      = "webhook"
url_file = "pager.url"
person   = "ben"
[group.oncall]
page = ["phone"]`)
}

// logIn leaves the password with the browser, as its dialog would.
func (b *browserTab) logIn(address, user string) {
	b.Helper()
	b.open(strings.Replace(address, "://", "://"+user+":secret@", 1))
	b.open(address)
}

func (s *dashboardFixture) deployBrokenVersion(environment string) {
	s.setLiveVersion("2.0.0")
	d := newFinishedTestDeployment(s.Service, "2.0.0")
	d.EventID, d.Environment = environment, environment
	s.publishDeploymentEvent(d)
}

// causeQuestion returns when the time to answer has started.
func (s *dashboardFixture) causeQuestion(environment string) (asking *watcher.WatchView) {
	s.Helper()
	s.deployBrokenVersion(environment)
	testkit.Poll(s.T, journalPollInterval, browserTimeout, "a question in "+environment, func() bool {
		return slices.ContainsFunc(s.listLanes(), func(l watcher.LaneView) bool {
			asking = l.OpenWatch
			return l.Lane.Environment == environment && asking != nil && asking.Question != nil && !asking.Question.CurrentLevelDeadline.IsZero()
		})
	})
	return asking
}

func (s *dashboardFixture) waitForPersonalLinkPath() (path string) {
	s.Helper()
	testkit.ExpectWithin(s.T, browserTimeout, "ben gets his link", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return slices.ContainsFunc(s.receivedNotifications, func(m actions.Message) (found bool) {
			path, found = strings.CutPrefix(m.Links[actions.AnswerLinkLabel], testExternalURL)
			return found && strings.HasPrefix(path, "answer/")
		})
	})
	return path
}

// expectVotes waits for the votes that count, such as "ben: keep in production".
func (s *dashboardFixture) expectVotes(want ...string) {
	s.Helper()
	var got []string
	testkit.Poll(s.T, journalPollInterval, browserTimeout, fmt.Sprint("the journal has the votes ", want), func() bool {
		got = nil
		entries := s.readJournal()
		for _, e := range entries {
			if e.Kind == watcher.EntryVoted {
				got = append(got, fmt.Sprintf("%s: %s in %s", e.Vote.Person, e.Vote.Choice, e.Lane.Environment))
			}
		}
		return entries != nil && len(got) >= len(want)
	})
	if !slices.Equal(got, want) {
		s.Fatalf("the votes are %q, want %q", got, want)
	}
}

// dashboardProxy serves the dashboard below a path, and nothing beside it.
type dashboardProxy struct {
	net.Listener
	server         *httptest.Server
	url            string
	isStalled      atomic.Bool
	showsLoginPage atomic.Bool
	postCount      atomic.Int64
}

func (s *dashboardFixture) startProxy() *dashboardProxy {
	const prefix = "/tools/bakewatch"
	daemon, _ := url.Parse(s.url)
	forward, p := httputil.NewSingleHostReverseProxy(daemon), &dashboardProxy{}
	forward.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	p.server = httptest.NewUnstartedServer(http.StripPrefix(prefix, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			p.postCount.Add(1)
		}
		if p.showsLoginPage.Load() {
			fmt.Fprint(w, "<html><title>Log in</title><body>Log in</body></html>")
			return
		}
		forward.ServeHTTP(w, r)
	})))
	p.Listener, p.server.Listener = p.server.Listener, p
	p.server.Start()
	s.Cleanup(func() { p.server.Config.Close() })
	p.url = p.server.URL + prefix + "/"
	return p
}

// Accept implements net.Listener.
func (p *dashboardProxy) Accept() (net.Conn, error) {
	conn, err := p.Listener.Accept()
	return &stallingConn{Conn: conn, proxy: p}, err
}

// stallingConn stays open but silent for good once it has lost data, as after a phone has changed its network.
type stallingConn struct {
	net.Conn
	proxy  *dashboardProxy
	isDead atomic.Bool
}

func (c *stallingConn) Write(data []byte) (int, error) {
	if c.proxy.isStalled.Load() || c.isDead.Load() {
		c.isDead.Store(true)
		return len(data), nil
	}
	return c.Conn.Write(data)
}
