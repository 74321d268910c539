package authority

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
)

// RulingInput is everything that a ruling depends on. Each Reason is one or more complete
// sentences; an empty one means that there is no such limit.
type RulingInput struct {
	Deployment     rules.Deployment
	Plan           rules.Plan
	Evaluations    []rules.Evaluation // one for each rule of the plan
	RollbackTarget RollbackTarget
	Now            time.Time // for the calendars
	// WatchEndsAt is how long a calendar has to allow a rollback; zero: that isn't known.
	WatchEndsAt time.Time
	// RollbackRequest is a person's request to roll back, treated like a breach; nil if there is none.
	RollbackRequest *PersonRollbackRequest
	// OnCallPeopleByGroup has the people who are on call now; nil means those of the plan.
	OnCallPeopleByGroup map[string][]string
	// OnCallFallbackReasons say why a group's fallback is asked instead of those on call, by group.
	OnCallFallbackReasons map[string]string
	BarredVoters          []string // the deployer and the authors of the release
	IsRollbackDeployment  bool     // this deployment is itself a rollback, by Bakewatch or anyone else
	WasRolledBackBefore   bool     // this version was rolled back in this lane before, and may not go back again
	WasQuarantineLifted   bool     // a person called its rollback a false alarm, and Helm brought it back

	RollbacksDisarmedReason       string // why rollbacks are disarmed, as the person who did it said it
	ClockSkewReason               string // why the clocks can't be trusted
	BudgetSpentReason             string // why no more automatic rollbacks are allowed
	NotificationUndeliveredReason string // why a countdown can't run: its notification reached no one

	Release *ReleaseInput // nil: it was released alone
	shared  releaseDemands
}

// PersonRollbackRequest is a person's request to roll back.
type PersonRollbackRequest struct {
	RequestedBy string    `json:"by"`
	Reason      string    `json:"reason"`
	At          time.Time `json:"at"`
	// IsForRelease asks for all parts of the release.
	IsForRelease bool `json:"release,omitempty"`
	// After is the part that has gone back already, if the request is for the rest.
	After release.Ref `json:"after,omitzero"`
	// IsByBakewatch means that Bakewatch asks about that rest. Only votes can decide then.
	IsByBakewatch bool `json:"by_bakewatch,omitempty"`
	// NamesTarget means that the person has confirmed the version to go back to.
	NamesTarget bool `json:"names_target,omitempty"`
	// ChosenTarget replaces Bakewatch's own, for this request only.
	ChosenTarget RollbackTarget `json:"chosen,omitzero"`
	// Scope says whose parts a request for the release may take.
	Scope release.Scope `json:"scope,omitzero"`
}

func (c RulingInput) onCallOrPlanPeopleByGroup() map[string][]string {
	own := c.OnCallPeopleByGroup
	if own == nil {
		own = c.Plan.PeopleByGroup
	}
	if len(c.shared.people) == 0 {
		return own
	}
	all := maps.Clone(c.shared.people)
	maps.Copy(all, own)
	return all
}

// RollbackTarget is the version that a rollback would go to. Its reasons are complete sentences.
type RollbackTarget struct {
	Version string `json:"version,omitempty"` // empty if there is none
	// DoubtReason is why people must confirm the target: the lane has never seen it, or it never passed.
	DoubtReason string `json:"doubt,omitempty"`
	// MissingReason is why there is no target.
	MissingReason string `json:"missing,omitempty"`
	// BelowRollbackFloorReason is set if the target is older than the last irreversible change.
	BelowRollbackFloorReason string `json:"below_floor,omitempty"`
	// Remark names the versions that the rollback skips, and an open doubt about the target. It limits nothing.
	Remark string `json:"remark,omitempty"`
	// Alternative is a skipped version that was live for so long that people must choose between the two.
	Alternative string `json:"alternative,omitempty"`
	// NewerVersion serves beside the watched one. A rollback may replace it too.
	NewerVersion string `json:"newer,omitempty"`
}

// PowerLimit is one reason why a ruling has less power than the plan grants.
type PowerLimit struct {
	Name     string      `json:"name"` // "mode", "no target", …
	MaxPower rules.Power `json:"power"`
	Reason   string      `json:"why"` // one or more complete sentences
	// IsSafetyGuard is false for the rule's own limits: mode, severity and evidence.
	IsSafetyGuard bool `json:"guard,omitempty"`
}

// IsForCause reports whether the limit is a doubt that this deployment caused the breach.
func (l PowerLimit) IsForCause() bool { return l.Name == causePowerLimitName }

// Ruling says how much power the breaches have now, and who is asked.
type Ruling struct {
	Power rules.Power `json:"power"`
	// DecidingRuleName is the triggering rule with the most power; empty if nothing is breached.
	DecidingRuleName string `json:"rule,omitempty"`
	// BreachedRuleNames are all breached rules, in the plan's order. Rules without power (shadow mode)
	// are included only if no other is breached.
	BreachedRuleNames []string `json:"blamed,omitempty"`
	// IsForMissingData says that the deciding rule has no data, rather than a breach. Then only
	// votes can lead to a rollback, never a timeout.
	IsForMissingData bool `json:"no_data,omitempty"`
	// AuthorityIndex is the index of MatchedAuthority in the plan, which grants the power or names
	// the people to ask; -1 if none matched.
	AuthorityIndex   int                   `json:"authority"`
	MatchedAuthority rules.AuthorityClause `json:"clause"`
	RollbackTarget   RollbackTarget        `json:"target"`
	// FallbackExecutorName is offered if the deployment can't be rolled back; empty if it can.
	FallbackExecutorName string `json:"otherwise,omitempty"`
	// PersonRollbackRequest is set if a person's request decides, and not a rule.
	PersonRollbackRequest *PersonRollbackRequest `json:"begun,omitempty"`
	// AskedPeopleByGroup are the people who are asked or may object, as they were at the time.
	AskedPeopleByGroup map[string][]string `json:"groups,omitempty"`
	// PolicyRequiredVotesByGroup must be met even after an escalation.
	PolicyRequiredVotesByGroup map[string]int `json:"required,omitempty"`
	// IsExtraVoteOnlyToKeep is unset in questions of older versions, which need an unknown deployer's extra vote for both answers.
	IsExtraVoteOnlyToKeep bool `json:"extra_vote_to_keep,omitempty"`
	// OnCallFallbackReasons say why a group's fallback is asked, by group.
	OnCallFallbackReasons map[string]string `json:"stand_ins,omitempty"`
	// Reasons are those of the triggering evaluations, the deciding one first.
	Reasons []string `json:"why,omitempty"`
	// ExpectedAutoRollback is what may still happen without votes if the breaches go on.
	ExpectedAutoRollback AutoRollbackForecast `json:"auto_rollback,omitzero"`
	// SilenceNeedsEvidence means that silence rolls back if the evidence is enough at the deadline.
	SilenceNeedsEvidence bool `json:"silence_needs_evidence,omitempty"`
	// PowerOnRequest is what a person's request would get while no question is open. It is none in rulings of older versions.
	PowerOnRequest rules.Power `json:"on_request,omitzero"`
	// Release is nil if the version was released alone.
	Release *release.Whole `json:"release,omitempty"`
	// PowerLimits are all limits below auto for the deciding rule.
	PowerLimits []PowerLimit       `json:"ceilings,omitempty"`
	Evaluations []rules.Evaluation `json:"answers,omitempty"`
}

// IsEquivalentTo says whether the other ruling has the same power, target, authority and breached
// rules, and whether both or neither are about a shared outage. Figures and the forecast may differ.
func (r Ruling) IsEquivalentTo(other Ruling) bool {
	return r.Power == other.Power && r.DecidingRuleName == other.DecidingRuleName && r.IsForMissingData == other.IsForMissingData && r.AuthorityIndex == other.AuthorityIndex &&
		r.RollbackTarget.Version == other.RollbackTarget.Version && r.FallbackExecutorName == other.FallbackExecutorName && slices.Equal(r.BreachedRuleNames, other.BreachedRuleNames) &&
		(r.BreachAttribution().SharedOutage == nil) == (other.BreachAttribution().SharedOutage == nil)
}

// ActionOnVoteTimeout returns what happens if no one answers and the evidence stays as it is. `silence = "roll-back"` applies only if
// the authority itself says ask. If a power limit made it a question (weak evidence, a doubtful
// target), the version stays.
func (r Ruling) ActionOnVoteTimeout() rules.VoteTimeoutAction {
	isLimited := slices.ContainsFunc(r.PowerLimits, func(l PowerLimit) bool { return l.MaxPower <= rules.PowerAsk && l.Name != ruleSeverityPowerLimitName })
	if isLimited || r.IsForMissingData || r.PersonRollbackRequest != nil || r.MatchedAuthority.OnVoteTimeout != rules.RollBackOnVoteTimeout {
		return rules.KeepOnVoteTimeout
	}
	return rules.RollBackOnVoteTimeout
}

// PowerIfEnforced returns the power that the ruling would have if its rule's mode were enforce.
func (r Ruling) PowerIfEnforced() rules.Power {
	power := r.MatchedAuthority.Power
	for _, l := range r.PowerLimits {
		if l.Name != ruleModePowerLimitName {
			power = min(power, l.MaxPower)
		}
	}
	return power
}

// BreachAttribution returns the likely cause of the deciding rule's breach.
func (r Ruling) BreachAttribution() rules.BreachAttribution {
	return r.DecidingEvaluation().Attribution
}

// IsNotifyOnlyDueToSafetyGuards says whether only safety guards keep the breach from being asked about or
// rolled back. Someone must look then.
func (r Ruling) IsNotifyOnlyDueToSafetyGuards() bool {
	return r.Power == rules.PowerNotify && r.MatchedAuthority.Power >= rules.PowerAsk &&
		!slices.ContainsFunc(r.PowerLimits, func(l PowerLimit) bool { return l.MaxPower <= rules.PowerNotify && !l.IsSafetyGuard })
}

// DescribeRecovery words a ruling without a breach, without a period. It claims nothing about a blind rule.
func (r Ruling) DescribeRecovery() string {
	for _, e := range r.Evaluations {
		if e.Verdict == rules.VerdictBlind {
			return fmt.Sprintf("No breach is seen now, but Prometheus returns no usable data for rule %q", e.RuleName)
		}
	}
	return "No rule is breached anymore"
}
