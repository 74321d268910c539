package daemon

import (
	"context"
	"errors"
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func expectNoErrors(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func TestDisarmOrdersOutliveTheirFacts(t *testing.T) {
	t.Parallel()
	ctx, cfg := t.Context(), newMinimalTestConfig(t, "127.0.0.1:0")
	d, stop := startTestDaemon(t, cfg)
	expectTrueEventually(t, "it has lanes", func() bool { return d.ownerOfAllLanesIfActive.Load() != nil })
	s, owner := d.rollbackSwitch, d.ownerOfAllLanesIfActive.Load()
	expectNoErrors(t, s.DisarmServiceOrAll(ctx, "longer", "ana", "short", time.Hour))
	older := must(d.factStore.Get(ctx, nats.FactKindDisarm, "longer"))(t)
	expectNoErrors(t,
		d.factStore.Put(ctx, nats.FactKindDisarm, "endless", []byte(`{"by":"ana","reason":"old"}`)),
		s.DisarmServiceOrAll(ctx, "", "ana", "as before (ben, until 2001-01-01 00:00 UTC)", 48*time.Hour),
		s.DisarmServiceOrAll(ctx, "longer", "Ana (SRE)", "", 48*time.Hour),
		s.DisarmServiceOrAll(ctx, "armed", "ana", "test", 48*time.Hour))
	owner.RecordArmingChanges(ctx)
	expectNoErrors(t, s.ArmServiceOrAll(ctx, "armed", "ana"))
	want := s.DisarmReasonsByService()
	expectOrders := func(when string) {
		t.Helper()
		expectNoErrors(t, d.rollbackSwitch.refreshDisarmReasons(ctx))
		if got := d.rollbackSwitch.DisarmReasonsByService(); len(got) != 3 || !maps.Equal(got, want) {
			t.Fatalf("%s: %q, want %q", when, got, want)
		}
	}

	facts := must(d.natsConn.JetStream().Stream(ctx, nats.FactStreamName))(t)
	expectNoErrors(t, facts.Purge(ctx, jetstream.WithPurgeSubject("bakewatch.fact.disarm.>")), d.factStore.Put(ctx, older.Kind, older.Key, older.Value))
	expectOrders("while it runs")

	expectNoErrors(t, os.WriteFile(s.disarmFilePath, nil, 0o600))
	owner.RecordArmingChanges(ctx)
	stop()
	expectNoErrors(t, os.Remove(s.disarmFilePath))
	d, stop = startTestDaemon(t, cfg)
	expectOrders("after a restart")

	stop()
	expectNoErrors(t, os.RemoveAll(cfg.DaemonConfigAtStart.NATS.StoreDir+"/jetstream/$G/streams/"+nats.FactStreamName))
	d, _ = startTestDaemon(t, cfg)
	expectOrders("without the stream")

	expectNoErrors(t, d.rollbackSwitch.deleteExpiredOrders(ctx, time.Now().Add(48*time.Hour+time.Minute)))
	if got := d.rollbackSwitch.DisarmReasonsByService(); len(got) != 1 || got["endless"] == "" {
		t.Errorf("after two days: %q", got)
	}
}

func TestLostHoldsComeBackFromTheJournal(t *testing.T) {
	ctx := t.Context()
	conn := must(nats.StartOrConnectAndEnsureStreams(ctx, nats.Config{StoreDir: t.TempDir()}))(t)
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	journal, facts := must(conn.Journal(ctx))(t), must(conn.FactStore(ctx))(t)
	for key, held := range map[string]string{"lost": "Application argocd/shop", "tracked": "a", "ended": "b", "none": ""} {
		e := must(journal.AppendIfLaneUnchanged(ctx, watcher.Entry{
			SchemaVersion: 1, Lane: rules.LaneID{Service: key}, At: time.Now(), Kind: watcher.EntryRollbackIntended, RollbackIntent: &actions.RollbackIntent{IdempotencyKey: key},
		}))(t)
		e.Kind, e.PreviousLaneEntryHash, e.RollbackResult = watcher.EntryRollbackEnded, e.Hash, &actions.RollbackResult{IdempotencyKey: key, HeldObject: held}
		must(journal.AppendIfLaneUnchanged(ctx, e))(t)
	}
	expectNoErrors(t, facts.Put(ctx, nats.FactKindHold, "tracked", []byte("{}")), facts.Put(ctx, factKindEndedHold, "ended", nil), restoreJournaledHolds(ctx, journal, facts, ""))
	holds := must(facts.ListFactsOfKind(ctx, nats.FactKindHold))(t)
	if len(holds) != 2 || string(holds[0].Value) != "{}" || !strings.Contains(string(holds[1].Value), "argocd/shop") {
		t.Errorf("holds: %+v", holds)
	}
}
