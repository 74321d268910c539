package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/internal/testkit"
	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const repositoryRoot = "../../../.."

var shouldUpdateGeneratedFiles = flag.Bool("update", false, "write golden files")

func TestMain(m *testing.M) {
	os.Setenv(panics.FatalEnvVar, "1")
	os.Setenv("GOGC", cmp.Or(os.Getenv("GOGC"), "100")) // or "run" would make all later tests collect garbage more often
	testscript.Main(m, map[string]func(){"bakewatch": func() { os.Exit(Main()) }})
}

func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{Dir: "testdata/script"})
}

// testNow is the current time in most tests.
var testNow = time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)

// cliTest runs commands with a fake daemon.
type cliTest struct {
	*testing.T
	fakeDesk                        *fakeDesk
	usedConnectionOptions           []connectionOptions
	injectedConnectErr              error
	announcedDeployments            []rules.Deployment
	announcedNATSSubjects           []string
	injectedAnnounceErr             error
	fakeJournalEntries              []watcher.Entry
	fakeJournalVerificationReport   nats.JournalVerificationReport
	fakeClientSignatureRequirements nats.ClientSignatureRequirements
	envVariables                    map[string]string
	stdout, stderr                  bytes.Buffer
}

func newCLITest(t *testing.T) *cliTest {
	t.Helper()
	return &cliTest{T: t, fakeDesk: &fakeDesk{}, envVariables: map[string]string{}}
}

// runAndGetExitCode resets stdout and stderr, and returns the exit code.
func (b *cliTest) runAndGetExitCode(args ...string) int {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.Context(), time.Hour) // under synctest, an endless command would hang
	defer cancel()
	return b.runWithContextAndGetExitCode(ctx, args...)
}

func (b *cliTest) runWithContextAndGetExitCode(ctx context.Context, args ...string) int {
	b.Helper()
	b.stdout.Reset()
	b.stderr.Reset()
	p := NewProgram(strings.NewReader(""), &b.stdout, &b.stderr)
	p.now = func() time.Time { return testNow }
	p.Getenv = func(name string) string { return b.envVariables[name] }
	p.connectToDaemon = b.newFakeDaemonClient
	return p.Run(ctx, args)
}

func (b *cliTest) newFakeDaemonClient(_ context.Context, to connectionOptions) (*daemonClient, error) {
	b.usedConnectionOptions = append(b.usedConnectionOptions, to)
	if b.injectedConnectErr != nil {
		return nil, b.injectedConnectErr
	}
	return &daemonClient{
		desk: b.fakeDesk,
		publishEvent: func(_ context.Context, subject string, event []byte) (string, error) {
			var d rules.Deployment
			err := json.Unmarshal(event, &d)
			b.announcedDeployments = append(b.announcedDeployments, d)
			b.announcedNATSSubjects = append(b.announcedNATSSubjects, subject)
			return "", errors.Join(err, b.injectedAnnounceErr)
		},
		followJournalSince: b.followFakeJournalSince,
		readAndVerifyJournal: func(_ context.Context, each func(watcher.Entry)) (nats.JournalVerificationReport, error) {
			for _, e := range b.fakeJournalEntries {
				each(e)
			}
			return b.fakeJournalVerificationReport, nil
		},
		fetchClientSignatureRequirements: func(context.Context) (nats.ClientSignatureRequirements, error) {
			return b.fakeClientSignatureRequirements, nil
		},
		close: func() {},
	}, nil
}

func (b *cliTest) followFakeJournalSince(_ context.Context, since time.Time, each func(watcher.Entry) error) error {
	for _, e := range b.fakeJournalEntries {
		if e.At.Before(since) {
			continue
		}
		if err := each(e); err != nil {
			return err
		}
	}
	return context.Canceled
}

// runAndExpectExitCode runs a command.
func (b *cliTest) runAndExpectExitCode(code int, args ...string) {
	b.Helper()
	if got := b.runAndGetExitCode(args...); got != code {
		b.Fatalf("bakewatch %s: exit %d, want %d\n%s%s", strings.Join(args, " "), got, code, &b.stdout, &b.stderr)
	}
}

func (b *cliTest) expectStdoutContains(parts ...string) {
	b.Helper()
	for _, part := range parts {
		if !strings.Contains(b.stdout.String(), part) {
			b.Errorf("stdout lacks %q:\n%s", part, &b.stdout)
		}
	}
}

func (b *cliTest) expectStderrContains(parts ...string) {
	b.Helper()
	for _, part := range parts {
		if !strings.Contains(b.stderr.String(), part) {
			b.Errorf("stderr lacks %q:\n%s", part, &b.stderr)
		}
	}
}

func decodeStdoutJSON[T any](b *cliTest) T {
	b.Helper()
	var value T
	if err := json.Unmarshal(b.stdout.Bytes(), &value); err != nil {
		b.Fatalf("invalid JSON on stdout: %v\n%s", err, &b.stdout)
	}
	return value
}

func TestProgram(t *testing.T) {
	t.Run("unknown flag", func(t *testing.T) {
		b := newCLITest(t)
		b.runAndExpectExitCode(exitCodeUsage, "list", "--colour")
		b.expectStderrContains("unknown flag: --colour", "bakewatch list --help")
	})
	t.Run("unreachable daemon", func(t *testing.T) {
		b := newCLITest(t)
		b.injectedConnectErr = errors.New("nobody listens")
		b.runAndExpectExitCode(exitCodeFailed, "list", "--store", "/srv/bake")
		b.expectStderrContains("nobody listens", "with its store in /srv/bake", "--nats")
	})
	t.Run("connection by flags and environment", func(t *testing.T) {
		for name, test := range map[string]struct {
			env  map[string]string
			args []string
			want connectionOptions
		}{
			"default":                           {nil, nil, connectionOptions{storeDir: "data/nats", rollbackDisarmFile: "data/nats/disarm"}},
			"$BAKEWATCH_STORE":                  {map[string]string{"BAKEWATCH_STORE": "/srv/a"}, nil, connectionOptions{storeDir: "/srv/a", rollbackDisarmFile: "/srv/a/disarm"}},
			"--store before $BAKEWATCH_STORE":   {map[string]string{"BAKEWATCH_STORE": "/srv/a"}, []string{"--store", "/srv/b"}, connectionOptions{storeDir: "/srv/b", rollbackDisarmFile: "/srv/b/disarm"}},
			"$NATS_URL":                         {map[string]string{"NATS_URL": "nats://n:1"}, nil, connectionOptions{natsURL: "nats://n:1"}},
			"$BAKEWATCH_STORE before $NATS_URL": {map[string]string{"NATS_URL": "nats://n:1", "BAKEWATCH_STORE": "/srv/a"}, nil, connectionOptions{storeDir: "/srv/a", rollbackDisarmFile: "/srv/a/disarm"}},
			"--nats with --creds":               {map[string]string{"BAKEWATCH_STORE": "/srv/a"}, []string{"--nats", "nats://n:2", "--creds", "c"}, connectionOptions{natsURL: "nats://n:2", natsCredsFile: "c"}},
		} {
			t.Run(name, func(t *testing.T) {
				b := newCLITest(t)
				b.envVariables = test.env
				b.runAndExpectExitCode(0, append([]string{"list"}, test.args...)...)
				if b.usedConnectionOptions[0] != test.want {
					t.Errorf("connected to %+v, want %+v", b.usedConnectionOptions[0], test.want)
				}
			})
		}
	})
	t.Run("connection by the config file", func(t *testing.T) {
		for name, test := range map[string]struct {
			nats string
			want connectionOptions
		}{
			"embedded NATS": {"store = 'mine'", connectionOptions{storeDir: "mine", rollbackDisarmFile: "mine/disarm", signedClusterName: "bakewatch"}},
			"external NATS": {"url = 'nats://n:1'\nnkey_file = 'n.nk'", connectionOptions{natsURL: "nats://n:1", natsNKeyFile: "n.nk", natsReplicas: 1, rollbackDisarmFile: "disarm", signedClusterName: "bakewatch"}},
		} {
			t.Run(name, func(t *testing.T) {
				t.Chdir(t.TempDir())
				file := "plans = ['*.plan']\n[prometheus.main]\nurl = 'http://127.0.0.1:9090'\n[nats]\n" + test.nats + "\n"
				if err := os.WriteFile(DefaultDaemonConfigFile, []byte(file), 0o600); err != nil {
					t.Fatal(err)
				}
				b := newCLITest(t)
				b.runAndExpectExitCode(0, "list")
				if b.usedConnectionOptions[0] != test.want {
					t.Errorf("connected to %+v, want %+v", b.usedConnectionOptions[0], test.want)
				}
			})
		}
	})
	t.Run("connection by an invalid config file", func(t *testing.T) {
		t.Chdir(t.TempDir())
		b := newCLITest(t)
		for text, want := range map[string]connectionOptions{
			"colour = 'red'\n[nats]\nstore = 'mine'\n": {storeDir: "mine", rollbackDisarmFile: "mine/disarm"},
			"plans = []\n": {storeDir: "data/nats", rollbackDisarmFile: "data/nats/disarm"},
			"[nats]\nurl = 'nats://n:1'\ncreds_file = 'a.creds'": {natsURL: "nats://n:1", natsCredsFile: "a.creds", natsReplicas: 1, rollbackDisarmFile: "disarm"},
		} {
			testkit.WriteFile(t, DefaultDaemonConfigFile, text)
			b.usedConnectionOptions = nil
			b.runAndExpectExitCode(0, "list")
			b.expectStderrContains("has errors, so only its [nats] section is used", "bakewatch check")
			if b.usedConnectionOptions[0] != want {
				t.Errorf("connected to %+v, want %+v", b.usedConnectionOptions[0], want)
			}
		}
		testkit.WriteFile(t, DefaultDaemonConfigFile, "[nats\n")
		b.runAndExpectExitCode(exitCodeFailed, "list")
		b.expectStderrContains("correct the file")
	})
	t.Run("control characters are replaced", func(t *testing.T) {
		b := newCLITest(t)
		w := newTestWatchWithOpenQuestion()
		w.Version = "2.4.0\x1b[2J\nfake line \u202e"
		b.fakeDesk.watches = []watcher.WatchView{w}
		b.runAndExpectExitCode(0, "show", "checkout")
		for _, bad := range []string{"\x1b", "\nfake line", "\u202e"} {
			if strings.Contains(b.stdout.String(), bad) {
				t.Errorf("stdout has %q", bad)
			}
		}
	})
}
