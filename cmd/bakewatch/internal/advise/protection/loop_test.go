package protection

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/livecheck"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/prometheus/embedded"
	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

const scrapeInterval = time.Minute

var shopLane = rules.LaneID{Service: "shop", Environment: "production"}

// site is a service with its metrics, its deployment tool and a journal. The real loop watches it, in a synctest bubble.
type site struct {
	*testing.T
	hasLabel, tellsLive bool
	statusLabel         string

	daemon  *configs.DaemonConfig
	plan    rules.Plan
	samples storage.Appendable
	checker *livecheck.Checker
	owner   *loop.Owner
	stop    func()
	counts  map[[2]string]float64 // by version label and status

	mu       sync.Mutex
	live     string
	failing  map[string]bool
	guards   watcher.ActiveSafetyGuards
	toolErr  error
	entries  []watcher.Entry
	versions int
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) locked(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

// open lets the first version serve for the length of the history, and starts the loop.
func (s *site) open(history time.Duration) {
	archive, samples, err := embedded.NewEmptyArchive()
	s.must(err)
	sampler, err := archive.NewSampler("main")
	s.must(err)
	s.Cleanup(func() {
		s.stop()
		sampler.Close()
		s.must(archive.Close())
	})
	s.samples, s.counts, s.failing = samples, map[[2]string]float64{}, map[string]bool{}
	s.checker = &livecheck.Checker{Prometheus: sampler, Now: time.Now, FindExecutorFactory: func(string) (actions.ExecutorFactory, error) { return s, nil }}
	s.deploy(false)
	s.serve(history)
	s.start()
	s.serve(time.Minute)
}

func (s *site) start() {
	owner, err := loop.NewOwner(loop.Config{
		Journal: s, Sampler: s.checker.Prometheus, BuildRules: catalog.BuildRules,
		RollbackRunner:       actions.RollbackRunner{FindExecutorFactoryByName: newLanes{s.checker}.findExecutor},
		PlanForDeployment:    func(rules.Deployment) *rules.Plan { return &s.plan },
		PlansAndEnvironments: func() ([]rules.Plan, []string) { return []rules.Plan{s.plan}, nil },
		ActiveSafetyGuardsForService: func(string) (guards watcher.ActiveSafetyGuards) {
			s.locked(func() { guards = s.guards })
			return guards
		},
	})
	s.must(err)
	s.must(owner.LoadJournal(s.Context()))
	ctx, cancel := context.WithCancel(s.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = owner.Run(ctx, time.Second) })
	s.owner, s.stop = owner, func() { cancel(); running.Wait() }
}

// serve lets the live version get 10 requests a second.
func (s *site) serve(d time.Duration) {
	for range d / scrapeInterval {
		<-time.After(scrapeInterval)
		synctest.Wait() // for the loop's work of the same instant
		version, answer := "", "200"
		s.locked(func() {
			if s.hasLabel {
				version = s.live
			}
			if s.failing[s.live] {
				answer = "500"
			}
		})
		s.counts[[2]string{version, answer}] += 10 * scrapeInterval.Seconds()
		scrape := s.samples.Appender(s.Context())
		for _, status := range []string{"200", "500"} {
			series := labels.FromStrings("__name__", "http_requests_total", "job", "shop", "instance", "a", "version", version, s.statusLabel, status)
			_, err := scrape.Append(0, series, time.Now().UnixMilli(), s.counts[[2]string{version, status}])
			s.must(err)
		}
		s.must(scrape.Commit())
	}
}

func (s *site) deploy(fails bool) rules.Deployment {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.versions++
	s.live = fmt.Sprintf("v1.%d", s.versions)
	s.failing[s.live] = fails
	return rules.Deployment{
		EventID: s.live, Service: "shop", Environment: "production", Version: s.live, Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: time.Now(),
	}
}

func (s *site) announce(d rules.Deployment, servesFor time.Duration) {
	s.must(s.owner.SubmitDeploymentEvent(s.Context(), d))
	s.serve(servesFor)
}

// loseEntries journals what the store does after damage or a restore.
func (s *site) loseEntries() {
	s.stop()
	entries, _ := s.ReadEntriesToRebuildLane(s.Context(), shopLane)
	lane := watcher.RebuildLane(shopLane, entries)
	for _, e := range lane.EntriesAfterLoss(lane.Summary(time.Now()), 1, "The store was restored.") {
		e.SchemaVersion, e.Lane, e.At = watcher.EntrySchemaVersion, shopLane, time.Now()
		_, _ = s.AppendIfLaneUnchanged(s.Context(), e)
	}
	s.start()
}

func (s *site) forecast(lanes Lanes) watcher.Protection {
	forecaster := Forecaster{Daemon: s.daemon, Checker: s.checker, Lanes: lanes}
	return forecaster.ForecastAll(s.Context(), []Subject{{Lane: shopLane, Plan: &s.plan}}, time.Minute)[0]
}

func (s *site) AppendIfLaneUnchanged(_ context.Context, e watcher.Entry) (watcher.Entry, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e.Seq = uint64(len(s.entries) + 1)
	s.entries = append(s.entries, e)
	return e, nil
}

func (s *site) ReadEntriesToRebuildLane(_ context.Context, id rules.LaneID) (entries []watcher.Entry, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.entries {
		if e.Lane == id {
			entries = append(entries, e)
		}
	}
	return watchertest.SelectEntriesReadOnRestart(entries), nil
}

func (s *site) LoadEntriesToRebuildEachLane(ctx context.Context, fold func(rules.LaneID, []watcher.Entry) error) (err error) {
	for _, id := range []rules.LaneID{shopLane, watcher.BudgetJournalLaneID} {
		if entries, _ := s.ReadEntriesToRebuildLane(ctx, id); len(entries) > 0 {
			err = errors.Join(err, fold(id, entries))
		}
	}
	return err
}

func (s *site) NewExecutor(_ map[string]any, subject actions.RollbackSubject) (actions.Executor, error) {
	return tool{s, subject.TargetVersion}, nil
}

type tool struct {
	*site
	target string
}

func (tool) IsIdempotent() bool { return true }

func (t tool) CheckRollback(context.Context) (err error) {
	t.locked(func() { err = t.toolErr })
	return err
}

func (t tool) Rollback(ctx context.Context, _ string) error {
	err := t.CheckRollback(ctx)
	if err == nil {
		t.locked(func() { t.live = t.target })
	}
	return err
}

func (t tool) LiveVersion(context.Context) (live string, _ error) {
	if !t.tellsLive {
		return "", actions.ErrLiveVersionNotConfigured
	}
	t.locked(func() { live = t.live })
	return live, nil
}
