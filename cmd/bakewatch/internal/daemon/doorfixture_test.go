package daemon

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/exec"
	"github.com/bakewatch/bakewatch/integrations/freeport"
	"github.com/bakewatch/bakewatch/integrations/log"
	"github.com/bakewatch/bakewatch/integrations/oidc"
	"github.com/bakewatch/bakewatch/integrations/oidc/oidctest"
	"github.com/bakewatch/bakewatch/integrations/pagerduty"
	"github.com/bakewatch/bakewatch/integrations/pagerduty/pagerdutytest"
	"github.com/bakewatch/bakewatch/integrations/slack"
	"github.com/bakewatch/bakewatch/integrations/slack/slacktest"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/rules"
)

// doorTestTOML has every optional route. By itself, it is private. Its arguments are the host of a server that knows
// no path, and the address for profiles.
const doorTestTOML = `
plans = ['plans/*.toml']
nats  = { store = 'nats', listen = '127.0.0.1:0' }
prometheus.main   = { embedded = true, scrape = ['%[1]s'], scrape_interval = '1s', settle = '1s' }
executor.deployer = { use = 'exec', command = ['/bin/true'] }
channel.log       = { use = 'log' }
channel.slack     = { use = 'slack', token_file = 'bot', signing_secret_file = 'slack', channel = 'C0000001', api_url = 'http://%[1]s' }
channel.pagerduty = { use = 'pagerduty', routing_key_file = 'routing', webhook_secret_file = 'pagerduty', url = 'http://%[1]s' }
group.oncall.people = ['ana', 'bea', 'dan']
person.ana = { basic = 'ana', oidc = 'ana@example.com', link = true }
[events]
read     = { token_file = 'read', may = ['read'] }
narrow   = { token_file = 'narrow', may = ['read'], services = ['checkout'] }
announce = { token_file = 'announce', may = ['announce'] }
evidence = { token_file = 'evidence', may = ['evidence'] }
signed   = { secret_file = 'signed' }
open     = {}
[http]
listen       = '127.0.0.1:0'
pprof_listen = '%[2]s'
external_url = 'http://127.0.0.1:9595'
`

// credential is a set of ways to prove who sends a request.
type credential uint

const (
	byNothing credential = 1 << iota
	byClaimedName
	byPassword
	bySession
	bySignOnToken
	byLink
	bySignature
	byReadToken
	byNarrowReadToken
	byAnnounceToken
	byEvidenceToken
)

var namesOfCredentials = map[credential]string{
	byNothing: "nothing", byClaimedName: "a claimed name", byPassword: "a password", bySession: "a session", bySignOnToken: "an OpenID token",
	byLink: "a link", bySignature: "a signature", byReadToken: "read", byNarrowReadToken: "narrow", byAnnounceToken: "announce", byEvidenceToken: "evidence",
}

// doorTest is a daemon with an open watch, and with one credential of each kind.
type doorTest struct {
	*Daemon
	t                    *testing.T
	folder               string
	log                  testLogBuffer
	stop                 func()
	address, profiles    string // where clients connect
	provider             *oidctest.FakeProvider
	watch, link          string
	session, signOnToken func(*http.Request)
}

const (
	withPasswords = "web_config_file = 'web.yml'\n"
	withSignOn    = "oidc = { issuer = 'ISSUER', client_id = 'CLIENT', client_secret_file = 'client', claim = 'email' }\n"
	withProxy     = "trusted_proxies = ['127.0.0.1/32']\n"
)

func testSecretOf(name string) string { return name + "-of-the-test-of-the-door" }

// startDoorTest appends the settings to [http].
func startDoorTest(t *testing.T, settings string) *doorTest {
	nobody := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(nobody.Close)
	d := &doorTest{t: t, folder: t.TempDir(), provider: oidctest.StartFakeProvider(t, testLoginCallbackURL)}
	d.profiles = must(freeport.Reserve(t.Context()))(t).String()
	settings = strings.NewReplacer("ISSUER", d.provider.Issuer(), "CLIENT", d.provider.ClientID).Replace(settings)
	files := map[string]string{
		"bakewatch.toml": fmt.Sprintf(doorTestTOML, nobody.Listener.Addr(), d.profiles) + settings, "plans/checkout.toml": "pass_by = ['oncall']\ninterval = '1s'\nwarm_up = '1s'\n" + testTwoVotesPlanTOML,
		"web.yml": newTestUsersYAML(t), "empty.yml": "{}", "client": d.provider.ClientSecret, "bot": "xoxb-1", "routing": pagerdutytest.RoutingKey,
	}
	for _, name := range []string{"read", "narrow", "announce", "evidence", "signed", "slack", "pagerduty"} {
		files[name] = testSecretOf(name)
	}
	writeTestFiles(t, d.folder, files)
	d.start()
	d.openWatchAndGetCredentials()
	return d
}

func newTestUsersYAML(t *testing.T) string {
	return fmt.Sprintf("basic_auth_users: {ana: %q}", must(bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost))(t))
}

func (d *doorTest) start() {
	cfg := newUnloadedTestConfig(d.folder, configs.ComponentCatalog{
		ChannelKinds:            []rules.ComponentKind{log.NewChannelKind(), slack.NewChannelKind(), pagerduty.NewChannelKind()},
		ExecutorKinds:           []rules.ComponentKind{exec.NewExecutorKind()},
		NewCommonChannelOptions: func() rules.ComponentOptions { return &actions.CommonChannelOptions{} },
		NewOIDCOptions:          func() rules.ComponentOptions { return oidc.DefaultOptions() },
		HasPasswordUsers:        web.HasPasswordUsers,
	})
	cfg.Log = slog.New(slog.NewTextHandler(&d.log, nil))
	d.Daemon, d.stop = startTestDaemon(d.t, loadTestDaemonConfigFile(d.t, cfg))
	d.address = d.HTTPAddress()
	expectTrueEventually(d.t, "callbacks are taken", func() bool { return d.callbacks.slack.Load() != nil && d.callbacks.pagerDuty.Load() != nil })
}

func (d *doorTest) openWatchAndGetCredentials() {
	t := d.t
	publishTestDeployment(t, d.Daemon, rules.Deployment{
		EventID: "c-2", Service: "checkout", Environment: "production", Version: "2.0", PreviousVersion: "1.0", DeployedBy: "dan",
		Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: time.Now().UTC(),
	})
	expectTrueEventually(t, "the version is watched", func() bool {
		watches, _ := d.listOpenWatches()
		return len(watches) > 0
	})
	d.watch = fmt.Sprint(must(d.role.owner.Load().ListLanes(t.Context()))(t)[0].OpenWatch.WatchSeq)
	signer := must(d.identities.newLinkSigner(t.Context()))(t)
	link := must(signer.SignedURLOfAnswerLink(web.AnswerLink{WatchID: d.watch, QuestionSeq: 1, Person: "ana", ExpiresAtUnixSeconds: time.Now().Add(time.Hour).Unix()}))(t)
	_, d.link, _ = strings.Cut(link, web.AnswerLinkPathPrefix)
	d.signOnToken, d.session = withTestBearerToken(t, d.provider, testOIDCUserAna), func(*http.Request) {}
	if d.identities.provider != nil {
		d.session, _ = logInTestUserWithBrowser(t, d.Daemon, d.provider, testOIDCUserAna)
	}
}

// send takes a method and a path, in which LINK stands for the token of a link, and WATCH for the watch's number.
func (d *doorTest) send(as credential, line, body string) (*http.Response, string) {
	d.t.Helper()
	method, path, _ := strings.Cut(line, " ")
	address, link := d.address, "forged"
	if strings.HasPrefix(path, "/debug/") {
		address = d.profiles
	}
	if as == byLink {
		link = d.link
	}
	path = strings.NewReplacer("LINK", link, "WATCH", d.watch).Replace(path)
	request := must(http.NewRequestWithContext(d.t.Context(), method, "http://"+address+path, strings.NewReader(body)))(d.t)
	request.Close = true
	request.Header.Set("Content-Type", contentTypeForm)
	if strings.HasPrefix(body, "{") {
		request.Header.Set("Content-Type", contentTypeJSON)
	}
	d.addCredential(request, as, body)
	response := must(http.DefaultTransport.RoundTrip(request))(d.t)
	defer response.Body.Close()
	return response, string(must(io.ReadAll(response.Body))(d.t))
}

func (d *doorTest) addCredential(r *http.Request, as credential, body string) {
	switch as {
	case byNothing:
	case byClaimedName:
		r.Header.Set("Bakewatch-As", "ana")
		r.Header.Set("Cookie", "bakewatch-as=ana")
	case byPassword:
		r.SetBasicAuth("ana", "secret")
	case bySession:
		d.session(r)
	case bySignOnToken:
		d.signOnToken(r)
	case byLink:
		r.Header.Set("Authorization", "Bearer "+d.link)
	case bySignature:
		stamp, mac := fmt.Sprint(time.Now().Unix()), hmac.New(sha256.New, []byte(testSecretOf("signed")))
		mac.Write([]byte(body))
		r.Header.Set("X-Hub-Signature-256", fmt.Sprintf("sha256=%x", mac.Sum(nil)))
		r.Header.Set("X-Slack-Request-Timestamp", stamp)
		r.Header.Set("X-Slack-Signature", slacktest.ComputeRequestSignature(testSecretOf("slack"), stamp, body))
		r.Header.Set("X-PagerDuty-Signature", pagerdutytest.NewWebhookSignature(testSecretOf("pagerduty"), body))
	default:
		r.Header.Set("Authorization", "Bearer "+testSecretOf(namesOfCredentials[as]))
	}
}

func (d *doorTest) expect(as credential, line, body string, status int, text string) {
	d.t.Helper()
	if response, got := d.send(as, line, body); response.StatusCode != status || !strings.Contains(got, text) {
		d.t.Errorf("%s with %s: got %d %.400s, want %d with %q", line, namesOfCredentials[as], response.StatusCode, got, status, text)
	}
}
