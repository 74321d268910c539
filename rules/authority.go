package rules

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/common/model"
)

// AuthorityClause is one [[authority]] of a plan: what may be done about a breach, and who decides. An
// empty matcher matches everything.
type AuthorityClause struct {
	RuleSeverities       []Severity           `json:"severity,omitempty" toml:"severity" doc:"Severities of the breached rule."`
	Environments         []string             `json:"environments,omitempty" toml:"environments" doc:"Environments of the deployment."`
	DeploymentStrategies []DeploymentStrategy `json:"strategies,omitempty" toml:"strategies" doc:"Deployment strategies."`
	Tiers                []int                `json:"tier,omitempty" toml:"tier" doc:"Tiers of the plan."`
	Labels               map[string]string    `json:"labels,omitempty" toml:"labels" doc:"Labels of the plan or the event."`
	CalendarNames        []string             `json:"calendar,omitempty" toml:"calendar" doc:"One of them must be on."`
	RuleNames            []string             `json:"rules,omitempty" toml:"rules" doc:"Names of rules."`
	DeployerNames        []string             `json:"deployers,omitempty" toml:"deployers" doc:"Who deployed."`
	BreachCauses         []BreachCause        `json:"attribution,omitempty" toml:"attribution" doc:"this deployment, another deployment, a dependency, ambient or cannot tell. The first allows every decision, the last at most asking, the others only notifying."`

	Power Power `json:"decide" toml:"decide" doc:"What Bakewatch may do. Required."`
	// RequiredVotesByGroup is how many people of each group must agree (PowerAsk), or who may object
	// (PowerVeto).
	RequiredVotesByGroup map[string]int    `json:"needs,omitempty" toml:"needs" doc:"How many people of each group must agree. With veto, who can object. Default, unless silence rolls back: one of the group that is named like the owner, or else of oncall."`
	VoteTimeout          Duration          `json:"within,omitempty" toml:"within" doc:"How long people have, from the first confirmed delivery. Default, unless silence rolls back: 15m."`
	Escalations          []EscalationStep  `json:"escalate,omitempty" toml:"escalate" doc:"Whom to ask next, in order, if there is no answer in time."`
	OnVoteTimeout        VoteTimeoutAction `json:"silence,omitempty" toml:"silence" renamed:"on_timeout" doc:"What happens without an answer after the last escalation. Default: keep."`
	// WithdrawQuestionOnRecovery withdraws a question if its rules recover. Otherwise the question
	// stays open.
	WithdrawQuestionOnRecovery bool     `json:"withdraw,omitempty" toml:"withdraw" doc:"Withdraw approval requests when the breach ends."`
	SnoozeDurationAfterKeep    Duration `json:"snooze,omitempty" toml:"snooze" doc:"After keep, time until the same approval can be requested again."`
}

// EscalationStep is who is asked next if there is no answer in time. People who were asked before may
// still answer.
type EscalationStep struct {
	AddedGroup    string   `json:"to" toml:"to" doc:"Group to ask as well."`
	RequiredVotes int      `json:"needs,omitempty" toml:"needs" doc:"How many of them must agree. Default: 1."`
	VoteTimeout   Duration `json:"within" toml:"within" doc:"How long they have, from the first confirmed delivery."`
}

// VoteTimeoutAction is what happens to a deployment if a question is not answered in time.
type VoteTimeoutAction string

// The actions on a vote timeout.
const (
	KeepOnVoteTimeout     VoteTimeoutAction = "keep"
	RollBackOnVoteTimeout VoteTimeoutAction = "roll-back"
)

// ValidValues lists the actions as they are written in a plan.
func (VoteTimeoutAction) ValidValues() []string {
	return []string{string(KeepOnVoteTimeout), string(RollBackOnVoteTimeout)}
}

// PowerLimitPolicy is one [[policy]] of the daemon's file: a limit that no plan can raise. An empty
// matcher matches everything.
type PowerLimitPolicy struct {
	Name                 string               `json:"name,omitempty" toml:"name" doc:"Name in rulings. Default: its number."`
	Services             []string             `json:"services,omitempty" toml:"services" doc:"Services, or globs such as \"pay-*\"."`
	PlanGlobs            []string             `json:"-" toml:"plans" doc:"Globs of the plans' files."`
	Environments         []string             `json:"environments,omitempty" toml:"environments" doc:"Environments of the deployment."`
	DeploymentStrategies []DeploymentStrategy `json:"strategies,omitempty" toml:"strategies" doc:"Deployment strategies."`
	Tiers                []int                `json:"tier,omitempty" toml:"tier" doc:"Tiers from [[assign]] or the plan."`
	Labels               map[string]string    `json:"labels,omitempty" toml:"labels" doc:"Labels from [[assign]], the plan or the event."`
	CalendarNames        []string             `json:"calendar,omitempty" toml:"calendar" doc:"One of them must be on."`
	// KnownEnvironments are all that the daemon's file names, if Environments is set.
	KnownEnvironments []string `json:"known_environments,omitempty" toml:"-"`

	MaxPower Power `json:"most" toml:"most" doc:"The most that plans may allow, or \"none\". Required without ready."`
	// MinVotesPerQuestionByGroup is added to what the plan requires.
	MinVotesPerQuestionByGroup map[string]int `json:"needs,omitempty" toml:"needs" doc:"People whom every approval request needs. Without them, nothing is decided."`
	ForbidsAcceptLabel         bool           `json:"forbid_accept_label,omitempty" toml:"forbid_accept_label" doc:"Only votes can accept a change, whatever accept_by_label in a plan says."`
	// Ready is nil if the policy only limits rollbacks.
	Ready *ReadyPolicy `json:"ready,omitempty" toml:"-"`
}

// AppliesTo reports whether all matchers of the policy match.
func (p PowerLimitPolicy) AppliesTo(plan Plan, d Deployment, now time.Time) bool {
	return isEmptyOrContains(p.Services, d.Service) &&
		p.MatchesEnvironmentAndLabels(plan, d) &&
		isEmptyOrContains(p.DeploymentStrategies, d.Strategy) &&
		isEmptyOrContains(p.Tiers, plan.Tier) &&
		plan.IsAnyCalendarActive(p.CalendarNames, now)
}

func isEmptyOrContains[E comparable](matcher []E, value E) bool {
	return len(matcher) == 0 || slices.Contains(matcher, value)
}

// MatchesEnvironmentAndLabels takes a label from the plan or from the event. Neither can deny what the other says.
func (p PowerLimitPolicy) MatchesEnvironmentAndLabels(plan Plan, d Deployment) bool {
	for name, value := range p.Labels {
		if plan.Labels[name] != value && d.Labels[name] != value {
			return false
		}
	}
	return p.AppliesInEnvironment(d.Environment)
}

// AppliesInEnvironment is also true for an unknown environment, which may be another spelling of any known one.
func (p PowerLimitPolicy) AppliesInEnvironment(name string) bool {
	isUnknown := len(p.KnownEnvironments) > 0 && !slices.Contains(p.KnownEnvironments, name)
	return len(p.Environments) == 0 || slices.Contains(p.Environments, name) || isUnknown
}

// UnattendedRollbackBudget limits how many rollbacks happen without a person in a period. The zero
// value, written as "none", sets no limit.
type UnattendedRollbackBudget struct {
	MaxUnattendedRollbacks int      `json:"most"`
	Period                 Duration `json:"per"`
}

// String returns the budget as it is written in a plan: "2 in 24h".
func (b UnattendedRollbackBudget) String() string {
	if b == (UnattendedRollbackBudget{}) {
		return "none"
	}
	return fmt.Sprintf("%d in %s", b.MaxUnattendedRollbacks, b.Period)
}

func (b UnattendedRollbackBudget) MarshalText() ([]byte, error) { return []byte(b.String()), nil }

// UnmarshalText reads "2 in 24h", in which both numbers must be positive, or "none".
func (b *UnattendedRollbackBudget) UnmarshalText(text []byte) error {
	if string(text) == "none" {
		*b = UnattendedRollbackBudget{}
		return nil
	}
	most, per, ok := strings.Cut(string(text), " in ")
	n, err := strconv.Atoi(strings.TrimSpace(most))
	span, spanErr := model.ParseDuration(strings.TrimSpace(per))
	if !ok || err != nil || spanErr != nil || n < 1 || span <= 0 {
		return fmt.Errorf("%q is neither a budget such as \"2 in 24h\" nor \"none\"", text)
	}
	*b = UnattendedRollbackBudget{MaxUnattendedRollbacks: n, Period: span}
	return nil
}

// OverallBudget is that of all lanes together. The journal has it as it was when a rollback was charged or decided.
type OverallBudget struct {
	Limit *UnattendedRollbackBudget `json:"all,omitempty"` // nil: unlimited
	// IsFuse means that no one has written it. Rollbacks that were seen to help don't count then.
	IsFuse bool `json:"fuse,omitempty"`
}
