package dashboard

import (
	"slices"

	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/record"
)

// planLine sums up the plans of a service.
type planLine struct {
	Service, Owner                   string
	Environments, Rules, Authorities []string
	IsStale                          bool
	Proposals                        []string // about its rules
}

// listPlanLines relies on the plans of a service following each other.
func listPlanLines(plans []*rules.Plan, staleFiles []string, records []record.RuleTrackRecord) (lines []planLine) {
	proposing := map[string][]record.RuleTrackRecord{}
	for _, r := range records {
		if r.PowerProposal.PlanSettingToWrite != "" {
			proposing[r.Service] = append(proposing[r.Service], r)
		}
	}
	for _, plan := range plans {
		if len(lines) == 0 || lines[len(lines)-1].Service != plan.Service {
			lines = append(lines, planLine{Service: plan.Service, Owner: plan.Owner})
		}
		line := &lines[len(lines)-1]
		line.IsStale = line.IsStale || slices.Contains(staleFiles, plan.File)
		line.addPlan(plan, proposing[plan.Service])
	}
	return lines
}

func (line *planLine) addPlan(plan *rules.Plan, proposing []record.RuleTrackRecord) {
	line.Environments = appendNew(line.Environments, plan.CoveredEnvironments...)
	if len(plan.CoveredEnvironments) == 0 {
		line.Environments = appendNew(line.Environments, "all")
	}
	for _, clause := range plan.Authorities {
		line.Authorities = appendNew(line.Authorities, clause.Power.String())
	}
	for _, spec := range plan.Rules {
		name := phrase.Rule(plan, spec.Name)
		withMode := name
		if spec.EnforcementMode != rules.ModeEnforce {
			withMode += " (" + spec.EnforcementMode.String() + ")"
		}
		line.Rules = appendNew(line.Rules, withMode)
		for _, r := range proposing {
			if r.RuleName == spec.Name && r.EnforcementMode == spec.EnforcementMode && plan.CoversEnvironment(r.Environment) {
				line.Proposals = appendNew(line.Proposals, name+": "+r.PowerProposal.PlanSettingToWrite)
			}
		}
	}
}

func appendNew(list []string, items ...string) []string {
	for _, item := range items {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}
