package daemon

import (
	"cmp"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestReportHasDeploymentsFromBeforeAndAfterARestart(t *testing.T) {
	cfg := writeAndLoadTestConfig(t, t.TempDir(), "")
	d, stop := startTestDaemon(t, cfg)
	deployTestVersionAndAwaitWatch(t, d, "2.0")
	stop()
	d, _ = startTestDaemon(t, cfg)
	deployTestVersionAndAwaitWatch(t, d, "3.0")
	expectTrueEventually(t, "the report has both", func() bool {
		_, text := sendTestHTTPRequestToDaemon(t, d, "GET", "/report", "", withReaderTestPassword)
		return strings.Contains(text, "2 releases, none was bad")
	})
}

func TestPlansPageShowsWhereAMistakeIsButNoSecret(t *testing.T) {
	folder := t.TempDir()
	cfg := writeAndLoadTestConfig(t, folder, "")
	d, _ := startTestDaemon(t, cfg)
	for _, c := range []struct{ file, content, place string }{
		{d.pages.listPlansForDashboard().Plans[0].File, "\ntoken = 'hunter2'", ":2:1"},
		{filepath.Base(cfg.DaemonConfigFilePath), "[defaults]\nbake = 'hunter2'", ":2:8"},
	} {
		writeTestFiles(t, folder, map[string]string{c.file: c.content})
		_ = d.ReloadConfig(t.Context())
		_, text := sendTestHTTPRequestToDaemon(t, d, "GET", "/plans", "", withReaderTestPassword)
		if !strings.Contains(text, ">"+c.file+c.place) || strings.Contains(text, "hunter2") {
			t.Errorf("%s: %s", c.file, text)
		}
	}
}

func TestRetentionReachesTheStreamWithoutAnAlarm(t *testing.T) {
	t.Parallel()
	cfg := newMinimalTestConfig(t, "127.0.0.1:0")
	for _, retention := range []time.Duration{0, 30 * 24 * time.Hour, 2555 * 24 * time.Hour} {
		cfg.DaemonConfigAtStart.NATS.Retention = rules.Duration(retention)
		d, stop := startTestDaemon(t, cfg)
		expectTrueEventually(t, "the stream has the retention", func() bool {
			journal := must(d.natsConn.JetStream().Stream(t.Context(), nats.JournalStreamName))(t)
			return journal.CachedInfo().Config.MaxAge == cmp.Or(retention, nats.JournalMaxAge)
		})
		expectNoErrors(t, d.health.retention.Check())
		stop()
	}
}

func TestListOfServicesAsksPrometheusNothingAndSeesADisarmAtOnce(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	cfg := writeTestConfigFiles(t, folder, "")
	writeTestFiles(t, folder, map[string]string{"plans/checkout.toml": `service = "checkout"
owner = "pay"
mode = "enforce"
preset = "prometheus-http"
select.version = "version"
rollback = [{ use = "deployer", reversible = true }]
authority = [{ decide = "auto" }]
notify = { page = ["log"], chat = ["log"] }
`})
	d, _ := startTestDaemon(t, loadTestDaemonConfigFile(t, cfg))
	desk, lane := d.pages.desk.Load(), rules.LaneID{Service: "checkout", Environment: "production"}
	glance := func() watcher.Protection { return *desk.glanceAtLanes(t.Context(), []rules.LaneID{lane})[lane] }
	if p := glance(); p.Power < rules.PowerAsk || strings.Contains(p.DependsOn, "Prometheus") {
		t.Errorf("at first: %+v", p)
	}
	expectNoErrors(t, d.rollbackSwitch.DisarmServiceOrAll(t.Context(), "checkout", "ana", "a migration", time.Hour))
	if p := glance(); !strings.Contains(p.Reason, "a migration") {
		t.Errorf("after a disarm: %+v", p)
	}
}
