package life

import (
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/rules"
)

func loadPlans(s service) ([]rules.Plan, error) {
	var lines string
	if s.alertFlaps {
		lines += `alerts = ["Backlog"]` + "\n"
	}
	if s.layout == smallTenant {
		lines += `rule = [{ kind = "error-rate", by = ["tenant"] }, { kind = "latency" }]` + "\n"
	}
	if !s.lacksVersions {
		lines += `select.version = "version"`
	}
	plans := map[string]string{watched: lines}
	for _, name := range s.neighborNames() {
		plans[name] = lines
	}
	return harness.LoadPlans(plans)
}
