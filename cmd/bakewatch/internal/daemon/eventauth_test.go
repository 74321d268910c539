package daemon

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	client "github.com/nats-io/nats.go"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/log"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func newTestSigningKey(t *testing.T) signing.PrivateKey {
	t.Helper()
	key, err := signing.GenerateKey()
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// newTestEventSignerTOML returns the settings that let a key announce deployments of two services.
func newTestEventSignerTOML(key signing.PrivateKey) string {
	return "[trust.announcer.ci]\nnkeys = ['" + key.PublicKey() + "']\nservices = ['checkout', 'shop-*']\nenvironments = ['production']\n"
}

// writeAndLoadSignedEventsTestConfig returns the configuration of a daemon that requires signatures.
func writeAndLoadSignedEventsTestConfig(t *testing.T, folder string, announcers string) Config {
	t.Helper()
	text := "plans = ['plans/*.toml']\ncluster = 'main'\n[nats]\nstore = 'nats'\nlisten = '127.0.0.1:0'\n[prometheus.main]\nurl = 'http://127.0.0.1:9'\n" +
		"[http]\nlisten = '127.0.0.1:0'\n[trust]\nrequired = true\n" + announcers
	writeTestFiles(t, folder, map[string]string{"bakewatch.toml": text})
	return loadTestDaemonConfigFile(t, newUnloadedTestConfig(folder, configs.ComponentCatalog{ChannelKinds: []rules.ComponentKind{log.NewChannelKind()}}))
}

// newUnsignedTestEventMessage returns an unsigned deployment event.
func newUnsignedTestEventMessage(t *testing.T, id, service, environment string) *client.Msg {
	t.Helper()
	subject, text, err := events.Encode(rules.Deployment{
		EventID: id, Service: service, Environment: environment, Version: "1." + id, Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: time.Now().UTC(),
	})
	if err != nil {
		t.Fatal(err)
	}
	return &client.Msg{Subject: subject, Data: text}
}

func signTestMessage(t *testing.T, key signing.PrivateKey, msg *client.Msg, at time.Time) *client.Msg {
	t.Helper()
	attributes, err := events.CloudEventHeadersByLowerCaseName(msg.Header)
	if err != nil {
		t.Fatal(err)
	}
	headers, err := key.Sign(signing.SignedContent{Subject: msg.Subject, Headers: attributes, Body: msg.Data}, at)
	if err != nil {
		t.Fatal(err)
	}
	out := &client.Msg{Subject: msg.Subject, Data: msg.Data, Header: client.Header(headers)}
	for name, values := range msg.Header {
		out.Header[name] = values
	}
	return out
}

func readTestDeadLetterReasons(t *testing.T, d *Daemon) (reasons []string) {
	t.Helper()
	stream, err := d.natsConn.JetStream().Stream(t.Context(), nats.DeadLetterStreamName)
	if err != nil {
		t.Fatal(err)
	}
	for seq := uint64(1); seq <= stream.CachedInfo().State.LastSeq; seq++ {
		msg, err := stream.GetMsg(t.Context(), seq)
		if err != nil {
			t.Fatal(err)
		}
		reasons = append(reasons, msg.Header.Get(nats.DeadLetterHeaderReason))
	}
	return reasons
}

func fetchLiveVersionFromTestDaemon(t *testing.T, d *Daemon, service string) string {
	t.Helper()
	lanes, err := nats.NewUnsignedDeskClient(d.natsConn.RawConn()).ListLanes(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, lane := range lanes {
		if lane.Lane.Service == service {
			return lane.LiveVersion
		}
	}
	return ""
}

func TestOnlyEventsWithAuthorizedSignatureAreAccepted(t *testing.T) {
	ci, eve := newTestSigningKey(t), newTestSigningKey(t)
	d, _ := startTestDaemon(t, writeAndLoadSignedEventsTestConfig(t, t.TempDir(), newTestEventSignerTOML(ci)))
	now := time.Now()
	cloud := func() *client.Msg {
		msg := newUnsignedTestEventMessage(t, "20", "checkout", "production")
		msg.Header = client.Header{"ce-specversion": {"1.0"}, "ce-id": {"a"}, "ce-type": {"deployed"}, "ce-source": {"/ci"}}
		return msg
	}
	twice := signTestMessage(t, ci, newUnsignedTestEventMessage(t, "9", "shop-web", "production"), now)
	copied := &client.Msg{Subject: twice.Subject, Data: twice.Data, Header: maps.Clone(twice.Header)}
	for i, test := range []struct {
		what string
		msg  *client.Msg
		want string // reason of the dead letter; empty: accepted
	}{
		{"signed", signTestMessage(t, ci, newUnsignedTestEventMessage(t, "1", "checkout", "production"), now), ""},
		{"signed CloudEvent with headers", signTestMessage(t, ci, cloud(), now), ""},
		{"unsigned", newUnsignedTestEventMessage(t, "2", "checkout", "production"), "not trusted: not signed"},
		{"changed data", func() *client.Msg {
			msg := signTestMessage(t, ci, newUnsignedTestEventMessage(t, "3", "checkout", "production"), now)
			msg.Data = []byte(strings.Replace(string(msg.Data), "1.3", "1.4", 1))
			return msg
		}(), "not trusted: invalid signature"},
		{"changed header of a CloudEvent", func() *client.Msg {
			msg := signTestMessage(t, ci, cloud(), now)
			msg.Header.Set("ce-source", "/eve")
			return msg
		}(), "not trusted: invalid signature"},
		{"signed for another subject", func() *client.Msg {
			msg := signTestMessage(t, ci, &client.Msg{Subject: "deployments.production.shop-web", Data: []byte(`{"id":"4","version":"1.4"}`)}, now)
			msg.Subject = "deployments.production.checkout"
			return msg
		}(), "not trusted: invalid signature"},
		{"signed as a command", func() *client.Msg {
			msg := newUnsignedTestEventMessage(t, "5", "checkout", "production")
			headers, err := ci.Sign(signing.SignedContent{Cluster: "main", Subject: msg.Subject, Body: msg.Data}, now)
			if err != nil {
				t.Fatal(err)
			}
			msg.Header = headers
			return msg
		}(), "not trusted: invalid signature"},
		{"signed too early", signTestMessage(t, ci, newUnsignedTestEventMessage(t, "6", "checkout", "production"), now.Add(-6*time.Minute)), "not trusted: signature has the wrong time"},
		{"signed in the future", signTestMessage(t, ci, newUnsignedTestEventMessage(t, "7", "checkout", "production"), now.Add(6*time.Minute)), "not trusted: signature has the wrong time"},
		{"first copy", twice, ""},
		{"second copy", copied, "not trusted: signature was used before"},
		{"unknown key", signTestMessage(t, eve, newUnsignedTestEventMessage(t, "10", "checkout", "production"), now), "no [trust.announcer.NAME] has it"},
		{"service without permission", signTestMessage(t, ci, newUnsignedTestEventMessage(t, "11", "search", "production"), now), "ci has no permission for search in production"},
		{"environment without permission", signTestMessage(t, ci, newUnsignedTestEventMessage(t, "12", "checkout", "lab"), now), "ci has no permission for checkout in lab"},
	} {
		t.Run(test.what, func(t *testing.T) {
			dead := len(readTestDeadLetterReasons(t, d))
			taken := testutil.ToFloat64(d.metrics.Events.WithLabelValues("accepted"))
			refused := testutil.ToFloat64(d.metrics.Events.WithLabelValues("not-trusted"))
			publishTestEvent(t, d, test.msg)
			if test.want == "" {
				expectTrueEventually(t, "the event is accepted", func() bool {
					return testutil.ToFloat64(d.metrics.Events.WithLabelValues("accepted")) == taken+1
				})
				return
			}
			expectTrueEventually(t, "the event is a dead letter", func() bool { return len(readTestDeadLetterReasons(t, d)) == dead+1 })
			if all := readTestDeadLetterReasons(t, d); !strings.Contains(all[dead], test.want) {
				t.Errorf("reason of dead letter %d: %q, want %q", i, all[dead], test.want)
			}
			if testutil.ToFloat64(d.metrics.Events.WithLabelValues("not-trusted")) != refused+1 {
				t.Error("the refused event was not counted")
			}
		})
	}
	t.Run("a dead letter keeps its signature", func(t *testing.T) {
		stream, err := d.natsConn.JetStream().Stream(t.Context(), nats.DeadLetterStreamName)
		if err != nil {
			t.Fatal(err)
		}
		if msg, err := stream.GetMsg(t.Context(), 2); err != nil || msg.Header.Get(signing.HeaderPublicKey) != ci.PublicKey() {
			t.Errorf("%+v, %v", msg, err)
		}
	})
	if fetchLiveVersionFromTestDaemon(t, d, "checkout") != "1.20" || fetchLiveVersionFromTestDaemon(t, d, "shop-web") != "1.9" || fetchLiveVersionFromTestDaemon(t, d, "search") != "" {
		t.Errorf("live versions: checkout %q, shop-web %q, search %q", fetchLiveVersionFromTestDaemon(t, d, "checkout"), fetchLiveVersionFromTestDaemon(t, d, "shop-web"), fetchLiveVersionFromTestDaemon(t, d, "search"))
	}
}

func TestRemovedSigningKeyIsRefusedAfterReload(t *testing.T) {
	ci, next := newTestSigningKey(t), newTestSigningKey(t)
	folder := t.TempDir()
	d, _ := startTestDaemon(t, writeAndLoadSignedEventsTestConfig(t, folder, newTestEventSignerTOML(ci)))
	publishTestEvent(t, d, signTestMessage(t, ci, newUnsignedTestEventMessage(t, "1", "checkout", "production"), time.Now()))
	expectTrueEventually(t, "the event is accepted", func() bool { return fetchLiveVersionFromTestDaemon(t, d, "checkout") == "1.1" })
	writeAndLoadSignedEventsTestConfig(t, folder, newTestEventSignerTOML(next))
	expectTrueEventually(t, "the new file is loaded", func() bool {
		_ = d.ReloadConfig(t.Context())
		return d.settings.RequiresSignatures() && !d.mayTestKeyAnnounceCheckout(ci)
	})
	publishTestEvent(t, d, signTestMessage(t, ci, newUnsignedTestEventMessage(t, "2", "checkout", "production"), time.Now()))
	expectTrueEventually(t, "the event is a dead letter", func() bool { return len(readTestDeadLetterReasons(t, d)) == 1 })
	publishTestEvent(t, d, signTestMessage(t, next, newUnsignedTestEventMessage(t, "3", "checkout", "production"), time.Now()))
	expectTrueEventually(t, "the event of the new key is accepted", func() bool { return fetchLiveVersionFromTestDaemon(t, d, "checkout") == "1.3" })
}

func (d *Daemon) mayTestKeyAnnounceCheckout(key signing.PrivateKey) bool {
	_, err := d.settings.Load().DaemonConfig.SignatureRequirements.EventSigners.FindAuthorizedSigner(key.PublicKey(), rules.Deployment{Service: "checkout", Environment: "production"})
	return err == nil
}

type fakeUnwritableJournal struct {
	watcher.Journal
	appendAttemptedCh          chan struct{}
	closeAppendAttemptedChOnce sync.Once
}

func (r *fakeUnwritableJournal) AppendIfLaneUnchanged(context.Context, watcher.Entry) (watcher.Entry, error) {
	r.closeAppendAttemptedChOnce.Do(func() { close(r.appendAttemptedCh) })
	return watcher.Entry{}, errors.New("no response")
}

func TestRedeliveredSignedEventIsNotAReplay(t *testing.T) {
	ci := newTestSigningKey(t)
	folder := t.TempDir()
	cfg := writeAndLoadSignedEventsTestConfig(t, folder, newTestEventSignerTOML(ci))
	journal := &fakeUnwritableJournal{appendAttemptedCh: make(chan struct{})}
	cfg.WrapJournal = func(j watcher.Journal) watcher.Journal { journal.Journal = j; return journal }
	d, stop := startTestDaemon(t, cfg)
	publishTestEvent(t, d, signTestMessage(t, ci, newUnsignedTestEventMessage(t, "1", "checkout", "production"), time.Now()))
	select {
	case <-journal.appendAttemptedCh:
	case <-time.After(patience):
		t.Fatal("the event did not arrive")
	}
	expectTrueEventually(t, "the event is retried", func() bool {
		return testutil.ToFloat64(d.metrics.Events.WithLabelValues("to-be-retried")) >= 2
	})
	stop()
	d, _ = startTestDaemon(t, writeAndLoadSignedEventsTestConfig(t, folder, newTestEventSignerTOML(ci)))
	expectTrueEventually(t, "the next process accepts the event", func() bool { return fetchLiveVersionFromTestDaemon(t, d, "checkout") == "1.1" })
	if dead := readTestDeadLetterReasons(t, d); len(dead) > 0 {
		t.Errorf("dead letters: %q", dead)
	}
}

func TestUnsignedCommandsAreRefusedIfSignaturesAreRequired(t *testing.T) {
	d, _ := startTestDaemon(t, writeAndLoadSignedEventsTestConfig(t, t.TempDir(), newTestEventSignerTOML(newTestSigningKey(t))))
	desk := nats.NewUnsignedDeskClient(d.natsConn.RawConn())
	if err := desk.DisarmRollbacks(t.Context(), watcher.RollbackArmingOrder{RequesterProof: authority.NewClaimedLocalNameProof("ana"), DisarmedReason: "x"}); !errors.Is(err, authority.ErrIdentityNotProven) {
		t.Errorf("unsigned: %v", err)
	}
	if err := nats.NewSigningDeskClient(d.natsConn.RawConn(), newTestSigningKey(t), "").DisarmRollbacks(t.Context(), watcher.RollbackArmingOrder{DisarmedReason: "x"}); !errors.Is(err, authority.ErrIdentityNotProven) {
		t.Errorf("unknown key: %v", err)
	}
	if why := d.rollbackSwitch.DisarmReason("checkout"); why != "" {
		t.Errorf("disarmed: %s", why)
	}
	if n := testutil.ToFloat64(d.metrics.RefusedRequests.WithLabelValues("disarm")); n != 2 {
		t.Errorf("%v refused requests counted, want 2", n)
	}
	about, err := nats.FetchClientSignatureRequirements(t.Context(), d.natsConn.RawConn())
	if err != nil || fmt.Sprint(about) != "{main true}" {
		t.Errorf("%v, %v", about, err)
	}
}

func TestCopiedEventAfterRestartChangesNothing(t *testing.T) {
	ci := newTestSigningKey(t)
	folder := t.TempDir()
	d, stop := startTestDaemon(t, writeAndLoadSignedEventsTestConfig(t, folder, newTestEventSignerTOML(ci)))
	first := signTestMessage(t, ci, newUnsignedTestEventMessage(t, "1", "checkout", "production"), time.Now())
	copied := &client.Msg{Subject: first.Subject, Data: first.Data, Header: maps.Clone(first.Header)}
	publishTestEvent(t, d, first)
	publishTestEvent(t, d, signTestMessage(t, ci, newUnsignedTestEventMessage(t, "2", "checkout", "production"), time.Now()))
	expectTrueEventually(t, "the second version is live", func() bool { return fetchLiveVersionFromTestDaemon(t, d, "checkout") == "1.2" })
	stop()
	d, _ = startTestDaemon(t, writeAndLoadSignedEventsTestConfig(t, folder, newTestEventSignerTOML(ci)))
	publishTestEvent(t, d, copied)
	expectTrueEventually(t, "the copy is handled", func() bool {
		return testutil.ToFloat64(d.metrics.Events.WithLabelValues("accepted")) == 1
	})
	if fetchLiveVersionFromTestDaemon(t, d, "checkout") != "1.2" {
		t.Errorf("live version: %q", fetchLiveVersionFromTestDaemon(t, d, "checkout"))
	}
}
