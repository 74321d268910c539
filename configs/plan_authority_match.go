package configs

import (
	"fmt"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// warnIfAuthorityCannotMatch warns of authorities that can never match in this plan. It can't check
// labels and deployers, which depend on the event.
func (l *planLoader) warnIfAuthorityCannotMatch(t strict.Table, a rules.AuthorityClause) {
	p := l.resolvedPlan
	if len(a.Tiers) > 0 && !slices.Contains(a.Tiers, p.Tier) {
		addAuthorityNeverMatchesWarning(t, "tier", "the plan doesn't have this tier")
	}
	if len(p.CoveredEnvironments) > 0 && len(a.Environments) > 0 && !slices.ContainsFunc(a.Environments, p.CoversEnvironment) {
		addAuthorityNeverMatchesWarning(t, "environments", "the plan is not for any of these environments")
	}
	if len(a.RuleSeverities) > 0 && len(p.Rules) > 0 && !slices.ContainsFunc(p.Rules, func(s rules.RuleSpec) bool {
		return slices.Contains(a.RuleSeverities, s.Severity) && (!s.IsSideRule() || s.Origin == "" || a.Power <= rules.PowerNotify) && (len(a.RuleNames) == 0 || slices.Contains(a.RuleNames, s.Name))
	}) {
		addAuthorityNeverMatchesWarning(t, "severity", "no rule has this severity")
	}
	if most := maxPowerOfAnyBreachCause(a.BreachCauses); a.Power > most {
		t.AddWarning("attribution", fmt.Sprintf("with these causes, decide = %q means %q", a.Power, most), `remove attribution, or set it to "this deployment"`)
	}
	for i, earlier := range p.Authorities {
		// If Bakewatch must ask in spite of auto, it takes the voters from a later authority.
		suppliesVoters := earlier.Power == rules.PowerAuto && a.Power >= rules.PowerAsk && len(a.RequiredVotesByGroup) > 0
		if !suppliesVoters && authorityCoversOther(earlier, a) {
			addAuthorityNeverMatchesWarning(t, "", fmt.Sprintf("authority %d comes first and matches the same", i+1))
			return
		}
	}
}

// maxPowerOfAnyBreachCause returns the most power that any of the causes allows.
func maxPowerOfAnyBreachCause(blames []rules.BreachCause) rules.Power {
	if len(blames) == 0 {
		return rules.PowerAuto
	}
	most := rules.PowerNone
	for _, b := range blames {
		weighed := rules.Evaluation{Attribution: rules.BreachAttribution{Cause: b}, Reasoning: &rules.Reasoning{}}
		most = max(most, weighed.MaxPowerByCause())
	}
	return most
}

func addAuthorityNeverMatchesWarning(t strict.Table, key, reason string) {
	t.AddWarning(key, "can never match: "+reason, "change it, or remove this authority")
}

// authorityCoversOther reports whether the first authority matches everything that the second does.
func authorityCoversOther(first, second rules.AuthorityClause) bool {
	return listMatcherCovers(first.RuleSeverities, second.RuleSeverities) && listMatcherCovers(first.Environments, second.Environments) &&
		listMatcherCovers(first.DeploymentStrategies, second.DeploymentStrategies) && listMatcherCovers(first.Tiers, second.Tiers) &&
		listMatcherCovers(first.RuleNames, second.RuleNames) && listMatcherCovers(first.DeployerNames, second.DeployerNames) &&
		listMatcherCovers(first.BreachCauses, second.BreachCauses) && listMatcherCovers(first.CalendarNames, second.CalendarNames) &&
		labelMatchersCover(first.Labels, second.Labels)
}

// listMatcherCovers reports whether wide matches everything that narrow does. Empty matchers match everything.
func listMatcherCovers[E comparable](wide, narrow []E) bool {
	if len(wide) == 0 {
		return true
	}
	return len(narrow) > 0 && !slices.ContainsFunc(narrow, func(e E) bool { return !slices.Contains(wide, e) })
}

func labelMatchersCover(wide, narrow map[string]string) bool {
	for label, value := range wide {
		if other, set := narrow[label]; !set || other != value {
			return false
		}
	}
	return true
}

// clone returns a copy that a plan can change without changing the defaults.
func (s DefaultablePlanSettings) clone() DefaultablePlanSettings {
	s.Labels, s.SeriesSelection.LabelMatchers, s.SeriesSelection.SlotMatchers = maps.Clone(s.Labels), maps.Clone(s.SeriesSelection.LabelMatchers), maps.Clone(s.SeriesSelection.SlotMatchers)
	s.CoveredEnvironments, s.LaterLooks = slices.Clone(s.CoveredEnvironments), slices.Clone(s.LaterLooks)
	if s.SeriesSelection.VersionJoin != nil {
		join := *s.SeriesSelection.VersionJoin
		s.SeriesSelection.VersionJoin = &join
	}
	if s.WaitIfUnsure != nil {
		s.WaitIfUnsure = new(*s.WaitIfUnsure)
	}
	return s
}
