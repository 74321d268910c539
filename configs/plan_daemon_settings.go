package configs

import (
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// copyDaemonSettingsToPlan copies what the plan needs from the daemon's file: the rollback budget,
// policies that may apply, groups that are named, and calendars that are named, limit power or freeze releases.
func (d *DaemonConfig) copyDaemonSettingsToPlan(p *rules.Plan) {
	if !p.HasOwnRollbackBudget {
		p.UnattendedRollbackBudget, p.IsBudgetFuse = d.UnattendedRollbackBudgets.PerLane, d.UnattendedRollbackBudgets.IsPerLaneFuse
	}
	p.PowerLimitPolicies = d.policiesForPlan(*p)
	p.PeopleByGroup, p.OnCallScheduleByGroup, p.PagingChannelsByGroup = nil, nil, nil
	for _, name := range groupsNamedByPlan(*p) {
		g, known := d.VoterGroups[name]
		if !known {
			continue
		}
		setMapEntry(&p.PeopleByGroup, name, d.groupMembersOrScheduleFallback(name))
		if g.OnCallSchedule != "" {
			setMapEntry(&p.OnCallScheduleByGroup, name, g.OnCallSchedule)
		}
		if len(g.PagingChannels) > 0 {
			setMapEntry(&p.PagingChannelsByGroup, name, g.PagingChannels)
		}
	}
	p.Bots, p.NamesByPerson = d.Bots, nil
	if len(p.PeopleByGroup) > 0 {
		p.NamesByPerson = d.namesByPerson
	}
	p.Calendars = nil
	named := calendarsNamedByPlan(*p)
	for name, calendar := range d.Calendars {
		if calendar.MaxPowerWhileActive < rules.PowerAuto || calendar.IsReleaseFreeze || slices.Contains(named, name) {
			setMapEntry(&p.Calendars, name, calendar)
		}
	}
}

// setMapEntry sets an entry of a map that may be nil.
func setMapEntry[V any](into *map[string]V, key string, value V) {
	if *into == nil {
		*into = map[string]V{}
	}
	(*into)[key] = value
}

// groupsNamedByPlan includes the groups of the plan's policies.
func groupsNamedByPlan(p rules.Plan) []string {
	named := map[string]bool{}
	for _, a := range p.Authorities {
		for group := range a.RequiredVotesByGroup {
			named[group] = true
		}
		for _, e := range a.Escalations {
			named[e.AddedGroup] = true
		}
	}
	for _, policy := range p.PowerLimitPolicies {
		for group := range policy.MinVotesPerQuestionByGroup {
			named[group] = true
		}
	}
	for _, group := range p.EarlyPassGroups {
		named[group] = true
	}
	for group := range p.MaxReadyVotesByGroup() {
		named[group] = true
	}
	return slices.Sorted(maps.Keys(named))
}

// calendarsNamedByPlan includes the calendars of the plan's policies.
func calendarsNamedByPlan(p rules.Plan) (named []string) {
	for _, a := range p.Authorities {
		named = append(named, a.CalendarNames...)
	}
	for _, policy := range p.PowerLimitPolicies {
		named = append(named, policy.CalendarNames...)
	}
	named = append(named, calendarsNamedByReadySpecs(p)...)
	slices.Sort(named)
	return slices.Compact(named)
}

func calendarsNamedByReadySpecs(p rules.Plan) (named []string) {
	for _, s := range p.ListReadySpecs() {
		named = slices.Concat(named, s.WindowCalendars, s.WorkingHoursCalendars)
	}
	return named
}
