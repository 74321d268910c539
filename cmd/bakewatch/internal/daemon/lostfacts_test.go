package daemon

import (
	"errors"
	"maps"
	"os"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats"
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
	s, owner := d.rollbackSwitch, d.role.owner.Load()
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
		expectNoErrors(t, d.rollbackSwitch.Refresh(ctx))
		if got := d.rollbackSwitch.DisarmReasonsByService(); len(got) != 3 || !maps.Equal(got, want) {
			t.Fatalf("%s: %q, want %q", when, got, want)
		}
	}

	facts := must(d.natsConn.JetStream().Stream(ctx, nats.FactStreamName))(t)
	expectNoErrors(t, facts.Purge(ctx, jetstream.WithPurgeSubject("bakewatch.fact.disarm.>")), d.factStore.Put(ctx, older.Kind, older.Key, older.Value))
	expectOrders("while it runs")

	expectNoErrors(t, os.WriteFile(cfg.DaemonConfigAtStart.RollbackDisarmFilePath(), nil, 0o600))
	owner.RecordArmingChanges(ctx)
	stop()
	expectNoErrors(t, os.Remove(cfg.DaemonConfigAtStart.RollbackDisarmFilePath()))
	d, stop = startTestDaemon(t, cfg)
	expectOrders("after a restart")

	stop()
	expectNoErrors(t, os.RemoveAll(cfg.DaemonConfigAtStart.NATS.StoreDir+"/jetstream/$G/streams/"+nats.FactStreamName))
	d, _ = startTestDaemon(t, cfg)
	expectOrders("without the stream")

	expectNoErrors(t, d.rollbackSwitch.DeleteExpired(ctx, time.Now().Add(48*time.Hour+time.Minute)))
	if got := d.rollbackSwitch.DisarmReasonsByService(); len(got) != 1 || got["endless"] == "" {
		t.Errorf("after two days: %q", got)
	}
}
