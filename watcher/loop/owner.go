package loop

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// Config configures an Owner. Its functions must not block, and may be called concurrently.
type Config struct {
	ReplicaName    string // written into every entry
	LeaseEpoch     uint64 // of this replica's lease
	Journal        Journal
	Sampler        Sampler
	RollbackRunner RollbackRunner
	BuildRules     func(rules.Plan) ([]rules.Rule, error)
	// Partition is written into every entry; empty: this replica owns all lanes.
	Partition string
	// PartitionOfLane returns who owns a lane, or "" if no partition claims it. It is required with Partition.
	PartitionOfLane func(rules.LaneID) string
	// Now returns the time in UTC. It should only step within StepClock; nil: the machine's clock.
	Now func() time.Time
	// PlanForDeployment returns the plan that covers a deployment, or nil. SubmitDeploymentEvent calls it.
	PlanForDeployment func(rules.Deployment) *rules.Plan
	// SuggestPlan is optional. It says which plan may be meant by a deployment that has none.
	SuggestPlan func(rules.Deployment) string
	// ConfirmLease asks the server, and returns ErrAnotherReplicaMayBeActive if the lease is lost; nil: there is
	// no lease. It may block.
	ConfirmLease func(context.Context) error
	// ReadUnhandledEvents returns the lane's events that the server has stored, and that may not have been submitted
	// yet; nil: there are none. It may block.
	ReadUnhandledEvents func(context.Context, rules.LaneID) ([]rules.Deployment, error)
	// PlansInEnvironment returns the plans in force for an environment. Their services are looked at before a
	// rollback without a control group; nil: only other watches are.
	PlansInEnvironment func(environment string) []rules.Plan
	// PlansAndEnvironments returns all plans in force, and the environments of the daemon's file; nil: no versions
	// are discovered.
	PlansAndEnvironments func() ([]rules.Plan, []string)
	DiscoveryInterval    time.Duration // 0: a minute
	// ActiveSafetyGuardsForService returns what limits rollbacks of a service now; nil: nothing does.
	ActiveSafetyGuardsForService func(service string) watcher.ActiveSafetyGuards
	RollbackSwitch               RollbackSwitch
	// OnCallPeopleForPlan returns who is on call in the plan's groups that have a schedule; nil: the people
	// named in the plan are asked.
	OnCallPeopleForPlan func(rules.Plan) watcher.OnCallPeople
	// CurrentOverallBudgetLimit returns how many rollbacks without votes all lanes may do together; nil:
	// unlimited.
	CurrentOverallBudgetLimit func() *rules.UnattendedRollbackBudget
	// CurrentArmingPermissions returns who may arm rollbacks; nil: every identified person.
	CurrentArmingPermissions func() authority.ArmingPermissions
	// CurrentPeopleDirectory identifies people; nil: names from local connections are trusted.
	CurrentPeopleDirectory func() authority.PeopleDirectory
	// OnEntry gets each entry of a service that was appended, and the lane after it. It may be nil.
	OnEntry         func(*watcher.Lane, watcher.Entry)
	Logger          *slog.Logger
	MetricsRecorder MetricsRecorder // nil: nothing is counted
}

func (c *Config) checkAndApplyDefaults() error {
	if c.Journal == nil || c.Sampler == nil || c.RollbackRunner == nil || c.BuildRules == nil || c.PlanForDeployment == nil {
		return errors.New("loop: Config needs Journal, Sampler, RollbackRunner, BuildRules and PlanForDeployment")
	}
	if c.ActiveSafetyGuardsForService == nil {
		c.ActiveSafetyGuardsForService = func(string) watcher.ActiveSafetyGuards { return watcher.ActiveSafetyGuards{} }
	}
	if c.ConfirmLease == nil {
		c.ConfirmLease = func(context.Context) error { return nil }
	}
	if c.ReadUnhandledEvents == nil {
		c.ReadUnhandledEvents = func(context.Context, rules.LaneID) ([]rules.Deployment, error) { return nil, nil }
	}
	if c.PlansInEnvironment == nil {
		c.PlansInEnvironment = func(string) []rules.Plan { return nil }
	}
	if c.CurrentPeopleDirectory == nil {
		c.CurrentPeopleDirectory = func() authority.PeopleDirectory { return authority.PeopleDirectory{TrustsLocalNames: true} }
	}
	if c.CurrentArmingPermissions == nil {
		c.CurrentArmingPermissions = func() authority.ArmingPermissions { return authority.ArmingPermissions{} }
	}
	if c.OnCallPeopleForPlan == nil {
		c.OnCallPeopleForPlan = func(rules.Plan) watcher.OnCallPeople { return watcher.OnCallPeople{} }
	}
	if c.CurrentOverallBudgetLimit == nil {
		c.CurrentOverallBudgetLimit = func() *rules.UnattendedRollbackBudget { return nil }
	}
	if c.DiscoveryInterval == 0 {
		c.DiscoveryInterval = time.Minute
	}
	if c.Now == nil {
		c.Now = func() time.Time { return time.Now().UTC() }
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.MetricsRecorder == nil {
		c.MetricsRecorder = noopMetricsRecorder{}
	}
	return nil
}

const tickInterval = time.Second / 4

// Owner drives all lanes of one replica. One goroutine, Run, owns its fields. Queries and rollbacks
// run in the background and send their results back to that goroutine.
type Owner struct {
	Config
	laneStatesByID              map[rules.LaneID]*laneState
	laneStates                  []*laneState                  // the same, quicker to walk
	featureFlagLanesByService   map[rules.LaneID][]*laneState // by the lane without a flag
	lanesOfOtherPartitions      map[rules.LaneID]*laneState   // only read, for attribution
	plansOfOtherPartitions      map[rules.LaneID]*rules.Plan  // of the last watch that was seen, reduced like those lanes
	targetFinder                targetFinder
	newLanePoller               newLanePoller
	changeCount                 atomic.Uint64
	laneSnapshotsByID           sync.Map // *laneSnapshot by rules.LaneID, for any goroutine
	loopFunctionsCh             chan func(context.Context)
	requestsCh                  chan func(context.Context) // of people: they don't queue behind results
	announcementsCh             chan announcement
	slotsWithoutPlan            chan struct{} // see maxAnnouncementsWithoutPlan
	endedRollbacksCh            chan rollbackEnd
	armingMu                    sync.Mutex    // keeps a change of the switch and its note together
	hasStarted                  atomic.Bool   // Run was called
	inputClosedCh               chan struct{} // closed when the loop accepts no more input
	loopDoneCh                  chan struct{} // closed when Run returns
	backgroundTasks             backgroundTasks
	baselineQueryCache          baselineQueryCache
	surveysByEnvironment        map[string]*environmentSurvey
	pagesByMetricsLoss          map[metricsLoss]metricsLossPage
	dueInstanceQueries          map[queryBatch]*ruleQueries // until the next tick
	waitingCatchUpsByPrometheus map[string][]ruleRef
	watchedLiveQueries          liveQueryQueue
	idleLiveQueries             liveQueryQueue
	discovery                   discoveryState
	sharedOutageChecks          []*environmentCheck
	journalProblems             atomic.Pointer[[]JournalProblem] // as of the last tick
	missedTicks                 atomic.Pointer[MissedTicks]
	lastOpenWatchCount          int
	lastQuestionCount           int
	tickCount                   int
	isTickUnfinished            bool // the next tick follows at once
	areEvaluatorsMissing        bool // the last tick had no time to build all
	lastFullBatchOfEventsAt     time.Time
	statusEntryLimiter          *rate.Limiter
	instanceQueryLimiters       map[string]*rate.Limiter // by Prometheus
	lastDamagedCharge           watcher.Entry            // zero: the journal had none when it was loaded
	rollbackBudgetTracker       *rollbackBudgetTracker
	unwrittenRollbackEnds       []rollbackEnd // to be appended again
}

// laneState is a lane and what this replica keeps in memory about its open watch.
type laneState struct {
	*watcher.Lane          // shared with snapshots: replace it to change it
	index              int // in Owner.laneStates
	liveVersionTracker *liveVersionTracker
	targetSearch       targetSearch

	watchEvaluator     *watchEvaluator
	noRuleDueUntil     time.Time // see watchEvaluator.noRuleDueUntil
	nothingDueUntil    time.Time // see timeOfNextDueWork; every input and result resets it
	isQuiet            bool      // it has no journal problem and no urgent query of its live version
	hasQuestion        bool      // as of its last turn
	panicCount         int
	awaitsFirstVerdict bool // of a watch that this replica opened

	blockedEntry        *blockedEntry // nil: nothing important waits for the journal
	appendErrorLoggedAt time.Time
	unwrittenVotes      []authority.Vote // forwarded ones, and votes to keep that the journal refused
	clockStep           *watcher.ClockStep
}

// NewOwner returns an owner without lanes. Call LoadJournal, then Run.
func NewOwner(c Config) (*Owner, error) {
	if err := c.checkAndApplyDefaults(); err != nil {
		return nil, err
	}
	return &Owner{
		Config: c, laneStatesByID: map[rules.LaneID]*laneState{}, featureFlagLanesByService: map[rules.LaneID][]*laneState{}, slotsWithoutPlan: make(chan struct{}, maxAnnouncementsWithoutPlan),
		lanesOfOtherPartitions:      map[rules.LaneID]*laneState{},
		plansOfOtherPartitions:      map[rules.LaneID]*rules.Plan{},
		surveysByEnvironment:        map[string]*environmentSurvey{},
		pagesByMetricsLoss:          map[metricsLoss]metricsLossPage{},
		waitingCatchUpsByPrometheus: map[string][]ruleRef{},
		dueInstanceQueries:          map[queryBatch]*ruleQueries{},
		loopFunctionsCh:             make(chan func(context.Context)), requestsCh: make(chan func(context.Context)), announcementsCh: make(chan announcement), endedRollbacksCh: make(chan rollbackEnd), inputClosedCh: make(chan struct{}), loopDoneCh: make(chan struct{}),
		statusEntryLimiter:    rate.NewLimiter(maxStatusEntriesPerSecond, maxStatusEntriesAtOnce),
		instanceQueryLimiters: map[string]*rate.Limiter{},
		backgroundTasks:       newBackgroundTasks(), baselineQueryCache: baselineQueryCache{seriesByKey: map[baselineKey]*queriedBaselineSeries{}}, rollbackBudgetTracker: &rollbackBudgetTracker{budgetJournalLane: watcher.Lane{ID: BudgetJournalLaneID}, overallBudgetLimitFunc: c.CurrentOverallBudgetLimit},
	}, nil
}

// LoadJournal restores all lanes from the journal. It changes nothing outside this process.
func (o *Owner) LoadJournal(ctx context.Context) error {
	err := o.Journal.LoadEntriesToRebuildEachLane(ctx, func(id rules.LaneID, entries []watcher.Entry) error {
		if id == BudgetJournalLaneID {
			o.rollbackBudgetTracker.budgetJournalLane = watcher.RebuildLane(id, entries)
			o.rememberLastDamagedCharge()
			return nil
		}
		if !o.ownsLoadedLane(id, entries) {
			o.rememberLaneOfOtherPartition(watcher.RebuildLane(id, entries))
			return nil
		}
		h := o.getOrCreateLaneState(id)
		o.restoreLaneFromEntries(h, entries)
		if grant, owed := h.UnfinishedRollbackGrant(); owed {
			o.backgroundTasks.grantExecutionsByIdempotencyKey[grant.IdempotencyKey()] = &grantExecution{runOrResume: o.RollbackRunner.Resume}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("read the journal: %w", err)
	}
	var problems []JournalProblem
	for _, h := range o.laneStates {
		problems = h.appendJournalProblems(problems)
	}
	o.publishJournalProblems(problems)
	o.forwardMissedVotes()
	return nil
}

// ErrAnotherReplicaMayBeActive is the cause to cancel Run's context with when another replica may be active now.
var ErrAnotherReplicaMayBeActive = errors.New("another replica may be active now")

// Run drives all lanes until ctx ends. It then waits up to grace for running rollbacks, or not at
// all if ctx ended with ErrAnotherReplicaMayBeActive as its cause. The next replica that loads the journal resumes
// what didn't finish. An owner runs only once.
func (o *Owner) Run(ctx context.Context, grace time.Duration) error {
	if o.hasStarted.Swap(true) {
		return errors.New("loop: an owner runs only once")
	}
	acting, stop := context.WithCancelCause(context.WithoutCancel(ctx))
	defer close(o.loopDoneCh)
	defer stop(nil)
	o.backgroundTasks.ctx = acting
	for id := range o.laneStatesByID {
		_ = o.applyInputAndStartRollback(ctx, id, watcher.LaneInput{})
	}
	t := time.NewTicker(tickInterval)
	defer t.Stop()
	for {
		nextTick := t.C
		if o.isTickUnfinished {
			nextTick = time.After(0)
		}
		select {
		case <-ctx.Done():
			cause := actions.ErrDaemonStops
			if errors.Is(context.Cause(ctx), ErrAnotherReplicaMayBeActive) {
				grace, cause = 0, ErrAnotherReplicaMayBeActive
			}
			o.closeInputAndWaitForRollbacks(func() { stop(cause) }, grace)
			return nil
		case do := <-o.loopFunctionsCh:
			do(ctx)
			o.handleInputThatWaits(ctx)
		case do := <-o.requestsCh:
			do(ctx)
		case event := <-o.announcementsCh:
			o.handleWaitingAnnouncements(ctx, event)
		case end := <-o.endedRollbacksCh:
			o.handleRollbackEnd(acting, end) // with its own context: the result is recorded even if ctx has just ended
		case <-nextTick:
			o.tick(ctx, o.Now())
			o.handleInputThatWaits(ctx)
		}
	}
}

// cancelledRollbackTimeout is how long rollbacks may take to return after their context was cancelled.
const cancelledRollbackTimeout = time.Second

// closeInputAndWaitForRollbacks records the results of running rollbacks. No new ones start.
func (o *Owner) closeInputAndWaitForRollbacks(stop func(), grace time.Duration) {
	close(o.inputClosedCh)
	ctx := context.WithoutCancel(o.backgroundTasks.ctx)
	late, over := time.After(grace), time.After(grace+cancelledRollbackTimeout)
	last, cancel := context.WithTimeout(ctx, grace)
	defer cancel()
	o.retryUnwrittenRollbackEnds(last)
	for o.backgroundTasks.runningRollbackCount > 0 {
		select {
		case end := <-o.endedRollbacksCh:
			o.handleRollbackEnd(ctx, end)
		case <-late:
			stop()
		case <-over:
			return
		}
	}
	stop()
	o.backgroundTasks.runningQueriesWaitGroup.Wait()
}

func (o *Owner) getOrCreateLaneState(id rules.LaneID) *laneState {
	h, ok := o.laneStatesByID[id]
	if !ok {
		h = &laneState{Lane: &watcher.Lane{ID: id}, index: len(o.laneStates)}
		o.laneStatesByID[id], o.laneStates = h, append(o.laneStates, h)
		if service := id.WithoutFeatureFlag(); service != id {
			o.featureFlagLanesByService[service] = append(o.featureFlagLanesByService[service], h)
		}
	}
	return h
}
