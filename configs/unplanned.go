package configs

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// PlanForUnplannedService returns a plan without rules. It has only the freezes and policies that apply to the service.
func (d *DaemonConfig) PlanForUnplannedService(service string) rules.Plan {
	plan := d.withoutOwnTierAndLabels(rules.Plan{Service: service})
	d.copyDaemonSettingsToPlan(&plan)
	return plan
}

// ListGatedEnvironmentsIfUnknown returns where the service's plans block releases, unless some file names the deployment's
// environment. It may be another spelling of one of them, and a typo must not skip their gates.
func (s LoadedConfig) ListGatedEnvironmentsIfUnknown(d rules.Deployment) (gated []string) {
	isNamed := func(p rules.Plan) bool { return slices.Contains(p.CoveredEnvironments, d.Environment) }
	if slices.Contains(s.DaemonConfig.KnownEnvironments, d.Environment) || slices.ContainsFunc(s.PlansInForce, isNamed) {
		return nil
	}
	for _, p := range s.plansOfService(d.Service) {
		if p.Ready != nil && len(p.Ready.BlockingConditions) > 0 {
			gated = append(gated, p.CoveredEnvironments...)
		}
	}
	return gated
}
