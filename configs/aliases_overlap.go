package configs

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// yieldingPrefix begins an alias that stands for the service only if no other alias matches.
const yieldingPrefix = "//"

// listAliasedServices returns, for each of the globs, names of services that the plan's aliases lead to the plan.
func listAliasedServices(p rules.Plan, globs []string) (names []string) {
	for _, alias := range p.Aliases {
		if !mayNameService(alias) {
			continue
		}
		for _, g := range globs {
			if name := findCommonName(strings.TrimLeft(alias, "/"), g); name != "" {
				names = append(names, name)
			}
		}
	}
	return names
}

func mayNameService(alias string) bool { return !isGlob(alias) || !namesOnlyEnvironments(alias) }

func looksLikeEnvironment(alias string) bool {
	return eventsource.IsProduction(alias) || eventsource.FindTestEnvironment(alias) != "" || strings.Contains(alias, "://") || alias == "in-cluster"
}

// withAliasedEnvironments adds the environments to which the plan's aliases lead from the given ones.
func withAliasedEnvironments(environments []string, p *rules.Plan) []string {
	all := slices.Clip(environments)
	for _, alias := range p.Aliases {
		for _, name := range environments {
			isSpelling := eventsource.IsProduction(name) && eventsource.IsProduction(alias) && !strings.Contains(alias, p.Service) &&
				!slices.ContainsFunc(p.CoveredEnvironments, func(e string) bool { return eventsource.IsProduction(e) || containsWholeWords(alias, e) })
			if slices.Contains(p.CoveredEnvironments, name) || !isSpelling && !isEnvironmentAlias(alias, p.Service, name) {
				continue
			}
			if meant := narrowEnvironments(p, name); len(meant) == 1 && !slices.Contains(all, meant[0]) {
				all = append(all, meant[0])
			}
		}
	}
	return all
}

// makeNewAliasesYield keeps a new alias from taking the events of another service. The mark is part of the alias, so
// it is stored with the plan and reaches other partitions.
func (s *LoadedConfig) makeNewAliasesYield(earlier earlierPlans) {
	isHeld := func(p rules.Plan, alias string) bool {
		return slices.ContainsFunc(earlier(p), func(old rules.Plan) bool { return slices.Contains(old.Aliases, alias) })
	}
	isClaim := func(alias string) bool { return mayNameService(alias) && !strings.HasPrefix(alias, yieldingPrefix) }
	holders := map[string]string{}
	for _, p := range s.PlansInForce {
		for _, alias := range p.Aliases {
			if isClaim(alias) && isHeld(p, alias) {
				holders[strings.TrimLeft(alias, "/")] = p.Service
			}
		}
	}
	globs := slices.DeleteFunc(slices.Sorted(maps.Keys(holders)), func(alias string) bool { return !isGlob(alias) })
	for i := range s.PlansInForce {
		p := &s.PlansInForce[i]
		for j, alias := range p.Aliases {
			if !isClaim(alias) || isHeld(*p, alias) {
				continue
			}
			alias = strings.TrimLeft(alias, "/")
			held := findHeldAlias(alias, p.Service, holders, globs)
			if held == "" {
				continue
			}
			p.Aliases = slices.Clone(p.Aliases)
			p.Aliases[j] = yieldingPrefix + alias
			_, p.Hash, _ = encodeAndHashPlan(*p) // it was encoded before
			if held != alias {                   // settleClaims reports the others
				s.addPlanFileWarning(s.DaemonConfig, p.File, fmt.Sprintf("the alias %q overlaps %q, which %s had first and keeps", alias, held, holders[held]))
			}
		}
	}
}

// findHeldAlias returns the alias of another service from which this one would take names, or "".
func findHeldAlias(alias, service string, holders map[string]string, globs []string) string {
	if name := strings.ReplaceAll(alias, `\`, ""); holders[name] != "" && holders[name] != service {
		return name
	}
	if !isGlob(alias) && strings.HasSuffix(alias, "/"+service) {
		return "" // like the service's own name, "argocd/shop-api" wins over "argocd/shop-*"
	}
	for _, held := range globs {
		if holders[held] != service && findCommonName(alias, held) != "" {
			return held
		}
	}
	return ""
}
