package authority

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
)

// ReleaseInput is what was released together with the deployment.
type ReleaseInput struct {
	Reach release.Reach
	Parts []ReleasePart // the others

	// Lead has listed the parts already. It may have asked about this one too, and people may have kept them all.
	Lead                                 release.Ref
	IsLeadAsking, WasUnanswered, WasKept bool
}

// ruleOnRelease returns the ruling for the part alone or for all that go together. decide rules on the part, within the
// limits of its input.
//
// Whatever moves several parts has the least power of them. So a part that can go alone only takes others with it if
// that costs it no power.
func ruleOnRelease(c RulingInput, spec rules.RuleSpec, decide func(RulingInput) Ruling) Ruling {
	if r := c.RollbackRequest; r != nil && r.ChosenTarget.Version != "" && spec.Name == ManualRequestRuleName {
		c.RollbackTarget, c.Release = r.ChosenTarget, nil // the other parts and the tool's step fit only Bakewatch's own target
	}
	if c.Release == nil {
		return decide(c)
	}
	if spec.Name != ManualRequestRuleName {
		c.RollbackRequest = nil
	}
	c.shared.limits = findToolLimits(c, spec)
	ruling := decideAloneOrTogether(c, spec, decide)

	needsVotes := ruling.Power == rules.PowerAsk && ruling.MatchedAuthority.OnVoteTimeout != rules.RollBackOnVoteTimeout
	asksTheSame := ruling.asksOrAllowsVeto() && ruling.Release.GoesTogether
	if r := c.Release; c.RollbackRequest == nil && (r.WasKept || (r.IsLeadAsking || r.WasUnanswered) && (needsVotes || asksTheSame)) {
		ruling.applyPowerLimit(PowerLimit{
			Name: release.AskedLimit, MaxPower: rules.PowerNotify,
			Reason: fmt.Sprintf("The approval request for %s (watch %d) decides for the whole release.", r.Lead.Lane.Service, r.Lead.WatchSeq),
		})
	}
	if mayMoveOthers := ruling.Release.GoesTogether && ruling.Power >= rules.PowerAsk; !mayMoveOthers && c.Release.Lead.WatchSeq != 0 {
		ruling.Release.Lead, ruling.Release.Parts, ruling.Release.CronJobs = c.Release.Lead, nil, nil
	}
	return ruling
}

func decideAloneOrTogether(c RulingInput, spec rules.RuleSpec, decide func(RulingInput) Ruling) Ruling {
	alone := decide(c)
	whole, demands := weighParts(c, spec, alone)
	if !whole.GoesTogether || alone.FallbackExecutorName != "" {
		alone.Release = leaveOthers(whole)
		return alone
	}
	c.shared = demands
	together := decide(c)
	together.Release = &whole

	hasUnrequestedRisks := c.RollbackRequest != nil && len(demands.doubts) > 0
	if c.isForRelease() || whole.Coupling == release.Inseparable || together.isAsEasyAs(alone) && !hasUnrequestedRisks {
		return together
	}
	whole.WhyAlone, whole.AsksAboutRest = demands.describe(), together.Power >= rules.PowerAsk
	alone.Release = leaveOthers(whole)
	return alone
}

func leaveOthers(whole release.Whole) *release.Whole {
	whole.GoesTogether, whole.PagesByGroup = false, nil
	for i := range whole.Parts {
		whole.Parts[i].Moves = false
	}
	return &whole
}

func (c RulingInput) isForRelease() bool {
	return c.RollbackRequest != nil && c.RollbackRequest.IsForRelease
}

// isAsEasyAs reports whether all that decides the other ruling decides this one too.
func (r Ruling) isAsEasyAs(other Ruling) bool {
	if !r.asksOrAllowsVeto() {
		return r.Power == other.Power
	}
	silenceLoses := other.MatchedAuthority.OnVoteTimeout == rules.RollBackOnVoteTimeout && len(r.PowerLimits) > len(other.PowerLimits)
	return r.Power == other.Power && !silenceLoses && r.needsNoMoreVotesThan(other)
}

func (r Ruling) needsNoMoreVotesThan(other Ruling) bool {
	isMet := func(needs, by map[string]int) bool {
		for group, n := range needs {
			if by[group] < n {
				return false
			}
		}
		return true
	}
	return isMet(r.MatchedAuthority.RequiredVotesByGroup, other.MatchedAuthority.RequiredVotesByGroup) &&
		(len(other.MatchedAuthority.Escalations) == 0 || isMet(r.PolicyRequiredVotesByGroup, other.PolicyRequiredVotesByGroup))
}

// IsCoveredBy reports whether an answer to the question is also one about the other parts and versions that this ruling moves.
func (r Ruling) IsCoveredBy(asked Ruling) bool {
	runsOtherVersion := func(p release.Part) bool {
		isAsAsked := func(then release.Part) bool { return then.Workload == p.Workload && then.Live == p.Live }
		return p.Live != "" && p.Live != p.From && p.Live != p.To && !slices.ContainsFunc(asked.Release.Moving(), isAsAsked)
	}
	if slices.ContainsFunc(r.Release.Moving(), runsOtherVersion) || r.RollbackTarget.hasOtherNewerVersionThan(asked.RollbackTarget) {
		return false
	}
	return r.Release.IsWithin(asked.Release) && (!r.Release.IsTogether() || r.needsNoMoreVotesThan(asked))
}

func (t RollbackTarget) hasOtherNewerVersionThan(asked RollbackTarget) bool {
	return t.NewerVersion != "" && t.NewerVersion != asked.NewerVersion
}

// kindsAboutInstances can be breached while all users are served well.
var kindsAboutInstances = []string{rules.KindPods, rules.KindInstances, rules.KindResources, "crash", "up", "saturation"}

// findToolLimits leaves an unfinished rollout to its tool, whose result a rollback would falsify.
func findToolLimits(c RulingInput, spec rules.RuleSpec) []PowerLimit {
	reach := c.Release.Reach
	if !c.Now.Before(reach.LeftToToolUntil) || !slices.Contains(kindsAboutInstances, spec.Kind) {
		return nil
	}
	return []PowerLimit{{
		Name: release.ToolLimit, MaxPower: rules.PowerNotify, IsSafetyGuard: true,
		Reason: fmt.Sprintf("%s is still rolling out, and the old instances serve everyone. Bakewatch leaves it to that tool until %s, unless users are affected.",
			reach.Name, FormatTimeInUTC(reach.LeftToToolUntil)),
	}}
}

// releaseDemands are what other parts add to a ruling. Like a policy, they only lower its power and add voters.
type releaseDemands struct {
	limits []PowerLimit
	doubts []string // any person whom the plan trusts may accept them
	votes  map[string]int
	people map[string][]string
}

// votesRequiredByOthers are those of policies and of other parts. No escalation replaces them.
func (c RulingInput) votesRequiredByOthers() map[string]int {
	return rules.MaxRequiredVotes(policyRequiredVotesByGroup(c), c.shared.votes)
}

// maxPartLimits keeps the message about a large release readable.
const maxPartLimits = 5

func (d *releaseDemands) limit(power rules.Power, reason string) {
	d.limits = append(d.limits, PowerLimit{Name: release.PartLimit, MaxPower: power, Reason: reason, IsSafetyGuard: true})
}

// listLimits returns the strictest limits.
func (d releaseDemands) listLimits() []PowerLimit {
	d.limits = slices.Clone(d.limits)
	for _, doubt := range d.doubts {
		d.limit(rules.PowerAsk, doubt)
	}
	slices.SortStableFunc(d.limits, func(a, b PowerLimit) int { return cmp.Compare(a.MaxPower, b.MaxPower) })
	return d.limits[:min(len(d.limits), maxPartLimits)]
}

func (d releaseDemands) describe() string { return joinReasons(d.listLimits()) }

func joinReasons(limits []PowerLimit) string {
	reasons := make([]string, len(limits))
	for i, l := range limits {
		reasons[i] = l.Reason
	}
	return strings.Join(reasons, " ")
}
