package configs

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// loadPolicySections reads every [[policy]].
func (d *DaemonConfig) loadPolicySections(root strict.Table) {
	environments := slices.Concat(d.KnownEnvironments, d.PlanDefaults.CoveredEnvironments)
	for i, t := range root.TableArray("policy") {
		section := policyTOMLSection{PowerLimitPolicy: rules.PowerLimitPolicy{Name: strconv.Itoa(i + 1)}}
		if !t.HasKey("most") {
			section.MaxPower = rules.PowerAuto
		}
		t.Decode(&section)
		p := section.PowerLimitPolicy
		if t.HasKey("name") {
			t = t.WithSectionName(fmt.Sprintf("policy %q", strict.ShortenText(p.Name)))
		}
		p.Ready = d.loadPolicyReadySection(t, section.ReadySection)
		d.checkPowerLimitPolicy(t, p)
		d.warnIfPolicyIsWiderThanWritten(t, p)
		d.PowerLimitPolicies = append(d.PowerLimitPolicies, p)
		d.policySelectors = append(d.policySelectors, d.newPlanSelector(t, p.PlanGlobs, p.Services))
		environments = append(environments, p.Environments...)
	}
	for i, p := range d.PowerLimitPolicies {
		if len(p.Environments) > 0 {
			d.PowerLimitPolicies[i].KnownEnvironments = slices.Compact(slices.Sorted(slices.Values(environments)))
		}
	}
}

func (d *DaemonConfig) checkPowerLimitPolicy(t strict.Table, p rules.PowerLimitPolicy) {
	addErrorIfListEmpty(t, "environments", "strategies", "tier", "calendar")
	if slices.ContainsFunc(d.PowerLimitPolicies, func(o rules.PowerLimitPolicy) bool { return o.Name == p.Name }) {
		t.AddError("name", fmt.Sprintf("name: another policy is also named %q", strict.ShortenText(p.Name)), "set different names")
	}
	for i, tier := range p.Tiers {
		if tier < 1 || tier > 4 {
			t.AddError(fmt.Sprintf("tier.%d", i), fmt.Sprintf("tier must be 1 (most critical) to 4, not %d", tier), "")
		}
	}
	for i, name := range p.Environments {
		if len(d.KnownEnvironments) > 0 && !slices.Contains(d.KnownEnvironments, name) {
			t.AddError(fmt.Sprintf("environments.%d", i), fmt.Sprintf("environments: %q is not among those at the top of this file", strict.ShortenText(name)), strict.DidYouMeanHint(name, d.KnownEnvironments))
		}
	}
	d.checkCalendarsExist(t, "calendar", p.CalendarNames)
	switch {
	case !t.HasKey("most") && (p.Ready == nil || t.HasKey("needs")):
		t.AddError("most", "most is required", `set the most that plans may allow: "none", "notify", "ask", "veto" or "auto"`)
	case len(p.MinVotesPerQuestionByGroup) > 0 && p.MaxPower != rules.PowerAsk:
		t.AddError("most", fmt.Sprintf("needs has no meaning with most = %q", p.MaxPower), `set most = "ask", or remove needs`)
	}
	d.checkRequiredVotes(t, "needs", p.MinVotesPerQuestionByGroup)
}

// checkCalendarsExist reports calendars that don't exist. If d is nil, it checks nothing.
func (d *DaemonConfig) checkCalendarsExist(t strict.Table, key string, names []string) {
	if d == nil {
		return
	}
	for i, name := range names {
		if _, known := d.Calendars[name]; !known {
			t.AddError(fmt.Sprintf("%s.%d", key, i), fmt.Sprintf("%s: there is no [calendar.%s] in the config file", key, strict.ShortenText(name)),
				strict.DidYouMeanHint(name, slices.Sorted(maps.Keys(d.Calendars))))
		}
	}
}

// policiesForPlan returns the policies that can match a deployment of the plan.
func (d *DaemonConfig) policiesForPlan(plan rules.Plan) (policies []rules.PowerLimitPolicy) {
	for i := range d.PowerLimitPolicies {
		if p, mayApply := d.resolvePolicyForPlan(i, plan); mayApply {
			policies = append(policies, p)
		}
	}
	return policies
}

// resolvePolicyForPlan tries every name under which the plan's deployments can be announced, so that no alias leaves a policy.
func (d *DaemonConfig) resolvePolicyForPlan(policyIndex int, plan rules.Plan) (p rules.PowerLimitPolicy, mayApply bool) {
	policy, selector := d.PowerLimitPolicies[policyIndex], d.policySelectors[policyIndex]
	policy.Environments = withAliasedEnvironments(policy.Environments, &plan)
	globs := slices.Clip(selector.serviceGlobs)
	if len(policy.Tiers)+len(policy.Labels) > 0 {
		for _, s := range d.assignmentSelectors {
			globs = append(globs, s.serviceGlobs...)
		}
	}
	p, mayApply = d.resolvePolicy(policy, selector, plan)
	for _, plan.Service = range listAliasedServices(plan, globs) {
		if other, ok := d.resolvePolicy(policy, selector, plan); ok {
			maps.DeleteFunc(p.Labels, func(name, _ string) bool { return other.Labels[name] == "" })
			mayApply = true
		}
	}
	return p, mayApply
}

// resolvePolicy leaves only the matchers that depend on the deployment. A plan's own tier and labels can bring
// it under a policy, but never out of one. So a tier or label that the daemon's file assigns to no one matches every plan.
func (d *DaemonConfig) resolvePolicy(p rules.PowerLimitPolicy, selector planSelector, plan rules.Plan) (_ rules.PowerLimitPolicy, mayApply bool) {
	assigned := d.withoutOwnTierAndLabels(plan)
	mayApply = selector.matches(plan) &&
		(len(plan.CoveredEnvironments) == 0 || slices.ContainsFunc(plan.CoveredEnvironments, p.AppliesInEnvironment)) &&
		(len(p.Tiers) == 0 || !d.assignsTiers() || slices.Contains(p.Tiers, assigned.Tier) || slices.Contains(p.Tiers, plan.Tier))
	p.PlanGlobs, p.Services, p.Tiers, p.Labels = nil, nil, nil, maps.Clone(p.Labels)
	maps.DeleteFunc(p.Labels, func(name, value string) bool {
		return !d.assignsLabel(name) || assigned.Labels[name] == value || plan.Labels[name] == value
	})
	return p, mayApply
}
