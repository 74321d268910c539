package survey

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// rankCandidates puts the best first. If any couldn't be read, the best is unknown.
func rankCandidates(name string, all []*Candidate) Service {
	if i := slices.IndexFunc(all, func(c *Candidate) bool { return c.err != nil }); i >= 0 {
		return Service{Name: name, Err: all[i].err}
	}
	usable := filter(all, func(c *Candidate) bool { return c.ErrorsSelector != "" || !c.HasPreset() })
	if len(usable) == 0 {
		return Service{Name: name, hasNoStatus: true, Err: fmt.Errorf("no known label of %s marks errors; add a [preset.NAME] that selects them", all[0].Preset.RequestsSelector)}
	}
	for _, c := range usable { // a counter without routes counts the same probes
		if !c.hasRoutes && len(c.Preset.SeriesSelection.RouteLabels) > 0 {
			c.HasOnlyProbes = slices.ContainsFunc(usable, func(other *Candidate) bool { return other.HasOnlyProbes && maps.Equal(other.Labels, c.Labels) })
		}
	}
	for _, c := range usable {
		c.countsExceptions = slices.ContainsFunc(usable, func(other *Candidate) bool { return c.HasPreset() && other.Preset.ExceptionsPreset == c.Preset.Name })
	}
	sortByMerits(usable)
	excludeOtherScopes(all)
	return Service{Name: name, Candidates: usable}
}

func sortByMerits(all []*Candidate) {
	slices.SortStableFunc(all, func(a, b *Candidate) int { return slices.Compare(b.merits(), a.merits()) })
}

// merits has the most important first. More is better.
func (c *Candidate) merits() []float64 {
	merits := toMerits(
		!slices.ContainsFunc(conventions.ScopeLabels, func(name string) bool { return conventions.NonProduction.MatchString(c.Labels[name]) }),
		!conventions.NonProduction.MatchString(c.Route.Namespace),
		c.Preset.IsUserDefined,
		c.Preset.RequestsSelector != "",
		!c.HasOnlyProbes,
		len(c.VersionSources) > 0,
		c.countsExceptions,
		c.HasHistogram && !c.HasOnlyMean,
		c.HasHistogram,
		c.ErrorsSelector == c.Preset.ErrorsSelector,
		!c.Preset.IsShared,
		c.hasRoutes,
	)
	return append(merits, c.RequestsPerSecond)
}

func toMerits(conditions ...bool) []float64 {
	merits := make([]float64, len(conditions))
	for i, isMet := range conditions {
		if isMet {
			merits[i] = 1
		}
	}
	return merits
}

// selectsByName reports whether the preset's own matcher finds the candidate by its name.
func (i instrumentation) selectsByName(c *Candidate) bool {
	return c.ServiceLabel == i.serviceLabel && strings.Replace(i.servicePattern, servicePlaceholder, c.serviceName, 1) == c.Labels[c.ServiceLabel]
}

// HasStandInName reports whether the name is a proxy's word for the service, which people will replace.
func (c *Candidate) HasStandInName() bool { return isStandInLabel(c.ServiceLabel) }

func isStandInLabel(name string) bool {
	return slices.Contains(conventions.StandInLabels, strings.TrimPrefix(name, exportedPrefix))
}

// buildMatch returns the preset's match, changed as far as the candidate needs it.
func (i instrumentation) buildMatch(c *Candidate) map[string]string {
	match := map[string]string{}
	maps.Copy(match, i.preset.SeriesSelection.LabelMatchers)
	if i.isServiceInSelector || match[i.serviceLabel] != "" && i.selectsByName(c) && !c.HasStandInName() {
		return match
	}
	delete(match, i.serviceLabel)
	match[c.ServiceLabel] = promql.EscapeDollars(c.Labels[c.ServiceLabel])
	if i.serviceLabel == jobLabel { // another job may scrape the same pods
		match[jobLabel] = promql.EscapeDollars(c.Labels[jobLabel])
	}
	return match
}

// excludeOtherScopes adds the labels to each Match that tell it from others with the same metric and service label.
func excludeOtherScopes(all []*Candidate) {
	siblings := map[[3]string][]*Candidate{}
	for _, c := range all {
		key := [3]string{c.Preset.Name, c.ServiceLabel, c.Labels[c.ServiceLabel]}
		siblings[key] = append(siblings[key], c)
	}
	for _, group := range siblings {
		for name, first := range group[0].Labels {
			if !slices.ContainsFunc(group, func(c *Candidate) bool { return c.Labels[name] != first }) {
				continue
			}
			for _, c := range group {
				if _, isSelected := c.Match[name]; !isSelected {
					c.Match[name] = promql.EscapeDollars(c.Labels[name])
				}
			}
		}
	}
}

// String returns the labels for people, on one line.
func (c *Candidate) String() string {
	var parts []string
	for _, name := range c.labelNames() {
		if value := c.Labels[name]; value != "" {
			parts = append(parts, probe.LabelList(name)+"="+quoteShortened(value))
		}
	}
	return strings.Join(parts, ", ")
}

func quoteShortened(text string) string {
	if runes := []rune(text); len(runes) > 60 {
		text = string(runes[:60]) + "…"
	}
	return strconv.Quote(text)
}
