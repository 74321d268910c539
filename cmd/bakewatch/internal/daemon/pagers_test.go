package daemon

import (
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/internal/pagertest"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/exec"
	"github.com/bakewatch/bakewatch/integrations/log"
	"github.com/bakewatch/bakewatch/integrations/pagerduty"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const pagerDaemonTOMLFormat = `
plans = ["plans/*.toml"]
nats = %[3]s
prometheus.main = { embedded = true, store = "prometheus", settle = "1s", scrape = ["127.0.0.1:9"] }
cluster = "one"
trust.required = false
http.listen = "127.0.0.1:0"
executor.tool = { use = "exec", command = ["/bin/false"] }
group.duty.people = ["cleo"]
channel.%[1]s = { use = "pagerduty", routing_key_file = "key", url = "%[2]s/v2/enqueue" }
`

func startTestPagerDuty(t *testing.T) (pagerDuty *pagertest.PagerDuty, address string) {
	t.Helper()
	pagerDuty = &pagertest.PagerDuty{}
	server := httptest.NewServer(pagerDuty)
	t.Cleanup(server.Close)
	return pagerDuty, server.URL
}

func newConfigWithPager(t *testing.T, folder, channel, address, natsTable string) Config {
	t.Helper()
	writeTestPlanFiles(t, folder, "")
	plan := must(os.ReadFile(filepath.Join(folder, "plans", "checkout.toml")))(t) // it ends with [notify]
	writeTestFiles(t, folder, map[string]string{
		"bakewatch.toml": fmt.Sprintf(pagerDaemonTOMLFormat, channel, address, natsTable), "key": strings.Repeat(channel, 32),
		"plans/checkout.toml": fmt.Sprintf("%spage = [%q]\n%s", plan, channel, testOnCallPlanSectionsTOML),
	})
	return loadTestDaemonConfigFile(t, newUnloadedTestConfig(folder, configs.ComponentCatalog{
		ChannelKinds: []rules.ComponentKind{log.NewChannelKind(), pagerduty.NewChannelKind()}, ExecutorKinds: []rules.ComponentKind{exec.NewExecutorKind()},
	}))
}

// askAboutCheckout needs the metrics of an outage that began shortly before now.
func askAboutCheckout(t *testing.T, d *Daemon, now time.Time) {
	t.Helper()
	publishTestDeployment(t, d, rules.Deployment{
		EventID: "one", Service: "checkout", Environment: "production", Version: "2", PreviousVersion: "1", Step: rules.DeploymentFinished,
		Strategy: rules.StrategyRolling, OccurredAt: now.Add(-20 * time.Minute), DeployedBy: "ana",
	})
	expectTrueEventually(t, "the question is delivered", func() bool {
		view, _ := fetchTestCheckoutWatch(t, d)
		return view.Question != nil && !view.Question.CurrentLevelDeadline.IsZero()
	})
}

// askAndRestart has a question page the channel "a", and then restarts the daemon with this channel in its place.
func askAndRestart(t *testing.T, channel string) (*Daemon, *pagertest.PagerDuty) {
	t.Helper()
	const natsTable = `{ store = "nats", listen = "127.0.0.1:0" }`
	pagerDuty, address := startTestPagerDuty(t)
	folder, now := t.TempDir(), time.Now().Truncate(testScrapeInterval)
	writeTestMetricsWithRecentOutage(t, filepath.Join(folder, "prometheus"), now)
	d, stop := startTestDaemon(t, newConfigWithPager(t, folder, "a", address, natsTable))
	askAboutCheckout(t, d, now)
	stop()
	d, _ = startTestDaemon(t, newConfigWithPager(t, folder, channel, address, natsTable))
	return d, pagerDuty
}

func voteOnCheckout(t *testing.T, d *Daemon, choice authority.VoteChoice) {
	t.Helper()
	vote := authority.Vote{Choice: choice, Proof: authority.NewClaimedLocalNameProof("cleo")}
	must(d.role.owner.Load().RecordVote(t.Context(), watcher.WatchRef{NumberEventIDOrService: "checkout"}, vote))(t)
}

func expectKeepingResolvesTheOnlyIncident(t *testing.T, d *Daemon, pagerDuty *pagertest.PagerDuty) {
	t.Helper()
	voteOnCheckout(t, d, authority.ChoiceKeepVersion)
	expectTrueEventually(t, "the incident is resolved", func() bool { return pagerDuty.State().Incidents[0].IsResolved })
	if got := pagerDuty.State(); len(got.Incidents) != 1 || len(got.Dropped) > 0 {
		t.Errorf("got %+v", got)
	}
}

func TestIncidentResolvesAfterARestart(t *testing.T) {
	t.Parallel()
	d, pagerDuty := askAndRestart(t, "a")
	expectKeepingResolvesTheOnlyIncident(t, d, pagerDuty)
}

// The standby is opened before the page, and shares nothing with its leader but NATS.
func TestIncidentResolvesAfterATakeover(t *testing.T) {
	t.Parallel()
	pagerDuty, address := startTestPagerDuty(t)
	natsTable, now := "{ create_streams = true, url = '"+startTestNATSServer(t)+"' }", time.Now().Truncate(testScrapeInterval)
	newReplicaConfig := func() Config {
		folder := t.TempDir()
		writeTestMetricsWithRecentOutage(t, filepath.Join(folder, "prometheus"), now)
		return newConfigWithPager(t, folder, "a", address, natsTable)
	}
	leader, stopLeader := startTestDaemon(t, newReplicaConfig())
	standby := must(OpenDaemon(t.Context(), newReplicaConfig()))(t)
	askAboutCheckout(t, leader, now)
	stopLeader()
	runTestDaemonInBackground(t, standby)
	expectKeepingResolvesTheOnlyIncident(t, standby, pagerDuty)
}

func TestWatchWhosePagerIsGonePagesThatOfTodaysPlan(t *testing.T) {
	t.Parallel()
	d, pagerDuty := askAndRestart(t, "b")
	voteOnCheckout(t, d, authority.ChoiceRollBack)
	expectTrueEventually(t, "the failed rollback pages the new pager", func() bool {
		incidents := pagerDuty.State().Incidents
		last := incidents[len(incidents)-1]
		return last.RoutingKey[0] == 'b' && last.Severity == "critical"
	})
}
