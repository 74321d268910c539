package guard

import (
	"cmp"
	"math"
)

// Run is what a test has seen of its trouble, in steps of about 15s. A part that is zero causes no wait.
type Run struct {
	Pace
	// BadSteps were clearly worse than usual. IsFromStart says that nearly all of the version's steps were.
	BadSteps    int
	IsFromStart bool
	// TotalFailureSteps are the last ones in a row in which nearly all requests failed.
	TotalFailureSteps int
	// MayBeWarmUp says that the steps after the warm-up aren't suspicious by themselves.
	MayBeWarmUp bool
	// IsUnconfirmed says that no control agrees. GoesOn says that there is new evidence from after StepsToLast.
	IsUnconfirmed, GoesOn bool
	// Harm is nil beside a control in the same minutes, and for other events than bad requests.
	Harm *Harm
	// IsLikeYesterday says that the only known day was about as bad at this time.
	IsLikeYesterday bool
	// These compare it with the trouble that the service has often recovered from.
	IsAsShortAsBlips, IsAsSmallAsBursts bool
	// Slowdown is for the mean and the median, which have no sequential test. Their steps are blocks of a minute or more.
	Slowdown *Slowdown
}

// Pace converts times into a test's steps.
type Pace struct {
	SecondsPerStep float64 // 0: 15
	StepsPerBake   int
}

// StepsIn returns how many steps cover the time, but at least two: one odd scrape must never decide anything.
func (p Pace) StepsIn(seconds float64) int {
	return max(2, int(math.Ceil(seconds/cmp.Or(p.SecondsPerStep, 15))))
}

// Harm is the bad requests of a Run.
type Harm struct {
	// SinceOnsets has the bad steps since each time at which the trouble may have begun.
	SinceOnsets []Stretch
	// SinceStart is zero unless the test counts all errors of the version. FailedEarly says that its first minutes had some.
	SinceStart  Stretch
	FailedEarly bool
	// IdleSteps are the last ones in a row without requests.
	IdleSteps int
}

// Stretch is the requests of some steps. Excess is how many more of them were bad than usual.
type Stretch struct {
	Steps                 int
	Requests, Bad, Excess float64
}

// Slowdown counts the last slow blocks in a row.
type Slowdown struct {
	// Warm ones came after the warm-up. Confirmed ones too, and a control or the plan agrees. Clear ones are too slow to need that.
	Warm, Confirmed, Clear int
}
