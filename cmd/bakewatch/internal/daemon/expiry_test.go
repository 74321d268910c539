package daemon

import (
	"encoding/json"
	"log/slog"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/year"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/exec"
	"github.com/bakewatch/bakewatch/integrations/log"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
)

func TestAYearExpiresWithoutTakingALedgerOrADisarm(t *testing.T) {
	t.Parallel()
	ctx, folder := t.Context(), t.TempDir()
	// The retention outlasts open watches, but this test's doesn't. A watch that is being rolled back can't be
	// cancelled, so all get the time to end, and to have their later looks.
	const quiet = 5 * time.Hour
	fleet := year.Fleet{Services: 6, Deployments: 60, Seed: 179, EndsAt: time.Now().Add(-quiet), QuietFor: quiet}
	expectNoErrors(t, fleet.WriteStore(ctx, folder))
	cfg := loadTestDaemonConfigFile(t, newUnloadedTestConfig(folder, configs.ComponentCatalog{
		ChannelKinds: []rules.ComponentKind{log.NewChannelKind()}, ExecutorKinds: []rules.ComponentKind{exec.NewExecutorKind()},
		NewCommonChannelOptions: func() rules.ComponentOptions { return &actions.CommonChannelOptions{} },
	}))
	var logged testLogBuffer
	cfg.Log = slog.New(slog.NewTextHandler(&logged, nil))
	d, stop := startTestDaemon(t, cfg)
	readJournal := func() *jetstream.StreamInfo {
		return must(d.natsConn.JetStream().Stream(ctx, nats.JournalStreamName))(t).CachedInfo()
	}
	describeLedgers := func() map[rules.LaneID]string {
		ledgers := map[rules.LaneID]string{}
		for l := range d.role.owner.Load().AllLanes {
			ledgers[l.ID] = string(must(json.Marshal(l.Ledger))(t))
		}
		return ledgers
	}
	owner := d.role.owner.Load()
	for _, l := range must(owner.ListLanes(ctx))(t) {
		if l.OpenWatch != nil {
			t.Fatalf("the watch of %s is still %s in the year that ends at %s", l.Lane, l.OpenWatch.Phase, fleet.EndsAt)
		}
	}
	expectNoErrors(t, d.rollbackSwitch.DisarmServiceOrAll(ctx, "pay-api", "ana", "a freeze", time.Hour))
	owner.RecordArmingChanges(ctx)
	stop()

	d, stop = startTestDaemon(t, cfg)
	want, before := describeLedgers(), readJournal()
	before.Config.MaxAge, before.Config.Duplicates = 3*time.Second, time.Second
	must(d.natsConn.JetStream().UpdateStream(ctx, before.Config))(t)
	expectTrueEventually(t, "the year has expired, and the daemon has seen the limit", func() bool {
		facts := must(d.natsConn.JetStream().Stream(ctx, nats.FactStreamName))(t)
		record := must(facts.GetLastMsgForSubject(ctx, "bakewatch.fact.store.checked"))(t)
		return readJournal().State.FirstSeq > before.State.LastSeq && strings.Contains(string(record.Data), `"max_age":3000000000}`)
	})
	stop()

	d, _ = startTestDaemon(t, cfg)
	if got := describeLedgers(); len(want) == 0 || !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if reason := d.rollbackSwitch.DisarmReason("pay-api"); !strings.Contains(reason, "a freeze") || strings.Contains(logged.String(), "damaged") {
		t.Errorf("disarmed for %q, and the log says:\n%s", reason, &logged)
	}
}
