package daemon

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/livecheck"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/clock"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/notify"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/nats"
	prom "github.com/bakewatch/bakewatch/integrations/prometheus"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// liveCheckStartDelay lets open watches catch up first, and the embedded Prometheus scrape.
	liveCheckStartDelay = time.Minute
	liveCheckPause      = time.Second // between two plans
	liveCheckIdlePause  = time.Minute
)

// liveChecks tries the plans against Prometheus, executors and channels.
type liveChecks struct {
	settings  *settings.Current
	catalog   configs.ComponentCatalog
	sampler   *prom.Sampler
	factStore *nats.FactStore
	sender    *notify.Sender
	clock     *clock.Steady
	log       *slog.Logger
}

// checkRegularly takes one of the query slots at most, so it doesn't delay watches.
func (l *liveChecks) checkRegularly(ctx context.Context) error {
	monitor := l.newLiveCheckMonitor(time.Now)
	var configReplaced <-chan struct{}
	for pause := liveCheckStartDelay; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-configReplaced:
		case <-time.After(pause):
		}
		config := l.settings.Load()
		hadWork, err := monitor.Step(ctx, config.PlansInForce)
		if err != nil && ctx.Err() == nil {
			l.log.Warn("checking plans failed; retrying", "err", err)
		}
		if pause, configReplaced = liveCheckIdlePause, config.Replaced; hadWork && err == nil {
			pause, configReplaced = liveCheckPauseFor(len(config.PlansInForce)), nil
		}
	}
}

// liveCheckPauseFor slows down for many plans, which take hours: a plan's check has dozens of queries.
func liveCheckPauseFor(planCount int) time.Duration {
	return liveCheckPause * time.Duration(min(max(1, planCount/20), 5))
}

func (l *liveChecks) newChecker() *livecheck.Checker {
	return &livecheck.Checker{
		Prometheus: l.sampler, Now: l.clock.Now,
		FindExecutorFactory: func(name string) (actions.ExecutorFactory, error) {
			return findByName(l.settings.Load().Executors, name)
		},
		FindNotifier: func(name string) (actions.Notifier, error) {
			return findByName(l.settings.Load().Notifiers, name)
		},
	}
}

func (l *liveChecks) newLiveCheckMonitor(now func() time.Time) *livecheck.Monitor {
	checker := l.newChecker()
	checker.SkipsNotes = true
	checkPlan := func(ctx context.Context, plan rules.Plan) []livecheck.Finding { // a monitor checks one plan at a time
		checker.Presets = l.settings.Load().DaemonConfig.PresetsWithErrorRate(l.catalog)
		return checker.CheckPlan(ctx, plan)
	}
	locate := func(plan rules.Plan, f livecheck.Finding) livecheck.LocatedFinding {
		return f.Locate(l.settings.Load().DaemonConfig, plan)
	}
	return &livecheck.Monitor{
		CheckPlan: checkPlan, Store: liveCheckRecordStore{l.factStore}, Now: now, SendDigest: l.sender.SendDigest,
		FormatFinding: func(plan rules.Plan, f livecheck.Finding) string { return locate(plan, f).String() },
		OnFinding: func(plan rules.Plan, f livecheck.Finding) {
			what := "a live check found a problem"
			attrs := append(settings.ProblemLogAttrs(locate(plan, f).Problem), "service", plan.Service, "check", f.CheckName)
			if f.Level == livecheck.LevelUnknown {
				what = "a live check is incomplete; retrying later"
				attrs = append(attrs, "err", f.Err)
			}
			l.log.Warn(what, attrs...)
		},
	}
}

// findByName fails for a plan whose last valid version names something that was removed since.
func findByName[T any](all map[string]T, name string) (T, error) {
	found, exists := all[name]
	if !exists {
		return found, fmt.Errorf("the config file has no %s", name)
	}
	return found, nil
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
