package survey

import (
	"slices"
	"strings"
)

// words are the parts of a name, in lower case.
type words []string

func splitWords(name string) words {
	return strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return strings.ContainsRune("_-.", r) })
}

// wordsAfter leaves out a prefix that is the service's name. A service may be called "cache" or "client-api".
func wordsAfter(service, name string) words {
	all := splitWords(name)
	for _, word := range splitWords(service) {
		if len(all) > 0 && all[0] == word {
			all = all[1:]
		}
	}
	return all
}

func (w words) has(pattern anchoredPattern) bool { return slices.ContainsFunc(w, pattern.MatchString) }

// subject is the same for jobs_processed_total, jobs_failed_total and job_duration_seconds.
func (w words) subject() string {
	var kept []string
	for _, word := range w {
		isOutcome := shapes.Words.Failures.MatchString(word) || shapes.Words.Successes.MatchString(word)
		if !shapes.Words.Fillers.MatchString(word) && !isOutcome {
			kept = append(kept, strings.Replace(strings.TrimSuffix(word, "s"), "response", "request", 1))
		}
	}
	return strings.Join(kept, "_")
}

func (w words) namesWork() bool { return w.has(shapes.Words.Requests) || w.has(shapes.Words.Work) }

func (w words) countShared(other words) int {
	return len(filter(w, func(word string) bool { return slices.Contains(other, word) }))
}
