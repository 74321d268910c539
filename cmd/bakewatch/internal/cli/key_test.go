package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/watcher"
)

func createTestKeyFile(t *testing.T) (file string, key signing.PrivateKey) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "ana.nk")
	b := newCLITest(t)
	b.runAndExpectExitCode(0, "key", "new", "--out", file)
	key, err := signing.ReadKeyFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return file, key
}

func TestKeyNew(t *testing.T) {
	t.Run("writes the secret key and prints the public key", func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "ana.nk")
		b := newCLITest(t)
		b.runAndExpectExitCode(0, "key", "new", "--out", file)
		info, err := os.Stat(file)
		if err != nil || info.Mode().Perm() != 0o600 {
			t.Fatalf("%v, %v", info, err)
		}
		seed, err := os.ReadFile(file)
		if err != nil || strings.Contains(b.stdout.String()+b.stderr.String(), strings.TrimSpace(string(seed))) {
			t.Error("the secret key is printed")
		}
		key, err := signing.ParseKey(seed)
		if err != nil {
			t.Fatal(err)
		}
		b.expectStdoutContains(key.PublicKey()+"\n", "[person.NAME]\nnkeys = [\""+key.PublicKey()+"\"]", "[trust.announcer.NAME]\nnkeys    = [\""+key.PublicKey()+"\"]")
	})
	t.Run("keeps an existing file", func(t *testing.T) {
		file, key := createTestKeyFile(t)
		b := newCLITest(t)
		b.runAndExpectExitCode(exitCodeFailed, "key", "new", "--out", file)
		b.expectStderrContains("already exists", "--out")
		if again, err := signing.ReadKeyFile(file); err != nil || again.PublicKey() != key.PublicKey() {
			t.Errorf("%v, %v", again, err)
		}
	})
	t.Run("prints JSON", func(t *testing.T) {
		t.Chdir(t.TempDir())
		b := newCLITest(t)
		b.runAndExpectExitCode(0, "key", "new", "--output", "json")
		said := decodeStdoutJSON[map[string]string](b)
		if key, err := signing.ReadKeyFile(said["file"]); err != nil || key.PublicKey() != said["key"] || said["file"] != "bakewatch.nk" {
			t.Errorf("%v, %v", said, err)
		}
	})
}

func TestKeySignAndVerify(t *testing.T) {
	file, key := createTestKeyFile(t)
	folder := t.TempDir()
	body, headers := filepath.Join(folder, "event.json"), filepath.Join(folder, "headers")
	testkit.WriteFile(t, body, `{"id":"1"}`)
	about := []string{"--subject", "deployments.production.checkout", "--header", "ce-id: 7"}
	b := newCLITest(t)
	b.envVariables[signingKeyFileEnvVar] = file
	b.runAndExpectExitCode(0, slices.Concat([]string{"key", "sign"}, about, []string{body})...)
	testkit.WriteFile(t, headers, b.stdout.String())
	verify := func(more ...string) []string {
		return slices.Concat([]string{"key", "verify", "--headers", headers}, more)
	}

	b.runAndExpectExitCode(0, slices.Concat(verify(about...), []string{"--by", key.PublicKey(), body})...)
	b.expectStdoutContains("Signed by " + key.PublicKey() + " at 2026-11-23 12:00:00 UTC, ID ")
	b.runAndExpectExitCode(0, slices.Concat(verify(about...), []string{"--output", "json", body})...)
	if said := decodeStdoutJSON[map[string]any](b); said["key"] != key.PublicKey() || said["fresh"] != true {
		t.Errorf("%v", said)
	}
	_, other := createTestKeyFile(t)
	for want, args := range map[string][]string{
		"invalid signature":           verify("--subject", "deployments.production.search", "--header", "ce-id: 7", body),
		"did not sign this subject":   verify("--subject", "deployments.production.checkout", body),
		"for cluster main":            verify(append(about, "--cluster", "main", body)...),
		"not by " + other.PublicKey(): verify(append(about, "--by", other.PublicKey(), body)...),
		"not signed":                  append([]string{"key", "verify", body}, about...),
		"no such file":                verify(append(about, "none.json")...),
	} {
		b.runAndExpectExitCode(exitCodeFailed, args...)
		b.expectStderrContains(want)
	}
	seed, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	b.runAndExpectExitCode(exitCodeUsage, verify(append(about, "--by", strings.TrimSpace(string(seed)), body)...)...)
	if strings.Contains(b.stderr.String(), strings.TrimSpace(string(seed))) {
		t.Error("the secret key is printed")
	}
	b.runAndExpectExitCode(exitCodeUsage, "key", "verify", "--subject", "x", "--header", "nonsense")
	b.envVariables = nil
	b.runAndExpectExitCode(exitCodeUsage, "key", "sign", "--subject", "x", body)
	b.expectStderrContains("--key FILE or $" + signingKeyFileEnvVar)
}

func TestSigningCommands(t *testing.T) {
	file, key := createTestKeyFile(t)
	by := "via signature"
	t.Run("with a key", func(t *testing.T) {
		for name, run := range map[string]func(b *cliTest, args ...string){
			"--key": func(b *cliTest, args ...string) { b.runAndExpectExitCode(0, append(args, "--key", file)...) },
			"environment": func(b *cliTest, args ...string) {
				b.envVariables[signingKeyFileEnvVar] = file
				b.runAndExpectExitCode(0, args...)
			},
		} {
			t.Run(name, func(t *testing.T) {
				b := newCLITest(t)
				b.fakeDesk.watches = []watcher.WatchView{newTestWatchWithOpenQuestion()}
				run(b, "answer", "checkout", "keep")
				run(b, "cancel", "checkout")
				run(b, "disarm", "--reason", "moving", "--output", "json")
				if said := decodeStdoutJSON[rollbackArmingReport](b); said.ChangedBy != key.PublicKey() {
					t.Errorf("%+v", said)
				}
				run(b, "arm")
				if made := b.fakeDesk.copyRecordedCalls(); len(made) != 4 || !strings.Contains(made[0], by) || !strings.Contains(strings.Join(made[1:], " "), key.PublicKey()) {
					t.Errorf("called %q", made)
				}
				for _, to := range b.usedConnectionOptions {
					if to.signingKey == nil || to.signingKey.PublicKey() != key.PublicKey() {
						t.Errorf("connected to %+v", to)
					}
				}
			})
		}
	})
	t.Run("--as before the key of the environment", func(t *testing.T) {
		b := newCLITest(t)
		b.envVariables[signingKeyFileEnvVar] = file
		b.runAndExpectExitCode(0, "arm", "--as", "bea")
		if made := b.fakeDesk.copyRecordedCalls(); made[0] != `arm "" by bea` || b.usedConnectionOptions[0].signingKey != nil {
			t.Errorf("called %q", made)
		}
		b.runAndExpectExitCode(exitCodeUsage, "arm", "--as", "bea", "--key", file)
		b.expectStderrContains("--as and --key can't be combined")
	})
	t.Run("commands that sign nothing don't read the key", func(t *testing.T) {
		b := newCLITest(t)
		b.envVariables[signingKeyFileEnvVar] = "none.nk"
		b.runAndExpectExitCode(0, "list")
		b.runAndExpectExitCode(0, "disarm", "--local", "--store", t.TempDir(), "--reason", "NATS is down")
		b.runAndExpectExitCode(exitCodeFailed, "arm")
		b.expectStderrContains("read the key", "bakewatch key new")
	})
	t.Run("hint to sign", func(t *testing.T) {
		b := newCLITest(t)
		b.fakeDesk.watches = []watcher.WatchView{newTestWatchWithOpenQuestion()}
		b.fakeDesk.injectedErr = fmt.Errorf("%w: local \"bea\" %w", watcher.ErrRefused, authority.ErrIdentityNotProven)
		b.runAndExpectExitCode(exitCodeFailed, "disarm", "--reason", "x")
		b.expectStderrContains("sign with --key FILE", "[person.NAME]")
		b.runAndExpectExitCode(exitCodeFailed, "arm")
		b.expectStderrContains("sign with --key FILE")
		b.runAndExpectExitCode(exitCodeFailed, "cancel", "checkout")
		b.expectStderrContains("sign with --key FILE")
		b.runAndExpectExitCode(exitCodeFailed, "answer", "checkout", "keep", "--question", "23")
		b.expectStderrContains("sign with --key FILE")
	})
}

func TestAnnounceWithoutRequiredSignature(t *testing.T) {
	file, _ := createTestKeyFile(t)
	line := []string{"announce", "--service", "checkout", "--version", "2.4.0"}
	b := newCLITest(t)
	b.fakeClientSignatureRequirements = nats.ClientSignatureRequirements{ClusterName: "main", RequiresSignedChangeRequests: true}
	b.runAndExpectExitCode(exitCodeFailed, line...)
	b.expectStderrContains("the daemon only accepts signed events", "--key FILE")
	if len(b.announcedDeployments) != 0 {
		t.Errorf("announced %+v", b.announcedDeployments)
	}
	b.runAndExpectExitCode(0, append(line, "--key", file)...)
	if len(b.announcedDeployments) != 1 {
		t.Errorf("announced %+v", b.announcedDeployments)
	}
}

func TestSignedCommandsReachTheDaemon(t *testing.T) {
	file, key := createTestKeyFile(t)
	d := startFakeDaemon(t)
	d.watches = []watcher.WatchView{newTestWatchWithOpenQuestion()}
	for _, args := range [][]string{
		{"answer", "checkout", "keep"}, {"cancel", "checkout"}, {"disarm", "--reason", "moving"}, {"arm"},
	} {
		if code, _, stderr := d.runCommandLine(t.Context(), append(args, "--key", file)...); code != 0 {
			t.Errorf("%s: %s", args, stderr)
		}
	}
	for _, call := range d.copyRecordedCalls() {
		if !strings.Contains(call, key.PublicKey()) {
			t.Errorf("called %q", call)
		}
	}
	began := time.Now()
	if code, _, stderr := d.runCommandLine(t.Context(), "announce", "--service", "checkout", "--version", "2.4.1", "--key", file); code != 0 {
		t.Fatal(stderr)
	}
	stream, err := d.natsConn.JetStream().Stream(t.Context(), nats.DefaultDeploymentStreamName)
	if err != nil {
		t.Fatal(err)
	}
	msg, err := stream.GetLastMsgForSubject(t.Context(), "deployments.production.checkout")
	if err != nil {
		t.Fatal(err)
	}
	signed, err := signing.VerifySignature(signing.SignedContent{Subject: msg.Subject, Body: msg.Data}, msg.Header)
	if err = errors.Join(err, signed.CheckFreshness(began)); err != nil || signed.PublicKey != key.PublicKey() {
		t.Errorf("%+v, %v", signed, err)
	}
}

func TestKeyReplaceStoresNewKeysUnheard(t *testing.T) {
	d, folder := startFakeDaemon(t), t.TempDir()
	testkit.WriteFile(t, filepath.Join(folder, DefaultDaemonConfigFile), fmt.Sprintf("plans = ['*']\nprometheus.main.url = 'http://127.0.0.1:9'\nnats.store = %q", d.storeDir))
	inbox, _ := d.natsConn.RawConn().SubscribeSync("_INBOX.>")
	facts, _ := d.natsConn.FactStore(t.Context())
	t.Chdir(folder)
	var output strings.Builder
	if code := Run(t.Context(), []string{"key", "replace"}, strings.NewReader(""), &output, &output); code != 0 {
		t.Errorf("exit %d: %s", code, &output)
	}
	for _, kind := range []string{nats.FactKindVoteLinkKey, nats.FactKindLoginCookieKey} {
		if key, err := facts.Get(t.Context(), kind, "key"); len(key.Value) != 32 {
			t.Errorf("%s: %v\n%s", kind, err, &output)
		}
	}
	if heard, _, _ := inbox.Pending(); heard > 0 {
		t.Errorf("%d replies came to the shared inbox", heard)
	}
}
