package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/email"
	"github.com/bakewatch/bakewatch/integrations/exec"
	"github.com/bakewatch/bakewatch/integrations/log"
	"github.com/bakewatch/bakewatch/integrations/oidc"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// testTwoVotesPlanTOML needs two votes of the group oncall.
const testTwoVotesPlanTOML = `service = 'checkout'
owner   = 'team'
[[rule]]
kind   = 'query'
expr   = 'vector(0)'
max    = 1
[[rollback]]
use = 'deployer'
[[authority]]
decide  = 'ask'
needs   = { oncall = 2 }
within  = '15m'
silence = 'keep'
[notify]
page = ['log']
`

// testPeopleTOML defines ana, bea and dan, who are on call, and max, who isn't.
const testPeopleTOML = `
[person.ana]
basic = 'ana'
link  = true
[person.bea]
basic = 'bea'
link  = true
[person.dan]
basic = 'dan'
link  = true
[person.max]
basic = 'max'
link  = true
[group.oncall]
people = ['ana', 'bea', 'dan']
[group.others]
people = ['max']
[executor.deployer]
use     = 'exec'
command = ['/bin/true']
[channel.log]
use = 'log'
`

// writeTestConfigFiles writes the files of a daemon with testTwoVotesPlanTOML and testPeopleTOML.
func writeTestConfigFiles(t *testing.T, folder, settings string) Config {
	t.Helper()
	hash, err := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	users := "basic_auth_users:\n"
	for _, user := range []string{"ana", "bea", "dan", "max", "eve"} {
		users += "  " + user + ": " + string(hash) + "\n"
	}
	if !strings.Contains(settings, "web_config_file") {
		settings = "require_login = false\n" + settings // the tests read their watches over HTTP
	}
	text := "plans = ['plans/*.toml']\ncluster = 'main'\n[nats]\nstore = 'nats'\nlisten = '127.0.0.1:0'\n[prometheus.main]\nurl = 'http://127.0.0.1:9'\n" +
		"[http]\nlisten = '127.0.0.1:0'\nexternal_url = 'https://bakewatch.example'\n" + settings + testPeopleTOML
	writeTestFiles(t, folder, map[string]string{"web.yml": users, "plans/checkout.toml": testTwoVotesPlanTOML, "bakewatch.toml": text})
	return newUnloadedTestConfig(folder, configs.ComponentCatalog{
		ChannelKinds: []rules.ComponentKind{log.NewChannelKind(), email.NewChannelKind()}, ExecutorKinds: []rules.ComponentKind{exec.NewExecutorKind()},
		NewCommonChannelOptions: func() rules.ComponentOptions { return &actions.CommonChannelOptions{} }, NewOIDCOptions: func() rules.ComponentOptions { return oidc.DefaultOptions() },
	})
}

func writeAndLoadTestConfig(t *testing.T, folder, settings string) Config {
	t.Helper()
	return loadTestDaemonConfigFile(t, writeTestConfigFiles(t, folder, settings))
}

func sendTestHTTPRequestToDaemon(t *testing.T, d *Daemon, method, path, body string, as func(*http.Request)) (int, string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, "http://"+d.HTTPAddress()+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/json")
	as(request)
	response, err := (&http.Client{Timeout: patience}).Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(text)
}

func withTestPassword(user string) func(*http.Request) {
	return func(r *http.Request) { r.SetBasicAuth(user, "secret") }
}

// withReaderTestPassword logs in a user who isn't a [person.NAME], and so may only read.
var withReaderTestPassword = withTestPassword("eve")

func fetchTestCheckoutWatchByHTTP(t *testing.T, d *Daemon) (view watcher.WatchView) {
	t.Helper()
	if status, text := sendTestHTTPRequestToDaemon(t, d, "GET", web.APIPathPrefix+"watches/checkout", "", withReaderTestPassword); status != http.StatusOK || json.Unmarshal([]byte(text), &view) != nil {
		t.Fatalf("%d %s", status, text)
	}
	return view
}

// deployTestVersionAndAwaitWatch announces a version as dan, and waits until it is watched.
func deployTestVersionAndAwaitWatch(t *testing.T, d *Daemon, version string) {
	t.Helper()
	publishTestDeployment(t, d, rules.Deployment{
		EventID: "c-" + version, Service: "checkout", Environment: "production", Version: version, PreviousVersion: "1.0", DeployedBy: "dan",
		Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: time.Now().UTC(),
	})
	expectTrueEventually(t, "the version is watched", func() bool {
		status, text := sendTestHTTPRequestToDaemon(t, d, "GET", web.APIPathPrefix+"watches/c-"+version, "", withReaderTestPassword)
		return status == http.StatusOK && strings.Contains(text, version)
	})
}

func TestPromotionAdviceIsTheSameOverNATSAndHTTP(t *testing.T) {
	d, _ := startTestDaemon(t, writeAndLoadTestConfig(t, t.TempDir(), ""))
	publishTestDeployment(t, d, rules.Deployment{
		EventID: "c-2.0", Service: "checkout", Environment: "production", Version: "2.0", PreviousVersion: "1.0", DeployedBy: "dan",
		Step: rules.DeploymentStageReached, StageName: "5%", Strategy: rules.StrategyCanary, OccurredAt: time.Now().UTC(),
	})
	expectTrueEventually(t, "the stage is watched", func() bool {
		status, text := sendTestHTTPRequestToDaemon(t, d, "GET", web.APIPathPrefix+"watches/c-2.0", "", withReaderTestPassword)
		return status == http.StatusOK && strings.Contains(text, "5%")
	})
	reply, err := d.natsConn.RawConn().RequestWithContext(t.Context(), "bakewatch.verdict.production.checkout", []byte(`{"version":"2.0","stage":"5%"}`))
	if err != nil {
		t.Fatal(err)
	}
	status, told := sendTestHTTPRequestToDaemon(t, d, "GET", web.APIPathPrefix+"verdict?service=checkout&environment=production&version=2.0&stage=5%25", "", withReaderTestPassword)
	var overNATS, overHTTP watcher.PromotionAdvice
	if err := errors.Join(json.Unmarshal(reply.Data, &overNATS), json.Unmarshal([]byte(told), &overHTTP)); err != nil {
		t.Fatal(err)
	}
	if overNATS != overHTTP || overNATS.Verdict != watcher.PromotionVerdictHold || overNATS.Stage != "5%" || status != http.StatusForbidden {
		t.Errorf("NATS: %s; HTTP: %d %s", reply.Data, status, told)
	}
}

func TestVoteByLinkShowsItsResult(t *testing.T) {
	d, _ := startTestDaemon(t, writeAndLoadTestConfig(t, t.TempDir(), "web_config_file = 'web.yml'\n"))
	deployTestVersionAndAwaitWatch(t, d, "2.0")
	if status, text := sendTestHTTPRequestToDaemon(t, d, "POST", web.APIPathPrefix+"watches/checkout/rollback", `{"reason":"customers cannot pay"}`, withTestPassword("max")); status != http.StatusOK {
		t.Fatalf("%d %s", status, text)
	}
	question := fetchTestCheckoutWatchByHTTP(t, d).Question.QuestionSeq
	for _, vote := range []struct{ person, says string }{
		{"ana", "You voted to keep"}, {"bea", "2.0 was kept: ana voted to keep"},
	} {
		if status, text := sendTestKeepVoteByLink(t, d, vote.person, question); status != http.StatusOK || !strings.Contains(text, vote.says) {
			t.Errorf("%s: %d %s", vote.person, status, text)
		}
	}
	if status, text := sendTestHTTPRequestToDaemon(t, d, "POST", web.APIPathPrefix+"watches/checkout/cancel", `{"reason":"over"}`, withTestPassword("max")); status != http.StatusOK {
		t.Fatalf("%d %s", status, text)
	}
	if view := fetchTestCheckoutWatchByHTTP(t, d); len(view.VotesWhenVersionKept) != 2 || view.Outcome == "" {
		t.Errorf("votes after the watch has ended: %+v", view.VotesWhenVersionKept)
	}
}

// sendTestKeepVoteByLink returns the status and text of the page.
func sendTestKeepVoteByLink(t *testing.T, d *Daemon, person string, question uint64) (int, string) {
	t.Helper()
	links, err := d.identities.newLinkSigner(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	address, err := links.SignedURLOfAnswerLink(web.AnswerLink{WatchID: fmt.Sprint(fetchTestCheckoutWatchByHTTP(t, d).WatchSeq), QuestionSeq: question, Person: person, ExpiresAtUnixSeconds: time.Now().Add(time.Hour).Unix()})
	if err != nil {
		t.Fatal(err)
	}
	form := func(r *http.Request) { r.Header.Set("Content-Type", "application/x-www-form-urlencoded") }
	return sendTestHTTPRequestToDaemon(t, d, "POST", strings.TrimPrefix(address, "https://bakewatch.example"), url.Values{"choice": {"keep"}}.Encode(), form)
}

func TestHTTPCommandsNeedKnownPerson(t *testing.T) {
	d, _ := startTestDaemon(t, writeAndLoadTestConfig(t, t.TempDir(), "web_config_file = 'web.yml'\n"))
	deployTestVersionAndAwaitWatch(t, d, "2.0")
	for _, test := range []struct {
		what, path, body string
		as               func(*http.Request)
		status           int
		says             string
	}{
		{"disarm as an unknown person", "disarm", `{"service":"*"}`, withTestPassword("eve"), 403, "person.NAME"},
		{"disarm without a password", "disarm", `{"service":"*"}`, func(*http.Request) {}, 401, ""},
		{"disarm an unknown service", "disarm", `{"service":"chekout"}`, withTestPassword("max"), 422, "known services: checkout"},
		{"disarm", "disarm", `{"service":"checkout","reason":"moving"}`, withTestPassword("max"), 200, "checkout"},
		{"roll back while disarmed", "watches/checkout/rollback", `{"reason":"bad"}`, withTestPassword("ana"), 422, "moving"},
		{"arm", "arm", `{"service":"checkout"}`, withTestPassword("max"), 200, "checkout"},
		{"report a false alarm of an open watch", "watches/checkout/wrong", `{"reason":"noise"}`, withTestPassword("ana"), 422, "still open"},
		{"cancel as an unknown person", "watches/checkout/cancel", `{"reason":"over"}`, withTestPassword("eve"), 403, "person.NAME"},
		{"cancel", "watches/checkout/cancel", `{"reason":"over"}`, withTestPassword("ana"), 200, "cancelled"},
		{"cancel again", "watches/checkout/cancel", `{"reason":"over"}`, withTestPassword("ana"), 422, ""},
		{"report a false alarm", "watches/checkout/wrong", `{"reason":"noise"}`, withTestPassword("ana"), 200, `"wrong":true`},
	} {
		if status, text := sendTestHTTPRequestToDaemon(t, d, "POST", web.APIPathPrefix+test.path, test.body, test.as); status != test.status || !strings.Contains(text, test.says) {
			t.Errorf("%s: %d %s, want %d with %q", test.what, status, text, test.status, test.says)
		}
	}
}

func TestStandbyNamesActiveReplica(t *testing.T) {
	d, _ := startTestDaemon(t, writeAndLoadTestConfig(t, t.TempDir(), ""))
	d.role.owner.Store(nil) // as on a standby
	d.role.replicaName = "two"
	status, text := sendTestHTTPRequestToDaemon(t, d, "GET", web.APIPathPrefix+"watches", "", withReaderTestPassword)
	if status != http.StatusServiceUnavailable || !strings.Contains(text, "not active: ask test") {
		t.Errorf("%d %s", status, text)
	}
}

func TestAnswerLinksStayValidAfterRestart(t *testing.T) {
	folder := t.TempDir()
	link := web.AnswerLink{WatchID: "1", QuestionSeq: 2, Person: "ana", ExpiresAtUnixSeconds: time.Now().Add(time.Hour).Unix()}
	var made []string
	for range 2 {
		d, stop := startTestDaemon(t, writeAndLoadTestConfig(t, folder, ""))
		expectTrueEventually(t, "links can be signed", func() bool { _, err := d.identities.newLinkSigner(context.Background()); return err == nil })
		links, err := d.identities.newLinkSigner(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		address, err := links.SignedURLOfAnswerLink(link)
		if err != nil {
			t.Fatal(err)
		}
		made = append(made, address)
		stop()
	}
	if made[0] != made[1] || !strings.HasPrefix(made[0], "https://bakewatch.example/answer/") {
		t.Errorf("%q", made)
	}
}

func newTestEmailChannelTOML(person string) string {
	return "[channel.mail]\nuse = 'email'\nperson = '" + person + "'\nserver = '127.0.0.1:25'\nencryption = 'none'\nfrom = 'b@example.com'\nto = ['ana@example.com']\n"
}

func TestQuestionToOnePersonHasPersonalLink(t *testing.T) {
	d, _ := startTestDaemon(t, writeAndLoadTestConfig(t, t.TempDir(), newTestEmailChannelTOML("ana")))
	deployTestVersionAndAwaitWatch(t, d, "2.0")
	channel, others := d.cfg.DaemonConfigAtStart.Channels["mail"], d.cfg.DaemonConfigAtStart.Channels["log"]
	question := actions.Message{Watch: "7", Links: map[string]string{"runbook": "https://wiki.example"}, Question: &actions.MessageQuestion{WatchID: "7", QuestionSeq: 9}}
	linked := d.sender.AddWatchLink(t.Context(), channel, question)
	path, ours := strings.CutPrefix(linked.Links[actions.AnswerLinkLabel], "https://bakewatch.example")
	if !ours || linked.Links["runbook"] == "" || len(question.Links) != 1 {
		t.Fatalf("links %q, before %q", linked.Links, question.Links)
	}
	if status, text := sendTestHTTPRequestToDaemon(t, d, "GET", path, "", func(*http.Request) {}); status != http.StatusNotFound || !strings.Contains(text, "7") {
		t.Errorf("link to an unknown watch: %d %s", status, text)
	}
	for what, links := range map[string]map[string]string{
		"a message without a question": d.sender.AddWatchLink(t.Context(), channel, actions.Message{Watch: "7"}).Links,
		"a channel for several people": d.sender.AddWatchLink(t.Context(), others, actions.Message{Watch: "7", Question: question.Question}).Links,
	} {
		if !slices.Equal(slices.Collect(maps.Values(links)), []string{"https://bakewatch.example/watches/7"}) {
			t.Errorf("%s links to %q, want only the watch", what, links)
		}
	}
}

func TestPersonalChannelIsChecked(t *testing.T) {
	for name, test := range map[string]struct{ settings, says string }{
		"a person with links":              {newTestEmailChannelTOML("ana"), ""},
		"an unknown person":                {newTestEmailChannelTOML("eve"), "there is no [person.eve] with link = true"},
		"a person without links":           {newTestEmailChannelTOML("zoe") + "[person.zoe]\nbasic = 'zoe'\n", "there is no [person.zoe] with link = true"},
		"the log":                          {"[channel.journal]\nuse = 'log'\nperson = 'ana'\n", "everyone who reads the log"},
		"an external_url without a scheme": {"external_url = 'bakewatch'\n", "is not a server's address"},
	} {
		t.Run(name, func(t *testing.T) {
			settings := test.settings
			cfg := writeTestConfigFiles(t, t.TempDir(), settings)
			text, err := os.ReadFile(cfg.DaemonConfigFilePath)
			if err != nil {
				t.Fatal(err)
			}
			if strings.HasPrefix(settings, "external_url") {
				text = []byte(strings.Replace(string(text), "external_url = 'https://bakewatch.example'\n", "", 1))
			}
			if err := os.WriteFile(cfg.DaemonConfigFilePath, text, 0o600); err != nil {
				t.Fatal(err)
			}
			_, problems := configs.LoadDaemonConfig(cfg.DaemonConfigFilePath, cfg.ComponentCatalog)
			if said := fmt.Sprint(problems); test.says == "" && problems.HasErrors() || !strings.Contains(said, test.says) {
				t.Errorf("%s, want %q", said, test.says)
			}
		})
	}
}
