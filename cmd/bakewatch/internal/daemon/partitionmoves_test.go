package daemon

import (
	"context"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/metrics"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// steppedPartition receives events only when the test says so.
type steppedPartition struct {
	*Daemon
	t        *testing.T
	consumer jetstream.Consumer
	unacked  jetstream.Msg
}

func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

// startSteppedPartitions returns the partitions a and b, which have just started and have no plans.
func startSteppedPartitions(t *testing.T) (a, b *steppedPartition) {
	store := t.TempDir()
	start := func(name string, cfg nats.Config) *steppedPartition {
		cfg.Partition = name
		conn := must(nats.StartOrConnectAndEnsureStreams(t.Context(), cfg))(t)
		t.Cleanup(func() { _ = conn.Close(context.WithoutCancel(t.Context())) })
		p := &steppedPartition{Daemon: &Daemon{natsConn: conn, journal: must(conn.Journal(t.Context()))(t), metrics: metrics.New()}, t: t}
		p.cfg.DaemonConfigAtStart = &configs.DaemonConfig{ClusterName: name}
		p.cfg.DaemonConfigAtStart.NATS.IsPartitioned = true
		p.settings = &settings.Current{AtStart: p.cfg.DaemonConfigAtStart}
		p.wire()
		if err := p.partition.Join(t.Context()); err != nil {
			t.Fatal(err)
		}
		stream := must(conn.JetStream().StreamNameBySubject(t.Context(), "deployments.production.shop"))(t)
		p.consumer = must(conn.JetStream().CreateConsumer(t.Context(), stream, jetstream.ConsumerConfig{Durable: "bakewatch-" + name}))(t)
		p.loadPlansAndReplaceClaims()
		return p
	}
	a = start("a", nats.Config{StoreDir: store})
	return a, start("b", must(nats.ConfigForDaemonUsingStoreDir(store))(t))
}

func (p *steppedPartition) loadPlansAndReplaceClaims(services ...string) {
	config := &settings.Snapshot{Claims: p.partition.Claims, LoadedConfig: configs.LoadedConfig{DaemonConfig: p.cfg.DaemonConfigAtStart}}
	for _, service := range services {
		config.PlansInForce = append(config.PlansInForce, rules.Plan{Service: service})
	}
	p.settings.Store(config)
	if err := p.partition.Claims.ReplaceClaims(p.t.Context(), config.WantedServices()); err != nil {
		p.t.Fatal(err)
	}
}

func (p *steppedPartition) announceShop() {
	subject, event, err := events.Encode(rules.Deployment{EventID: "1", Service: "shop", Environment: "production", Version: "2", Step: rules.DeploymentFinished, OccurredAt: time.Now()})
	if err == nil {
		err = p.natsConn.PublishEvent(p.t.Context(), subject, nil, event)
	}
	if err != nil {
		p.t.Fatal(err)
	}
}

// expectToReceive delivers the event, perhaps again. The partition "handles", "skips" or "keeps" it.
func (p *steppedPartition) expectToReceive(want string) {
	p.t.Helper()
	if p.unacked == nil {
		p.unacked = must(p.consumer.Next())(p.t)
	}
	meta := must(p.unacked.Metadata())(p.t)
	got := "skips"
	isOwn, err := p.partition.ClaimEvent(p.t.Context(), nats.ReceivedMessage{Subject: p.unacked.Subject(), Data: p.unacked.Data(), Seq: meta.Sequence.Stream, StoredAt: meta.Timestamp})
	switch {
	case err != nil:
		got = "keeps"
	case isOwn:
		got = "handles"
	}
	if got != want {
		p.t.Fatalf("%s %s the event (%v), want %q", p.partition.Name, got, err, want)
	}
	if err == nil {
		if err := p.unacked.DoubleAck(p.t.Context()); err != nil {
			p.t.Fatal(err)
		}
	}
}

func TestOnePartitionHandlesAnEventWhileItsServiceMoves(t *testing.T) {
	for name, play := range map[string]func(old, next *steppedPartition){
		"the old one sees it after its release": func(old, next *steppedPartition) {
			old.loadPlansAndReplaceClaims()
			old.expectToReceive("skips")
			next.expectToReceive("handles")
		},
		"it isn't released": func(old, next *steppedPartition) {
			old.expectToReceive("handles")
			next.expectToReceive("skips")
		},
	} {
		t.Run(name, func(t *testing.T) {
			old, next := startSteppedPartitions(t)
			old.loadPlansAndReplaceClaims("shop")
			next.loadPlansAndReplaceClaims("shop")
			old.announceShop()
			next.expectToReceive("keeps")
			play(old, next)
		})
	}
}

func TestRolloutIsKeptUntilTheOwnerHasRecordedIt(t *testing.T) {
	old, next := startSteppedPartitions(t)
	rollout := rules.Deployment{EventID: "1", Service: "shop", Environment: "production", Version: "2", Step: rules.DeploymentStarted, OccurredAt: time.Now().UTC()}
	if next.partition.CheckRolloutIsRecorded(t.Context(), "a", rollout) == nil {
		t.Error("the rollout is dropped")
	}
	opened, _ := watcher.Lane{ID: rollout.LaneID()}.NextEntry(watcher.LaneInput{
		Now: rollout.OccurredAt, DeploymentEvent: &watcher.DeploymentEventWithPlan{Deployment: rollout, Plan: &rules.Plan{Service: "shop"}},
	})
	must(old.journal.AppendIfLaneUnchanged(t.Context(), opened))(t)
	if err := next.partition.CheckRolloutIsRecorded(t.Context(), "a", rollout); err != nil {
		t.Error(err)
	}
}

func TestFirstPartitionToStartLeavesEventsToLaterOnes(t *testing.T) {
	first, later := startSteppedPartitions(t)
	first.announceShop()
	first.expectToReceive("keeps")
	later.loadPlansAndReplaceClaims("shop")
	first.expectToReceive("skips")
	later.expectToReceive("handles")
}

func TestOnePartitionReportsAnEventWithoutPlanAfterTheStart(t *testing.T) {
	a, b := startSteppedPartitions(t)
	a.partition.JoinedAt, b.partition.JoinedAt = time.Time{}, time.Time{}
	a.announceShop()
	b.expectToReceive("handles")
	a.expectToReceive("skips")
}
