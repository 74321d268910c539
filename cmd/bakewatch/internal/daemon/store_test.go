package daemon

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/notify"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/exec"
	logchannel "github.com/bakewatch/bakewatch/integrations/log"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
)

func newConfigWithStore(t *testing.T, natsTable string) Config {
	folder, prometheus := t.TempDir(), httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(prometheus.Close)
	writeTestFiles(t, folder, map[string]string{"bakewatch.toml": `plans = ['plans/*.toml']
cluster = 'one'
trust.required = false
http.listen = '127.0.0.1:0'
prometheus.main.url = '` + prometheus.URL + `'
notify.page = ['log']
executor.script = { use = 'exec', command = ['/bin/sh', '-c', 'ls data/nats/locks/*.lock'], dir = '.' }
nats = ` + natsTable})
	catalog := configs.ComponentCatalog{ChannelKinds: []rules.ComponentKind{logchannel.NewChannelKind()}, ExecutorKinds: []rules.ComponentKind{exec.NewExecutorKind()}}
	return loadTestDaemonConfigFile(t, newUnloadedTestConfig(folder, catalog))
}

func startTestNATSServer(t *testing.T) (address string) {
	t.Helper()
	s := must(server.NewServer(&server.Options{Host: "127.0.0.1", Port: -1, JetStream: true, StoreDir: t.TempDir(), NoSigs: true}))(t)
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	if !s.ReadyForConnections(patience) {
		t.Fatal("NATS didn't start")
	}
	return s.ClientURL()
}

func expectLostStore(t *testing.T, d *Daemon) {
	t.Helper()
	expectTrueEventually(t, "it pages", func() bool {
		problems, _ := d.health.findJournalProblems()
		return slices.Contains(problems[notify.ProblemKey{Topic: "store-gone"}].Channels.PagingChannels, "log")
	})
	if d.health.checkReady() == nil {
		t.Error("it is ready without its store")
	}
}

func TestDaemonIsReadyFromItsFirstAnswerUntilItsStoreVanishes(t *testing.T) {
	t.Parallel()
	cfg := newConfigWithStore(t, "{ listen = '127.0.0.1:0' }")
	d := must(OpenDaemon(t.Context(), cfg))(t)
	if d.health.checkReady() == nil {
		t.Error("it is ready before it has read the journal")
	}
	runTestDaemonInBackground(t, d)
	dir := cfg.DaemonConfigAtStart.NATS.StoreDir
	expectNoErrors(t, d.health.checkReady(), os.Rename(filepath.Join(dir, "jetstream"), filepath.Join(dir, "away")))
	expectLostStore(t, d)
}

func TestStandbyIsReadyWhileItsLeaderAnswers(t *testing.T) {
	t.Parallel()
	for _, more := range []string{"", ", partitioned = true"} {
		t.Run(more, func(t *testing.T) {
			t.Parallel()
			cfg := newConfigWithStore(t, "{ create_streams = true, url = '"+startTestNATSServer(t)+"'"+more+" }")
			_, stopLeader := startTestDaemon(t, cfg)
			standby := must(OpenDaemon(t.Context(), cfg))(t)
			expectTrueEventually(t, "the standby is ready", func() bool { return standby.health.checkReady() == nil })
			stopLeader()
			if standby.health.checkReady() == nil {
				t.Error("it is ready while no one answers")
			}
			runTestDaemonInBackground(t, standby)
			expectNoErrors(t, standby.natsConn.JetStream().DeleteStream(t.Context(), nats.JournalStreamName))
			expectLostStore(t, standby)
		})
	}
}

func TestRollbackIsLockedInTheStore(t *testing.T) {
	t.Parallel()
	d, _ := startTestDaemon(t, newConfigWithStore(t, "{ listen = '127.0.0.1:0' }"))
	factory, _ := d.holds.Runner().FindExecutorFactoryByName("script")
	script := must(factory.NewExecutor(nil, actions.RollbackSubject{}))(t)
	expectNoErrors(t, script.Rollback(t.Context(), t.Name()))
}
