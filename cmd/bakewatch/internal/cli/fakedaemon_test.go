package cli

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/client/journalfeed"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// fakeDaemon is a real embedded NATS with a fake desk.
type fakeDaemon struct {
	*fakeDesk
	storeDir string
	natsConn *nats.Conn
}

func startFakeDaemon(t *testing.T) *fakeDaemon {
	t.Helper()
	d := &fakeDaemon{fakeDesk: &fakeDesk{}, storeDir: t.TempDir()}
	conn, err := nats.StartOrConnectAndEnsureStreams(t.Context(), nats.Config{StoreDir: d.storeDir})
	if err != nil {
		t.Fatal(err)
	}
	facts, err := conn.FactStore(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	stop, err := conn.StartDeskServer(nats.DeskServerConfig{Desk: d.fakeDesk, SeenSignatureStore: facts, SignedClusterName: "main", Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), testkit.Patience)
		defer cancel()
		if err := stop(); err != nil {
			t.Error(err)
		}
		if err := conn.Close(ctx); err != nil {
			t.Error(err)
		}
	})
	d.natsConn = conn
	return d
}

func (d *fakeDaemon) runCommandLine(ctx context.Context, args ...string) (code int, stdout, stderr string) {
	var out, err bytes.Buffer
	code = Run(ctx, append(args, "--store", d.storeDir), strings.NewReader(""), &out, &err)
	return code, out.String(), err.String()
}

func TestCommandsReachTheDaemon(t *testing.T) {
	d := startFakeDaemon(t)
	question := newTestWatchWithOpenQuestion()
	d.watches = []watcher.WatchView{question}
	d.lanes = []watcher.LaneView{{Lane: question.Lane, LiveVersion: "2.4.0", OpenWatch: &question}}
	began := time.Now()

	tests := map[string]struct {
		args   []string
		code   int
		stdout string
		stderr string
	}{
		"list":                      {[]string{"list"}, 0, "production/checkout", ""},
		"show":                      {[]string{"show", "checkout"}, 0, "To roll back to 2.3.9:", ""},
		"explain":                   {[]string{"explain", "checkout"}, 0, `Rule "5xx" is breached.`, ""},
		"unknown watch":             {[]string{"show", "nobody"}, exitCodeFailed, "", "bakewatch list"},
		"answer":                    {[]string{"answer", "checkout", "roll-back", "--as", "bea"}, 0, "Waiting for 1 vote from", ""},
		"cancel":                    {[]string{"cancel", "checkout", "--as", "bea"}, 0, "checkout 2.4.0", ""},
		"disarm":                    {[]string{"disarm", "--reason", "moving", "--as", "bea"}, 0, "disarmed for all services", ""},
		"arm":                       {[]string{"arm", "--as", "bea"}, 0, "allowed again for all services, except", ""},
		"wait while people asked":   {[]string{"wait", "checkout", "--until-asked"}, exitCodeWaitingForPeople, "Waiting for 1 vote from", ""},
		"empty journal":             {[]string{"journal", "verify"}, 0, "entries: 0, lanes: 0, violations: 0", ""},
		"rules without deployments": {[]string{"rules", "--output", "json"}, 0, "[]", ""},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			code, stdout, stderr := d.runCommandLine(t.Context(), test.args...)
			if code != test.code || !strings.Contains(stdout, test.stdout) || !strings.Contains(stderr, test.stderr) {
				t.Errorf("exit %d, want %d\n%s%s", code, test.code, stdout, stderr)
			}
		})
	}
	if !slices.ContainsFunc(d.copyRecordedCalls(), func(call string) bool { return strings.HasPrefix(call, "answer checkout 23 roll-back") }) {
		t.Errorf("no vote: %q", d.copyRecordedCalls())
	}

	t.Run("announce", func(t *testing.T) {
		code, stdout, stderr := d.runCommandLine(t.Context(), "announce", "--service", "checkout", "--version", "2.4.1")
		if code != 0 {
			t.Fatalf("exit %d\n%s", code, stderr)
		}
		stream, err := d.natsConn.JetStream().Stream(t.Context(), "DEPLOYMENTS")
		if err != nil {
			t.Fatal(err)
		}
		msg, err := stream.GetLastMsgForSubject(t.Context(), "deployments.production.checkout")
		if err != nil {
			t.Fatal(err)
		}
		if id := strings.TrimSpace(stdout); id == "" || !strings.Contains(string(msg.Data), id) {
			t.Errorf("stored %s, printed %q", msg.Data, stdout)
		}
	})

	t.Run("tail", func(t *testing.T) {
		journal, err := d.natsConn.Journal(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		first := appendTestNoteToJournal(t, journal, watcher.Entry{Text: "the first"})
		ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
		defer cancel()
		received := make(chan watcher.Entry)
		tailed := make(chan error, 1)
		go func() {
			daemon, err := connectToDaemon(ctx, connectionOptions{storeDir: d.storeDir})
			if err != nil {
				tailed <- err
				return
			}
			defer daemon.close()
			tailed <- daemon.followJournalSince(ctx, began, func(e watcher.Entry) error { received <- e; return nil })
		}()
		expectNextEntryText(t, received, "the first")
		appendTestNoteToJournal(t, journal, watcher.Entry{Text: "the second", Seq: first.Seq})
		expectNextEntryText(t, received, "the second")
		cancel()
		if err := <-tailed; err != nil && ctx.Err() == nil {
			t.Error(err)
		}
	})

	t.Run("first sequence since a time", func(t *testing.T) {
		for since, want := range map[time.Duration]uint64{-time.Hour: 1, time.Hour: 3} {
			if got, err := journalfeed.FindFirstSeqSince(t.Context(), d.natsConn, time.Now().Add(since)); err != nil || got != want {
				t.Errorf("since %s: sequence %d (%v), want %d", since, got, err, want)
			}
		}
	})

	t.Run("announce without a stream", func(t *testing.T) {
		if err := d.natsConn.JetStream().DeleteStream(t.Context(), "DEPLOYMENTS"); err != nil {
			t.Fatal(err)
		}
		code, _, stderr := d.runCommandLine(t.Context(), "announce", "--service", "checkout", "--version", "2.4.1")
		if code != exitCodeFailed || !strings.Contains(stderr, "the event wasn't stored") || strings.Contains(stderr, "--id") {
			t.Errorf("exit %d\n%s", code, stderr)
		}
	})
}

func TestStoreWithoutADaemon(t *testing.T) {
	d := &fakeDaemon{storeDir: t.TempDir()}
	code, _, stderr := d.runCommandLine(t.Context(), "list")
	if code != exitCodeFailed || !strings.Contains(stderr, "no bakewatch daemon is running here") || !strings.Contains(stderr, d.storeDir) {
		t.Errorf("exit %d\n%s", code, stderr)
	}
}

func appendTestNoteToJournal(t *testing.T, journal *nats.Journal, e watcher.Entry) watcher.Entry {
	t.Helper()
	e.SchemaVersion, e.Kind, e.NoteTopic, e.At = watcher.EntrySchemaVersion, watcher.EntryNoted, watcher.NoteTopicOutdatedEvent, time.Now()
	e.Lane = rules.LaneID{Environment: "production", Service: "checkout"}
	written, err := journal.AppendIfLaneUnchanged(t.Context(), e)
	if err != nil {
		t.Fatal(err)
	}
	return written
}

func expectNextEntryText(t *testing.T, received <-chan watcher.Entry, text string) {
	t.Helper()
	select {
	case e := <-received:
		if e.Text != text {
			t.Errorf("got %q, want %q", e.Text, text)
		}
	case <-time.After(testkit.Patience):
		t.Fatalf("no entry %q", text)
	}
}
