package picture

// Measure is one way to look at a service.
type Measure uint8

// The measures, and what their Level has.
const (
	Unnamed      Measure = iota // bad events of all events, if the rule counts any
	Errors                      // failed requests of all
	SlowRequests                // requests over an edge of all
	MeanDuration                // seconds of requests

	// These are read and shown. Only Rejections can be claimed, if they count like errors.
	Requests
	TimedRequests // those that the histogram counts
	Rejections    // refused or redirected requests of all
	Unavailable
	InstancesUp

	MissingRequests // requests that didn't come of those that were expected
	InstancesDown   // instances or pods that don't serve of all
	Crashes         // instances or pods that keep dying of all
	Alerts          // alerts that fire of those that the claim is about
	Exhaustion      // instances whose memory or handles may run out of all
	Cost            // instances that need more CPU of all
)

// IsOfDurations reports whether the measure comes from the histogram.
func (m Measure) IsOfDurations() bool {
	return m == SlowRequests || m == MeanDuration || m == TimedRequests
}

// IsOfInstances reports whether the measure counts instances that are down or crash.
func (m Measure) IsOfInstances() bool { return m == InstancesDown || m == Crashes }

// IsOfAnswers reports whether the measure counts requests that got a bad answer.
func (m Measure) IsOfAnswers() bool { return m == Errors || m == Rejections }

// IsOfLostAnswers is true for failing, refusing and being down. One outage may do any of these to a service.
func (m Measure) IsOfLostAnswers() bool { return m.IsOfAnswers() || m.IsOfInstances() }

// IsExact is true for measures that count all of a few things, so that chance plays no part.
func (m Measure) IsExact() bool {
	return m == InstancesDown || m == Crashes || m == Alerts || m == Exhaustion || m == Cost
}

// IsLike reports whether both show the same symptom.
func (m Measure) IsLike(other Measure) bool {
	return m == other || m.IsOfDurations() && other.IsOfDurations() || m.IsOfInstances() && other.IsOfInstances()
}

// RequestsTitle is that of the curve of the version's requests a second.
const RequestsTitle = "Requests"
