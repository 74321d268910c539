package loop

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/release"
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
	// AssumesLiveVersion says that it only repeats what should be live.
	AssumesLiveVersion bool
	BuildRules         func(rules.Plan) ([]rules.Rule, error)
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
	CurrentOverallBudgetLimit func() rules.OverallBudget
	// CurrentArmingPermissions returns who may arm rollbacks; nil: every identified person.
	CurrentArmingPermissions func() authority.ArmingPermissions
	// CurrentPeopleDirectory identifies people; nil: names from local connections are trusted.
	CurrentPeopleDirectory func() authority.PeopleDirectory
	// LooksLater lets it look at live versions again, as their plans say.
	LooksLater bool
	// FollowsUp lets it go on reading after a rollback, and after a watch with too little traffic.
	FollowsUp bool
	// HoldOf returns what a rollback has paused for a lane. It may be nil.
	HoldOf func(rules.LaneID) release.Hold
	// OnEntry gets each entry of a service that was appended, and the lane after it. It may be nil.
	OnEntry func(*watcher.Lane, watcher.Entry)
	// OnRound gets a watch's evaluations before they are ruled on. It must neither block nor keep them. It may be nil.
	OnRound         func(*watcher.Watch, []rules.Evaluation)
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
		c.CurrentOverallBudgetLimit = func() rules.OverallBudget { return rules.OverallBudget{} }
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
