package loop

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/bakewatch/bakewatch/internal/rename"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/budget"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/cause"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/controls"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/desk"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/lanes"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/pages"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/query"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/releases"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/rounds"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/schedule"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/signs"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/tasks"
	"github.com/bakewatch/bakewatch/watcher/loop/internal/versions"
)

// Owner drives the lanes of one replica: it journals their entries and runs their rollbacks. One goroutine, Run, owns its
// fields. It is also the [watcher.Desk] of these lanes.
type Owner struct {
	Config
	*frontDesk
	tasks     *tasks.Loop
	lanes     *lanes.Table
	budget    *budget.Tracker
	scheduler *schedule.Scheduler
	rounds    *rounds.Pipeline
	causes    *cause.Finder
	signs     *signs.Finder
	looks     *looker
	versions  *versions.Follower
	pages     *pages.Book
	proposals *proposalFollower
	controls  *controls.Keeper
	releases  *releases.Coordinator

	hasStarted       atomic.Bool   // Run was called
	loopDoneCh       chan struct{} // closed when Run returns
	isTickUnfinished bool          // the next tick follows at once

	announcementsCh         chan announcement
	slotsWithoutPlan        chan struct{} // see maxAnnouncementsWithoutPlan
	lastFullBatchOfEventsAt time.Time
	names                   atomic.Pointer[rename.Names]

	states             lanes.Slots[*laneState] // by value, each importer would compile a wrapper for every method of Lane
	changeCount        atomic.Uint64
	liveQuestions      atomic.Int32 // under way
	statusEntryLimiter *rate.Limiter
	journalProblems    atomic.Pointer[[]JournalProblem] // as of the last tick
	lastDamagedCharge  watcher.Entry                    // zero: the journal had none when it was loaded

	grants                map[string]*grantExecution // that this process may execute, by idempotency key
	runningRollbackCount  int
	endedRollbacksCh      chan rollbackEnd
	unwrittenRollbackEnds []rollbackEnd // to be appended again
}

// NewOwner returns an owner without lanes. Call LoadJournal, then Run.
func NewOwner(c Config) (*Owner, error) {
	if err := c.checkAndApplyDefaults(); err != nil {
		return nil, err
	}
	o := &Owner{
		Config: c, tasks: tasks.NewLoop(c.Now, c.Logger), lanes: lanes.NewTable(), pages: pages.NewBook(), loopDoneCh: make(chan struct{}),
		announcementsCh: make(chan announcement), slotsWithoutPlan: make(chan struct{}, maxAnnouncementsWithoutPlan),
		statusEntryLimiter: rate.NewLimiter(maxStatusEntriesPerSecond, maxStatusEntriesAtOnce),
		grants:             map[string]*grantExecution{}, endedRollbacksCh: make(chan rollbackEnd),
	}
	apply, queries := o.applyInputAndStartRollback, query.Runner{Loop: o.tasks, Sampler: c.Sampler}
	o.budget = budget.New(budget.Config{
		Journal: c.Journal, ReplicaName: c.ReplicaName, LeaseEpoch: c.LeaseEpoch, Partition: c.Partition,
		Limit: c.CurrentOverallBudgetLimit, CountEntry: c.MetricsRecorder.CountEntry, Now: c.Now, Log: c.Logger,
	})
	o.rounds = rounds.NewPipeline(o.tasks, o.lanes)
	o.causes = cause.New(cause.Config{Loop: o.tasks, Lanes: o.lanes, Queries: queries, Rounds: o.rounds, Apply: apply, PlansInEnvironment: o.listPlansOfNeighbors})
	o.signs = &signs.Finder{Loop: o.tasks, Queries: queries, Rounds: o.rounds, Apply: apply}
	o.looks = &looker{Loop: o.tasks, Queries: queries, Apply: apply, BuildRules: c.BuildRules, PlanForDeployment: c.PlanForDeployment}
	o.versions = versions.New(versions.Config{
		Loop: o.tasks, Lanes: o.lanes, Queries: queries, Apply: apply, QueryLiveVersion: c.RollbackRunner.QueryLiveVersion,
		PlanForDeployment: c.PlanForDeployment, PlansAndEnvironments: o.newDiscoverablePlansFunc(), DiscoveryInterval: c.DiscoveryInterval,
	})
	advancer, _ := c.RollbackRunner.(proposalAdvancer)
	o.proposals = &proposalFollower{
		Loop: o.tasks, Apply: apply, Runner: advancer, ConfirmLease: c.ConfirmLease,
		Guards: c.ActiveSafetyGuardsForService, PlanForDeployment: c.PlanForDeployment,
	}
	starters, _ := c.RollbackRunner.(controls.Finder)
	o.controls = &controls.Keeper{Loop: o.tasks, Lanes: o.lanes, Apply: apply, Runner: starters, ConfirmLease: c.ConfirmLease}
	costs, _ := c.MetricsRecorder.(schedule.CostRecorder) // the released interface can't grow
	o.scheduler = schedule.New(schedule.Config{
		Loop: o.tasks, Lanes: o.lanes, Queries: queries, Rounds: o.rounds, BuildRules: c.BuildRules, Apply: apply,
		MatchVersion: o.versions.MatchIfDue, AreEventsQueuingUp: o.areEventsQueuingUp, Costs: costs,
		Guard: func(ctx context.Context, h *lanes.State, do func() error) error {
			return o.runAndSuspendLaneOnRepeatedPanic(ctx, o.stateOf(h), do)
		},
	})
	complete := func(h *lanes.State, in watcher.LaneInput) watcher.LaneInput {
		return o.completeLaneInput(o.stateOf(h), in)
	}
	surveyors, _ := c.RollbackRunner.(releases.SurveyorFinder)
	o.releases = releases.New(releases.Config{
		Loop: o.tasks, Lanes: o.lanes, Runner: surveyors, Apply: apply, ApplyAll: o.applyInputsAndStartRollbacks, Complete: complete,
		Conditions: o.conditionsOfPart, PlanForDeployment: c.PlanForDeployment, PlansInEnvironment: c.PlansInEnvironment,
	})
	o.frontDesk = desk.New(desk.Config{
		Loop: o.tasks, Lanes: o.lanes, Budget: o.budget, Apply: apply, ApplyAll: o.applyInputsAndStartRollbacks,
		Complete: complete, Releases: o.releases, HoldOf: c.HoldOf, Names: o.names.Load,
		Journal: c.Journal, Partition: c.Partition, PartitionOfLane: c.PartitionOfLane, PlanForDeployment: c.PlanForDeployment,
		ActiveSafetyGuardsForService: c.ActiveSafetyGuardsForService, RollbackSwitch: c.RollbackSwitch, OnCallPeopleForPlan: c.OnCallPeopleForPlan,
		CurrentArmingPermissions: c.CurrentArmingPermissions, CurrentPeopleDirectory: c.CurrentPeopleDirectory,
	})
	o.rounds.Stages = o.stages()
	return o, nil
}

// LoadJournal restores all lanes from the journal. It changes nothing outside this process.
func (o *Owner) LoadJournal(ctx context.Context) error {
	err := o.Journal.LoadEntriesToRebuildEachLane(ctx, func(id rules.LaneID, entries []watcher.Entry) error {
		if id == watcher.BudgetJournalLaneID {
			o.lastDamagedCharge = o.budget.Load(entries)
			return nil
		}
		if !o.ownsLoadedLane(id, entries) {
			o.rememberLaneOfOtherPartition(watcher.RebuildLane(id, entries))
			return nil
		}
		h := o.getOrCreateLaneState(id)
		o.restoreLaneFromEntries(h, entries)
		if grant, owed := h.UnfinishedRollbackGrant(); owed {
			o.grants[grant.IdempotencyKey()] = &grantExecution{isResumed: true}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("read the journal: %w", err)
	}
	var problems []JournalProblem
	for _, h := range o.lanes.All {
		problems = o.stateOf(h).appendJournalProblems(problems)
	}
	o.publishJournalProblems(problems)
	o.lanes.ForwardMissedVotes()
	return nil
}

// laneState is a lane and how writing to it has gone.
type laneState struct {
	*lanes.State
	panicCount          int
	awaitsFirstVerdict  bool          // of a watch that this replica opened
	blockedEntry        *blockedEntry // nil: nothing important waits for the journal
	graveHarmDueAt      time.Time     // when a round first had it; zero: none waits for its note
	appendErrorLoggedAt time.Time
	clockStep           *watcher.ClockStep
}

func (o *Owner) getOrCreateLaneState(id rules.LaneID) *laneState { return o.stateOf(o.lanes.Get(id)) }

func (o *Owner) stateOf(h *lanes.State) *laneState {
	slot := o.states.Of(h)
	if *slot == nil {
		*slot = &laneState{}
	}
	state := *slot
	state.State = h
	return state
}

// CountChanges returns how many entries were written, apart from the periodic verdicts. ListLanes shows them already.
func (o *Owner) CountChanges() uint64 { return o.changeCount.Load() }
