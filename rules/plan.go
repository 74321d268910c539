package rules

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/internal/pace"
	"github.com/bakewatch/bakewatch/internal/paging"
	"github.com/bakewatch/bakewatch/internal/planorigin"
)

// Duration is written as "30m", "1d" or "90s".
type Duration = model.Duration

// Plan is the rollback plan of one service, checked and with all defaults and presets applied. The
// journal stores it with every watch.
type Plan struct {
	Service             string            `json:"service"`
	Aliases             []string          `json:"aliases,omitempty"`
	Owner               string            `json:"owner"`
	File                string            `json:"file"`
	Hash                string            `json:"hash"` // of the resolved plan
	TemplateName        string            `json:"extends,omitempty"`
	CoveredEnvironments []string          `json:"environments,omitempty"`
	Tier                int               `json:"tier,omitempty"` // 1 (most critical) to 4; 0: not set
	Labels              map[string]string `json:"labels,omitempty"`
	Links               map[string]string `json:"links,omitempty"` // addresses with placeholders, by label

	PrometheusName     string   `json:"source"`
	IngestionDelay     Duration `json:"settle"`   // how long until Prometheus has all samples of an instant
	EvaluationInterval Duration `json:"interval"` // how often rules are evaluated
	BakeDuration       Duration `json:"bake"`
	MinBakeDuration    Duration `json:"bake_min"`
	MaxRolloutDuration Duration `json:"roll_out"`
	MaxBlindDuration   Duration `json:"blind_for"`
	// WatchesEdits makes a restart after an edit of a ConfigMap a release.
	WatchesEdits bool `json:"watch_configmaps,omitempty"`
	// WaitIfUnsure is how long a rollback waits for a start, or for late trouble to end; nil: the default.
	WaitIfUnsure *Duration `json:"wait_if_unsure,omitempty"`
	Pace         pace.Pace `json:"pace,omitempty"`
	// FalseAlarmRate is the share of healthy deployments that may breach by chance, for all rules
	// together.
	FalseAlarmRate Probability `json:"false_alarms,omitempty"`
	// Objective is for reports and for `ready`; 0: not set.
	Objective Objective `json:"objective,omitempty"`
	// EarlyPassGroups may pass a version before its bake is over.
	EarlyPassGroups []string `json:"pass_by,omitempty"`
	// RulesAcceptedByLabel may have a change accepted by the event's label accept.
	RulesAcceptedByLabel []string `json:"accept_by_label,omitempty"`
	// DependsOn are services that may cause a breach instead.
	DependsOn []string `json:"depends_on,omitempty"`
	// ReferenceServices serve as control groups for rules that have no other.
	ReferenceServices []string `json:"reference_services,omitempty"`

	Discovery DiscoveryMode `json:"discover,omitempty"`
	Release   ReleaseChoice `json:"release,omitempty"`
	// OwnSigns is a selector with the labels of the service's own counters of failures; empty: they aren't read.
	OwnSigns string `json:"own_signs,omitempty"`
	// IgnoresCallers means that services which depend on this one aren't read during its watches.
	IgnoresCallers bool `json:"ignores_callers,omitempty"`
	// OnlyTellsOfCallers means that one which got worse is a remark.
	OnlyTellsOfCallers bool `json:"only_tells_of_callers,omitempty"`

	// LaterLooks are when a live version is looked at again; nil: the default.
	LaterLooks []string `json:"later_looks,omitzero"`

	// StageSpecs has the stages that the plan names. See StageBakeDuration for others.
	StageSpecs []StageSpec `json:"stages,omitempty"`

	SeriesSelection SeriesSelection   `json:"select"`
	Rules           []RuleSpec        `json:"rules"`
	Rollbacks       []RollbackSpec    `json:"rollbacks,omitempty"`
	Authorities     []AuthorityClause `json:"authorities,omitempty"`
	// PeopleByGroup has every group that Authorities, Ready and PowerLimitPolicies name. For a group with an
	// on-call schedule, these are the people to ask if the schedule is unavailable.
	PeopleByGroup map[string][]string `json:"groups,omitempty"`
	// NamesByPerson has everyone in the daemon's file, with their logins and addresses. If it is empty, every name is a person.
	NamesByPerson map[string][]string `json:"people,omitempty"`
	// Bots are those of the daemon's file.
	Bots BotNames `json:"bots,omitempty"`
	// OnCallScheduleByGroup are by group: a service and the schedule's ID, such as "pagerduty:PABC".
	OnCallScheduleByGroup map[string]string `json:"schedules,omitempty"`
	// PagingChannelsByGroup are by group.
	PagingChannelsByGroup map[string][]string `json:"pages,omitempty"`
	// Calendars are those that the plan or its policies name, those that limit power, and release freezes.
	Calendars map[string]Calendar `json:"calendars,omitempty"`
	// PowerLimitPolicies are those of the daemon's file that may match this plan.
	PowerLimitPolicies []PowerLimitPolicy `json:"policies,omitempty"`
	// UnattendedRollbackBudget is for each lane; nil: no limit.
	UnattendedRollbackBudget *UnattendedRollbackBudget `json:"budget,omitempty"`
	// IsBudgetFuse means that no one has written that budget. Rollbacks that were seen to help don't count then.
	IsBudgetFuse bool `json:"budget_is_fuse,omitempty"`
	// HasOwnRollbackBudget means that the plan sets its budget, and not the daemon's file.
	HasOwnRollbackBudget bool                 `json:"own_budget,omitempty"`
	NotificationChannels NotificationChannels `json:"notify"`
	Paging               paging.Choices       `json:"paging,omitzero"`
	// WaivesExtraVote is waive_extra_vote of the daemon's file.
	WaivesExtraVote bool `json:"waive_extra_vote,omitempty"`
	// Ready is nil if the plan has only the defaults.
	Ready *ReadySpec `json:"ready,omitempty"`
	// Origin says where its values come from, and whether a mistake keeps it from acting without people.
	Origin planorigin.Origin `json:"origin,omitzero"`

	formerPlanFields
}

// FindRule returns the rule with this name.
func (p Plan) FindRule(name string) (RuleSpec, bool) {
	for _, spec := range p.Rules {
		if spec.Name == name {
			return spec, true
		}
	}
	return RuleSpec{}, false
}

// RollbackForStrategy returns the first [[rollback]] that matches the strategy.
func (p Plan) RollbackForStrategy(strategy DeploymentStrategy) (RollbackSpec, bool) {
	for _, r := range p.Rollbacks {
		if len(r.DeploymentStrategies) == 0 || slices.Contains(r.DeploymentStrategies, strategy) {
			return r, true
		}
	}
	return RollbackSpec{}, false
}

// StageSpec is one [[stage]] of a plan: how long Bakewatch watches this stage of a canary or
// rolling deployment before the next one may begin.
type StageSpec struct {
	StageName    string   `json:"at" toml:"at" doc:"The stage's name in events, such as \"25%\". Required."`
	BakeDuration Duration `json:"bake" toml:"bake" doc:"How long to watch the stage before it can be promoted. Required."`
}

// StageBakeDuration returns how long a stage bakes. The default is BakeDuration.
func (p Plan) StageBakeDuration(stage string) Duration {
	for _, s := range p.StageSpecs {
		if s.StageName == stage {
			return s.BakeDuration
		}
	}
	return p.BakeDuration
}

// CoversEnvironment reports whether the plan is for this environment.
func (p Plan) CoversEnvironment(environment string) bool {
	return len(p.CoveredEnvironments) == 0 || slices.Contains(p.CoveredEnvironments, environment)
}

// MixesEnvironments reports whether its rules read the same series in each environment, and nothing tells their versions apart.
func (p Plan) MixesEnvironments() bool {
	s := p.SeriesSelection
	if s.TellsVersionsApart() || len(p.CoveredEnvironments) == 1 && !strings.Contains(p.CoveredEnvironments[0], "*") {
		return false
	}
	text, _ := json.Marshal([]any{s, p.Rules}) // it was decoded from TOML or JSON
	return !tellingPlaceholder.Match(text)
}

var tellingPlaceholder = regexp.MustCompile(`\$\{?(environment|version)\b`)

// SeriesSelection says how to find the service's series, and how to tell its versions apart: by at
// most one of VersionLabel, VersionJoin, SlotMatchers and PodLabel. Without any of them, versions cannot be
// told apart.
type SeriesSelection struct {
	LabelMatchers map[string]string            `json:"match,omitempty" toml:"match" doc:"Label values to add to every selector. They can contain placeholders."`
	VersionLabel  string                       `json:"version,omitempty" toml:"version" doc:"Label that tells versions apart."`
	VersionJoin   *VersionJoin                 `json:"join,omitempty" toml:"join" doc:"If another metric of the same target has the version."`
	SlotMatchers  map[string]map[string]string `json:"slots,omitempty" toml:"slots" doc:"Matchers of each slot. The event names the slot."`
	PodLabel      string                       `json:"pods,omitempty" toml:"pods" doc:"Label with the pod's name. The followed cluster says which pods a version has."`

	// A series is a probe's if one of RouteLabels has a route of Probes or UsualProbes.
	RouteLabels []string `json:"route_labels,omitempty" toml:"route_labels" doc:"Labels that may hold a request's route. At most 8. Default: the preset's."`
	Probes      []string `json:"probes,omitempty" toml:"probes" doc:"More routes that rules leave out, such as \"/status\". * stands for any text. At most 500 bytes."`
	UsualProbes []string `json:"usual_probes,omitempty" toml:"usual_probes" doc:"Replaces the preset's routes of health checks and scrapes. With [], they count like users."`
}

// TellsVersionsApart reports whether each instance's version is known, even within one slot.
func (s SeriesSelection) TellsVersionsApart() bool {
	return s.VersionLabel != "" || s.VersionJoin != nil || s.PodLabel != ""
}

// VersionJoin finds a target's version in the labels of another metric.
type VersionJoin struct {
	MetricName   string   `json:"metric" toml:"metric" doc:"Such as target_info."`
	SharedLabels []string `json:"on" toml:"on" doc:"Labels that both metrics share."`
	VersionLabel string   `json:"label" toml:"label" doc:"Label of metric with the version."`
}

// RollbackSpec is one [[rollback]] of a plan: how to roll back.
type RollbackSpec struct {
	DeploymentStrategies             []DeploymentStrategy `json:"strategies,omitempty" toml:"strategies" doc:"Strategies that it is for. Default: all."`
	ExecutorName                     string               `json:"use" toml:"use" doc:"An [executor.NAME] of the config file. Required."`
	ExecutorOptions                  map[string]any       `json:"with,omitempty" toml:"with" doc:"Options of the executor for this service."`
	TargetChoice                     RollbackTargetChoice `json:"target" toml:"target" doc:"The last version that served without harm, or the one that was live before."`
	ExpectedDuration                 Duration             `json:"takes,omitempty" toml:"takes" doc:"Expected duration, shown in messages."`
	Timeout                          Duration             `json:"timeout" toml:"timeout" doc:"After this time the outcome is unknown, and a person is notified."`
	VerifyTimeout                    Duration             `json:"verify" toml:"verify" doc:"Limits must hold again after this time."`
	IsDeploymentReversible           *bool                `json:"reversible,omitempty" toml:"reversible" doc:"If not set, people are asked first. With false, Bakewatch never rolls back and offers otherwise."`
	ExecutorNameIfRollbackImpossible string               `json:"otherwise,omitempty" toml:"otherwise" doc:"The [executor.NAME] to offer if there is no way back."`
	RunbookURL                       string               `json:"runbook,omitempty" toml:"runbook" doc:"Link for people."`

	StartsControl bool `json:"control,omitempty" toml:"control" doc:"Whether one instance of the target starts beside a version in trouble, to compare the two. true: at the first sign of errors or slowness. false: never. Unset: two minutes before an automatic rollback. For the executors exec and kubernetes."`
	// ControlsBeforeRollback is set if the plan doesn't write control, and leaves both the decision and its time to Bakewatch.
	ControlsBeforeRollback bool `json:"control_before_rollback,omitempty" toml:"-"`

	Then *GitStep `json:"then,omitempty" toml:"then" doc:"Reverts the change in Git too, after the rollback."`
}

// GitStep takes Git back after another executor has rolled back.
type GitStep struct {
	ExecutorName    string         `json:"use" toml:"use" doc:"An [executor.NAME] of the kind git. Required."`
	ExecutorOptions map[string]any `json:"with,omitempty" toml:"with" doc:"Options of that executor for this service."`
}

// RollbackTargetChoice says which version a rollback deploys.
type RollbackTargetChoice string

// The rollback targets.
const (
	TargetLastPassed      RollbackTargetChoice = "last-passed" // the last version that served without harm
	TargetPreviousVersion RollbackTargetChoice = "previous"    // the version that was live before
)

// ValidValues lists the targets as they are written in a plan.
func (RollbackTargetChoice) ValidValues() []string {
	return []string{string(TargetLastPassed), string(TargetPreviousVersion)}
}

// NotificationChannels is [notify] of a plan: the channels of each audience.
type NotificationChannels struct {
	PagingChannels      []string `json:"page,omitempty" toml:"page" doc:"When a person is needed."`
	ChatChannels        []string `json:"chat,omitempty" toml:"chat" doc:"Everything."`
	StakeholderChannels []string `json:"stakeholders,omitempty" toml:"stakeholders" doc:"Plain words about a rollback and the recovery, and what tell_stakeholders in [ready] adds."`
}
