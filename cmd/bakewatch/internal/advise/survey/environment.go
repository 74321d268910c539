package survey

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// FindTestWord returns a word such as "staging" from the labels, or "".
func (c *Candidate) FindTestWord() string { return findTestWord(c.serviceName, c.Labels) }

// findTestWord prefers a label for the environment to others. The name of a service such as test-runner doesn't count.
func findTestWord(service string, labels map[string]string) (word string) {
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		value := labels[name]
		if eventsource.FindTestEnvironment(service) != "" {
			value = strings.ReplaceAll(value, service, "")
		}
		found := eventsource.FindTestEnvironment(value)
		if strings.Contains(name, "env") && (found != "" || eventsource.IsProduction(value)) {
			return found
		}
		word = cmp.Or(word, found)
	}
	return word
}

// differInScope is false if only one side has a label, or if only the jobs differ.
func differInScope(a, b map[string]string) bool {
	return slices.ContainsFunc(conventions.ScopeLabels, func(name string) bool {
		return name != jobLabel && a[name] != "" && b[name] != "" && a[name] != b[name]
	})
}
