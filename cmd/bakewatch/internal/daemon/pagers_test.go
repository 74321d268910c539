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
nats = { store = "nats", listen = "127.0.0.1:0" }
prometheus.main = { embedded = true, store = "prometheus", settle = "1s", scrape = ["127.0.0.1:9"] }
http.listen = "127.0.0.1:0"
executor.tool = { use = "exec", command = ["/bin/false"] }
group.duty.people = ["cleo"]
channel.%[1]s = { use = "pagerduty", routing_key_file = "key", url = "%[2]s/v2/enqueue" }
`

// askAndRestart has a question page the channel "a", and then restarts the daemon with this channel in its place.
func askAndRestart(t *testing.T, channel string) (*Daemon, *pagertest.PagerDuty) {
	t.Helper()
	pagerDuty, folder, now := &pagertest.PagerDuty{}, t.TempDir(), time.Now().Truncate(testScrapeInterval)
	server := httptest.NewServer(pagerDuty)
	t.Cleanup(server.Close)
	start := func(channel string) (*Daemon, func()) {
		writeTestPlanFiles(t, folder, "")
		plan := must(os.ReadFile(filepath.Join(folder, "plans", "checkout.toml")))(t) // it ends with [notify]
		writeTestFiles(t, folder, map[string]string{
			"bakewatch.toml": fmt.Sprintf(pagerDaemonTOMLFormat, channel, server.URL), "key": strings.Repeat(channel, 32),
			"plans/checkout.toml": fmt.Sprintf("%spage = [%q]\n%s", plan, channel, testOnCallPlanSectionsTOML),
		})
		return startTestDaemon(t, loadTestDaemonConfigFile(t, newUnloadedTestConfig(folder, configs.ComponentCatalog{
			ChannelKinds: []rules.ComponentKind{log.NewChannelKind(), pagerduty.NewChannelKind()}, ExecutorKinds: []rules.ComponentKind{exec.NewExecutorKind()},
		})))
	}
	writeTestMetricsWithRecentOutage(t, filepath.Join(folder, "prometheus"), now)
	d, stop := start("a")
	publishTestDeployment(t, d, rules.Deployment{
		EventID: "one", Service: "checkout", Environment: "production", Version: "2", PreviousVersion: "1", Step: rules.DeploymentFinished,
		Strategy: rules.StrategyRolling, OccurredAt: now.Add(-20 * time.Minute), DeployedBy: "ana",
	})
	expectTrueEventually(t, "the question is delivered", func() bool {
		view, _ := fetchTestCheckoutWatch(t, d)
		return view.Question != nil && !view.Question.CurrentLevelDeadline.IsZero()
	})
	stop()
	d, _ = start(channel)
	return d, pagerDuty
}

func voteOnCheckout(t *testing.T, d *Daemon, choice authority.VoteChoice) {
	t.Helper()
	vote := authority.Vote{Choice: choice, Proof: authority.NewClaimedLocalNameProof("cleo")}
	must(d.role.owner.Load().RecordVote(t.Context(), watcher.WatchRef{NumberEventIDOrService: "checkout"}, vote))(t)
}

func TestIncidentResolvesAfterARestart(t *testing.T) {
	t.Parallel()
	d, pagerDuty := askAndRestart(t, "a")
	voteOnCheckout(t, d, authority.ChoiceKeepVersion)
	expectTrueEventually(t, "the incident is resolved", func() bool { return pagerDuty.State().Incidents[0].IsResolved })
	if got := pagerDuty.State(); len(got.Incidents) != 1 || len(got.Dropped) > 0 {
		t.Errorf("got %+v", got)
	}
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
