package daemon

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	client "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/configs"
	logchannel "github.com/bakewatch/bakewatch/integrations/log"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
)

const companyServerConfig = `listen: "127.0.0.1:-1"
max_payload: 64KB
jetstream {store_dir: %q, limits {max_ack_pending: 500, max_request_batch: 2, duplicate_window: "30s"}}
accounts {
  OTHERS {users: [{user: other, password: secret}]}
  DELIVERY {
    jetstream {max_file: 64MB, max_streams: 5, max_consumers: 20, max_ack_pending: 50, max_bytes_required: true}
    users: [{user: operator, password: secret}, {user: daemon, password: secret, %s}]
  }
}`

// companyNATS is a server with its own config file, where the daemon has the permissions of the manual. Events go
// to stream CI, which COPY sources.
type companyNATS struct {
	t              *testing.T
	folder, config string
	server         *server.Server
	operator       jetstream.JetStream
	log            testLogBuffer // of the daemons and their channel
}

func startCompanyNATS(t *testing.T) *companyNATS {
	manual := must(os.ReadFile("../../../../docs/reference/nats.md"))(t)
	permissions := regexp.MustCompile(`UDAEMON…, (permissions: \{[^}]+\})`).FindSubmatch(manual)[1]
	c := &companyNATS{t: t, folder: t.TempDir()}
	c.config = fmt.Sprintf(companyServerConfig, c.folder, permissions)
	c.startServer()
	t.Cleanup(func() {
		c.stopServer()
		if t.Failed() {
			t.Log(c.log.String())
		}
	})
	c.config = strings.Replace(c.config, "127.0.0.1:-1", c.server.Addr().String(), 1)
	c.createStream(jetstream.StreamConfig{Name: "CI", Subjects: []string{"deployments.>"}})
	c.createStream(jetstream.StreamConfig{Name: "COPY", Sources: []*jetstream.StreamSource{{Name: "CI"}}, ConsumerLimits: jetstream.StreamConsumerLimits{MaxAckPending: 10}})
	c.createStream(jetstream.StreamConfig{Name: nats.JournalStreamName, ConsumerLimits: jetstream.StreamConsumerLimits{InactiveThreshold: 50 * time.Second}})
	return c
}

// writeServerConfig takes pairs of old and new text. Earlier changes are undone.
func (c *companyNATS) writeServerConfig(changes ...string) (file string) {
	writeTestFiles(c.t, c.folder, map[string]string{"nats.conf": strings.NewReplacer(changes...).Replace(c.config)})
	return filepath.Join(c.folder, "nats.conf")
}

func (c *companyNATS) startServer(changes ...string) {
	options := must(server.ProcessConfigFile(c.writeServerConfig(changes...)))(c.t)
	options.NoSigs, options.NoLog = true, true
	c.server = must(server.NewServer(options))(c.t)
	c.server.Start()
	if !c.server.ReadyForConnections(patience) {
		c.t.Fatal("NATS didn't start")
	}
	conn := must(client.Connect(c.server.ClientURL(), client.UserInfo("operator", "secret"), client.Timeout(patience), client.NoReconnect()))(c.t)
	c.t.Cleanup(conn.Close)
	c.operator = must(jetstream.New(conn, jetstream.WithDefaultTimeout(patience)))(c.t)
}

func (c *companyNATS) stopServer() {
	c.server.Shutdown()
	c.server.WaitForShutdown()
}

func (c *companyNATS) reloadServer(changes ...string) {
	c.writeServerConfig(changes...)
	expectNoErrors(c.t, c.server.Reload())
}

func (c *companyNATS) createStream(stream jetstream.StreamConfig) {
	stream.MaxBytes = 1 << 20
	must(c.operator.CreateStream(c.t.Context(), stream))(c.t)
}

func (c *companyNATS) newDaemonConfig() Config {
	prometheus := httptest.NewServer(http.NotFoundHandler())
	c.t.Cleanup(prometheus.Close)
	writeTestFiles(c.t, c.folder, map[string]string{
		"password":        "secret",
		"plans/shop.toml": "service = 'shop'\nowner = 'team'\nnotify.chat = ['log']\nrule = [{kind = 'query', expr = 'vector(0)', max = 1}]",
		"bakewatch.toml": fmt.Sprintf(`plans = ['plans/*.toml']
trust.required = false
http.listen = '127.0.0.1:0'
prometheus.main.url = %q
notify.page = ['log']
nats = {url = %q, user = 'daemon', password_file = 'password', stream = 'COPY', create_streams = true, max_bytes = 1048576}`, prometheus.URL, c.server.ClientURL()),
	})
	cfg := newUnloadedTestConfig(c.folder, configs.ComponentCatalog{ChannelKinds: []rules.ComponentKind{logchannel.NewChannelKind()}})
	cfg.Log = slog.New(slog.NewTextHandler(&c.log, nil))
	return loadTestDaemonConfigFile(c.t, cfg)
}

func (c *companyNATS) announce(version string) {
	must(c.operator.Publish(c.t.Context(), "deployments.production.shop", fmt.Appendf(nil, `{"id": "shop-%s", "version": %[1]q}`, version)))(c.t)
}

func (c *companyNATS) expectLogged(pattern string) {
	c.t.Helper()
	line := regexp.MustCompile(pattern)
	expectTrueEventually(c.t, "the log has "+pattern, func() bool { return line.MatchString(c.log.String()) })
}

func (c *companyNATS) expectMessageAbout(version string) {
	c.t.Helper()
	c.expectLogged(`channel=log .* version=` + version + ` `)
}

func TestDaemonFollowsTheLimitsOfNATSWhileTheyAreLowered(t *testing.T) {
	t.Parallel()
	c := startCompanyNATS(t)
	cfg := c.newDaemonConfig()
	_, stop := startTestDaemon(t, cfg)
	c.announce("1")
	c.expectMessageAbout("1")

	c.reloadServer("max_ack_pending: 50,", "max_ack_pending: 5,")
	expectNoErrors(t, c.operator.DeleteConsumer(t.Context(), nats.JournalStreamName, "channel-log"))
	c.announce("2")
	c.expectMessageAbout("2")

	c.stopServer() // at its start, it drops the consumers that exceed a limit
	c.startServer("max_ack_pending: 500", "max_ack_pending: 3", "max_request_batch: 2", "max_request_batch: 1")
	c.announce("3")
	c.expectMessageAbout("3")

	stop()
	d, _ := startTestDaemon(t, cfg)
	if live := fetchLiveVersionFromTestDaemon(t, d, "shop"); live != "3" || strings.Contains(c.log.String(), "damaged") {
		t.Errorf("the journal must be read whole in small batches; the live version is %q", live)
	}
}

func TestDaemonPagesWhileALimitDropsJournalEntries(t *testing.T) {
	t.Parallel()
	for name, limit := range map[string]func(*jetstream.StreamConfig){
		"max_msgs":             func(s *jetstream.StreamConfig) { s.MaxMsgs = 1 },
		"max_bytes":            func(s *jetstream.StreamConfig) { s.MaxBytes = 2000 },
		"max_age":              func(s *jetstream.StreamConfig) { s.MaxAge = time.Second },
		"max_msgs_per_subject": func(s *jetstream.StreamConfig) { s.MaxMsgsPerSubject = 1 },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startCompanyNATS(t)
			d, _ := startTestDaemon(t, c.newDaemonConfig())
			c.announce("1")
			c.expectMessageAbout("1")
			c.announce("2")
			c.expectMessageAbout("2")
			before := must(c.operator.Stream(t.Context(), nats.JournalStreamName))(t).CachedInfo().Config
			limited := before
			limited.Discard = jetstream.DiscardOld
			limited.MaxBytes = 8 << 20       // far from full
			limited.Duplicates = time.Second // it can't exceed max_age
			limit(&limited)
			must(c.operator.UpdateStream(t.Context(), limited))(t)
			c.expectLogged("audience=page .*because " + name + " is")
			if err := d.health.checkReady(); !strings.Contains(fmt.Sprint(err), name) {
				t.Errorf("ready: %v", err)
			}
			must(c.operator.UpdateStream(t.Context(), before))(t)
			c.expectLogged("Resolved: NATS drops .*audience=page")
			if pages := strings.Count(c.log.String(), "drops entries, because"); pages != 1 {
				t.Errorf("%d pages, want 1", pages)
			}
		})
	}
}
