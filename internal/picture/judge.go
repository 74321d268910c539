package picture

import "github.com/bakewatch/bakewatch/rules"

// Judge is what a rule has seen of one deployment.
type Judge interface {
	// Learn is called once, before the first Step.
	Learn(*Past)
	// Judge takes the steps in order. One that isn't later than the last changes nothing.
	Judge(*Step) rules.Evaluation
	// Focus says what the last evaluation rests on.
	Focus() Focus
}

// Borrower is a Judge that compares with other services, like rules.EvidenceWithReferenceServices.
type Borrower interface {
	ReferenceServices() []string
	SetUnusableReferencePeriods(service string, periods rules.UnusableReferencePeriods)
}

// Unknown returns the evaluation of a rule whose part of a step couldn't be read.
func Unknown(err error) rules.Evaluation {
	return rules.Evaluation{Verdict: rules.VerdictForError(err), MaxPower: rules.PowerAuto, Reason: rules.DescribeQueryError(err)}
}

// Measure is one way to look at a service.
type Measure uint8

// The measures. The zero value is none.
const (
	Errors Measure = 1 + iota
	SlowRequests
	MeanDuration
	Requests
	TimedRequests // those that the histogram counts
	Rejections
	Unavailable
	InstancesUp
)

// IsOfDurations reports whether the measure comes from the histogram.
func (m Measure) IsOfDurations() bool {
	return m == SlowRequests || m == MeanDuration || m == TimedRequests
}

// Focus lets the reader show a measure as a query, and count it by instance.
type Focus struct {
	Measure Measure
	Edge    float64 // in seconds, for SlowRequests
	// Labels select one Part; nil: all requests.
	Labels map[string]string
	// Route is the name of that Part, if it is one of ByRoute.
	Route string
	// ComparesInstances says that single instances may stand out by this measure.
	ComparesInstances bool
}
