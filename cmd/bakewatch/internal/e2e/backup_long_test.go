//go:build long

package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/watcher"
)

func startEmptyNATS(t *testing.T) (url string) {
	s, err := server.NewServer(&server.Options{Host: "127.0.0.1", Port: -1, JetStream: true, StoreDir: t.TempDir(), NoSigs: true})
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	if !s.ReadyForConnections(time.Minute) {
		t.Fatal("NATS didn't start")
	}
	return s.ClientURL()
}

func (s *daemonFixture) expectExit(want int, args ...string) string {
	s.Helper()
	var out bytes.Buffer
	if code := cli.Run(s.Context(), append(args, "--config", filepath.Join(s.Dir, "bakewatch.toml")), strings.NewReader(""), &out, &out); code != want {
		s.Fatalf("%q: exit %d, want %d\n%s", args, code, want, &out)
	}
	return out.String()
}

func (s *daemonFixture) copyWithChanges(from, to string, oldAndNew ...string) {
	text, err := os.ReadFile(filepath.Join(s.Dir, from))
	if err != nil {
		s.Fatal(err)
	}
	s.createOrReplaceDaemonFile(to, strings.NewReplacer(oldAndNew...).Replace(string(text)))
}

func (s *daemonFixture) prepareStore(cfg nats.Config, facts ...nats.Fact) {
	conn, err := nats.StartOrConnectAndEnsureStreams(s.Context(), cfg)
	if err != nil {
		s.Fatal(err)
	}
	defer func() { _ = conn.Close(s.Context()) }()
	journal, err := conn.Journal(s.Context())
	if err != nil {
		s.Fatal(err)
	}
	s.writePassedDeploymentToJournal(journal)
	for _, fact := range facts {
		if store, err := conn.FactStore(s.Context()); err != nil || store.Put(s.Context(), fact.Kind, fact.Key, fact.Value) != nil {
			s.Fatal("can't store a fact", err)
		}
	}
}

func (s *daemonFixture) awaitEntry(what string, is func(watcher.Entry) bool) {
	s.Helper()
	testkit.Poll(s.T, journalPollInterval, testkit.Patience, what, func() bool { return slices.ContainsFunc(s.readJournal(), is) })
}

func TestRestoredDaemonHasTheSameListDisarmHoldAndQuestion(t *testing.T) {
	t.Parallel()
	prometheus := startTestPrometheusWithTarget(t)
	for _, kind := range []string{"embedded", "external"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			cfg := nats.Config{CreateStreams: true}
			if kind == "external" {
				cfg.ExternalServerURLs = startEmptyNATS(t)
			}
			s := newDaemonFixture(t, prometheus, kind, daemonFixtureOptions{RequiresVote: true, NATSURL: cfg.ExternalServerURLs})
			if kind == "embedded" {
				cfg.StoreDir = s.storeDir()
			}
			s.prepareStore(cfg, nats.Fact{Kind: nats.FactKindDisarm, Key: "search", Value: []byte(`{"by":"ben","reason":"migration"}`)},
				nats.Fact{Kind: nats.FactKindHold, Key: "k", Value: []byte(`{"intent":{"key":"k"},"object":"Application argocd/search"}`)})
			daemon := s.startDaemon("")
			s.setLiveVersion("2.0.0")
			s.publishDeploymentEvent(newFinishedTestDeployment(kind, "2.0.0"))
			s.expectExit(exitCodeWaitingForPeople, "wait", newFinishedTestDeployment(kind, "2.0.0").EventID, "--until-asked", "--timeout", testkit.Patience.String())
			before, file := s.describeState(), filepath.Join(t.TempDir(), "backup")
			s.expectExit(0, "backup", file)
			s.expectExit(1, "restore", file)
			daemon.stopGracefully()

			if err := os.RemoveAll(s.storeDir()); err != nil {
				t.Fatal(err)
			}
			if kind == "external" {
				s.NATSURL = startEmptyNATS(t)
				s.copyWithChanges("bakewatch.toml", "bakewatch.toml", cfg.ExternalServerURLs, s.NATSURL)
			}
			s.expectExit(0, "journal", "verify", file, "--authority")
			s.expectExit(0, "restore", file)
			s.expectExit(0, "journal", "verify")
			defer s.startDaemon("").stopGracefully()
			testkit.ExpectWithin(t, testkit.Patience, "it is active", func() bool { return s.listLanes() != nil })
			if after := s.describeState(); after != before || !strings.Contains(after, "migration") || !strings.Contains(after, "hold k") {
				t.Errorf("before:\n%s\nafter:\n%s", before, after)
			}
			s.expectExit(0, "answer", kind, "roll-back", "--as", "ben")
			s.awaitEntry("it is rolled back", func(e watcher.Entry) bool { return e.RollbackResult != nil })
			if slices.ContainsFunc(s.readJournal(), func(e watcher.Entry) bool { return e.NoteTopic == watcher.NoteTopicStoreDamaged }) {
				t.Error("the restored store counts as damaged")
			}
		})
	}
}

// describeState leaves out what changes with each evaluation.
func (s *daemonFixture) describeState() string {
	lanes := s.awaitLanes()
	for i := range lanes {
		if w := lanes[i].OpenWatch; w != nil {
			lanes[i].OpenWatch = &watcher.WatchView{Question: w.Question}
		}
	}
	text, _ := json.Marshal(lanes)
	s.repeatWithNATS("the facts are read", func(ctx context.Context, conn *nats.Conn) error {
		facts, err := conn.FactStore(ctx)
		if err == nil {
			hold, _ := facts.Get(ctx, nats.FactKindHold, "k")
			text = append(text, " hold "+hold.Key...)
		}
		return err
	})
	return string(text)
}

func TestDeploymentDuringAMoveIsRolledBackByTheNewPartition(t *testing.T) {
	t.Parallel()
	s := newDaemonFixture(t, startTestPrometheusWithTarget(t), "shop", daemonFixtureOptions{NATSURL: startEmptyNATS(t)})
	s.prepareStore(nats.Config{ExternalServerURLs: s.NATSURL, CreateStreams: true})
	s.copyWithChanges("bakewatch.toml", "bakewatch.toml", "[nats]", "[nats]\npartitioned = true")
	s.copyWithChanges("bakewatch.toml", "next.toml", `"faults"`, `"next"`, "plan.toml", "moved.toml")
	s.copyWithChanges("plan.toml", "moved.toml")
	old := s.startDaemon("")
	s.setLiveVersion("1.1.0")
	s.publishDeploymentEvent(newFinishedTestDeployment("shop", "1.1.0"))
	s.awaitEntry("the old partition watches", func(e watcher.Entry) bool { return e.Kind == watcher.EntryWatchOpened && e.Partition == "faults" })
	old.stopGracefully()

	defer s.startDaemon("", "--config", "next.toml").stopGracefully()
	testkit.ExpectWithin(t, testkit.Patience, "the new partition receives events", func() bool {
		return s.tryOnceWithNATS(func(ctx context.Context, conn *nats.Conn) error {
			_, err := conn.JetStream().Consumer(ctx, nats.DefaultDeploymentStreamName, "bakewatch-next")
			return err
		})
	})
	s.copyWithChanges("plan.toml", "plan.toml", "shop", "other")
	defer s.startDaemon("").stopGracefully()
	s.setLiveVersion("2.0.0")
	s.publishDeploymentEvent(newFinishedTestDeployment("shop", "2.0.0"))
	s.awaitEntry("the new partition rolls back", func(e watcher.Entry) bool {
		if e.NoteTopic == watcher.NoteTopicNoPlan {
			t.Fatal(e.Text)
		}
		return e.RollbackResult != nil && e.Partition == "next"
	})
}
