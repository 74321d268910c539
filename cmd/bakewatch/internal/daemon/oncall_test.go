package daemon

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/exec"
	"github.com/bakewatch/bakewatch/integrations/log"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/pagerduty"
	"github.com/bakewatch/bakewatch/integrations/pagerduty/pagerdutytest"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

type fakePagerDuty struct {
	*httptest.Server
	restAPI        *pagerdutytest.FakeRESTAPI
	mu             sync.Mutex
	receivedEvents []pagerdutytest.SentEvent
}

func startFakePagerDuty(t *testing.T) *fakePagerDuty {
	t.Helper()
	p := &fakePagerDuty{restAPI: &pagerdutytest.FakeRESTAPI{T: t}}
	mux := http.NewServeMux()
	mux.HandleFunc("/oncalls", func(w http.ResponseWriter, r *http.Request) {
		if len(p.restAPI.ReceivedQueries()) == 0 {
			<-time.After(2 * time.Second) // longer than it takes until the question is asked
		}
		p.restAPI.ServeHTTP(w, r)
	})
	mux.Handle("/incidents/", p.restAPI)
	mux.HandleFunc("/v2/enqueue", func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		event, refused := pagerdutytest.ParseAndCheckEvent(r, body)
		if err != nil || refused != nil {
			t.Error(err, refused)
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		p.receivedEvents = append(p.receivedEvents, event)
		pagerdutytest.WriteEventAccepted(w, event.DedupKey)
	})
	p.Server = httptest.NewServer(mux)
	t.Cleanup(p.Close)
	return p
}

func (p *fakePagerDuty) visibleTextOfEvents() (text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, event := range p.receivedEvents {
		text += event.VisibleText() + "\n"
	}
	return text
}

func (p *fakePagerDuty) hasReceivedEvent(action, key string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.ContainsFunc(p.receivedEvents, func(e pagerdutytest.SentEvent) bool { return e.Action == action && e.DedupKey == key })
}

func newFakeOnCallEntry(user string) pagerdutytest.OnCallEntry {
	return pagerdutytest.OnCallEntry{ScheduleID: "PABC123", EscalationLevel: 1, User: map[string]any{"id": user, "name": user, "email": strings.ToLower(user) + "@example.com"}}
}

const testOnCallDaemonTOMLFormat = `
plans = ["plans/*.toml"]
cluster = "main"
[nats]
store = "nats"
listen = "127.0.0.1:0"
[prometheus.main]
embedded = true
store = "prometheus"
settle = "1s"
scrape = ["127.0.0.1:9"]
[http]
listen = "127.0.0.1:0"
[executor.tool]
use = "exec"
command = ["/bin/false"]
[group.duty]
schedule = "pagerduty:PABC123"
fallback = "managers"
page = ["pager"]
[group.managers]
people = ["cleo"]
[schedule.pagerduty]
token_file = "token"
url = %[1]q
[person.zoe]
pagerduty = "PZOE123"
[person.max]
pagerduty = "PMAX123"
[channel.pager]
use = "pagerduty"
routing_key_file = "key"
webhook_secret_file = "secret"
url = "%[1]s/v2/enqueue"
`

const testOnCallPlanSectionsTOML = `
[[authority]]
decide = "ask"
needs = { duty = 1 }
within = "30m"
silence = "keep"
[[rollback]]
use = "tool"
reversible = true
`

func startTestDaemonWithPagerDuty(t *testing.T, folder string, p *fakePagerDuty) (*Daemon, *testLogBuffer) {
	t.Helper()
	writeTestFiles(t, folder, map[string]string{
		"bakewatch.toml": fmt.Sprintf(testOnCallDaemonTOMLFormat, p.URL), "token": pagerdutytest.RESTAPIToken, "key": pagerdutytest.RoutingKey, "secret": pagerdutytest.WebhookSecret,
	})
	cfg := newUnloadedTestConfig(folder, configs.ComponentCatalog{
		ChannelKinds:  []rules.ComponentKind{log.NewChannelKind(), pagerduty.NewChannelKind()},
		ExecutorKinds: []rules.ComponentKind{exec.NewExecutorKind()}, OnCallProviderKinds: []rules.ComponentKind{pagerduty.NewScheduleKind()},
	})
	said := &testLogBuffer{}
	cfg.Log = slog.New(slog.NewTextHandler(said, nil))
	d, _ := startTestDaemon(t, loadTestDaemonConfigFile(t, cfg))
	return d, said
}

func TestApproversArePagedOnlyIfThePlanAsksForIt(t *testing.T) {
	t.Parallel()
	p, folder := startFakePagerDuty(t), t.TempDir()
	const plan = "owner = 'team'\n[[rule]]\nkind = 'query'\nexpr = 'vector(1)'\nmax = 2\n[ready]\nblock = ['approvals']\napprovals = { duty = 1 }\n"
	writeTestFiles(t, folder, map[string]string{"plans/quiet.toml": "service = 'quiet'\n" + plan, "plans/urgent.toml": "service = 'urgent'\n" + plan + "page_approvers = true\n"})
	d, _ := startTestDaemonWithPagerDuty(t, folder, p)
	var answer watcher.ReadyAnswer
	for _, service := range []string{"quiet", "urgent"} {
		expectTrueEventually(t, service+" is recorded", func() bool {
			answer, _ = d.natsConn.AskReady(t.Context(), nil, rules.Deployment{Service: service, Environment: "production", Version: "2", DeployedBy: "ana"}, false)
			return answer.CandidateSeq != 0
		})
	}
	number := fmt.Sprint(answer.CandidateSeq)
	expectTrueEventually(t, "an incident opens", func() bool { return p.hasReceivedEvent("trigger", "bakewatch/main/"+number) })
	approval := authority.Vote{Choice: authority.ChoiceApprove, Proof: authority.NewClaimedLocalNameProof("cleo")}
	must(d.role.owner.Load().RecordVote(t.Context(), watcher.WatchRef{NumberEventIDOrService: number}, approval))(t)
	expectTrueEventually(t, "it ends", func() bool { return p.hasReceivedEvent("resolve", "bakewatch/main/"+number) })
	if text := p.visibleTextOfEvents(); strings.Contains(text, "quiet") || !strings.Contains(text, "bakewatch answer "+number+" approve") {
		t.Error(text)
	}
}

// startTestDaemonWithQuestion returns a daemon with an open question about checkout, and its log.
func startTestDaemonWithQuestion(t *testing.T, p *fakePagerDuty) (*Daemon, *testLogBuffer, watcher.WatchView) {
	t.Helper()
	folder, now := t.TempDir(), time.Now().Truncate(testScrapeInterval)
	writeTestMetricsWithRecentOutage(t, filepath.Join(folder, "prometheus"), now)
	writeTestPlanFiles(t, folder, "")
	plan, err := os.OpenFile(filepath.Join(folder, "plans", "checkout.toml"), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, _ = plan.WriteString(testOnCallPlanSectionsTOML)
	_ = plan.Close()
	d, said := startTestDaemonWithPagerDuty(t, folder, p)
	publishTestDeployment(t, d, rules.Deployment{
		EventID: "one", Service: "checkout", Environment: "production", Version: "2", PreviousVersion: "1", Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: now.Add(-20 * time.Minute), DeployedBy: "ana",
	})
	var view watcher.WatchView
	expectTrueEventually(t, "the question is delivered", func() bool {
		view, _ = fetchTestCheckoutWatch(t, d)
		return view.Question != nil && !view.Question.CurrentLevelDeadline.IsZero()
	})
	return d, said, view
}

func fetchTestCheckoutWatch(t *testing.T, d *Daemon) (watcher.WatchView, error) {
	return nats.NewUnsignedDeskClient(d.NATSConn().RawConn()).ShowWatch(t.Context(), watcher.WatchRef{NumberEventIDOrService: "checkout"})
}

// postTestAcknowledgementWebhook sends PagerDuty's webhook and returns the status of the response.
func postTestAcknowledgementWebhook(t *testing.T, d *Daemon, secret, key, user string) int {
	t.Helper()
	return postTestAcknowledgementWebhookAt(t, d, secret, key, user, time.Now())
}

func postTestAcknowledgementWebhookAt(t *testing.T, d *Daemon, secret, key, user string, at time.Time) int {
	t.Helper()
	body := pagerdutytest.NewAcknowledgementWebhookBody(key, user, at)
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+d.HTTPAddress()+pagerduty.WebhookPath, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("X-PagerDuty-Signature", pagerdutytest.NewWebhookSignature(secret, body))
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	_ = response.Body.Close()
	return response.StatusCode
}

func TestPersonOnCallIsAskedAndAcknowledgementExtendsDeadline(t *testing.T) {
	p := startFakePagerDuty(t)
	p.restAPI.SetOnCallEntries(newFakeOnCallEntry("PZOE123"))
	d, said, view := startTestDaemonWithQuestion(t, p)
	if got := view.Ruling.AskedPeopleByGroup["duty"]; !slices.Equal(got, []string{"zoe"}) || len(view.Ruling.OnCallFallbackReasons) > 0 || strings.Contains(p.visibleTextOfEvents(), "fallback") {
		t.Errorf("asked people: %q, fallbacks: %q\n%s", got, view.Ruling.OnCallFallbackReasons, p.visibleTextOfEvents())
	}
	key := fmt.Sprintf("bakewatch/main/%d", view.WatchSeq)
	if !p.hasReceivedEvent("trigger", key) {
		t.Errorf("no incident: %+v", p.receivedEvents)
	}
	p.restAPI.SetOnCallEntries(newFakeOnCallEntry("PMAX123"))
	if err := d.ReloadConfig(t.Context()); err != nil { // which polls the schedule
		t.Fatal(err)
	}
	expectTrueEventually(t, "max is on call", func() bool {
		return slices.Equal(d.onCallTracker.PeopleFor(*view.Plan, time.Now()).PeopleByGroup["duty"], []string{"max"})
	})
	if code := postTestAcknowledgementWebhook(t, d, pagerdutytest.WebhookSecret, key, "PMAX123"); code != http.StatusAccepted || !strings.Contains(said.String(), "max is not one of the people asked") {
		t.Errorf("acknowledgement of a person who is on call now, but wasn't asked: %d", code)
	}
	if code := postTestAcknowledgementWebhook(t, d, "another secret", key, "PZOE123"); code != http.StatusUnauthorized {
		t.Errorf("acknowledgement with a wrong signature: %d", code)
	}
	if code := postTestAcknowledgementWebhook(t, d, pagerdutytest.WebhookSecret, key, "PNOBODY"); code != http.StatusAccepted || !phrase.IsAboutUnknownPerson(said.String()) {
		t.Errorf("acknowledgement without a [person.NAME]: %d", code)
	}
	// PagerDuty may deliver an acknowledgement from before the question late.
	if code := postTestAcknowledgementWebhookAt(t, d, pagerdutytest.WebhookSecret, key, "PZOE123", view.Question.AskedAt.Add(-time.Second)); code != http.StatusAccepted || !strings.Contains(said.String(), "before approval was requested") {
		t.Errorf("acknowledgement from before the question: %d", code)
	}
	before := view.Question.CurrentLevelDeadline
	if now, err := fetchTestCheckoutWatch(t, d); err != nil || !now.Question.CurrentLevelDeadline.Equal(before) {
		t.Fatalf("%+v, %v", now.Question, err)
	}
	p.restAPI.SetAlertKeys(key)
	if code := postTestAcknowledgementWebhook(t, d, pagerdutytest.WebhookSecret, "", "PZOE123"); code != http.StatusAccepted {
		t.Errorf("acknowledgement of the person who was asked: %d\n%s", code, said)
	}
	now, err := fetchTestCheckoutWatch(t, d)
	if err != nil || !now.Question.CurrentLevelDeadline.Equal(before.Add(authority.ExtraVotingTime)) {
		t.Errorf("deadline before %s, after %s, %v", before, now.Question.CurrentLevelDeadline, err)
	}
	expectTrueEventually(t, "the incident is acknowledged", func() bool { return p.hasReceivedEvent("acknowledge", key) })
	if postTestAcknowledgementWebhook(t, d, pagerdutytest.WebhookSecret, key, "PZOE123"); !strings.Contains(said.String(), authority.ErrMoreTimeAlreadyAsked.Error()) {
		t.Errorf("the second acknowledgement was not refused:\n%s", said)
	}
}

func TestFallbackIsAskedWhilePagerDutyIsDown(t *testing.T) {
	p := startFakePagerDuty(t)
	p.restAPI.SetDown(true)
	d, said, view := startTestDaemonWithQuestion(t, p)
	why := view.Ruling.OnCallFallbackReasons["duty"]
	if got := view.Ruling.AskedPeopleByGroup["duty"]; !slices.Equal(got, []string{"cleo"}) || !strings.Contains(why, "Reading the on-call schedule pagerduty:PABC123 failed") || !strings.Contains(why, "500") {
		t.Errorf("asked people: %q, reason: %q", got, why)
	}
	if !strings.Contains(p.visibleTextOfEvents(), why) {
		t.Errorf("the notification lacks the reason:\n%s", p.visibleTextOfEvents())
	}
	if got := testutil.ToFloat64(d.metrics.FailingSchedules.WithLabelValues("pagerduty:PABC123")); got != 1 {
		t.Errorf("metric: %v, want 1", got)
	}
	if !strings.Contains(said.String(), "reading the on-call schedule failed") || strings.Contains(said.String(), pagerdutytest.RESTAPIToken) {
		t.Errorf("log:\n%s", said)
	}
}
