package scaffold

import (
	"cmp"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/survey"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// defaultEnvironment is that of an announcement that names none.
const defaultEnvironment = "production"

// chooseEnvironment names the one environment that a new plan's series come from. It prefers the names in the daemon's file.
func (f Folder) chooseEnvironment(service survey.Service) string {
	c, defaults := service.Candidates[0], f.Daemon.PlanDefaults
	for _, label := range slices.Sorted(maps.Keys(defaults.SeriesSelection.LabelMatchers)) {
		if value := c.ExampleValue(label); defaults.SeriesSelection.LabelMatchers[label] == "$environment" && rules.IsValidName(value) {
			return value
		}
	}
	values, testWord := slices.Sorted(maps.Values(c.Labels)), c.FindTestWord()
	guess := cmp.Or(testWord, defaultEnvironment)
	known := slices.DeleteFunc(slices.Concat(defaults.CoveredEnvironments, f.Daemon.KnownEnvironments), func(name string) bool {
		return eventsource.FindTestEnvironment(name) != testWord
	})
	for _, name := range append(values, guess) {
		if slices.Contains(known, name) {
			return name
		}
	}
	if i := slices.IndexFunc(known, eventsource.IsProduction); i >= 0 {
		return known[i]
	}
	if len(known) > 0 {
		return known[0]
	}
	if testWord == "" && len(defaults.CoveredEnvironments) == 1 {
		return defaults.CoveredEnvironments[0]
	}
	return guess
}
