package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/login"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func writeTempFile(t *testing.T, text string) string {
	name := filepath.Join(t.TempDir(), "file")
	check(os.WriteFile(name, []byte(text), 0o600))
	return name
}

func startConfiguredServer(t *testing.T, domain, more string) *server.Server {
	options := must(server.ProcessConfigFile(writeTempFile(t, fmt.Sprintf("listen: \"127.0.0.1:-1\"\njetstream {domain: %s, store_dir: %q}\n%s", domain, t.TempDir(), more))))
	options.NoSigs = true
	s := must(server.NewServer(options))
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	if !s.ReadyForConnections(time.Minute) {
		t.Fatal("NATS didn't start")
	}
	return s
}

// startHubAndLeaf returns two ways to an account that requires max_bytes: with a password, and with a token through a leaf node.
func startHubAndLeaf(t *testing.T) (direct, viaLeaf Store) {
	hub := startConfiguredServer(t, "hub", `leafnodes {listen: "127.0.0.1:-1"}
		accounts {A {jetstream {max_bytes_required: true}, users: [{user: daemon, password: hunter22}]}}`)
	leaf := startConfiguredServer(t, "edge", fmt.Sprintf(`authorization {token: hunter23}
		leafnodes {remotes: [{url: "nats://daemon:hunter22@127.0.0.1:%d"}]}`, must(hub.Varz(nil)).LeafNode.Port))
	direct = Store{nats.Config{ExternalServerURLs: hub.ClientURL(), CreateStreams: true, MaxStreamBytes: 100_000}, filepath.Join(t.TempDir(), "disarm")}
	viaLeaf = direct
	direct.NATS.Login = login.NATSLogin{User: "daemon", PasswordFile: writeTempFile(t, "hunter22\r\n")}
	viaLeaf.NATS.ExternalServerURLs, viaLeaf.NATS.JetStreamDomain, viaLeaf.NATS.Login.TokenFile = leaf.ClientURL(), "hub", writeTempFile(t, "hunter23\n")
	check(withConn(t.Context(), viaLeaf.NATS, func(conn *nats.Conn) error {
		return backoff.Retry(func() error {
			_, err := conn.JetStream().AccountInfo(t.Context())
			return err
		}, backoff.WithMaxRetries(backoff.NewConstantBackOff(20*time.Millisecond), 3000))
	}))
	return direct, viaLeaf
}

func TestStoreMovesThroughALeafNodeToALimitedAccountAndBack(t *testing.T) {
	t.Parallel()
	ctx, from := t.Context(), newEmbedded(t)
	fill(t, from)
	file, _ := save(t, from)
	direct, viaLeaf := startHubAndLeaf(t)
	small := viaLeaf
	small.NATS.MaxStreamBytes = 8000
	_, err := Restore(ctx, file, small)
	expectError(t, err, "set max_bytes in [nats] to more")
	must(Restore(ctx, file, viaLeaf))
	for _, hosted := range []Store{direct, viaLeaf} {
		file, _ = save(t, hosted)
		if r := must(Restore(ctx, file, newEmbedded(t))); r.LastSeq != 3 || len(r.Violations) > 0 {
			t.Errorf("restored %+v", r)
		}
	}
}

func TestFullJournalKeepsItsEntriesUntilItsLimitIsRaised(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	_, s := startHubAndLeaf(t)
	for want, change := range map[string]func(*nats.Config){
		"set max_bytes":    func(c *nats.Config) { c.MaxStreamBytes = 0 },
		"domain in [nats]": func(c *nats.Config) { c.JetStreamDomain = "other" },
		"check the user":   func(c *nats.Config) { c.Login.TokenFile = writeTempFile(t, "wrong") },
		"is empty":         func(c *nats.Config) { c.Login.TokenFile = writeTempFile(t, "") },
	} {
		cfg := s.NATS
		change(&cfg)
		_, err := nats.StartOrConnectAndEnsureStreams(ctx, cfg)
		expectError(t, err, want)
	}
	add := func(service string, limit int64) error {
		s.NATS.MaxStreamBytes = limit
		_, err := must(open(t, s).Journal(ctx)).AppendIfLaneUnchanged(ctx, watcher.Entry{
			SchemaVersion: 1, Lane: rules.LaneID{Service: service}, Kind: watcher.EntryNoted, At: time.Now(), Text: strings.Repeat("x", 5000),
		})
		return err
	}
	check(add("a", 8000))
	expectError(t, add("b", 8000), "the journal is full")
	check(add("b", 30_000), add("c", 8000), add("d", 0))
	if state := must(open(t, s).JetStream().Stream(ctx, nats.JournalStreamName)).CachedInfo().State; state.Msgs != 4 {
		t.Errorf("the journal has %d of 4 entries", state.Msgs)
	}
}
