package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/demo/shop"
	"github.com/bakewatch/bakewatch/cmd/internal/pagertest"
	"github.com/bakewatch/bakewatch/integrations/slack/slacktest"
	"github.com/bakewatch/bakewatch/integrations/webhook"
	"github.com/bakewatch/bakewatch/internal/testkit"
)

// fakePager receives the notifications of a webhook channel.
type fakePager struct {
	mu                  sync.Mutex
	receivedMessages    []actions.Message
	receivedQuestionsCh chan actions.Message
}

func (p *fakePager) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var posted webhook.MessageRequest
	if err := json.NewDecoder(r.Body).Decode(&posted); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.receivedMessages = append(p.receivedMessages, posted.Message)
	if posted.Question != nil {
		select {
		case p.receivedQuestionsCh <- posted.Message:
		default:
		}
	}
}

func (p *fakePager) formatReceivedTopics() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	var topics []string
	for _, m := range p.receivedMessages {
		topics = append(topics, m.Topic)
	}
	return strings.Join(topics, " ")
}

const testVotingDaemonTOMLFormat = `
plans = ["shop.toml"]
[nats]
store  = "store"
listen = "127.0.0.1:0"
[prometheus.local]
embedded        = true
scrape          = ["%s"]
scrape_interval = "500ms"
job             = "shop"
settle          = "1s"
[http]
listen = "127.0.0.1:0"
[group.oncall]
people = ["ana", "ben"]
[channel.pager]
use = "webhook"
url = "%s"
[channel.slack]
use            = "slack"
token_file     = "slack.token"
app_token_file = "slack.app"
channel        = "C0000001"
api_url        = "%[4]s/api"
[channel.pagerduty]
use              = "pagerduty"
url              = "%[2]s/v2/enqueue"
routing_key_file = "key"
[executor.shop]
use         = "webhook"
url         = "%[3]s/rollback"
live_url    = "%[3]s/live"
secret_file = "secret"
`

const testVotingPlanTOML = `
service  = "shop"
owner    = "team-shop"
mode     = "enforce"
preset   = "prometheus-http"
bake     = "6s"
warm_up  = "1s"
interval = "1s"
window   = "10s"
[select]
version = "version"
[[rule]]
kind         = "error-rate"
judge        = "threshold"
max          = "3%"
min_requests = 50
[[rollback]]
use        = "shop"
reversible = true
[[authority]]
decide  = "ask"
needs   = { oncall = 1 }
within  = "10m"
silence = "keep"
[notify]
page = ["pager", "slack", "pagerduty"]
chat = ["log"]
`

// A real service gets worse, a person is paged and answers on the command line, and the waiting pipeline
// sees the rollback.
func TestQuestionFromPageToRollback(t *testing.T) {
	t.Parallel()
	ctx, stop := context.WithTimeout(t.Context(), 2*testkit.Patience)
	defer stop()
	pager := &fakePager{receivedQuestionsCh: make(chan actions.Message, 1)}
	pagerDuty := &pagertest.PagerDuty{}
	receivers := http.NewServeMux()
	receivers.Handle("/", pager)
	receivers.Handle("/v2/", pagerDuty)
	web := httptest.NewServer(receivers)
	defer web.Close()
	chat := slacktest.StartFakeWorkspace(t)
	s, folder := openTestShopAndWriteConfig(ctx, t, web.URL, chat.URL)
	store := filepath.Join(folder, "store")

	var log bytes.Buffer
	ended := make(chan int, 1)
	running, end := context.WithCancel(ctx)
	go func() {
		ended <- cli.Run(running, []string{"run", "--config", filepath.Join(folder, "bakewatch.toml")}, strings.NewReader(""), &log, &log)
	}()
	bakewatch := func(args ...string) (int, string) {
		var out bytes.Buffer
		code := cli.Run(ctx, append(args, "--store", store), strings.NewReader(""), &out, &out)
		return code, out.String()
	}
	expectTrueEventually(ctx, t, "the daemon answers", func() bool { code, _ := bakewatch("list"); return code == 0 })

	deploy := func(version string, behaviour shop.VersionBehavior) {
		t.Helper()
		if err := s.Deploy(version, behaviour); err != nil {
			t.Fatal(err)
		}
		code, out := bakewatch("announce", "--service", "shop", "--environment", "test", "--version", version, "--id", "event-"+version, "--by", "ana")
		if code != 0 {
			t.Fatalf("announce: %d\n%s", code, out)
		}
	}
	deploy("1.1.0", shop.BehaviorGood)
	if code, out := bakewatch("wait", "event-1.1.0", "--timeout", testkit.Patience.String()); code != 0 {
		t.Fatalf("1.1.0 ended with %d\n%s\n%s", code, out, &log)
	}
	deploy("1.2.0", shop.BehaviorErrors)
	select {
	case m := <-pager.receivedQuestionsCh:
		if !strings.HasPrefix(m.Title, "shop 1.2.0 (test): ") || !strings.HasSuffix(m.Title, "Roll back to 1.1.0?") {
			t.Errorf("the question is %q", m.Title)
		}
	case <-ctx.Done():
		t.Fatalf("there was no question\n%s", &log)
	}
	if code, out := bakewatch("wait", "event-1.2.0", "--until-asked"); code != exitCodeWaitingForPeople {
		t.Errorf("wait --until-asked: %d\n%s", code, out)
	}
	expectTrueEventually(ctx, t, "eve presses a button in Slack", func() bool { return chat.PressFirstButton(t, "U_EVE") })
	expectTrueEventually(ctx, t, "Slack tells eve why her vote doesn't count", func() bool {
		told := strings.Join(chat.EphemeralMessages(), "\n")
		return strings.Contains(told, "Not counted: ") && strings.Contains(told, "U_EVE")
	})
	if code, out := bakewatch("answer", "shop", "keep", "--as", "ana"); code == 0 || !strings.Contains(out, "can't keep") {
		t.Errorf("ana voted to keep her own deployment: %d\n%s", code, out)
	}
	if code, out := bakewatch("answer", "shop", "roll-back", "--as", "ben", "--reason", "customers complain"); code != 0 {
		t.Errorf("answer: %d\n%s", code, out)
	}
	if code, out := bakewatch("wait", "event-1.2.0", "--timeout", testkit.Patience.String()); code != 1 {
		t.Errorf("1.2.0 ended with %d\n%s", code, out)
	}
	if s.LiveVersion() != "1.1.0" {
		t.Errorf("%s is live", s.LiveVersion())
	}
	if code, out := bakewatch("journal", "verify"); code != 0 {
		t.Errorf("journal verify: %d\n%s", code, out)
	}
	if code, out := bakewatch("rules", "shop", "--output", "json"); code != 0 || !strings.Contains(out, `"agreed": 1`) || !strings.Contains(out, `"acted": 1`) {
		t.Errorf("rules: %d\n%s", code, out)
	}
	expectTrueEventually(ctx, t, "the message in Slack has the result instead of buttons", func() bool {
		return strings.Contains(chat.BlocksJSONLinePerMessage(), "Question closed") && !strings.Contains(chat.BlocksJSONLinePerMessage(), `"button"`)
	})
	expectTrueEventually(ctx, t, "Slack gets the question's plot", func() bool { return len(chat.SharedFiles()) > 0 })
	t.Cleanup(func() { t.Logf("PagerDuty got %+v\n%s", pagerDuty.State(), &log) })
	expectTrueEventually(ctx, t, "the PagerDuty incident is resolved, and the rollback is a change", func() bool {
		got := pagerDuty.State()
		return len(got.Incidents) == 1 && got.Incidents[0].IsResolved && len(got.Changes) == 1
	})
	if topics := pager.formatReceivedTopics(); strings.Contains(topics, "decided") {
		t.Errorf("people are paged for their own decision: %s", topics)
	}
	end()
	if code := <-ended; code != 0 {
		t.Errorf("the daemon ended with %d\n%s", code, &log)
	}
}

// openTestShopAndWriteConfig starts the shop with version 1.0.0 and traffic, and writes the configuration.
func openTestShopAndWriteConfig(ctx context.Context, t *testing.T, pagerURL, slackURL string) (s *shop.Shop, folder string) {
	t.Helper()
	ctx, stop := context.WithCancel(ctx)
	s, err := shop.OpenShopWithoutVersion(ctx, shop.Config{ServiceName: "shop", InstanceCount: 2})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stop(); s.WaitUntilStopped() })
	if err := s.Deploy("1.0.0", shop.BehaviorGood); err != nil {
		t.Fatal(err)
	}
	customers, err := s.NewTrafficGenerator(100)
	if err != nil {
		t.Fatal(err)
	}
	go customers.Run(ctx)
	folder = t.TempDir()
	files := map[string]string{
		"bakewatch.toml": fmt.Sprintf(testVotingDaemonTOMLFormat, strings.Join(s.InstanceAddresses(), `", "`), pagerURL, s.RollbackAPIURL(), slackURL),
		"shop.toml":      testVotingPlanTOML,
		"slack.token":    "xoxb-1",
		"slack.app":      "xapp-1",
		"secret":         "whsec_ZGVtbyBkZW1vIGRlbW8gZGVtbyBkZW1v",
		"key":            strings.Repeat("k", 32),
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return s, folder
}

func expectTrueEventually(ctx context.Context, t *testing.T, what string, condition func() bool) {
	t.Helper()
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for !condition() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			t.Fatalf("not in time: %s", what)
		}
	}
}
