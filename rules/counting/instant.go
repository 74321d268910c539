package counting

import "github.com/bakewatch/bakewatch/rules"

// InstantStatus says what became of the query results of one instant. With it, evidence can repeat its last evaluation
// without keeping it. The zero value is inconclusive.
type InstantStatus struct {
	IsCounted bool
	// Verdict and Reason are those of an instant that isn't counted.
	Verdict rules.Verdict
	Reason  string
}

// FirstInstantAfterGap is the status that follows from UpdateAndCheckFirstAfterGap.
var FirstInstantAfterGap = InstantStatus{Reason: "This is the first data after a gap. Counting starts now."}

// NewFailedInstantStatus returns the status of results that can't be read.
func NewFailedInstantStatus(err error) InstantStatus {
	return InstantStatus{Verdict: rules.VerdictForError(err), Reason: rules.DescribeQueryError(err)}
}
