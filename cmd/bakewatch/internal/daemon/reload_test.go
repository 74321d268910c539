package daemon

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/exec"
	"github.com/bakewatch/bakewatch/integrations/httpapi"
	"github.com/bakewatch/bakewatch/integrations/webhook"
	"github.com/bakewatch/bakewatch/rules"
)

// reloadTest is a daemon with a plan for shop, whose executors and channels post to one server.
type reloadTest struct {
	httpEventTest
	url   string
	posts testLogBuffer // a line for each: the path and the body
}

const (
	reloadTestTOML = `plans = ['plans/*.toml']
nats = { store = 'nats', listen = '127.0.0.1:0' }
http.listen = '127.0.0.1:0'
prometheus.main.url = 'URL/prometheus'
notify.chat = ['room']
group.oncall.people = ['ana']
channel.room = { use = 'webhook', url = 'URL/room' }
`
	oldToolsTOML = "executor.old = { use = 'webhook', url = 'URL/old', secret_file = 'secret' }\nchannel.team = { use = 'webhook', url = 'URL/team' }\n"
	newToolTOML  = "executor.new = { use = 'webhook', url = 'URL/new', secret_file = 'new.secret' }\n"
	webhookKey   = "whsec_ZGVtbyBkZW1vIGRlbW8gZGVtbyBkZW1v"
)

func startReloadTest(t *testing.T, settings string) *reloadTest {
	t.Parallel()
	r := &reloadTest{httpEventTest: httpEventTest{t: t, folder: t.TempDir()}}
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, in *http.Request) {
		var body bytes.Buffer
		body.ReadFrom(in.Body)
		fmt.Fprintln(&r.posts, in.URL.Path, &body)
	}))
	t.Cleanup(server.Close)
	r.url = server.URL
	writeTestFiles(t, r.folder, map[string]string{"secret": webhookKey, "token": testSourceSecret, "token.old": "the-token-before-this"})
	r.write(oldToolsTOML+settings, "old", "team")
	r.start()
	return r
}

func (r *reloadTest) start() {
	r.Daemon, r.stop = startTestDaemon(r.t, loadTestDaemonConfigFile(r.t, newUnloadedTestConfig(r.folder, configs.ComponentCatalog{
		ExecutorKinds: []rules.ComponentKind{httpapi.NewWebhookExecutorKind(), exec.NewExecutorKind()}, ChannelKinds: []rules.ComponentKind{webhook.NewChannelKind()},
	})))
}

func (r *reloadTest) write(settings, executor, channel string) {
	writeTestFiles(r.t, r.folder, map[string]string{
		"bakewatch.toml": strings.ReplaceAll(reloadTestTOML+settings, "URL", r.url),
		"plans/shop.toml": fmt.Sprintf(`service = 'shop'
owner = 'team'
mode = 'enforce'
implicit_rules = false
select.version = 'version'
rule = [{ kind = 'check', test = 'smoke' }]
authority = [{ decide = 'ask' }]
rollback = [{ use = %q, target = 'previous', reversible = true }]
notify = { chat = [%q], page = [%[2]q] }`, executor, channel),
	})
}

func (r *reloadTest) expectPost(path, text string) {
	r.t.Helper()
	pattern := regexp.MustCompile("(?m)^" + path + " .*" + regexp.QuoteMeta(text))
	expectTrueEventually(r.t, path+" gets "+text, func() bool { return pattern.MatchString(r.posts.String()) })
}

// expectUnapplied reloads. The answer, the metric and a message must name just these, each written as "name: consequence".
func (r *reloadTest) expectUnapplied(want ...string) {
	r.t.Helper()
	answer := r.ReloadConfig(r.t.Context())
	if got, _ := errors.AsType[settings.UnappliedError](answer); len(got) != len(want) {
		r.t.Fatalf("got %v\nwant %q", answer, want)
	}
	_, series := sendTestHTTPRequestToDaemon(r.t, r.Daemon, "GET", "/metrics", "", withReaderTestPassword)
	if strings.Contains(series, "\nbakewatch_config_applied 1") != (answer == nil) {
		r.t.Errorf("bakewatch_config_applied disagrees with the answer %v", answer)
	}
	for _, line := range want {
		name, _, _ := strings.Cut(line, ":")
		if !strings.Contains(answer.Error(), line) || !strings.Contains(series, fmt.Sprintf("bakewatch_config_unapplied{name=%q", name)) {
			r.t.Fatalf("the metric or the answer lacks %q: %v", line, answer)
		}
		r.expectPost("/room", line)
	}
}

// executorInForce returns "" without a plan.
func (r *reloadTest) executorInForce() string {
	now := r.settings.Load()
	plan, isInForce := now.PlanForServiceAndEnvironment("shop", "production")
	if !isInForce {
		return ""
	}
	name := plan.Rollbacks[0].ExecutorName
	if now.Executors[name] == nil || now.Notifiers[plan.NotificationChannels.ChatChannels[0]] == nil {
		r.t.Fatal("the plan is in force without its executor or its channel")
	}
	return name
}

func TestReloadAppliesWhatWorksAndNamesTheRest(t *testing.T) {
	t.Parallel()
	const (
		working   = "executor.new = { use = 'webhook', url = 'URL/new', secret_file = 'secret' }\n"
		badChat   = "channel.other = { use = 'webhook', url_file = 'nowhere' }\n"
		stalePlan = "plans/shop.toml: its last good version stays"
		wholeFile = "bakewatch.toml: the previous version of the whole file stays"
	)
	for name, c := range map[string]struct {
		settings, executor, channel, wantExecutor string
		want                                      []string
	}{
		"all works":                       {working, "new", "room", "new", nil},
		"other teams lack secrets":        {working + badChat + "events.other.token_file = 'nowhere'", "new", "room", "new", []string{"events.other: it refuses all", "channel.other: no plan can use it"}},
		"the plan's new channel fails":    {oldToolsTOML + working + badChat, "new", "other", "old", []string{"channel.other:", stalePlan}},
		"the new script is missing":       {oldToolsTOML + "executor.new = { use = 'exec', command = ['./nowhere.sh'] }", "new", "team", "old", []string{"executor.new:", stalePlan}},
		"a changed executor fails":        {strings.Replace(oldToolsTOML, "'secret'", "'nowhere'", 1), "old", "team", "old", []string{"executor.old: its previous version stays"}},
		"the replacement fails":           {newToolTOML, "new", "room", "old", []string{"executor.new:", wholeFile, stalePlan}},
		"a group needs the failed one":    {oldToolsTOML + badChat + "group.oncall.page = ['other']", "old", "team", "old", []string{"channel.other:", wholeFile}},
		"a restart holds up nothing else": {working + "http.require_login = true\nprometheus.second.url = 'URL'", "new", "room", "new", []string{"http.require_login: restart", "prometheus.second: restart"}},
		"a default is written out":        {oldToolsTOML + "http.believe_local = false", "old", "team", "old", nil},
		"a new subject":                   {oldToolsTOML + "events.cd.subject = 'cd.>'", "old", "team", "old", []string{"events.cd.subject: restart"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := startReloadTest(t, "")
			r.write(c.settings, c.executor, c.channel)
			r.expectUnapplied(c.want...)
			if got := r.executorInForce(); got != c.wantExecutor {
				t.Errorf("the plan uses %q, want %q", got, c.wantExecutor)
			}
			r.write(oldToolsTOML, "old", "team")
			r.expectUnapplied()
		})
	}
}

func TestChangedFilesApplyByThemselvesOnceTheSecretArrives(t *testing.T) {
	r := startReloadTest(t, "")
	r.write(oldToolsTOML+newToolTOML, "new", "team")
	r.expectPost("/room", "executor.new: no plan can use it yet")
	r.expectPost("/team", "it needs [executor.new], which is not applied yet")
	writeTestFiles(t, r.folder, map[string]string{"new.secret": webhookKey})
	r.expectPost("/room", "Resolved")
	if got := r.executorInForce(); got != "new" {
		t.Errorf("the plan uses %q", got)
	}
}

func TestOwnerLearnsThatAPlanLostItsExecutor(t *testing.T) {
	r := startReloadTest(t, "")
	r.write("channel.team = { use = 'webhook', url = 'URL/team' }", "old", "team")
	r.expectUnapplied("plans/shop.toml: no version of it is active")
	r.expectPost("/team", "It protects no new deployment")
}

func TestOpenWatchKeepsItsRemovedExecutorAndChannel(t *testing.T) {
	const people = "http.believe_local = true\n"
	r := startReloadTest(t, people)
	r.post(202, "/events", `{"service": "shop", "environment": "production", "version": "2", "previous": "1", "id": "2"}`)
	r.expectLive("shop", "2")
	writeTestFiles(t, r.folder, map[string]string{"new.secret": webhookKey})
	r.write(people+newToolTOML, "new", "room")
	for range 2 {
		r.expectUnapplied("executor.old: it was removed, but open watches", "channel.team: it was removed, but open watches")
	}
	r.post(200, "/api/v1/watches/shop/rollback", `{"reason": "slow"}`, "Content-Type", "application/json", "Bakewatch-As", "ana")
	r.expectPost("/old", "shop")
	r.expectPost("/team", "is being rolled back")
}

func TestRestartNamesWhatAnOpenWatchHasLost(t *testing.T) {
	r := startReloadTest(t, "")
	r.post(202, "/events", `{"service": "shop", "environment": "production", "version": "2", "id": "2"}`)
	r.expectLive("shop", "2")
	r.stop()
	r.write(strings.Replace(oldToolsTOML, "executor.old", "executor.new", 1), "new", "team")
	r.start()
	r.expectUnapplied("executor.old: it was removed, so open watches")
}

func TestDeletingTheOldTokenEndsARotation(t *testing.T) {
	r := startReloadTest(t, "[events.token]\ntoken_file = 'token'\nold_secret_file = 'token.old'\n"+testReadingTOML)
	r.post(202, "/events/token", newTagEvent("cart", "1"), "Authorization", "Bearer the-token-before-this")
	expectNoErrors(t, os.Remove(filepath.Join(r.folder, "token.old")))
	r.expectUnapplied()
	r.post(401, "/events/token", newTagEvent("cart", "2"), "Authorization", "Bearer the-token-before-this")
	r.postWithToken(202, "", newTagEvent("cart", "3"))

	writeTestFiles(t, r.folder, map[string]string{"token": "replaced-beside-a-typo", "bakewatch.toml": "typo"})
	r.expectUnapplied("bakewatch.toml: the previous version")
	r.postWithToken(401, "", newTagEvent("cart", "4"))
}

func TestDaemonStartsWithoutTheSecretOfOneSource(t *testing.T) {
	r := startReloadTest(t, "events.token.token_file = 'nowhere'")
	r.expectPost("/room", "events.token: it refuses all requests")
	r.postWithToken(503, "", newTagEvent("cart", "1"))
}

func TestFileThatChangesDuringTheStartIsApplied(t *testing.T) {
	r := startReloadTest(t, "")
	r.stop()
	r.write(oldToolsTOML+"shadow = true", "old", "team")
	d, _ := startTestDaemon(t, r.cfg) // with the file as it was read before
	expectTrueEventually(t, "shadow mode is on", func() bool { return d.settings.Load().DaemonConfig.ShadowMode })
}

func TestLastGoodPlanNeedsAnExecutorThatKnowsItsOptions(t *testing.T) {
	const script = "executor.new = { use = 'exec', command = ['/bin/sh'] }"
	r := startReloadTest(t, script)
	plan := string(must(os.ReadFile(filepath.Join(r.folder, "plans/shop.toml")))(t))
	writeTestFiles(t, r.folder, map[string]string{"plans/shop.toml": strings.Replace(plan, `"old"`, `"new", with.args = ["shop"]`, 1), "new.secret": webhookKey})
	r.expectUnapplied()
	writeTestFiles(t, r.folder, map[string]string{"bakewatch.toml": strings.ReplaceAll(reloadTestTOML+oldToolsTOML+newToolTOML, "URL", r.url)})
	r.expectUnapplied("plans/shop.toml: no version of it is active")
}
