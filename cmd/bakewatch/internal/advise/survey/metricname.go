package survey

import (
	"slices"
	"strings"
)

// words are the parts of a name, in lower case.
type words []string

// phrases makes one word of those that mean something else apart.
var phrases = strings.NewReplacer("timed_out", "timeout", "deadline_exceeded", "timeout", "dead_letter", "deadletter",
	"_no_errors", "_ok", "_no_error", "_ok", "_without_errors", "_ok", "_without_error", "_ok", "_not_failed", "_ok")

func splitWords(name string) words {
	return strings.FieldsFunc(phrases.Replace(strings.ToLower(name)), func(r rune) bool { return strings.ContainsRune("_-.", r) })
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

// stem is the subject without the words for work, so it is the same for all counters of one part of a program.
func (w words) stem() string {
	return words(filter(w, func(word string) bool { return !words{word}.namesWork() })).subject()
}

// coversSubject reports whether the subject has each word of the other's.
func (w words) coversSubject(other words) bool {
	wanted := splitWords(other.subject())
	return wanted.countShared(splitWords(w.subject())) == len(wanted)
}

func (w words) namesWork() bool { return w.has(shapes.Words.Requests) || w.has(shapes.Words.Work) }

func (w words) countShared(other words) int {
	return len(filter(w, func(word string) bool { return slices.Contains(other, word) }))
}
