package daemon

import (
	"encoding/json"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	client "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/micro"
	"golang.org/x/crypto/bcrypt"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/httpapi"
	"github.com/bakewatch/bakewatch/integrations/log"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/integrations/oidc"
	"github.com/bakewatch/bakewatch/integrations/oidc/oidctest"
	"github.com/bakewatch/bakewatch/integrations/pagerduty"
	"github.com/bakewatch/bakewatch/integrations/pagerduty/pagerdutytest"
	"github.com/bakewatch/bakewatch/integrations/slack"
	"github.com/bakewatch/bakewatch/integrations/slack/slacktest"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const testVotingDaemonTOML = `
plans   = ["plan.toml"]
cluster = "polls"
arm_groups = ["managers"]
[nats]
store  = "nats"
listen = "127.0.0.1:0"
[budget]
lane = "none"
all = "none"
[prometheus.main]
url = "http://127.0.0.1:9"
[executor.tool]
use         = "webhook"
url         = "http://127.0.0.1:9/rollback"
secret_file = "secret"
[group.oncall]
people = ["ana", "ben", "eve", "dan", "pia"]
[group.managers]
people = ["zoe"]
[person.dan]
oidc = "dan@example.org"
[person.pia]
oidc = "pia@example.org"
`

// voteTestDaemon is a running daemon with a question for each case.
type voteTestDaemon struct {
	*Daemon
	slackWorkspace         *slacktest.FakeWorkspace
	signingKeysByVoterRole map[testVoterRole]signing.PrivateKey
	oidcProvider           *oidctest.FakeProvider
	oidcTokensByVoterRole  map[testVoterRole]string // creating them is slow
	voteCases              []voteTestCase
	stop                   func()
}

// maxCasesPerDaemon keeps the cost linear: the loop looks at every open question four times a second, which for hundreds of
// them fills a thread under the race detector.
const maxCasesPerDaemon = 100

// playVoteCases spreads the cases over daemons of both kinds. newCases must always return them in the same order.
func playVoteCases(t *testing.T, newCases func([]testVoteTransport) []voteTestCase, play func(*testing.T, *voteTestDaemon)) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T, func([]testVoteTransport) []voteTestCase) *voteTestDaemon{"without required signatures": startVoteTestDaemonTrustingLocal, "with required signatures": startVoteTestDaemonRequiringProof} {
		t.Run(name, func(t *testing.T) {
			for turn, turns := 0, 1; turn < turns; turn++ {
				p := start(t, func(transports []testVoteTransport) (dealt []voteTestCase) {
					all := sampleVoteCases(newCases(transports))
					turns = 1 + len(all)/maxCasesPerDaemon
					for i := turn; i < len(all); i += turns {
						dealt = append(dealt, all[i])
					}
					return dealt
				})
				play(t, p)
				p.stop()
			}
		})
	}
}

// startVoteTestDaemonTrustingLocal trusts names from local connections.
func startVoteTestDaemonTrustingLocal(t *testing.T, newCases func([]testVoteTransport) []voteTestCase) *voteTestDaemon {
	t.Helper()
	p := &voteTestDaemon{slackWorkspace: slacktest.StartFakeWorkspace(t)}
	p.voteCases = newCases([]testVoteTransport{
		{name: "NATS without a signature", authMethod: authority.AuthClaimedLocalName, voteChoiceToSend: authority.ChoiceRollBack, sendVote: p.voteByUnsignedNATS},
		{name: "HTTP from this machine", authMethod: authority.AuthClaimedLocalName, voteChoiceToSend: authority.ChoiceRollBack, sendVote: p.voteByLocalHTTP},
		{
			name: "a signed link", authMethod: authority.AuthSignedLink, voteChoiceToSend: authority.ChoiceRollBack, sendVote: p.voteByLink,
			identityStatusByRole: map[testVoterRole]testVoterIdentityStatus{voterRoleWithoutAccount: identityStatusKnownToExternalServiceOnly, voterRoleUnknownPerson: identityStatusUnproven}, expectedErrorTextOverrideByRole: map[testVoterRole]string{voterRoleUnknownPerson: "this link is invalid"},
		},
		{name: "a button in Slack, by Socket Mode", authMethod: authority.AuthSlack, voteChoiceToSend: authority.ChoiceRollBack, identityStatusByRole: externalVoterIdentityStatusByRole, sendVote: p.voteBySlackSocket},
		{name: "a button in Slack, by a callback", authMethod: authority.AuthSlack, voteChoiceToSend: authority.ChoiceRollBack, identityStatusByRole: externalVoterIdentityStatusByRole, sendVote: p.voteBySlackCallback},
		{name: "PagerDuty", authMethod: authority.AuthPagerDuty, voteChoiceToSend: authority.ChoiceMoreVotingTime, votesWithoutNamingQuestion: true, hidesResult: true, identityStatusByRole: externalVoterIdentityStatusByRole, sendVote: p.voteByPagerDuty},
	})
	p.startWithQuestionsForVoteCases(t, newTestLocalTrustDaemonTOML(p.slackWorkspace.URL))
	return p
}

func newTestLocalTrustDaemonTOML(slackURL string) string {
	text := testVotingDaemonTOML
	for who, name := range testVoterNamesByRole {
		if who != voterRoleUnknownPerson && who != voterRoleWithoutAccount {
			text += fmt.Sprintf("[person.%s]\nslack = %q\npagerduty = %q\nlink = true\n", name, slackUserIDOfTestVoter(who), pagerDutyUserIDOfTestVoter(who))
		}
	}
	return text + fmt.Sprintf(`
[http]
listen        = "127.0.0.1:0"
believe_local = true
external_url  = "http://127.0.0.1"
[channel.socket]
use            = "slack"
token_file     = "bot"
app_token_file = "app"
channel        = "C0000001"
api_url        = "%[1]s/api"
[channel.callback]
use                 = "slack"
token_file          = "bot"
signing_secret_file = "signing"
channel             = "C0000001"
api_url             = "%[1]s/api"
[channel.pagerduty]
use                 = "pagerduty"
routing_key_file    = "routing"
webhook_secret_file = "hook"
`, slackURL)
}

var externalVoterIdentityStatusByRole = map[testVoterRole]testVoterIdentityStatus{voterRoleWithoutAccount: identityStatusKnownToExternalServiceOnly, voterRoleUnknownPerson: identityStatusKnownToExternalServiceOnly}

// startVoteTestDaemonRequiringProof requires signatures, passwords or OpenID tokens.
func startVoteTestDaemonRequiringProof(t *testing.T, newCases func([]testVoteTransport) []voteTestCase) *voteTestDaemon {
	t.Helper()
	p := &voteTestDaemon{signingKeysByVoterRole: map[testVoterRole]signing.PrivateKey{}, oidcTokensByVoterRole: map[testVoterRole]string{}, oidcProvider: oidctest.StartFakeProvider(t, testLoginCallbackURL)}
	persons := ""
	for who, name := range testVoterNamesByRole {
		key, err := signing.GenerateKey()
		if err != nil {
			t.Fatal(err)
		}
		p.signingKeysByVoterRole[who] = key
		if who != voterRoleUnknownPerson && who != voterRoleWithoutAccount {
			persons += fmt.Sprintf("[person.%[1]s]\nnkeys = [%[2]q]\nbasic = %[1]q\noidc = %[3]q\nlocal = true\n", name, key.PublicKey(), oidcEmailOfTestVoter(who))
		}
	}
	p.voteCases = newCases([]testVoteTransport{
		{name: "NATS with a signature", authMethod: authority.AuthSignature, voteChoiceToSend: authority.ChoiceRollBack, identityStatusByRole: map[testVoterRole]testVoterIdentityStatus{voterRoleWithoutAccount: identityStatusUnproven, voterRoleUnknownPerson: identityStatusUnproven}, sendVote: p.voteBySignedNATS},
		{name: "NATS without one", authMethod: authority.AuthClaimedLocalName, voteChoiceToSend: authority.ChoiceRollBack, identityStatusByRole: map[testVoterRole]testVoterIdentityStatus{voterRoleWithoutAccount: identityStatusUnproven, voterRoleUnknownPerson: identityStatusUnproven}, sendVote: p.voteByUnsignedNATS},
		{
			name: "a password", authMethod: authority.AuthBasic, voteChoiceToSend: authority.ChoiceRollBack, sendVote: p.voteByPassword,
			identityStatusByRole: map[testVoterRole]testVoterIdentityStatus{voterRoleWithoutAccount: identityStatusKnownToExternalServiceOnly, voterRoleUnknownPerson: identityStatusRejectedNoMetric}, expectedErrorTextOverrideByRole: map[testVoterRole]string{voterRoleUnknownPerson: "the user or password is wrong"},
		},
		{
			name: "a token of an OpenID provider", authMethod: authority.AuthOIDC, voteChoiceToSend: authority.ChoiceRollBack, sendVote: p.voteByOIDCToken,
			identityStatusByRole: map[testVoterRole]testVoterIdentityStatus{voterRoleWithoutAccount: identityStatusRejected, voterRoleUnknownPerson: identityStatusRejected}, expectedErrorTextOverrideByRole: map[testVoterRole]string{voterRoleUnknownPerson: "the token is invalid"},
		},
	})
	p.startWithQuestionsForVoteCases(t, testVotingDaemonTOML+persons+`
[trust]
required = true
[trust.announcer.ci]
nkeys    = ["`+p.signingKeysByVoterRole[voterRoleUnknownPerson].PublicKey()+`"]
services = ["*"]
[http]
listen          = "127.0.0.1:0"
web_config_file = "web.yml"
external_url    = "`+strings.TrimSuffix(testLoginCallbackURL, web.LoginCallbackPath)+`"
[http.oidc]
issuer             = "`+p.oidcProvider.Issuer()+`"
client_id          = "`+p.oidcProvider.ClientID+`"
client_secret_file = "client"
claim              = "email"
`)
	return p
}

func oidcEmailOfTestVoter(who testVoterRole) string {
	return testVoterNamesByRole[who] + "@example.com"
}

const testSlackSigningSecret = "8f742231b10e8888abcd99yyyzzz85a5"

func slackUserIDOfTestVoter(who testVoterRole) string {
	return "U00000" + strings.ToUpper(testVoterNamesByRole[who])
}

func pagerDutyUserIDOfTestVoter(who testVoterRole) string {
	return "P00000" + strings.ToUpper(testVoterNamesByRole[who])
}

// startWithQuestionsForVoteCases prepares the questions in the journal, then runs the daemon.
func (p *voteTestDaemon) startWithQuestionsForVoteCases(t *testing.T, text string) {
	t.Helper()
	hash, err := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	users := "basic_auth_users:\n"
	for who, name := range testVoterNamesByRole {
		if who != voterRoleUnknownPerson {
			users += "  " + name + ": " + string(hash) + "\n"
		}
	}
	folder := t.TempDir()
	writeTestFiles(t, folder, map[string]string{
		"bakewatch.toml": text, "plan.toml": testVotingPlanTOML, "web.yml": users, "bot": "xoxb-1", "app": "xapp-1", "signing": testSlackSigningSecret,
		"routing": pagerdutytest.RoutingKey, "hook": pagerdutytest.WebhookSecret, "secret": "whsec_ZGVtbyBkZW1vIGRlbW8gZGVtbyBkZW1v",
		"client": "the client's",
	})
	cfg := newUnloadedTestConfig(folder, configs.ComponentCatalog{
		NewCommonChannelOptions: func() rules.ComponentOptions { return &actions.CommonChannelOptions{} }, NewOIDCOptions: func() rules.ComponentOptions { return oidc.DefaultOptions() },
		ChannelKinds: []rules.ComponentKind{log.NewChannelKind(), slack.NewChannelKind(), pagerduty.NewChannelKind()}, ExecutorKinds: []rules.ComponentKind{httpapi.NewWebhookExecutorKind()},
	})
	if p.Daemon, err = OpenDaemon(t.Context(), loadTestDaemonConfigFile(t, cfg)); err != nil {
		t.Fatal(err)
	}
	if plans := p.settings.Load().PlansInForce; len(plans) == 1 {
		createQuestionsForVoteTestCases(t, p.journal, plans[0], p.voteCases)
	}
	// No case reads a notification, and each channel would read a watch's history for every entry.
	p.sender.Settings = &settings.Current{AtStart: p.settings.AtStart}
	p.sender.Settings.Store(&settings.Snapshot{LoadedConfig: p.settings.Load().LoadedConfig})
	p.stop = runTestDaemonInBackground(t, p.Daemon)
	expectTrueEventually(t, "Slack and PagerDuty are connected", func() bool {
		return p.callbacks.slack.Load() != nil && p.callbacks.pagerDuty.Load() != nil && (p.slackWorkspace == nil || p.slackWorkspace.HasAppConnected())
	})
}

func (p *voteTestDaemon) readJournal(t *testing.T) (entries []watcher.Entry) {
	t.Helper()
	found, err := p.journal.Verify(t.Context(), func(e watcher.Entry) { entries = append(entries, e) })
	if err != nil || len(found.Violations) > 0 {
		t.Fatalf("%v %v", found.Violations, err)
	}
	return entries
}

func (c voteTestCase) newVote(by authority.IdentityProof) authority.Vote {
	return authority.Vote{QuestionSeq: c.questionSeq, Choice: c.voteChoiceToSend, Reason: "I have looked", Proof: by}
}

func (c voteTestCase) watchRef() watcher.WatchRef {
	if c.voteChoiceToSend == authority.OrderReportFalseAlarm {
		c.watchSeq = c.endedWatchSeq
	}
	return watcher.WatchRef{NumberEventIDOrService: strconv.FormatUint(c.watchSeq, 10)}
}

func (p *voteTestDaemon) voteByUnsignedNATS(t *testing.T, c voteTestCase) (bool, string) {
	t.Helper()
	err := c.sendToDesk(t.Context(), nats.NewUnsignedDeskClient(p.natsConn.RawConn()), authority.NewClaimedLocalNameProof(testVoterNamesByRole[c.testVoterRole]))
	return err == nil, fmt.Sprint(err)
}

// voteBySignedNATS sends a signed vote. The unknown person changes a vote that somebody else
// signed.
func (p *voteTestDaemon) voteBySignedNATS(t *testing.T, c voteTestCase) (bool, string) {
	t.Helper()
	nc := p.natsConn.RawConn()
	if c.testVoterRole != voterRoleUnknownPerson {
		err := c.sendToDesk(t.Context(), nats.NewSigningDeskClient(nc, p.signingKeysByVoterRole[c.testVoterRole], ""), authority.IdentityProof{})
		return err == nil, fmt.Sprint(err)
	}
	body, err := json.Marshal(map[string]any{"ref": c.watchRef(), "vote": c.newVote(authority.IdentityProof{})})
	if err != nil {
		t.Fatal(err)
	}
	subject := "bakewatch.api.answer"
	if c.voteChoiceToSend.IsOrder() {
		subject = "bakewatch.api." + string(c.voteChoiceToSend)
	}
	headers, err := p.signingKeysByVoterRole[voterRoleAskedToVote].Sign(signing.SignedContent{Cluster: "polls", Subject: subject, Body: []byte("another")}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	reply, err := nc.RequestMsg(&client.Msg{Subject: subject, Header: headers, Data: body}, patience)
	if err != nil {
		t.Fatal(err)
	}
	told := reply.Header.Get(micro.ErrorHeader)
	return told == "", told
}

func (p *voteTestDaemon) sendPOST(t *testing.T, path, kind, body string, change func(*http.Request)) (status int, told string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+p.HTTPAddress()+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", kind)
	change(r)
	reply, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer reply.Body.Close()
	text, err := io.ReadAll(reply.Body)
	if err != nil {
		t.Fatal(err)
	}
	return reply.StatusCode, string(text)
}

const (
	contentTypeJSON = "application/json"
	contentTypeForm = "application/x-www-form-urlencoded"
)

func (p *voteTestDaemon) voteByHTTP(t *testing.T, c voteTestCase, change func(*http.Request)) (bool, string) {
	t.Helper()
	path, body := c.httpPathAndBody()
	status, told := p.sendPOST(t, web.APIPathPrefix+path, contentTypeJSON, body, change)
	return status == http.StatusOK, told
}

func (p *voteTestDaemon) voteByLocalHTTP(t *testing.T, c voteTestCase) (bool, string) {
	t.Helper()
	return p.voteByHTTP(t, c, func(r *http.Request) { r.Header.Set("Bakewatch-As", testVoterNamesByRole[c.testVoterRole]) })
}

func (p *voteTestDaemon) voteByPassword(t *testing.T, c voteTestCase) (bool, string) {
	t.Helper()
	return p.voteByHTTP(t, c, func(r *http.Request) { r.SetBasicAuth(testVoterNamesByRole[c.testVoterRole], "secret") })
}

// voteByOIDCToken sends a token of the provider. The unknown person forges one.
func (p *voteTestDaemon) voteByOIDCToken(t *testing.T, c voteTestCase) (bool, string) {
	t.Helper()
	if p.oidcTokensByVoterRole[c.testVoterRole] == "" {
		p.oidcTokensByVoterRole[c.testVoterRole] = p.newOIDCToken(t, c)
	}
	return p.voteByHTTP(t, c, func(r *http.Request) {
		r.Header.Set("Authorization", "Bearer "+p.oidcTokensByVoterRole[c.testVoterRole])
	})
}

func (p *voteTestDaemon) newOIDCToken(t *testing.T, c voteTestCase) string {
	t.Helper()
	claims := p.oidcProvider.NewClaims(oidctest.User{Subject: testVoterNamesByRole[c.testVoterRole], Email: oidcEmailOfTestVoter(c.testVoterRole), EmailVerified: true})
	bearer := p.oidcProvider.SignToken(t, claims)
	if c.testVoterRole == voterRoleUnknownPerson {
		bearer = p.oidcProvider.NewForgedTokensByDefect(t, claims)["signed with another key of the same id"]
	}
	return bearer
}

// voteByLink uses a person's link. The unknown person signs one with another key.
func (p *voteTestDaemon) voteByLink(t *testing.T, c voteTestCase) (bool, string) {
	t.Helper()
	links, err := p.identities.newLinkSigner(t.Context())
	if c.testVoterRole == voterRoleUnknownPerson {
		links, err = web.NewLinkSigner([]byte(strings.Repeat("k", web.SecretKeyLength)), "http://127.0.0.1")
	}
	if err != nil {
		t.Fatal(err)
	}
	address, err := links.SignedURLOfAnswerLink(web.AnswerLink{WatchID: c.watchRef().NumberEventIDOrService, QuestionSeq: c.questionSeq, Person: testVoterNamesByRole[c.testVoterRole], ExpiresAtUnixSeconds: time.Now().Add(time.Hour).Unix()})
	if err != nil {
		t.Fatal(err)
	}
	status, told := p.sendPOST(t, strings.TrimPrefix(address, "http://127.0.0.1"), contentTypeForm, url.Values{"choice": {string(c.voteChoiceToSend)}}.Encode(), func(*http.Request) {})
	return status == http.StatusOK, html.UnescapeString(told)
}

// pressButtonAndWaitForSlackReply presses a button and returns the reply.
func (p *voteTestDaemon) pressButtonAndWaitForSlackReply(t *testing.T, press func()) (bool, string) {
	t.Helper()
	before := len(p.slackWorkspace.EphemeralMessages())
	press()
	expectTrueEventually(t, "the reply arrives", func() bool { return len(p.slackWorkspace.EphemeralMessages()) > before })
	told := p.slackWorkspace.EphemeralMessages()[before]
	return strings.HasPrefix(told, "Counted: "), told
}

func (c voteTestCase) slackButtonActionAndValue() (action, value string) {
	return "bakewatch-" + string(c.voteChoiceToSend), fmt.Sprintf(`{"watch":"%d","question":%d,"choice":%q}`, c.watchSeq, c.questionSeq, c.voteChoiceToSend)
}

func (p *voteTestDaemon) voteBySlackSocket(t *testing.T, c voteTestCase) (bool, string) {
	t.Helper()
	action, value := c.slackButtonActionAndValue()
	return p.pressButtonAndWaitForSlackReply(t, func() {
		if !p.slackWorkspace.SendEnvelope(t.Context(), p.slackWorkspace.NewButtonPressEnvelope(fmt.Sprint("e", c.watchSeq), slackUserIDOfTestVoter(c.testVoterRole), action, value)) {
			t.Fatal("no connection from the daemon")
		}
	})
}

func (p *voteTestDaemon) voteBySlackCallback(t *testing.T, c voteTestCase) (bool, string) {
	t.Helper()
	action, value := c.slackButtonActionAndValue()
	body := url.Values{"payload": {p.slackWorkspace.NewUnsignedButtonPressPayload(slackUserIDOfTestVoter(c.testVoterRole), action, value)}}.Encode()
	return p.pressButtonAndWaitForSlackReply(t, func() {
		status, said := p.sendPOST(t, slack.InteractionCallbackPath, contentTypeForm, body, func(r *http.Request) {
			stamp := strconv.FormatInt(time.Now().Unix(), 10)
			r.Header.Set("X-Slack-Request-Timestamp", stamp)
			r.Header.Set("X-Slack-Signature", slacktest.ComputeRequestSignature(testSlackSigningSecret, stamp, body))
		})
		if status != http.StatusOK {
			t.Fatalf("callback refused: %d %s", status, said)
		}
	})
}

// voteByPagerDuty acknowledges the watch's incident. PagerDuty never learns the result.
func (p *voteTestDaemon) voteByPagerDuty(t *testing.T, c voteTestCase) (bool, string) {
	t.Helper()
	body := pagerdutytest.NewAcknowledgementWebhookBody(fmt.Sprintf("bakewatch/polls/%d", c.watchSeq), pagerDutyUserIDOfTestVoter(c.testVoterRole), time.Now())
	status, told := p.sendPOST(t, pagerduty.WebhookPath, contentTypeJSON, body, func(r *http.Request) {
		r.Header.Set("X-PagerDuty-Signature", pagerdutytest.NewWebhookSignature(pagerdutytest.WebhookSecret, body))
	})
	if status != http.StatusAccepted {
		t.Fatalf("webhook refused: %d %s", status, told)
	}
	return strings.TrimSpace(told) == "accepted", told
}

// sampleVoteCases keeps every case with an open question, because only those reach the checks of identity.
func sampleVoteCases(all []voteTestCase) []voteTestCase {
	var open, others []voteTestCase
	for _, c := range all {
		if c.testQuestionState == questionStateOpen {
			open = append(open, c)
		} else {
			others = append(others, c)
		}
	}
	return append(open, testsize.List(others)...)
}
