//go:build long

package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
	"github.com/bakewatch/bakewatch/integrations/freeport"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/internal/testkit/natstest"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// startTestNATSCluster starts three servers, on which everyone has the daemon's permissions of docs/reference/nats.md.
func startTestNATSCluster(t *testing.T) (urls string, nodes []*server.Server) {
	t.Helper()
	var routes []*url.URL
	var ports []int
	for range 3 {
		address, err := freeport.Reserve(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		routes, ports = append(routes, &url.URL{Scheme: "nats", Host: address.String()}), append(ports, address.Port)
	}
	var all []string
	for i, port := range ports {
		nodes = append(nodes, natstest.Start(t, server.Options{
			ServerName: fmt.Sprint("n", i), Routes: routes, Cluster: server.ClusterOpts{Name: "three", Host: "127.0.0.1", Port: port},
			NoAuthUser: "daemon", Users: []*server.User{{Username: "daemon", Password: "unused", Permissions: &server.Permissions{
				Publish:   &server.SubjectPermission{Allow: []string{"bakewatch.>", "deployments.>", "$JS.API.>", "$JS.ACK.>", "_INBOX.>"}},
				Subscribe: &server.SubjectPermission{Allow: []string{"bakewatch.>", "$SRV.>", "_INBOX.>"}},
			}}},
		}))
		all = append(all, nodes[i].ClientURL())
	}
	return strings.Join(all, ","), nodes
}

// stopLeaderOfJournal stops the node whose loss is felt most.
func stopLeaderOfJournal(t *testing.T, nodes []*server.Server) {
	t.Helper()
	testkit.ExpectWithin(t, testkit.Patience, "the journal has a leader", func() bool {
		i := slices.IndexFunc(nodes, func(n *server.Server) bool {
			return n.JetStreamIsStreamLeader(server.DEFAULT_GLOBAL_ACCOUNT, nats.JournalStreamName)
		})
		if i >= 0 {
			nodes[i].Shutdown()
		}
		return i >= 0
	})
}

// testPartition is a partition that is named like its first service.
type testPartition struct {
	operatorFixture
	process      *testProcess
	announcerKey signing.PrivateKey
}

func newTestPartition(t *testing.T, metrics *testPrometheusWithTarget, service string, options daemonFixtureOptions) *testPartition {
	t.Helper()
	p := &testPartition{operatorFixture: operatorFixture{daemonFixture: newDaemonFixture(t, metrics, service, options)}}
	p.replaceInFile("bakewatch.toml", `"faults"`, `"`+service+`"`, `"plan.toml"`, `"plan*.toml"`, "[nats]", "[nats]\npartitioned = true\nreplicas = 3")
	p.replaceInFile("plan.toml", `verify     = "30s"`, `verify = "10s"`)
	return p
}

func (p *testPartition) start() {
	p.Helper()
	before := strings.Count(p.daemonOutput.String(), "this replica is active")
	p.process = p.startDaemon("", "--replica", p.Service)
	testkit.ExpectWithin(p.T, testkit.Patience, p.Service+" is active", func() bool { return strings.Count(p.daemonOutput.String(), "this replica is active") > before })
}

func (p *testPartition) copyPlanFrom(other *testPartition) {
	p.Helper()
	p.createOrReplaceDaemonFile("plan-copy.toml", strings.Join(readTestFileLines(p.T, other.Dir, "plan.toml"), "\n"))
}

// command runs a command that knows only the URL of NATS, and checks whether it succeeds and what it prints.
func (p *testPartition) command(succeeds bool, want string, args ...string) {
	p.Helper()
	var out bytes.Buffer
	code := cli.Run(p.Context(), append(args, "--nats", p.NATSURL), strings.NewReader(""), &out, &out)
	if (code == 0) != succeeds || !strings.Contains(out.String(), want) {
		p.Fatalf("%v: exit %d, want success=%t and %q:\n%s", args, code, succeeds, want, &out)
	}
	p.Logf("%v:\n%s", args, &out)
}

func (p *testPartition) publishSignedEvent(service, version string) {
	p.Helper()
	subject, event, err := events.Encode(newFinishedTestDeployment(service, version))
	if err != nil {
		p.Fatal(err)
	}
	testkit.ExpectWithin(p.T, testkit.Patience, "the event is stored", func() bool {
		return p.tryOnceWithNATS(func(ctx context.Context, conn *nats.Conn) error {
			headers, err := p.announcerKey.Sign(signing.SignedContent{Subject: subject, Body: event}, time.Now())
			if err != nil {
				return err
			}
			return conn.PublishEvent(ctx, subject, headers, event)
		})
	})
}

func (p *testPartition) tryCommand(args ...string) bool {
	return cli.Run(p.Context(), append(args, "--nats", p.NATSURL), strings.NewReader(""), io.Discard, io.Discard) == 0
}

func (p *testPartition) findEntries(service string, matches func(watcher.Entry) bool) []watcher.Entry {
	return slices.DeleteFunc(p.awaitJournal(), func(e watcher.Entry) bool { return e.Lane.Service != service || !matches(e) })
}

func (p *testPartition) waitForOwnEntry(service, what string, matches func(watcher.Entry) bool) (found watcher.Entry) {
	p.Helper()
	testkit.Poll(p.T, journalPollInterval, testkit.Patience, service+": "+what, func() bool {
		entries := p.findEntries(service, matches)
		if len(entries) > 0 {
			found = entries[0]
		}
		return len(entries) > 0
	})
	if found.Partition != p.Service {
		p.Fatalf("%s: %s by partition %q, want %s", service, what, found.Partition, p.Service)
	}
	return found
}

func (p *testPartition) waitForOwnWatch(service, version string) watcher.Entry {
	p.Helper()
	return p.waitForOwnEntry(service, version+" is watched", func(e watcher.Entry) bool {
		return e.Kind == watcher.EntryWatchOpened && e.Deployment.Version == version
	})
}

func (p *testPartition) countNotifications(service string) (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range p.receivedNotifications {
		if m.Service == service {
			n++
		}
	}
	return n
}

func (p *testPartition) askForPromotion(service string) (advice watcher.PromotionAdvice) {
	p.Helper()
	p.repeatWithNATS("there is advice about "+service, func(ctx context.Context, conn *nats.Conn) error {
		reply, err := conn.RawConn().RequestWithContext(ctx, "bakewatch.verdict.production."+service, nil)
		if err != nil {
			return err
		}
		return json.Unmarshal(reply.Data, &advice)
	})
	return advice
}

func TestThreePartitionsOnACluster(t *testing.T) {
	t.Parallel()
	urls, nodes := startTestNATSCluster(t)
	metrics := startTestPrometheusWithTarget(t)
	shop := newTestPartition(t, metrics, "shop", daemonFixtureOptions{NATSURL: urls, RequiresVote: true})
	payments := newTestPartition(t, metrics, "payments", daemonFixtureOptions{NATSURL: urls})
	search := newTestPartition(t, metrics, "search", daemonFixtureOptions{NATSURL: urls})
	all := []*testPartition{shop, payments, search}
	shop.replaceInFile("plan.toml", "mode ", "depends_on = ['payments']\naliases = ['s*']\nmode ")
	payments.replaceInFile("plan.toml", "mode ", "aliases = ['pay']\nmode ")
	shop.replaceInFile("plan.toml", `within  = "60s"`, `within = "5m"`)
	keyFile := filepath.Join(t.TempDir(), "ana.nk")
	key, err := createKeyFile(keyFile)
	testkit.StopOn(t, err)
	announcerKey, err := signing.GenerateKey()
	testkit.StopOn(t, err)
	for _, p := range all {
		p.announcerKey = announcerKey
		p.replaceInFile("bakewatch.toml", "required = false", fmt.Sprintf(
			"required = true\n[trust.announcer.ci]\nnkeys = [%q]\nservices = ['*']\nenvironments = ['production']\n[person.ben]\nnkeys = [%q]", announcerKey.PublicKey(), key.PublicKey()))
	}

	t.Log("A daemon without partitions leaves a history and an order, and keeps partitions out.")
	single := newTestPartition(t, metrics, "single", daemonFixtureOptions{NATSURL: urls})
	single.replaceInFile("bakewatch.toml", "partitioned = true", "")
	single.copyPlanFrom(search)
	single.start()
	for _, p := range all {
		p.repeatWithNATS("the history is written", func(ctx context.Context, conn *nats.Conn) error {
			journal, err := conn.Journal(ctx)
			if err == nil {
				p.writePassedDeploymentToJournal(journal)
			}
			return err
		})
	}
	single.publishDeploymentEvent(newFinishedTestDeployment("old", "1"))
	single.waitForNotification("no-plan", "")
	single.command(true, "", "disarm", "--as", "ben", "--reason", "partitioning")
	if out, code := shop.runCommand("run"); code == 0 || !strings.Contains(out, "can't share a NATS") {
		t.Fatalf("a partition ran beside a daemon without partitions: exit %d\n%s", code, out)
	}
	single.process.stopGracefully()
	for _, p := range all {
		p.start()
	}
	for _, p := range all {
		p.waitForNotification("disarmed", "partition "+p.Service)
	}
	shop.command(false, "", "arm", "--as", "ben")
	shop.command(true, "", "arm", "--key", keyFile)
	for _, p := range all {
		p.waitForNotification("armed", "partition "+p.Service)
	}

	t.Log("A second plan for a service is reported. Events wait for a partition that is down.")
	shop.copyPlanFrom(search)
	shop.waitForNotification("partition-conflict", "Partitions search and shop both have plans for search")
	search.process.stopGracefully()
	search.setLiveVersion("2.0.0")
	search.publishSignedEvent("search", "2.0.0")
	for _, version := range []string{"1", "2"} {
		search.publishSignedEvent("unplanned", version)
	}
	search.repeatWithNATS("the invalid event is stored", func(ctx context.Context, conn *nats.Conn) error {
		return conn.PublishEvent(ctx, "deployments.production.rubbish", map[string][]string{"Nats-Msg-Id": {"only once"}}, []byte("{"))
	})
	shop.command(false, "partition search: no active", "list")
	shop.command(false, "only in payments and shop", "disarm", "--key", keyFile, "--reason", "test")
	shop.command(false, "only in payments and shop", "arm", "--key", keyFile)
	shop.command(true, "1.0.0", "list", "--cluster", "payments")
	search.start()
	search.waitForOwnWatch("search", "2.0.0")
	search.expectOneRollbackTo("1.0.0")
	search.waitForOwnEntry("search", "the watch ends", func(e watcher.Entry) bool { return e.Outcome == watcher.OutcomeRolledBack })

	t.Log("A dependency in another partition is a suspect. A signed vote finds its partition, also after a daemon and a node of NATS fail.")
	shop.command(true, "", "disarm", "--key", keyFile, "--reason", "test", "--service", "payments")
	payments.waitForNotification("disarmed", "for payments")
	payments.publishSignedEvent("pay", "1.1.0")
	dependency := payments.waitForOwnWatch("payments", "1.1.0")
	payments.setLiveVersion("1.1.0")
	for range 6 {
		if advice := shop.askForPromotion("payments"); advice.WatchSeq != dependency.Seq {
			t.Fatalf("the advice isn't about watch %d: %+v", dependency.Seq, advice)
		}
	}
	shop.startDaemon("", "--replica", "standby")
	testkit.ExpectWithin(t, testkit.Patience, "shop has a standby", func() bool { return strings.Contains(shop.daemonOutput.String(), "on standby") })
	shop.setLiveVersion("2.0.0")
	shop.publishSignedEvent("shop", "2.0.0")
	watch := shop.waitForOwnWatch("shop", "2.0.0")
	ruled := shop.waitForOwnEntry("shop", "it asks", func(e watcher.Entry) bool { return e.Ruling != nil && e.Ruling.Power == rules.PowerAsk })
	if reasons := ruled.Ruling.BreachAttribution().Reasons; !strings.Contains(fmt.Sprint(reasons), "payments 1.1.0 went live") {
		t.Errorf("payments is no suspect: %q", reasons)
	}
	shop.process.kill()
	stopLeaderOfJournal(t, nodes)
	testkit.ExpectWithin(t, testkit.Patience, "the standby takes over", func() bool { return shop.tryCommand("show", "shop") })
	shop.command(true, "", "answer", fmt.Sprint(watch.Seq), "roll-back", "--key", keyFile)
	shop.expectOneRollbackTo("1.0.0")
	shop.waitForOwnEntry("shop", "the vote is signed", func(e watcher.Entry) bool { return e.Vote != nil && e.Vote.Proof.Subject == key.PublicKey() })

	t.Log("A service moves with its history.")
	if err := os.Remove(filepath.Join(search.Dir, "plan.toml")); err != nil {
		t.Fatal(err)
	}
	shop.waitForNotification("partition-conflict", "Resolved")
	testkit.ExpectWithin(t, testkit.Patience, "all partitions answer", func() bool { return shop.tryCommand("list") && shop.tryCommand("show", "search") })
	shop.command(true, "rolled", "show", "search")
	shop.command(true, "search", "list")
	search.publishSignedEvent("search", "1.2.0")
	if opened := shop.waitForOwnWatch("search", "1.2.0"); !slices.Contains(opened.Ledger.QuarantinedVersions, "2.0.0") {
		t.Errorf("the quarantine is lost: %+v", opened.Ledger)
	}

	testkit.ExpectWithin(t, testkit.Patience, "events without a plan are reported", func() bool {
		return len(shop.findEntries("unplanned", func(e watcher.Entry) bool { return e.Kind == watcher.EntryNoted })) >= 2
	})
	for service, want := range map[string]int{"unplanned": 2, "old": 1} {
		if notes := shop.findEntries(service, func(e watcher.Entry) bool { return e.Kind == watcher.EntryNoted }); len(notes) != want {
			t.Errorf("want one note for each event without a plan:\n%s", formatEntriesForTestFailure(notes))
		}
	}
	if notes := shop.findEntries("*", func(e watcher.Entry) bool { return e.ArmingChange != nil }); len(notes) != 1+3+3+2+2+1 {
		t.Errorf("want one note for each order and partition:\n%s", formatEntriesForTestFailure(notes))
	}
	var letters []nats.DeadLetter
	testkit.ExpectWithin(t, testkit.Patience, "the invalid event is a dead letter", func() bool {
		return shop.tryOnceWithNATS(func(ctx context.Context, conn *nats.Conn) (err error) {
			letters, err = conn.ListDeadLetters(ctx, 10)
			return err
		}) && len(letters) > 0
	})
	if len(letters) != 1 {
		t.Errorf("want one dead letter: %+v", letters)
	}
	if n := payments.countNotifications("shop") + search.countNotifications("shop") + payments.countNotifications("search"); n > 0 {
		t.Errorf("%d notifications went to the channels of another partition", n)
	}
	if len(shop.readPerformedRollbacks()) != 1 || len(search.readPerformedRollbacks()) != 1 || len(payments.readPerformedRollbacks()) != 0 {
		t.Error("a partition rolled back for another one")
	}
	shop.expectValidJournal()
}
