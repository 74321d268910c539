package eventsource

import (
	"regexp"
	"slices"
	"strings"
)

// Outcome is what a tool's status says about a deployment. If an event says several, the greatest counts.
type Outcome int

// The outcomes.
const (
	OutcomeUnknown Outcome = iota
	OutcomeFinished
	OutcomeIgnored // not live yet, or no longer
	OutcomeFailed
)

// StatusWords are the lower-case words with which tools report outcomes.
type StatusWords struct {
	Finished []string `toml:"finished"`
	Ignored  []string `toml:"ignored"`
	Failed   []string `toml:"failed"`
	Kinds    []string `toml:"kinds"` // event types that say no outcome
}

var wordPattern = regexp.MustCompile(`[A-Z]?[a-z]+|[A-Z]+`)

// Classify returns the outcome of a status such as "SUCCESS", "in_progress" or "UpgradeFailed".
func (w StatusWords) Classify(status string) Outcome {
	outcome := OutcomeUnknown
	for _, word := range wordPattern.FindAllString(status, -1) {
		switch word = strings.ToLower(word); {
		case slices.Contains(w.Failed, word):
			return OutcomeFailed
		case slices.Contains(w.Ignored, word):
			outcome = OutcomeIgnored
		case slices.Contains(w.Finished, word):
			outcome = max(outcome, OutcomeFinished)
		}
	}
	return outcome
}

var eventTypeVersion = regexp.MustCompile(`(\.v?\d\w*)+$`)

// ClassifyEventType reads the last two parts of a type such as com.acme.deployment.failed.v1. The
// others are names, which may contain any word.
func (w StatusWords) ClassifyEventType(eventType string) Outcome {
	if slices.Contains(w.Kinds, strings.ToLower(eventType)) {
		return OutcomeUnknown
	}
	parts := strings.Split(eventTypeVersion.ReplaceAllString(eventType, ""), ".")
	return w.Classify(strings.Join(parts[max(0, len(parts)-2):], " "))
}
