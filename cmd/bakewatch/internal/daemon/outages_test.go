package daemon

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/webhook"
	"github.com/bakewatch/bakewatch/rules"
)

// flakyServer is the Prometheus and the chat of a daemon with three plans. It is down at first.
type flakyServer struct {
	isUp      atomic.Bool
	chatCalls atomic.Int64
	log       testLogBuffer
}

func (s *flakyServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/chat" {
		s.chatCalls.Add(1)
	}
	if !s.isUp.Load() {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	fmt.Fprint(w, `{"status":"success","data":{"resultType":"vector","result":[]}}`)
}

func (s *flakyServer) newConfig(t *testing.T) Config {
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	files := map[string]string{"bakewatch.toml": fmt.Sprintf(`plans = ['plans/*.toml']
nats = { store = 'nats', listen = '127.0.0.1:0' }
http.listen = '127.0.0.1:0'
prometheus.main.url = '%[1]s'
channel.chat = { use = 'webhook', url = '%[1]s/chat' }
`, server.URL)}
	for _, service := range []string{"cart", "mail", "shop"} {
		files["plans/"+service+".toml"] = "service = '" + service + "'\nowner = 'team'\nnotify.chat = ['chat']\nrule = [{ kind = 'query', expr = 'max(lag)', max = 1 }]"
	}
	folder := t.TempDir()
	writeTestFiles(t, folder, files)
	cfg := loadTestDaemonConfigFile(t, newUnloadedTestConfig(folder, configs.ComponentCatalog{ChannelKinds: []rules.ComponentKind{webhook.NewChannelKind()}}))
	cfg.Log = slog.New(slog.NewTextHandler(&s.log, nil))
	return cfg
}

func (s *flakyServer) expectLoggedOnce(t *testing.T, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if got := strings.Count(s.log.String(), text); got != 1 {
			t.Errorf("got %s %d times:\n%s", text, got, s.log.String())
		}
	}
}

func TestLiveChecksOfAllPlansGiveOneWarningWhilePrometheusIsDown(t *testing.T) {
	t.Parallel()
	var server flakyServer
	d := must(OpenDaemon(t.Context(), server.newConfig(t)))(t)
	defer d.runCleanups()
	monitor := d.newLiveChecks().newLiveCheckMonitor(time.Now)
	for range d.settings.Load().PlansInForce {
		must(monitor.Step(t.Context(), d.settings.Load().PlansInForce))(t)
	}
	server.isUp.Store(true)
	d.prometheusSampler.QueryInstant(t.Context(), time.Now(), []rules.Query{{PrometheusName: "main", PromQLTemplate: "up"}})
	server.expectLoggedOnce(t, `WARN msg="Prometheus is unavailable" source=main`, "a live check is incomplete", `INFO msg="Prometheus is available again" source=main lasted=`)
}

func TestAllMessagesGiveOneWarningWhileTheirChannelIsDown(t *testing.T) {
	t.Parallel()
	var server flakyServer
	d, stop := startTestDaemon(t, server.newConfig(t))
	plans := d.settings.Load().PlansInForce
	for _, plan := range plans {
		publishTestDeployment(t, d, rules.Deployment{EventID: plan.Service, Service: plan.Service, Environment: "production", Version: "1"})
	}
	expectTrueEventually(t, "a message is tried again", func() bool { return server.chatCalls.Load() > int64(2*len(plans)) })
	server.expectLoggedOnce(t, `WARN msg="a channel is unavailable" channel=chat`, "can't deliver entry")
	server.isUp.Store(true)
	expectTrueEventually(t, "the outage ends", func() bool {
		return strings.Contains(server.log.String(), `INFO msg="a channel is available again" channel=chat lasted=`)
	})
	stop()
}
