package configs

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// PlanForUnplannedService returns a plan without rules. It has only the freezes and policies that apply to the service.
func (d *DaemonConfig) PlanForUnplannedService(service string) rules.Plan {
	plan := d.withoutOwnTierAndLabels(rules.Plan{Service: service, File: d.guessDerivedFile(service)})
	d.copyDaemonSettingsToPlan(&plan)
	return plan
}

// ListGatedEnvironmentsIfUnknown returns the environments in which the service's plans block releases, so that a typo
// can't skip their gates. It returns nil if any file names the deployment's environment.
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
