// Package acceptance decides who may say that a change is meant, and remembers what they have said. It is pure.
//
// Start reading at Book, then ballot.go and label.go.
package acceptance

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	// maxRemembered bounds a lane's ledger.
	maxRemembered = 20
	// inheritedFor is how long the time before a change is part of what rules take for usual.
	inheritedFor = 7 * 24 * time.Hour
)

// State says whether an acceptance counts.
type State string

// The states of an acceptance.
const (
	Pending   State = "pending" // it needs more votes
	Agreed    State = "agreed"
	TakenBack State = "taken-back"
)

// Acceptance is about one rule and one version, in the lane that keeps it.
type Acceptance struct {
	Version  string           `json:"version"`
	Commit   string           `json:"commit,omitempty"`
	Rule     string           `json:"rule"`
	Ceilings ceiling.List     `json:"ceilings,omitempty"`
	State    State            `json:"state"`
	At       time.Time        `json:"at"`
	Votes    []authority.Vote `json:"votes,omitempty"`
	// Label is set instead of Votes if the release came with it.
	Label string `json:"label,omitempty"`
	// Needs has the votes that a pending one takes in all, by group.
	Needs map[string]int `json:"needs,omitempty"`
}

// isFor is false for another commit under the same name.
func (a Acceptance) isFor(d rules.Deployment) bool {
	return a.Version == d.Version && (strings.HasPrefix(a.Commit, d.Commit) || strings.HasPrefix(d.Commit, a.Commit))
}

// Answers reports whether it was agreed after the finding.
func (a Acceptance) Answers(finding rules.Evaluation) bool {
	return a.State == Agreed && a.Rule == finding.RuleName && finding.EvaluatedInstant.Before(a.At) && !finding.Accepted.Includes(a.Ceilings)
}

// String returns sentences such as `ana accepted "latency" of 1.1 up to 450ms. Reason: "new checks".`
func (a Acceptance) String() string {
	var people []string
	reasons := ""
	for _, v := range a.Votes {
		people = append(people, v.Person)
		if v.Reason != "" {
			reasons += fmt.Sprintf(" Reason: %q.", v.Reason)
		}
	}
	who, what := cmp.Or(rules.JoinAnd(people), "Its label"), fmt.Sprintf("%q of %s", a.Rule, a.Version)
	switch a.State {
	case Pending:
		return fmt.Sprintf("%s voted to accept %s %s. It takes %s.%s", who, what, a.Ceilings, rules.DescribeRequiredVotes(a.Needs), reasons)
	case TakenBack:
		return fmt.Sprintf("%s took back the acceptance of %s.%s", who, what, reasons)
	default:
		return fmt.Sprintf("%s accepted %s %s.%s", who, what, a.Ceilings, reasons)
	}
}

// Book is what a lane remembers. It is a value.
type Book struct {
	List []Acceptance `json:"list,omitempty"` // oldest first
	// Label is the last that a release came with, and LabelVersion the first version that had it.
	Label        string `json:"label,omitempty"`
	LabelVersion string `json:"label_version,omitempty"`
}

// With returns the book after an acceptance. A pending one leaves in place what was agreed before.
func (b Book) With(a Acceptance) Book {
	list := slices.DeleteFunc(slices.Clone(b.List), func(old Acceptance) bool {
		return old.Version == a.Version && old.Rule == a.Rule && (a.State != Pending || old.State == Pending)
	})
	list = append(list, a)
	b.List = list[max(0, len(list)-maxRemembered):]
	if a.Label != "" {
		b.Label, b.LabelVersion = a.Label, a.Version
	}
	return b
}

// Of returns those of a deployment, in any state.
func (b Book) Of(d rules.Deployment) (own []Acceptance) {
	for _, a := range b.List {
		if a.isFor(d) {
			own = append(own, a)
		}
	}
	return own
}

// Find returns the deployment's latest acceptance in this state. An empty rule stands for any.
func (b Book) Find(d rules.Deployment, rule string, state State) (Acceptance, bool) {
	for _, a := range slices.Backward(b.Of(d)) {
		if a.State == state && (rule == "" || a.Rule == rule) {
			return a, true
		}
	}
	return Acceptance{}, false
}

func (a Acceptance) holdsForLater(d rules.Deployment) bool {
	return a.State == Agreed && d.OccurredAt.Sub(a.At) <= inheritedFor
}

// findEarlier is Find for what was agreed with another version, and holds for this one.
func (b Book) findEarlier(d rules.Deployment, rule string) (Acceptance, bool) {
	for _, a := range slices.Backward(b.List) {
		if a.holdsForLater(d) && (rule == "" || a.Rule == rule) {
			return a, true
		}
	}
	return Acceptance{}, false
}

// Ceilings returns what holds for a deployment, by rule. A ceiling is the service's, whichever version it was accepted with.
func (b Book) Ceilings(d rules.Deployment) map[string]ceiling.List {
	if len(b.List) == 0 {
		return nil
	}
	byRule := map[string]ceiling.List{}
	for _, a := range b.List {
		if !a.holdsForLater(d) {
			continue
		}
		inherited := slices.Clone(a.Ceilings)
		for i := range inherited {
			inherited[i].IsInherited = true
		}
		byRule[a.Rule] = byRule[a.Rule].With(inherited)
	}
	for _, a := range b.Of(d) {
		if a.State == Agreed {
			byRule[a.Rule] = byRule[a.Rule].With(a.Ceilings)
		}
	}
	return byRule
}
