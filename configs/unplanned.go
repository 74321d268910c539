package configs

import "github.com/bakewatch/bakewatch/rules"

// PlanForUnplannedService returns a plan without rules. It has only the freezes and policies that apply to the service.
func (d *DaemonConfig) PlanForUnplannedService(service string) rules.Plan {
	plan := d.withoutOwnTierAndLabels(rules.Plan{Service: service})
	d.copyDaemonSettingsToPlan(&plan)
	return plan
}
