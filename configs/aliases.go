package configs

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// usualEnvironments are what an alias may stand for in a plan that lists none. The first is the default.
var usualEnvironments = []string{"production", "staging", "development", "dev", "test", "qa"}

// ResolveAliases returns the deployment under the names that its plan uses. A name that a plan uses itself is never
// taken for an alias, so no plan can take another one's events. A name that could mean several stays as it is.
func (s LoadedConfig) ResolveAliases(d rules.Deployment) rules.Deployment {
	d.Service, d.Environment = strings.TrimLeft(d.Service, "/"), strings.TrimLeft(d.Environment, "/")
	if services := s.findServicesMeantBy(d); len(services) == 1 {
		d.Service = services[0]
	}
	if environments := s.findEnvironmentsMeantBy(d); len(environments) == 1 {
		d.Environment = environments[0]
	}
	return d
}

// findServicesMeantBy prefers a service's own name to an exact alias, and that to a glob.
func (s LoadedConfig) findServicesMeantBy(d rules.Deployment) []string {
	for i := range s.PlansInForce {
		if s.PlansInForce[i].Service == d.Service {
			return []string{d.Service}
		}
	}
	var exact, byGlob []string
	for _, p := range s.PlansInForce {
		for _, alias := range p.Aliases {
			switch {
			case !matchesAlias(alias, d.Service):
			case !isGlob(alias):
				exact = append(exact, p.Service)
			case !isEnvironmentAlias(alias, p.Service, d.Environment):
				byGlob = append(byGlob, p.Service)
			}
		}
	}
	if exact == nil {
		exact = byGlob
	}
	return slices.Compact(slices.Sorted(slices.Values(exact)))
}

func (s LoadedConfig) findEnvironmentsMeantBy(d rules.Deployment) (environments []string) {
	for i := range s.PlansInForce {
		switch p := &s.PlansInForce[i]; {
		case p.Service != d.Service:
		case slices.Contains(p.CoveredEnvironments, d.Environment):
			return []string{d.Environment}
		case slices.ContainsFunc(p.Aliases, func(alias string) bool { return isEnvironmentAlias(alias, p.Service, d.Environment) }):
			environments = append(environments, narrowEnvironments(p, d.Environment)...)
		}
	}
	return environments
}

// isEnvironmentAlias keeps "shop-*", which is meant for the service, from making "shop-preview" production.
func isEnvironmentAlias(alias, service, environment string) bool {
	return matchesAlias(alias, environment) && (!isGlob(alias) || !strings.Contains(alias, service))
}

// narrowEnvironments returns those of the plan's environments that a tool's name contains, or else all that it may mean.
func narrowEnvironments(p *rules.Plan, name string) []string {
	candidates, otherwise := p.CoveredEnvironments, p.CoveredEnvironments
	if len(candidates) == 0 {
		candidates, otherwise = usualEnvironments, usualEnvironments[:1]
	}
	if named := slices.DeleteFunc(slices.Clone(candidates), func(e string) bool { return !containsWholeWords(name, e) }); len(named) > 0 {
		return named
	}
	return otherwise
}

func matchesAlias(alias, name string) bool {
	return doublestar.MatchUnvalidated(strings.TrimLeft(alias, "/"), name)
}

func isGlob(alias string) bool { return strings.ContainsAny(alias, "*?[{") }

func splitIntoWords(name string) []string {
	return strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
}

// containsWholeWords finds "shop" in "argocd/Shop-eu", but not in "workshop".
func containsWholeWords(name, part string) bool {
	spaced := func(text string) string { return " " + strings.Join(splitIntoWords(text), " ") + " " }
	return strings.Contains(spaced(name), spaced(part))
}

// These bound the work for an event, since a glob with many wildcards is slow to match.
const (
	maxAliases           = 50
	maxWildcardsPerAlias = 4
)

func checkAliases(t strict.Table, aliases []string) {
	if len(aliases) > maxAliases {
		t.AddError("aliases", fmt.Sprintf("aliases: there are %d, but at most %d are allowed", len(aliases), maxAliases), `use a glob such as "argocd/shop-*"`)
	}
	for i, alias := range aliases {
		key, quoted := fmt.Sprint("aliases.", i), fmt.Sprintf("aliases: %q", strict.ShortenText(alias))
		switch {
		case !doublestar.ValidatePattern(alias) || strings.Count(alias, "*")+strings.Count(alias, "{") > maxWildcardsPerAlias:
			t.AddError(key, quoted+" is not a simple glob", fmt.Sprintf("use up to %d stars: * stands for anything but /, and ** also for /", maxWildcardsPerAlias))
		case len(splitIntoWords(alias)) == 0:
			t.AddError(key, quoted+" would match other services", `write what your tool sends, such as "argocd/shop"`)
		}
	}
}
