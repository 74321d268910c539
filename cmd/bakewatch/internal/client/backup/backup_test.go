package backup

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(errs ...error) {
	if err := errors.Join(errs...); err != nil {
		panic(err)
	}
}

func expectError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

func newEmbedded(t *testing.T) Store {
	dir := t.TempDir()
	return Store{nats.Config{StoreDir: dir}, filepath.Join(dir, "disarm")}
}

func newExternal(t *testing.T) Store { return startServer(t, 0, "$JS.SNAPSHOT.>") }

// startServer has a user with the daemon's permissions.
func startServer(t *testing.T, maxPayload int32, more ...string) Store {
	s := must(server.NewServer(&server.Options{
		Host: "127.0.0.1", Port: -1, JetStream: true, StoreDir: t.TempDir(), NoSigs: true, MaxPayload: maxPayload, NoAuthUser: "daemon",
		Users: []*server.User{{Username: "daemon", Permissions: &server.Permissions{
			Publish:   &server.SubjectPermission{Allow: append(more, "bakewatch.>", "deployments.>", "$JS.API.>", "$JS.ACK.>")},
			Subscribe: &server.SubjectPermission{Allow: []string{"bakewatch.>"}},
		}}},
	}))
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	if !s.ReadyForConnections(time.Minute) {
		t.Fatal("NATS didn't start")
	}
	return Store{nats.Config{ExternalServerURLs: s.ClientURL(), CreateStreams: true}, filepath.Join(t.TempDir(), "disarm")}
}

func open(t *testing.T, s Store) *nats.Conn {
	conn := must(nats.StartOrConnectAndEnsureStreams(t.Context(), s.NATS))
	t.Cleanup(func() { _ = conn.Close(context.WithoutCancel(t.Context())) })
	return conn
}

// fill writes three entries, a key, a lease, a handled and a pending event, and the disarm file.
func fill(t *testing.T, s Store) *nats.Conn {
	ctx, conn := t.Context(), open(t, s)
	for _, service := range []string{"a", "b", "c"} {
		must(must(conn.Journal(ctx)).AppendIfLaneUnchanged(ctx, watcher.Entry{
			SchemaVersion: 1, Lane: rules.LaneID{Service: service}, Kind: watcher.EntryNoted, At: time.Now(), Text: strings.Repeat(service, 5000),
		}))
	}
	facts := must(conn.FactStore(ctx))
	check(facts.Put(ctx, nats.FactKindVoteLinkKey, "key", []byte("secret")), facts.Put(ctx, nats.FactKindLease, "daemon/a", []byte("{}")),
		conn.PublishEvent(ctx, "deployments.a.a", nil, []byte("handled")), conn.PublishEvent(ctx, "deployments.a.a", nil, []byte("pending")),
		os.WriteFile(s.DisarmFile, nil, 0o600))
	events := must(conn.JetStream().CreateConsumer(ctx, nats.DefaultDeploymentStreamName, jetstream.ConsumerConfig{Durable: "bakewatch"}))
	check(must(events.Next()).DoubleAck(ctx))
	return conn
}

func save(t *testing.T, from Store) (string, Report) {
	name := filepath.Join(t.TempDir(), "backup")
	return name, must(Save(t.Context(), from, name, time.Now()))
}

func readTree(dir string) map[string]string {
	files := map[string]string{}
	check(fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			files[name] = string(must(os.ReadFile(filepath.Join(dir, name))))
		}
		return err
	}))
	return files
}

func TestBackupRestoresToEitherKindOnlyOnce(t *testing.T) {
	for name, c := range map[string]struct {
		from, to  func(*testing.T) Store
		isStopped bool
	}{
		"running to external": {newEmbedded, newExternal, false}, "stopped to embedded": {newEmbedded, newEmbedded, true}, "external to embedded": {newExternal, newEmbedded, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, from, to := t.Context(), c.from(t), c.to(t)
			if conn := fill(t, from); c.isStopped {
				check(conn.Close(ctx))
			}
			file, saved := save(t, from)
			if mode := must(os.Stat(file)).Mode(); mode != 0o600 || len(must(os.ReadDir(filepath.Dir(file)))) != 1 {
				t.Errorf("the mode is %s, or a temporary file is left", mode)
			}
			if r := must(Restore(ctx, file, to)); r.LastSeq != 3 || len(r.Violations) > 0 || !r.At.Equal(saved.At) {
				t.Errorf("restored %+v", r)
			}
			_, err := Restore(ctx, file, to)
			expectError(t, err, "never overwrites")
			_, err = Save(ctx, from, file, time.Now())
			expectError(t, err, "never replaces")

			conn := open(t, to)
			facts := must(conn.FactStore(ctx))
			key, leases := must(facts.Get(ctx, nats.FactKindVoteLinkKey, "key")), must(facts.ListFactsOfKind(ctx, nats.FactKindLease))
			event := must(must(conn.JetStream().Consumer(ctx, nats.DefaultDeploymentStreamName, "bakewatch")).Next())
			if string(key.Value) != "secret" || len(leases) > 0 || string(event.Data()) != "pending" || isMissing(to.DisarmFile) {
				t.Errorf("key %s, leases %v, next event %s, armed %t", key.Value, leases, event.Data(), isMissing(to.DisarmFile))
			}
		})
	}
}

func TestFailedRestoreLeavesNothing(t *testing.T) {
	t.Parallel()
	from := startServer(t, 0)
	fill(t, from)
	file, _ := save(t, from)
	for text, to := range map[string]Store{`let it publish to "$JS.SNAPSHOT.>"`: startServer(t, 0), "maximum payload": startServer(t, 4000, "$JS.SNAPSHOT.>")} {
		_, err := Restore(t.Context(), file, to)
		expectError(t, err, text)
		check(withConn(t.Context(), to.NATS, func(conn *nats.Conn) error {
			if n := must(conn.JetStream().AccountInfo(t.Context())).Streams; n > 0 || !isMissing(to.DisarmFile) {
				t.Errorf("%s: %d streams or the disarm file are left", text, n)
			}
			return nil
		}))
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

func TestFactThatChangesDuringALargeSnapshotIsRestored(t *testing.T) {
	t.Parallel()
	ctx, conn := t.Context(), fill(t, newExternal(t))
	facts, noise := must(conn.FactStore(ctx)), make([]byte, 1_000_000)
	for range 10 { // more than the server sends without acknowledgements
		must(rand.Read(noise))
		check(facts.Put(ctx, "noise", rand.Text(), noise))
	}
	var file bytes.Buffer
	check(writeFile(writerFunc(func(p []byte) (int, error) {
		if len(p) == chunkSize {
			must(conn.JetStream().Publish(ctx, factPrefix+"hold.shop", []byte("late")))
		}
		return file.Write(p)
	}), func(to io.Writer) (m manifest, err error) {
		err = m.addStreams(ctx, conn, to)
		return m, err
	}))
	to := newExternal(t)
	check(new(Report).restoreStreams(ctx, must(readFile(bytes.NewReader(file.Bytes()), int64(file.Len()))), to.NATS, nil))
	if _, err := must(open(t, to).JetStream().Stream(ctx, nats.FactStreamName)).GetLastMsgForSubject(ctx, factPrefix+"hold.shop"); err != nil {
		t.Error(err)
	}
}

func TestDamagedStoreIsReportedAndLeftAsItIs(t *testing.T) {
	t.Parallel()
	for _, stream := range []string{nats.JournalStreamName, nats.FactStreamName} {
		from, linked := newEmbedded(t), t.TempDir()
		check(fill(t, from).Close(t.Context()))
		data := filepath.Join(from.NATS.StoreDir, dataFolder)
		check(os.Truncate(filepath.Join(data, "$G/streams", stream, "msgs/1.blk"), 50), os.Symlink(data, filepath.Join(linked, dataFolder)))
		check(os.Remove(from.DisarmFile))
		to, before := newEmbedded(t), readTree(from.NATS.StoreDir)
		file, saved := save(t, from)
		for i, r := range []Report{saved, must(Restore(t.Context(), file, to)), must(VerifyFile(t.Context(), file, nil)), must(VerifyStore(t.Context(), linked, nil))} {
			if len(r.Violations) == 0 {
				t.Errorf("%s: report %d has no damage", stream, i)
			}
		}
		if !maps.Equal(before, readTree(from.NATS.StoreDir)) || isMissing(to.DisarmFile) {
			t.Errorf("%s: the store was changed, or its restore is armed", stream)
		}
	}
}

func TestKilledStoreIsNotDamaged(t *testing.T) {
	t.Parallel()
	from := newEmbedded(t)
	conn, dir := fill(t, from), from.NATS.StoreDir
	address, sum := must(os.ReadFile(filepath.Join(dir, "nats.json"))), filepath.Join(dir, dataFolder, "$G/streams", nats.JournalStreamName, "meta.sum")
	check(conn.Close(t.Context()), os.WriteFile(filepath.Join(dir, "nats.json"), address, 0o600))
	check(os.WriteFile(sum, []byte("of older settings"), 0o600), os.Chtimes(sum, time.Time{}, time.Unix(1, 0)))
	if r := must(VerifyStore(t.Context(), dir, nil)); len(r.Violations) > 0 {
		t.Error(r.Violations)
	}
}

func TestOnlyTheDaemonsOwnStoreCountsAsRunning(t *testing.T) {
	t.Parallel()
	live := newEmbedded(t)
	fill(t, live)
	_, err := VerifyStore(t.Context(), live.NATS.StoreDir, nil)
	expectError(t, err, "is in use")
	for _, duplicate := range []func(from, to string) error{copyFile, os.Link} {
		dir := t.TempDir()
		for _, name := range []string{"bakewatch.lock", "nats.json", "nats.nk"} {
			check(duplicate(filepath.Join(live.NATS.StoreDir, name), filepath.Join(dir, name)))
		}
		_, err := VerifyStore(t.Context(), dir, nil)
		expectError(t, err, "has no journal")
	}
}

func newSmallFile(stream string) []byte {
	var file bytes.Buffer
	check(writeFile(&file, func(to io.Writer) (manifest, error) {
		_, err := io.WriteString(to, "data")
		return manifest{Snapshots: []snapshot{{streamInfo: streamInfo{Config: map[string]json.RawMessage{}}, Stream: stream, Size: 4}}}, err
	}))
	return file.Bytes()
}

func TestEveryChangeToAFileIsRefused(t *testing.T) {
	read := func(file []byte) error {
		_, err := readFile(bytes.NewReader(file), int64(len(file)))
		return err
	}
	whole := newSmallFile(nats.JournalStreamName)
	check(read(whole))
	for i := range whole {
		flipped := slices.Clone(whole)
		flipped[i] ^= 1
		expectError(t, read(flipped), "backup")
		expectError(t, read(whole[:i]), "backup")
	}
	expectError(t, read([]byte("Bakewatch backup, format 2\n")), "has format 2")
	expectError(t, read(newSmallFile("ORDERS")), "damaged")
	expectError(t, read(newSmallFile(nats.FactStreamName)), "damaged")
}

func FuzzAcceptedFileHasWholeSnapshots(f *testing.F) {
	whole := newSmallFile(nats.JournalStreamName)
	f.Add(whole[:len(whole)-sha256.Size])
	f.Fuzz(func(t *testing.T, body []byte) {
		sum := sha256.Sum256(body)
		m, err := readFile(bytes.NewReader(slices.Concat(body, sum[:])), int64(len(body)+len(sum)))
		if err != nil {
			return
		}
		for _, s := range m.Snapshots {
			if s.adaptTo(nats.Config{StoreDir: "a"}); must(io.Copy(io.Discard, s.data)) != s.Size || !slices.Contains(streamNames, s.Stream) {
				t.Errorf("accepted %+v", s)
			}
		}
	})
}
