package authority

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
)

// ReleasePart is another part of the release, with what its own ruling would depend on.
type ReleasePart struct {
	release.Part

	Input *RulingInput // nil: it has no plan here
	// Obstacle says why no one here may move it, and Doubt why only a person may.
	Obstacle, Doubt string
	IsLeftToVoters  bool // they are asked about it, or have kept it
}

// weighParts returns the release as it would go back together, and what its parts demand for that.
func weighParts(c RulingInput, spec rules.RuleSpec, alone Ruling) (release.Whole, releaseDemands) {
	whole := release.Whole{Reach: c.Release.Reach, PagesByGroup: map[string][]string{}}
	whole.Others, whole.WhyAlone = nil, whole.Obstacle
	demands := releaseDemands{limits: slices.Clone(c.shared.limits), people: map[string][]string{}}
	optsOut := c.Plan.Release == rules.ReleaseAlone && !c.isForRelease()
	if whole.Coupling == release.Joint && (optsOut || whole.Obstacle != "") {
		whole.Coupling, whole.Risks = release.Separate, nil
	}
	whole.GoesTogether, demands.doubts = whole.Coupling != release.Separate, slices.Clone(whole.Risks)
	if len(c.Release.Parts) > release.MaxParts {
		demands.limit(rules.PowerNotify, fmt.Sprintf("The release has more than %d parts.", release.MaxParts))
	}
	for _, p := range c.Release.Parts[:min(len(c.Release.Parts), release.MaxParts)] {
		own, why := p.rule(c.RollbackRequest, spec)
		switch {
		case !p.State.Remains():
		case p.IsOfTool && whole.Coupling != release.Separate:
			p.Moves = true
		case optsOut:
			p.Why = c.Plan.Service + ` has release = "alone".`
		case c.isForRelease() && own.Power < rules.PowerAsk: // it must not keep the others from going
			p.Why = why
		default:
			p.Why = p.findReasonToStay(c)
			p.Moves = p.Why == ""
		}
		if p.Moves {
			whole.GoesTogether, p.Why = true, why
			demands.add(alone, p, own)
			for group := range own.AskedPeopleByGroup {
				if channels := p.pagesOf(group); demands.votes[group] > 0 && len(channels) > 0 {
					whole.PagesByGroup[group] = channels
				}
			}
		}
		p.IsIrreversible = p.isIrreversible()
		whole.Parts = append(whole.Parts, p.Part)
	}
	return whole, demands
}

func (p ReleasePart) isIrreversible() bool {
	if p.IsIrreversible || p.Input == nil {
		return p.IsIrreversible
	}
	rollback, _ := p.Input.Plan.RollbackForStrategy(p.Input.Deployment.Strategy)
	return rollbackImpossibleReason(*p.Input, rollback) != ""
}

func (p ReleasePart) pagesOf(group string) []string {
	if channels := p.Input.Plan.PagingChannelsByGroup[group]; len(channels) > 0 {
		return channels
	}
	return p.Input.Plan.NotificationChannels.PagingChannels
}

// findReasonToStay is for a part that would need a rollback of its own. Anyone can name a release in an announcement,
// so that alone gives no power over the part.
func (p ReleasePart) findReasonToStay(c RulingInput) string {
	switch {
	case p.Input == nil || p.WatchSeq == 0:
		return cmp.Or(p.Obstacle, p.Doubt, "It has no new version.")
	case p.Input.Plan.Release == rules.ReleaseAlone:
		return `Its plan has release = "alone".`
	case c.isForRelease() && !c.RollbackRequest.IsByBakewatch:
		if !p.IsOfTool && !c.RollbackRequest.Scope.Takes(p.Service, p.Input.Plan.Owner) {
			return release.DescribeOtherOwner(p.Service)
		}
		return ""
	case p.Input.Plan.Release != rules.ReleaseWhole:
		return `Its plan doesn't have release = "whole".`
	case !p.IsOfTool && p.Input.Plan.Owner != c.Plan.Owner:
		return "It has another owner."
	}
	return ""
}

// rule returns what the part's own plan makes of the same breach or request, and why that is less than a rollback.
func (p ReleasePart) rule(request *PersonRollbackRequest, spec rules.RuleSpec) (own Ruling, why string) {
	switch {
	case p.Obstacle != "":
		return Ruling{Power: rules.PowerNotify}, p.Obstacle
	case p.isIrreversible():
		return Ruling{Power: rules.PowerNotify}, "It is not reversible."
	case p.Input == nil:
		return Ruling{Power: rules.PowerAuto}, p.Doubt
	}
	c := *p.Input
	breach := rules.Evaluation{Verdict: rules.VerdictBreached, MaxPower: rules.PowerAuto, Attribution: rules.BreachAttribution{Cause: rules.CauseThisDeployment}}
	if p.IsLeftToVoters {
		breach.MaxPower, breach.MaxPowerReason = rules.PowerAsk, "Its voters decide whether it stays."
	}
	switch {
	case request == nil:
		own = decideRulingForPart(c, breach, findCounterpart(c.Plan, spec))
	case p.IsLeftToVoters:
		own = decideRulingForPart(c, breach, spec)
	default:
		c.RollbackRequest = &PersonRollbackRequest{RequestedBy: request.RequestedBy}
		own = DecideRulingOnRequest(c)
	}
	if own.Power == rules.PowerAuto {
		return own, p.Doubt
	}
	return own, cmp.Or(joinReasons(own.PowerLimits), fmt.Sprintf("Its [[authority]] allows at most %s.", own.Power))
}

// FindConsent says how far another plan may take the part back, if it isn't known which of that plan's rules is
// breached. The sentences say why that is less than a rollback.
func (p ReleasePart) FindConsent(others []rules.RuleSpec) (power rules.Power, why string) {
	others = slices.DeleteFunc(slices.Clone(others), func(r rules.RuleSpec) bool {
		return min(r.EnforcementMode.MaxPower(), r.Severity.MaxPower()) < rules.PowerAsk
	})
	if len(others) == 0 {
		others = []rules.RuleSpec{{}} // stands for any rule
	}
	least, most := rules.PowerAuto, rules.PowerNotify
	if p.Doubt != "" {
		least, why = rules.PowerAsk, p.Doubt
	}
	for _, spec := range others {
		own, reason := p.rule(nil, spec)
		most = max(most, own.Power)
		if own.Power < least {
			least, why = own.Power, reason
		}
	}
	// If it depends on the rule, a decision that knew the rule must still count.
	return max(least, min(most, rules.PowerAsk)), why
}

// findCounterpart returns the plan's rule of the same name, or a nameless one in the plan's strongest mode.
func findCounterpart(plan rules.Plan, spec rules.RuleSpec) rules.RuleSpec {
	if own, ok := plan.FindRule(spec.Name); ok {
		return own
	}
	counterpart := rules.RuleSpec{Severity: spec.Severity, EnforcementMode: rules.ModeShadow}
	for _, own := range plan.Rules {
		counterpart.EnforcementMode = max(counterpart.EnforcementMode, own.EnforcementMode)
	}
	return counterpart
}

// add records what a moving part demands, given its own ruling and that of the failing part alone.
func (d *releaseDemands) add(alone Ruling, p ReleasePart, own Ruling) {
	moves := strings.TrimSpace(p.Kind+" "+p.Name) + " would be rolled back too. "
	switch {
	case p.Doubt != "":
		d.doubts = append(d.doubts, moves+p.Doubt)
	case p.Input != nil && p.Input.Plan.Release == rules.ReleaseAlone:
		d.doubts = append(d.doubts, moves+`Its plan has release = "alone".`)
	}
	if own.Power == rules.PowerAuto {
		return
	}
	if !own.asksOrAllowsVeto() {
		d.limit(rules.PowerNotify, moves+p.Why)
		return
	}
	if own.asksLike(alone) {
		return
	}
	d.limit(rules.PowerAsk, moves+p.Why)
	d.votes = rules.MaxRequiredVotes(d.votes, own.MatchedAuthority.RequiredVotesByGroup)
	maps.Copy(d.people, own.AskedPeopleByGroup)
}

// asksLike reports whether the other ruling's question can stand for this one's, with its escalations and its silence.
func (r Ruling) asksLike(other Ruling) bool {
	a, b := r.MatchedAuthority, other.MatchedAuthority
	silenceAgrees := b.OnVoteTimeout != rules.RollBackOnVoteTimeout || r.Power == rules.PowerVeto || r.ActionOnVoteTimeout() == rules.RollBackOnVoteTimeout
	return other.asksOrAllowsVeto() && r.Power >= other.Power && silenceAgrees && r.needsNoMoreVotesThan(other) &&
		a.VoteTimeout == b.VoteTimeout && slices.Equal(a.Escalations, b.Escalations)
}
