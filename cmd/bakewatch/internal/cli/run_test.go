package cli

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/testkit"
)

func TestRunWithAStoreInUse(t *testing.T) {
	folder := t.TempDir()
	conn, err := nats.StartOrConnectAndEnsureStreams(t.Context(), nats.Config{StoreDir: filepath.Join(folder, "nats")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := conn.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	file := writeMinimalTestDaemonConfigFile(t, folder)
	b := newCLITest(t)
	b.runAndExpectExitCode(exitCodeFailed, "run", "--config", file)
	if !strings.Contains(b.stderr.String(), "process") {
		t.Errorf("the error doesn't name the process:\n%s", &b.stderr)
	}
}

func TestRunStoppedDuringStart(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	stop()
	b := newCLITest(t)
	if code := b.runWithContextAndGetExitCode(ctx, "run", "--config", writeMinimalTestDaemonConfigFile(t, t.TempDir())); code != 0 {
		t.Errorf("exit %d\n%s", code, &b.stderr)
	}
}

func TestStoppingIsLoggedAtOnce(t *testing.T) {
	var said testkit.Output
	log := slog.New(slog.NewTextHandler(&said, nil))
	logWhenStopping(t.Context(), log)() // without a signal
	ctx, stop := context.WithCancel(t.Context())
	done := logWhenStopping(ctx, log)
	stop()
	done()
	if got := strings.Count(said.String(), "bakewatch is stopping"); got != 1 {
		t.Errorf("logged %d times:\n%s", got, &said)
	}
}

func writeMinimalTestDaemonConfigFile(t *testing.T, folder string) string {
	t.Helper()
	file := filepath.Join(folder, "bakewatch.toml")
	text := "plans = [\"plans/*.toml\"]\n[nats]\nstore = \"nats\"\nlisten = \"127.0.0.1:0\"\n[http]\nlisten = \"127.0.0.1:0\"\n[prometheus.main]\nurl = \"http://127.0.0.1:9\"\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}
