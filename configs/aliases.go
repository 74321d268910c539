package configs

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// ResolveAliases returns the deployment under the names that its plan uses. A name that a plan uses itself is never
// taken for an alias, so no plan can take another one's events. A name that could mean several stays as it is.
func (s LoadedConfig) ResolveAliases(d rules.Deployment) rules.Deployment {
	d.Service, d.Environment = strings.TrimLeft(d.Service, "/"), strings.TrimLeft(d.Environment, "/")
	announced := d.Service
	if services := s.findServicesMeantBy(d); len(services) == 1 {
		d.Service = services[0]
	}
	d.Environment = s.resolveEnvironment(d)
	// The application "shop-staging" is not in production, even if that is its cluster or the default.
	if test := eventsource.FindTestEnvironment(strings.ReplaceAll(announced, d.Service, "service")); test != "" && eventsource.IsProduction(d.Environment) {
		d.Environment = test
		d.Environment = s.resolveEnvironment(d)
	}
	return d
}

// findServicesMeantBy prefers a service's own name to an exact alias, and that to a glob.
func (s LoadedConfig) findServicesMeantBy(d rules.Deployment) []string {
	if len(s.plansOfService(d.Service)) > 0 {
		return []string{d.Service}
	}
	var exact, byGlob, yielding []string
	for _, p := range s.PlansInForce {
		for _, alias := range p.Aliases {
			switch {
			case !matchesAlias(alias, d.Service):
			case isGlob(alias) && (isEnvironmentAlias(alias, p.Service, d.Environment) || namesOnlyEnvironments(alias)):
			case strings.HasPrefix(alias, yieldingPrefix):
				yielding = append(yielding, p.Service)
			case !isGlob(alias):
				exact = append(exact, p.Service)
			default:
				byGlob = append(byGlob, p.Service)
			}
		}
	}
	if exact == nil {
		exact = byGlob
	}
	if exact == nil {
		exact = yielding
	}
	return slices.Compact(slices.Sorted(slices.Values(exact)))
}

func (s LoadedConfig) resolveEnvironment(d rules.Deployment) string {
	var environments []string
	for _, p := range s.plansOfService(d.Service) {
		switch {
		case slices.Contains(p.CoveredEnvironments, d.Environment):
			return d.Environment
		case slices.ContainsFunc(p.Aliases, func(alias string) bool { return isEnvironmentAlias(alias, p.Service, d.Environment) }):
			environments = append(environments, narrowEnvironments(p, d.Environment)...)
		}
	}
	if len(environments) != 1 {
		return d.Environment
	}
	return environments[0]
}

// namesOnlyEnvironments keeps "/production/*" from taking every service in a namespace "production".
func namesOnlyEnvironments(alias string) bool {
	return !slices.ContainsFunc(splitIntoWords(alias), func(word string) bool {
		return !eventsource.IsProduction(word) && eventsource.FindTestEnvironment(word) == ""
	})
}

// isEnvironmentAlias keeps "shop-*", which is meant for the service, from making "shop-preview" production.
func isEnvironmentAlias(alias, service, environment string) bool {
	return matchesAlias(alias, environment) && (!isGlob(alias) || !strings.Contains(alias, service))
}

// narrowEnvironments returns those of the plan's environments that a tool's name contains, or else all that it may mean.
// Test environments and production never stand for each other.
func narrowEnvironments(p *rules.Plan, name string) []string {
	test := eventsource.FindTestEnvironment(name)
	if len(p.CoveredEnvironments) == 0 {
		return []string{cmp.Or(test, "production")}
	}
	meant := slices.DeleteFunc(slices.Clone(p.CoveredEnvironments), func(e string) bool { return !containsWholeWords(name, e) })
	if len(meant) == 0 {
		meant = p.CoveredEnvironments
	}
	meansTest := eventsource.FindTestEnvironment(meant[0]) != ""
	if len(meant) == 1 && (test != "" && !meansTest || eventsource.IsProduction(name) && meansTest) {
		return nil
	}
	return meant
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
