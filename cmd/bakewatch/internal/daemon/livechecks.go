package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/livecheck"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// liveCheckStartDelay lets open watches catch up first, and the embedded Prometheus scrape.
	liveCheckStartDelay = time.Minute
	liveCheckPause      = time.Second // between two plans
	liveCheckIdlePause  = time.Minute
)

// checkPlansLiveRegularly takes one of the query slots at most, so it doesn't delay watches.
func (d *Daemon) checkPlansLiveRegularly(ctx context.Context) error {
	if d.cfg.WrapSampler != nil {
		return nil // the demo's simulated services are in no Prometheus
	}
	monitor := d.newLiveCheckMonitor(time.Now)
	var configReplaced <-chan struct{}
	for pause := liveCheckStartDelay; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-configReplaced:
		case <-time.After(pause):
		}
		config := d.activeConfig.Load()
		hadWork, err := monitor.Step(ctx, config.loadedConfig.PlansInForce)
		if err != nil && ctx.Err() == nil {
			d.cfg.Log.Warn("checking plans failed; retrying", "err", err)
		}
		if pause, configReplaced = liveCheckIdlePause, config.replacedCh; hadWork && err == nil {
			pause, configReplaced = liveCheckPauseFor(len(config.loadedConfig.PlansInForce)), nil
		}
	}
}

// liveCheckPauseFor slows down for many plans, which take hours: a plan's check has dozens of queries.
func liveCheckPauseFor(planCount int) time.Duration {
	return liveCheckPause * time.Duration(min(max(1, planCount/20), 5))
}

func (d *Daemon) newLiveCheckMonitor(now func() time.Time) *livecheck.Monitor {
	checker := &livecheck.Checker{
		Prometheus: d.prometheusSampler, Now: d.clock.now, Presets: d.cfg.DaemonConfigAtStart.PresetsWithErrorRate(d.cfg.ComponentCatalog),
		FindExecutorFactory: func(name string) (actions.ExecutorFactory, error) {
			return findByName(d.activeConfig.Load().executorFactories, name)
		},
		FindNotifier: func(name string) (actions.Notifier, error) {
			return findByName(d.activeConfig.Load().notifiersByChannel, name)
		},
	}
	locate := func(plan rules.Plan, f livecheck.Finding) livecheck.LocatedFinding {
		return f.Locate(d.activeConfig.Load().loadedConfig.DaemonConfig, plan)
	}
	return &livecheck.Monitor{
		CheckPlan: checker.CheckPlan, Store: liveCheckRecordStore{d.factStore}, Now: now, SendDigest: d.sendPlanDigest,
		FormatFinding: func(plan rules.Plan, f livecheck.Finding) string { return locate(plan, f).String() },
		OnFinding: func(plan rules.Plan, f livecheck.Finding) {
			what := "a live check found a problem"
			if f.Level == livecheck.LevelUnknown {
				what = "a live check is incomplete; retrying later"
			}
			d.cfg.Log.Warn(what, append(problemLogAttrs(locate(plan, f).Problem), "service", plan.Service, "check", f.CheckName)...)
		},
	}
}

// findByName fails for a plan whose last valid version names something that was removed since.
func findByName[T any](all map[string]T, name string) (T, error) {
	found, exists := all[name]
	if !exists {
		return found, fmt.Errorf("the daemon's file has no %s", name)
	}
	return found, nil
}

// sendPlanDigest never pages. Plans without a chat use that of the daemon's file.
func (d *Daemon) sendPlanDigest(ctx context.Context, key string, m actions.Message, plans []rules.Plan) error {
	config := d.activeConfig.Load()
	var chats []string
	for _, plan := range plans {
		chats = append(chats, plan.NotificationChannels.ChatChannels...)
	}
	if len(chats) == 0 {
		chats = config.loadedConfig.DaemonConfig.ChannelsForMessagesWithoutPlan.ChatChannels
	}
	m.Cluster = d.cfg.DaemonConfigAtStart.ClusterName
	wasSent, firstErr := false, error(nil)
	for _, chat := range slices.Compact(slices.Sorted(slices.Values(chats))) {
		notifier, err := findByName(config.notifiersByChannel, chat)
		if err == nil {
			sending, cancel := context.WithTimeout(ctx, actions.MaxNotifyTimeout)
			_, err = notifier.Notify(sending, key+"-"+chat, m)
			cancel()
			d.metrics.countMessageAttempt(chat, err)
		}
		if err != nil {
			d.cfg.Log.Error("sending a digest failed", "channel", chat, "owner", m.Owner, "err", err)
		}
		wasSent, firstErr = wasSent || err == nil, cmp.Or(firstErr, err)
	}
	if wasSent {
		return nil
	}
	return cmp.Or(firstErr, errors.New("there is no chat"))
}

type liveCheckRecordStore struct{ factStore *nats.FactStore }

func (s liveCheckRecordStore) LoadRecords(ctx context.Context) (map[string][]byte, error) {
	facts, err := s.factStore.ListFactsOfKind(ctx, nats.FactKindLiveCheck)
	records := map[string][]byte{}
	for _, fact := range facts {
		records[fact.Key] = fact.Value
	}
	return records, err
}

func (s liveCheckRecordStore) SaveRecord(ctx context.Context, key string, value []byte) error {
	if value == nil {
		return s.factStore.Delete(ctx, nats.FactKindLiveCheck, key)
	}
	return s.factStore.Put(ctx, nats.FactKindLiveCheck, key, value)
}
