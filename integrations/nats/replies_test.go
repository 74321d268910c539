package nats_test

import (
	"context"
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	client "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/micro"

	"github.com/bakewatch/bakewatch/integrations/nats"
)

// guardedServer has the users of docs/reference/nats.md, and "admin" without limits.
type guardedServer struct {
	*server.Server
	t      *testing.T
	daemon *nats.Conn
}

func startGuardedServer(t *testing.T, daemonUser, partition string) guardedServer {
	user := func(name, publish, subscribe string) *server.User {
		return &server.User{Username: name, Password: name, Permissions: &server.Permissions{
			Publish: &server.SubjectPermission{Allow: strings.Fields(publish)}, Subscribe: &server.SubjectPermission{Allow: strings.Fields(subscribe)},
		}}
	}
	s := startExternalServer(t, server.Options{NoAuthUser: daemonUser, Users: []*server.User{
		user("daemon", "bakewatch.> deployments.> $JS.API.> $JS.ACK.> _INBOX.> rollback.> rollback-live.>", "bakewatch.> $SRV.> _INBOX.> rollback-reply.>"),
		user("pipeline", "deployments.production.shop bakewatch.ready.production.shop bakewatch.evidence.production.shop bakewatch.verdict.production.shop", "_INBOX.>"),
		user("person", `bakewatch.api.> $JS.API.STREAM.INFO.BAKEWATCH_JOURNAL $JS.API.STREAM.MSG.GET.BAKEWATCH_JOURNAL $JS.API.CONSUMER.*.BAKEWATCH_JOURNAL
			$JS.API.CONSUMER.*.BAKEWATCH_JOURNAL.> $JS.API.CONSUMER.MSG.NEXT.BAKEWATCH_JOURNAL.> $JS.ACK.BAKEWATCH_JOURNAL.>`, "_INBOX.>"),
		user("admin", ">", ">"),
	}})
	return serveOn(t, s, partition)
}

func serveOn(t *testing.T, s *server.Server, partition string) guardedServer {
	conn, err := nats.StartOrConnectAndEnsureStreams(t.Context(), nats.Config{
		ExternalServerURLs: s.ClientURL(), CreateStreams: true, Partition: partition, EventSubjects: append(nats.DefaultEventSubjects(), "cd.*"),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.RawConn().Close)
	conn.StartPreparationServer(t.Context(), func(context.Context, nats.PreparationRequest) (any, error) { return "yes", nil })
	conn.StartDeadLetterReplayServer(t.Context(), nil)
	serveDesk(t, conn, nats.DeskServerConfig{Desk: &fakeDesk{}})
	return guardedServer{s, t, conn}
}

func (s guardedServer) connect(user string, options ...client.Option) *client.Conn {
	conn, err := client.Connect(s.ClientURL(), append(options, client.UserInfo(user, user), client.Timeout(waitTimeout))...)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(conn.Close)
	return conn
}

// overhear returns the subjects of what the user receives while do runs.
func (s guardedServer) overhear(user, subject string, do func()) (heard []string) {
	conn, messages := s.connect(user), make(chan *client.Msg, 1000)
	conn.ChanSubscribe(subject, messages)
	conn.Flush()
	do()
	s.daemon.RawConn().Flush()
	conn.Flush()
	for len(messages) > 0 {
		heard = append(heard, (<-messages).Subject)
	}
	return heard
}

var sendersBySubject = map[string]string{
	"bakewatch.ready.production.shop": "pipeline", "bakewatch.evidence.production.shop": "pipeline", "bakewatch.verdict.production.shop": "pipeline",
	"bakewatch.api.list": "person", "bakewatch.api.about": "person", "bakewatch.api.dead.replay": "person",
	"$SRV.PING": "admin", "$SRV.INFO.bakewatch": "admin", "$SRV.STATS": "admin",
}

func TestDaemonLendsNoRightThroughAReplySubject(t *testing.T) {
	forbidden := []string{
		"bakewatch.fact.disarm.=2a", "bakewatch.journal.lane.closed", "bakewatch.dead.deployments", "bakewatch.api.arm", "bakewatch.evidence.production.pay",
		"$JS.API.STREAM.DELETE.BAKEWATCH_JOURNAL", "$KV.bucket.key", "deployments.production.pay", "cd.done", "rollback.production.pay", "rollback-reply.production.pay.1",
	}
	for _, c := range []struct {
		daemonUser, partition string
		senders               map[string]string
	}{{"daemon", "", sendersBySubject}, {"admin", "", sendersBySubject}, {"daemon", "east", map[string]string{"bakewatch.api.about": "person", "bakewatch.api.east.list": "person"}}} {
		s := startGuardedServer(t, c.daemonUser, c.partition)
		heard := s.overhear("admin", ">", func() {
			for subject, user := range c.senders {
				sender := s.connect(user)
				for _, reply := range forbidden {
					sender.PublishRequest(subject, reply, []byte("x"))
				}
				if _, err := sender.Request(subject, []byte("x"), waitTimeout); err != nil {
					t.Fatalf("%s with an inbox: %v", subject, err)
				}
			}
		})
		for _, reply := range forbidden {
			if slices.Contains(heard, reply) {
				t.Errorf("as %s, the daemon published on %s", c.daemonUser, reply)
			}
		}
	}
}

func TestDaemonAnswersToCustomInboxes(t *testing.T) {
	for prefix, daemonUser := range map[string]string{"_INBOX.ci": "daemon", "bakewatch.replies": "daemon", "_INBOX_ci": "admin", "team.answers": "admin"} {
		sender := startGuardedServer(t, daemonUser, "").connect("admin", client.CustomInboxPrefix(prefix))
		for subject := range sendersBySubject {
			if _, err := sender.Request(subject, nil, waitTimeout); err != nil {
				t.Fatalf("%s to %s: %v", subject, prefix, err)
			}
		}
	}
}

func TestPipelinesCannotOverhearFacts(t *testing.T) {
	s := startGuardedServer(t, "daemon", "")
	heard := s.overhear("pipeline", "_INBOX.>", func() {
		facts := openFactStore(t, s.daemon)
		facts.Put(t.Context(), nats.FactKindVoteLinkKey, "key", []byte("secret"))
		facts.Get(t.Context(), nats.FactKindVoteLinkKey, "key")
		if all, err := facts.ListFactsOfKind(t.Context(), nats.FactKindVoteLinkKey); len(all) != 1 {
			t.Fatal(all, err)
		}
	})
	if len(heard) > 0 {
		t.Errorf("the pipeline received %q", heard)
	}
}

func TestDiscoveryCountsRequestsAndErrors(t *testing.T) {
	admin := startGuardedServer(t, "daemon", "").connect("admin")
	admin.Request("bakewatch.api.list", nil, waitTimeout)
	admin.Request("bakewatch.api.list", []byte("x"), waitTimeout)
	waitUntil(t, "both are counted", func() bool {
		var stats micro.Stats
		reply, err := admin.Request("$SRV.STATS.bakewatch", nil, waitTimeout)
		return err == nil && json.Unmarshal(reply.Data, &stats) == nil && stats.Endpoints[0].NumRequests == 2 && stats.Endpoints[0].NumErrors == 1
	})
}

// The server's own acknowledgement goes to any reply subject, but only within the sender's account.
func TestAPipelineInItsOwnAccountCannotWriteFacts(t *testing.T) {
	docs, _ := os.ReadFile("../../docs/reference/nats.md")
	accounts := regexp.MustCompile(`(?s)accounts \{.*?\n\}`).FindString(string(docs))
	var options server.Options
	if err := options.ProcessConfigString(strings.NewReplacer("nkey: UDAEMON…", "user: daemon, password: daemon", "nkey: UPIPELINE…", "user: pipeline, password: pipeline").Replace(accounts)); err != nil {
		t.Fatal(err)
	}
	options.NoAuthUser = "daemon"
	s := serveOn(t, startExternalServer(t, options), "")
	heard := s.overhear("daemon", "bakewatch.fact.>", func() {
		pipeline := s.connect("pipeline")
		pipeline.PublishRequest("deployments.production.shop", "bakewatch.fact.disarm.=2a", nil)
		for subject, want := range map[string]string{"deployments.production.shop": `"seq":2`, "bakewatch.ready.production.shop": "yes"} {
			if reply, err := pipeline.Request(subject, nil, waitTimeout); err != nil || !strings.Contains(string(reply.Data), want) {
				t.Fatal(subject, reply, err)
			}
		}
	})
	if len(heard) > 0 {
		t.Errorf("the server published on %q", heard)
	}
}
