// Package planorigin says where the values of a plan come from, and what a workload's annotations add to it. It is pure.
//
// Start reading at Origin.
package planorigin

import (
	"fmt"
	"strings"
)

const (
	// Annotation has TOML that changes keys of a workload's plan.
	Annotation = "bakewatch.dev/plan"
	// MaxAnnotationBytes is far more than a few keys need. Every replica keeps each workload's in memory.
	MaxAnnotationBytes = 8 << 10
	// ChangeLabel is "true" in the events of a release that came with another Annotation.
	ChangeLabel = "plan_changed"
)

// Origin is part of a plan.
type Origin struct {
	// Changes has the keys that the Annotation sets, as TOML on one line.
	Changes string `json:"changes,omitempty"`
	// Mistake says what is unclear about the wishes of the plan's authors. Such a plan never acts without people.
	Mistake string `json:"mistake,omitempty"`
	// Text is that of the file. It is only set in the store of last good versions.
	Text string `json:"text,omitempty"`
	// Sources are in the order in which they win. They are only set on request.
	Sources []Source `json:"-"`
	// These come with them.
	notes    []Note
	outcomes []Outcome
}

// WithAdvice adds what check says about the plan.
func WithAdvice(o Origin, notes []Note, outcomes []Outcome) Origin {
	o.notes, o.outcomes = notes, outcomes
	return o
}

// NotesOf returns those that WithAdvice has added.
func NotesOf(o Origin) []Note { return o.notes }

// OutcomesOf returns those that WithAdvice has added.
func OutcomesOf(o Origin) []Outcome { return o.outcomes }

// Note says where a valid plan may not do what its author expects.
type Note struct {
	Rule string // empty: it is about the whole plan
	// Key is dotted, and of the rule or else of the plan.
	Key, Message, Hint string
}

// Outcome says in one sentence what a written rule does.
type Outcome struct {
	Rule string `json:"rule"`
	Text string `json:"does"`
}

// Source is a file, a section or an annotation, with the keys that it decides.
type Source struct {
	Name string   `json:"name"`
	Keys []string `json:"keys"`
}

// IsZero keeps the sources from changing a plan's JSON and its hash.
func (o Origin) IsZero() bool { return o.Changes == "" && o.Mistake == "" && o.Text == "" }

// Annotations are those of a workload that have no field of their own.
type Annotations struct {
	// Plan is cut one byte after MaxAnnotationBytes.
	Plan string `json:"plan,omitempty"`
	// Unknown resemble Bakewatch's, sorted by name.
	Unknown []Unknown `json:"unknown,omitempty"`
}

// IsZero reports whether the workload has none of them.
func (a Annotations) IsZero() bool { return a.Plan == "" && len(a.Unknown) == 0 }

// Unknown is an annotation that means nothing.
type Unknown struct {
	Name  string `json:"name"`
	Meant string `json:"meant,omitempty"` // empty: none is similar
}

// DescribeMistake returns sentences, or "" if there is none.
func (o Origin) DescribeMistake() string {
	if o.Mistake == "" {
		return ""
	}
	return "Bakewatch doesn't roll back by itself until this is fixed: " + strings.TrimSuffix(o.Mistake, ".") + finalStop(o.Mistake)
}

func finalStop(text string) string {
	if strings.HasSuffix(text, "?") {
		return ""
	}
	return "."
}

// DescribeChange returns a sentence if the labels of a deployment say that the Annotation changed with it, and else "".
func (o Origin) DescribeChange(labels map[string]string) string {
	switch {
	case labels[ChangeLabel] != "true":
		return ""
	case o.Changes == "":
		return fmt.Sprintf("The annotation %s changed together with this release, and now sets nothing.", Annotation)
	}
	return fmt.Sprintf("The annotation %s changed together with this release, and now sets %s.", Annotation, o.Changes)
}

// Explain returns a line for each source. A plan that is all in one file has none.
func (o Origin) Explain() (lines []string) {
	if len(o.Sources) < 2 {
		return nil
	}
	lines = []string{"Its values come from:"}
	for _, s := range o.Sources {
		lines = append(lines, fmt.Sprintf("    %s: %s", s.Name, strings.Join(s.Keys, ", ")))
	}
	return append(lines, "    The rest are the defaults of its preset and of Bakewatch.")
}
