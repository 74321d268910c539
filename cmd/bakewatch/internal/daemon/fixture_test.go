package daemon

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	client "github.com/nats-io/nats.go"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
)

// patience is how long a test waits for something that must happen, even on a slow and loaded machine.
const patience = 5 * time.Minute

// newMinimalTestConfig returns the configuration of a daemon without plans.
func newMinimalTestConfig(t *testing.T, listen string, channels ...rules.ComponentKind) Config {
	t.Helper()
	folder := t.TempDir()
	writeTestFiles(t, folder, map[string]string{
		"bakewatch.toml": "plans = ['plans/*.toml']\n[nats]\nstore = 'nats'\nlisten = '127.0.0.1:0'\n[prometheus.main]\nurl = 'http://127.0.0.1:9'\n[http]\nlisten = '" + listen + "'\n",
	})
	return loadTestDaemonConfigFile(t, newUnloadedTestConfig(folder, configs.ComponentCatalog{ChannelKinds: channels}))
}

// writeTestFiles creates files in a folder, by their relative paths.
func writeTestFiles(t *testing.T, folder string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		file := filepath.Join(folder, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// newUnloadedTestConfig returns the configuration of a daemon whose files are in a folder. Call
// loadTestDaemonConfigFile next.
func newUnloadedTestConfig(folder string, catalog configs.ComponentCatalog) Config {
	catalog.RuleKinds, catalog.BuildRules = kinds.AllRuleKinds(), kinds.BuildRules
	return Config{
		DaemonConfigFilePath: filepath.Join(folder, "bakewatch.toml"), ComponentCatalog: catalog, ReplicaName: "test", Log: slog.New(slog.DiscardHandler),
		LeaseTiming: nats.LeaseTiming{TTL: 3 * time.Minute, RenewDeadline: 2 * time.Minute},
	}
}

func loadTestDaemonConfigFile(t *testing.T, cfg Config) Config {
	t.Helper()
	loaded, problems := configs.LoadDaemonConfig(cfg.DaemonConfigFilePath, cfg.ComponentCatalog)
	if loaded == nil {
		t.Fatal(problems)
	}
	cfg.DaemonConfigAtStart = loaded
	return cfg
}

// startTestDaemon runs a daemon until the test ends or stop is called. It returns when the daemon is
// active.
func startTestDaemon(t *testing.T, cfg Config) (d *Daemon, stop func()) {
	t.Helper()
	d, err := OpenDaemon(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	return d, runTestDaemonInBackground(t, d)
}

func runTestDaemonInBackground(t *testing.T, d *Daemon) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- d.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	expectTrueEventually(t, "the daemon is active", func() bool {
		if len(ended) > 0 {
			t.Fatal("the daemon has stopped") // stop says why
		}
		return d.role.owner.Load() != nil
	})
	return stop
}

func expectTrueEventually(t *testing.T, what string, is func() bool) {
	t.Helper()
	deadline := time.After(patience)
	for !is() {
		select {
		case <-deadline:
			t.Fatalf("timeout while waiting until %s", what)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

func publishTestEvent(t *testing.T, d *Daemon, msg *client.Msg) {
	t.Helper()
	if _, err := d.natsConn.JetStream().PublishMsg(t.Context(), msg); err != nil {
		t.Fatal(err)
	}
}

type testLogBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (l *testLogBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.Write(p)
}

func (l *testLogBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.String()
}

func publishTestDeployment(t *testing.T, d *Daemon, deployment rules.Deployment) {
	t.Helper()
	subject, event, err := events.Encode(deployment)
	if err != nil {
		t.Fatal(err)
	}
	publishTestEvent(t, d, &client.Msg{Subject: subject, Data: event})
}
