package configs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/rules"
)

// SuggestPlanFor names the closest plan of a deployment that has none, and the line to add, in full sentences. It
// returns "" if no plan is close.
func (s LoadedConfig) SuggestPlanFor(d rules.Deployment) string {
	if services := s.findServicesMeantBy(d); len(services) > 1 {
		return fmt.Sprintf("The aliases of %s match %s. Make them more exact.", rules.JoinAnd(services[:2]), d.Service)
	}
	if i := slices.IndexFunc(s.PlansInForce, func(p rules.Plan) bool { return d.Service != "" && WorkloadNameOf(p) == d.Service }); i >= 0 {
		return fmt.Sprintf("A workload's service includes its namespace, as in %s.", s.PlansInForce[i].Service)
	}
	p := s.findClosestPlan(d)
	if p == nil {
		return ""
	}
	if WorkloadNameOf(*p) != "" {
		return fmt.Sprintf("The closest plan is that of %s in %s.", p.Service, rules.JoinAnd(p.CoveredEnvironments))
	}
	// Each change is tried out, because the alias of a service can change the environment too.
	trial := LoadedConfig{PlansInForce: []rules.Plan{*p}}
	changed := &trial.PlansInForce[0]
	if d.Service != p.Service {
		changed.Aliases = append(slices.Clip(p.Aliases), d.Service)
	}
	if e := trial.ResolveAliases(d).Environment; e == d.Environment && !p.CoversEnvironment(e) && len(narrowEnvironments(p, e)) == 1 {
		changed.Aliases = append(slices.Clip(changed.Aliases), e)
	}
	var lines []string
	condition := "If that is the one"
	if e := trial.ResolveAliases(d).Environment; !p.CoversEnvironment(e) {
		lines = append(lines, formatTOMLListLine("environments", append(slices.Clone(p.CoveredEnvironments), e)))
		condition = "If " + e + " has other series, copy it. If it selects the right ones"
	}
	if len(changed.Aliases) > len(p.Aliases) {
		lines = append(lines, formatTOMLListLine("aliases", changed.Aliases))
	}
	return fmt.Sprintf("The closest plan is %s. %s, set this there: %s", p.File, condition, strings.Join(lines, " and "))
}

// findClosestPlan looks for the longest service that the name contains, and then for a typo.
func (s LoadedConfig) findClosestPlan(d rules.Deployment) (closest *rules.Plan) {
	var services []string
	service, name := "", strings.ToLower(d.Service)
	for i := range s.PlansInForce {
		candidate := s.PlansInForce[i].Service
		if services = append(services, candidate); len(candidate) > len(service) && strings.Contains(name, strings.ToLower(candidate)) {
			service = candidate
		}
	}
	if service == "" {
		service = userfile.FindSimilarWord(name[strings.LastIndex(name, "/")+1:], services)
	}
	for i := range s.PlansInForce {
		p := &s.PlansInForce[i]
		if p.Service == service && (closest == nil || slices.ContainsFunc(p.CoveredEnvironments, func(e string) bool { return containsWholeWords(d.Environment, e) })) {
			closest = p
		}
	}
	return closest
}

func formatTOMLListLine(key string, values []string) string {
	return key + " = " + strings.ReplaceAll(fmt.Sprintf("%q", values), `" "`, `", "`)
}
