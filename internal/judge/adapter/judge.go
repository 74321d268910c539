// Package adapter says what a rule of the picture does, and makes it a rules.Rule.
//
// Start reading at Judge.
package adapter

import (
	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// Judge is what a rule has seen of one deployment.
type Judge interface {
	// Learn is called once, before the first Step.
	Learn(*picture.Past)
	// Judge takes the steps in order. One that isn't later than the last changes nothing.
	Judge(*picture.Step) guard.Finding
	// Focus says what the last evaluation rests on.
	Focus() picture.Focus
}

// Borrower is a Judge that compares with other services, like rules.EvidenceWithReferenceServices.
type Borrower interface {
	ReferenceServices() []string
	SetUnusableReferencePeriods(service string, periods rules.UnusableReferencePeriods)
}

// Unknown returns the finding of a rule whose part of a step couldn't be read.
func Unknown(err error) guard.Finding {
	return guard.Found(rules.Evaluation{Verdict: rules.VerdictForError(err), MaxPower: rules.PowerAuto, Reason: rules.DescribeQueryError(err)})
}
