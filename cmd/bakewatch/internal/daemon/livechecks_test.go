package daemon

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/webhook"
	"github.com/bakewatch/bakewatch/rules"
)

func TestDigestReachesTheChatOnceAcrossRestarts(t *testing.T) {
	digests := make(chan webhook.MessageRequest, 10)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var m webhook.MessageRequest
		switch {
		case !strings.HasPrefix(r.URL.Path, "/api/"):
			_ = json.NewDecoder(r.Body).Decode(&m)
			digests <- m
		case r.URL.Path == "/api/v1/query":
			fmt.Fprint(w, `{"status":"success","data":{"resultType":"vector","result":[]}}`)
		case r.FormValue("match[]") == "up":
			fmt.Fprint(w, `{"status":"success","data":["up"]}`)
		default:
			fmt.Fprint(w, `{"status":"success","data":[]}`)
		}
	}))
	defer server.Close()
	folder := t.TempDir()
	writeTestFiles(t, folder, map[string]string{
		"bakewatch.toml": fmt.Sprintf("plans = ['plans/*.toml']\n[nats]\nstore = 'nats'\nlisten = '127.0.0.1:0'\n[http]\nlisten = '127.0.0.1:0'\n"+
			"[prometheus.main]\nurl = '%[1]s'\n[channel.chat]\nuse = 'webhook'\nurl = '%[1]s/chat'\n[channel.pager]\nuse = 'webhook'\nurl = '%[1]s/page'\n", server.URL),
		"plans/shop.toml": "service = 'shop'\nowner = 'team'\nnotify = { chat = ['chat'], page = ['pager'] }\n[[rule]]\nkind = 'query'\nexpr = 'max(lag)'\nmax = 1\n",
	})
	cfg := loadTestDaemonConfigFile(t, newUnloadedTestConfig(folder, configs.ComponentCatalog{ChannelKinds: []rules.ComponentKind{webhook.NewChannelKind()}}))
	now := time.Now()
	for range 2 {
		d, err := OpenDaemon(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		monitor := d.newLiveChecks().newLiveCheckMonitor(func() time.Time { return now })
		for range 6 {
			if _, err := monitor.Step(t.Context(), d.settings.Load().PlansInForce); err != nil {
				t.Error(err)
			}
			now = now.Add(5 * time.Hour)
		}
		d.runCleanups()
	}
	if len(digests) != 1 {
		t.Fatalf("got %d digests", len(digests))
	}
	if m := <-digests; m.Title != "1 new problem in the plans of team" || !strings.Contains(m.Lines[0], `shop.toml:6:8: rule "query": Prometheus has no metric lag`) {
		t.Errorf("got %+v", m)
	}
}
