package loop_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// memoryJournal encodes entries as JSON, as the real journal does.
type memoryJournal struct {
	sync.Mutex
	entries                   []watcher.Entry
	appendError               error                                           // returned by every append
	beforeDecisionAppend      func()                                          // called once
	appendDelayAndAckLossFunc func() (before, after time.Duration, lost bool) // lost: the acknowledgement
	blocksAppends             bool                                            // until the context ends
}

func (m *memoryJournal) AppendIfLaneUnchanged(ctx context.Context, e watcher.Entry) (watcher.Entry, error) {
	m.Lock()
	block, delay := m.blocksAppends, m.appendDelayAndAckLossFunc
	m.Unlock()
	if block {
		<-ctx.Done()
		return e, ctx.Err()
	}
	if delay == nil {
		return m.appendWithoutDelay(e)
	}
	before, after, lost := delay()
	<-time.After(before)
	written, err := m.appendWithoutDelay(e)
	<-time.After(after)
	if err == nil && lost {
		return e, errors.New("the acknowledgement was lost")
	}
	return written, err
}

func (m *memoryJournal) setAppendError(err error) {
	m.Lock()
	defer m.Unlock()
	m.appendError = err
}

func (m *memoryJournal) appendWithoutDelay(e watcher.Entry) (watcher.Entry, error) {
	if overtake := m.beforeDecisionAppend; overtake != nil && e.Kind == watcher.EntryRollbackDecided {
		m.beforeDecisionAppend = nil
		overtake()
	}
	m.Lock()
	defer m.Unlock()
	if m.appendError != nil {
		return e, m.appendError
	}
	last := uint64(0)
	for _, x := range m.entries {
		if x.Lane == e.Lane {
			last = x.Seq
		}
	}
	if last != e.Seq {
		return e, watcher.ErrJournalConflict
	}
	text, err := json.Marshal(e)
	if err != nil {
		return e, err
	}
	var back watcher.Entry
	if err := json.Unmarshal(text, &back); err != nil {
		return e, err
	}
	back.Seq = uint64(len(m.entries) + 1)
	back.Hash = fmt.Sprint("hash of ", back.Seq)
	m.entries = append(m.entries, back)
	return back, nil
}

func (m *memoryJournal) ReadEntriesToRebuildLane(_ context.Context, lane rules.LaneID) ([]watcher.Entry, error) {
	m.Lock()
	defer m.Unlock()
	var of []watcher.Entry
	for _, e := range m.entries {
		if e.Lane != lane {
			continue
		}
		if e.Kind == watcher.EntryWatchOpened || e.Kind == watcher.EntryWatchClosed {
			of = nil
		}
		of = append(of, e)
	}
	return of, nil
}

func (m *memoryJournal) LoadEntriesToRebuildEachLane(ctx context.Context, fold func(rules.LaneID, []watcher.Entry) error) error {
	m.Lock()
	lanes := map[rules.LaneID]bool{}
	for _, e := range m.entries {
		lanes[e.Lane] = true
	}
	m.Unlock()
	for lane := range lanes {
		entries, _ := m.ReadEntriesToRebuildLane(ctx, lane)
		if err := fold(lane, entries); err != nil {
			return err
		}
	}
	return nil
}

func (m *memoryJournal) entryCount() int {
	m.Lock()
	defer m.Unlock()
	return len(m.entries)
}

// summary returns a word per entry, without verdicts.
func (m *memoryJournal) summary() string {
	m.Lock()
	defer m.Unlock()
	var words []string
	for _, e := range m.entries {
		switch e.Kind {
		case watcher.EntryVerdicts:
		case watcher.EntryNoted:
			words = append(words, string(e.NoteTopic))
		case watcher.EntryWatchClosed:
			words = append(words, string(e.Outcome))
		default:
			words = append(words, string(e.Kind))
		}
	}
	return strings.Join(words, " ")
}

func (m *memoryJournal) lastEntry() watcher.Entry {
	m.Lock()
	defer m.Unlock()
	return m.entries[len(m.entries)-1]
}

// fakeServiceAndPrometheus is a service in which some versions are bad, its Prometheus, and its deployment tool.
type fakeServiceAndPrometheus struct {
	sync.Mutex
	liveVersion                     string
	badVersions                     []string
	isPrometheusDown                bool
	hasNoMetrics                    bool
	rollbackIdempotencyKeys         []string
	rollbackUnblockedCh             chan struct{} // rollbacks wait until it is closed; nil: they don't wait
	reportsLiveVersion              bool          // the tool knows what is live
	reportsLiveVersionAfterTakeover bool          // for tests that set reportsLiveVersion later
	isRollbackIdempotent            bool
	ignoresRollbackCancellation     bool // of a rollback that waits
	rollbackError                   error
	liveSince                       time.Time
}

func (w *fakeServiceAndPrometheus) setBadVersions(versions ...string) {
	w.Lock()
	defer w.Unlock()
	w.badVersions = versions
}

func (w *fakeServiceAndPrometheus) QueryInstant(_ context.Context, _ time.Time, queries []rules.Query) []rules.QueryResult {
	w.Lock()
	defer w.Unlock()
	out := make([]rules.QueryResult, len(queries))
	for i, q := range queries {
		switch {
		case w.isPrometheusDown:
			out[i].Err = rules.NewQueryError(rules.QueryServerError, "503")
		case w.hasNoMetrics:
		case slices.Contains(w.badVersions, q.PlaceholderValues["version"]):
			out[i].Samples = []rules.Sample{{Value: 5}}
		default:
			out[i].Samples = []rules.Sample{{Value: 0}}
		}
	}
	return out
}

func (w *fakeServiceAndPrometheus) QueryRange(ctx context.Context, from, to time.Time, step time.Duration, queries []rules.Query) [][]rules.QueryResult {
	return queryEachInstant(ctx, w, from, to, step, queries)
}

// queryEachInstant implements Sampler.QueryRange with QueryInstant.
func queryEachInstant(ctx context.Context, s interface {
	QueryInstant(ctx context.Context, at time.Time, queries []rules.Query) []rules.QueryResult
}, from, to time.Time, step time.Duration, queries []rules.Query,
) (results [][]rules.QueryResult) {
	for at := from; !at.After(to); at = at.Add(step) {
		for i, r := range s.QueryInstant(ctx, at, queries) {
			if i == len(results) {
				results = append(results, nil)
			}
			results[i] = append(results[i], r)
		}
	}
	return results
}

func (w *fakeServiceAndPrometheus) NewExecutor(_ map[string]any, s actions.RollbackSubject) (actions.Executor, error) {
	return fakeExecutor{w, s}, nil
}

type fakeExecutor struct {
	*fakeServiceAndPrometheus
	subject actions.RollbackSubject
}

func (h fakeExecutor) Rollback(ctx context.Context, key string) error {
	h.Lock()
	h.rollbackIdempotencyKeys = append(h.rollbackIdempotencyKeys, key)
	hang, fails := h.rollbackUnblockedCh, h.rollbackError
	if fails == nil {
		h.liveVersion = h.subject.TargetVersion
	}
	h.Unlock()
	if hang != nil && h.ignoresRollbackCancellation {
		<-hang
	}
	if hang != nil {
		select {
		case <-hang:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return fails
}

func (h fakeExecutor) LiveVersion(context.Context) (string, error) {
	h.Lock()
	defer h.Unlock()
	if !h.reportsLiveVersion {
		return "", actions.ErrLiveVersionNotConfigured
	}
	return h.liveVersion, nil
}

func (h fakeExecutor) IsIdempotent() bool { return h.isRollbackIdempotent }

// threeBadResultsRule is breached after three bad results in a row.
type threeBadResultsRule struct {
	name     string
	interval time.Duration
}

func (l threeBadResultsRule) Queries(d rules.Deployment) []rules.Query {
	return []rules.Query{{PromQLTemplate: l.name, PlaceholderValues: d.PlaceholderValues()}}
}

func (l threeBadResultsRule) NewEvidence(rules.Deployment) rules.Evidence {
	return &breachAfterThreeBadResultsEvidence{interval: l.interval}
}

type breachAfterThreeBadResultsEvidence struct {
	consecutiveBadResultCount int
	lastObservedAt            time.Time
	interval                  time.Duration
}

func (s *breachAfterThreeBadResultsEvidence) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	if !s.lastObservedAt.IsZero() && at.Sub(s.lastObservedAt) != s.interval {
		panic(fmt.Sprintf("instants out of order: %s after %s", at, s.lastObservedAt))
	}
	s.lastObservedAt = at
	if len(got[0].Samples) == 0 {
		return rules.Evaluation{Verdict: rules.VerdictNoData, MaxPower: rules.PowerAuto, Reason: "No data."}
	}
	if got[0].Samples[0].Value <= 1 {
		s.consecutiveBadResultCount = 0
		return rules.Evaluation{Verdict: rules.VerdictHealthy, MaxPower: rules.PowerAuto, Reason: "0% of requests fail."}
	}
	if s.consecutiveBadResultCount++; s.consecutiveBadResultCount < 3 {
		return rules.Evaluation{Verdict: rules.VerdictInconclusive, MaxPower: rules.PowerAuto, Reason: "5% of requests fail."}
	}
	return rules.Evaluation{Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto, Reason: "5% of requests fail. Limit: 1%."}
}

func buildThreeBadResultsRules(p rules.Plan) ([]rules.Rule, error) {
	var built []rules.Rule
	for _, spec := range p.Rules {
		built = append(built, threeBadResultsRule{spec.Name, time.Duration(p.EvaluationInterval)})
	}
	return built, nil
}

// ownerHarness runs replicas against a fakeServiceAndPrometheus.
type ownerHarness struct {
	// timeAdvances orders a change of plan before the ticks that read it: for the race detector, fake time orders nothing.
	timeAdvances atomic.Int64

	t *testing.T
	*fakeServiceAndPrometheus
	journal                    *memoryJournal
	plan                       *rules.Plan
	safetyGuards               watcher.ActiveSafetyGuards
	shutdownGracePeriod        time.Duration
	modifyConfigOfEveryReplica func(*loop.Config)
	replicas                   []*replica
}

type replica struct {
	*loop.Owner
	cancelRun func()
	stoppedCh chan struct{}
}

// runOwnerTest runs a test with fake time, one replica and an empty journal.
func runOwnerTest(t *testing.T, w *fakeServiceAndPrometheus, p *rules.Plan, play func(s *ownerHarness)) {
	t.Helper()
	runHarnessTest(t, &ownerHarness{fakeServiceAndPrometheus: w, plan: p}, play)
}

func runHarnessTest(t *testing.T, s *ownerHarness, play func(s *ownerHarness)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s.t, s.journal = t, &memoryJournal{}
		defer func() { // also after a failure: a running loop would never let the bubble end
			for _, r := range s.replicas {
				r.stopAndWait()
			}
		}()
		s.startReplica("a")
		play(s)
	})
}

func (s *ownerHarness) startReplica(name string) *replica {
	s.t.Helper()
	owner, err := loop.NewOwner(s.newOwnerConfig(name))
	if err != nil {
		s.t.Fatal(err)
	}
	ctx, kill := context.WithCancel(s.t.Context())
	if err := owner.LoadJournal(ctx); err != nil {
		s.t.Fatal(err)
	}
	r := &replica{Owner: owner, cancelRun: kill, stoppedCh: make(chan struct{})}
	go func() { _ = owner.Run(ctx, s.shutdownGracePeriod); close(r.stoppedCh) }()
	s.replicas = append(s.replicas, r)
	return r
}

func (r *replica) stopAndWait() {
	r.cancelRun()
	<-r.stoppedCh
}

func (s *ownerHarness) newOwnerConfig(name string) loop.Config {
	config := loop.Config{
		ReplicaName: name, Journal: s.journal, Sampler: s.fakeServiceAndPrometheus, BuildRules: buildThreeBadResultsRules,
		RollbackRunner:               actions.RollbackRunner{FindExecutorFactoryByName: func(string) (actions.ExecutorFactory, bool) { return s.fakeServiceAndPrometheus, true }, Logger: discardLogger},
		PlanForDeployment:            func(rules.Deployment) *rules.Plan { s.timeAdvances.Load(); return s.plan },
		ActiveSafetyGuardsForService: func(string) watcher.ActiveSafetyGuards { return s.safetyGuards },
	}
	if s.modifyConfigOfEveryReplica != nil {
		s.modifyConfigOfEveryReplica(&config)
	}
	return config
}

// deployAndAnnounce makes a version live and announces it to every replica.
func (s *ownerHarness) deployAndAnnounce(version string, changes ...func(*rules.Deployment)) {
	s.t.Helper()
	d := rules.Deployment{
		EventID: "event-" + version, Service: "checkout", Environment: "production", Version: version,
		Step: rules.DeploymentFinished, Strategy: rules.StrategyRolling, OccurredAt: time.Now(), DeployedBy: "ana",
	}
	for _, change := range changes {
		change(&d)
	}
	s.Lock()
	s.liveVersion, s.liveSince = version, time.Now()
	s.Unlock()
	for _, r := range s.replicas {
		err := r.SubmitDeploymentEvent(s.t.Context(), d)
		if err != nil && !errors.Is(err, watcher.ErrNotActive) {
			s.t.Fatal(err)
		}
	}
}

func (s *ownerHarness) deployAndPass(version string) {
	s.t.Helper()
	s.deployAndAnnounce(version)
	s.advanceFakeTime(31 * time.Minute)
	if got := s.lastOutcomeOfCheckout(); got != watcher.OutcomePassed {
		s.t.Fatalf("%s ended as %q, want passed; journal: %s", version, got, s.journal.summary())
	}
}

func (s *ownerHarness) advanceFakeTime(d time.Duration) {
	s.timeAdvances.Add(1)
	<-time.After(d) // fake time
	synctest.Wait()
}

// lastOutcomeOfCheckout returns the outcome of the last watch of checkout that ended.
func (s *ownerHarness) lastOutcomeOfCheckout() watcher.WatchOutcome {
	past := s.ledgerOfCheckout().PastWatches
	if len(past) == 0 {
		return ""
	}
	return past[len(past)-1].Outcome
}

func (s *ownerHarness) ledgerOfCheckout() watcher.Ledger {
	entries, _ := s.journal.ReadEntriesToRebuildLane(s.t.Context(), watchertest.CheckoutLaneID)
	return watcher.RebuildLane(watchertest.CheckoutLaneID, entries).Ledger
}

// journalSummarySinceEarlierOne returns the journal's summary without the prefix mark, an earlier summary.
func (s *ownerHarness) journalSummarySinceEarlierOne(mark string) string {
	return strings.TrimSpace(strings.TrimPrefix(s.journal.summary(), mark))
}

func (s *ownerHarness) expectJournalSince(mark, want string) {
	s.t.Helper()
	if got := s.journalSummarySinceEarlierOne(mark); got != want {
		s.t.Errorf("journal: %s\nwant:    %s", got, want)
	}
}

// watchViewOfCheckout returns the watch of checkout, from the last replica.
func (s *ownerHarness) watchViewOfCheckout() watcher.WatchView {
	s.t.Helper()
	view, err := s.replicas[len(s.replicas)-1].ShowWatch(s.t.Context(), watcher.WatchRef{NumberEventIDOrService: "checkout"})
	if err != nil {
		s.t.Fatal(err)
	}
	return view
}
