package picture

import (
	"cmp"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

// LongestScrape is Prometheus' default interval. Any such span has news of every instance.
const LongestScrape = time.Minute

// LeastSlowdown is in seconds. Users don't notice less, whatever factor it is.
const LeastSlowdown = 0.005

// Step is what a service did since the step before.
type Step struct {
	At   time.Time
	Mark Mark // of a step in the past

	Whole Traffic // of all versions
	// Version is the whole service too if nothing tells versions apart.
	Version Traffic
	// Previous is that of the version or slot that the deployment replaces. Others includes it.
	Previous, Others Traffic
	// Unattributed are requests that failed at their callers, and that no version can be blamed for.
	Unattributed float64

	Fleet Fleet
	Proxy Proxy
	// Related has what is read with other selectors, or at another time.
	Related map[Relation]*Step

	// Lateness is how much later than expected the step's samples became visible.
	Lateness time.Duration
	// Skipped counts the requests that series gained while they were missing for minutes. Their samples may have arrived since.
	Skipped float64
}

// Relation names a control group, another service, or another counter. Only one field is set.
type Relation struct {
	Control        rules.ControlGroupKind
	Service        string
	IsHealthChecks bool
}

// Control returns the traffic of a control group. It has no series if there is none.
func (s *Step) Control(kind rules.ControlGroupKind) *Traffic {
	switch related := s.Related[Relation{Control: kind}]; {
	case related != nil && kind == rules.ControlLastWeek:
		return &related.Whole
	case related != nil:
		return &related.Version
	case kind == rules.ControlPreviousVersion:
		return &s.Previous
	}
	return &Traffic{}
}

// Traffic is the requests of a version, or of several.
type Traffic struct {
	Counts
	Probes Answers // health checks and scrapes
	// IsScraped says that it has recent samples, if only of probes.
	IsScraped              bool
	AnswersBy, DurationsBy map[Division]*Split
	// Rejections divide those of Answers, also where there are no routes. They are nil if the server adds the series up.
	Rejections map[Status]float64

	// These are *rules.QueryErrors. With FailuresErr, only the share of failed requests is unknown.
	AnswersErr, FailuresErr, BucketsErr, MeanErr error
}

// Err says why a measure is unknown.
func (t *Traffic) Err(m Measure) error {
	switch m {
	case Errors:
		return cmp.Or(t.AnswersErr, t.FailuresErr)
	case SlowRequests:
		return t.BucketsErr
	case MeanDuration, TimedRequests:
		return t.MeanErr
	default:
		return t.AnswersErr
	}
}

// ReadableCounts leaves out what couldn't be read, which would look like a recovery.
func (t *Traffic) ReadableCounts() Counts {
	counts := t.Counts
	if t.Err(Errors) != nil {
		counts.Answers = Answers{}
	}
	if t.BucketsErr != nil {
		counts.Durations.Buckets = Buckets{}
	}
	if t.MeanErr != nil {
		counts.Durations.Seconds = 0
	}
	return counts
}

// Split returns the parts by which a measure is divided. It has none if no request has such labels.
func (t *Traffic) Split(m Measure, by Division) Split {
	split := t.AnswersBy[by]
	if m.IsOfDurations() {
		split = t.DurationsBy[by]
	}
	if split == nil {
		return Split{}
	}
	return *split
}

// Division is ByRoute, ByKind, ByMethod, or the name of a label.
type Division string

const (
	// ByRoute has parts such as "POST /pay". Requests that match no route have the name "".
	ByRoute Division = ""
	// ByKind tells durations apart by method, route and the plan's labels at once. It exists only if that is finer than ByRoute.
	ByKind Division = "*"
	// ByMethod has parts such as "PUT". It exists only for answers that have several methods, and no routes.
	ByMethod Division = "*method"
)

// MaxParts is the most that a Split has.
const MaxParts = 1000

// ErrTooManyParts is that of a Split with more than MaxParts.
var ErrTooManyParts = rules.NewQueryError(rules.QueryResultTooLarge, "a label has more than %d values", MaxParts)

// Split has the parts that had requests, by name.
type Split struct {
	Parts map[string]*Part
	Err   error
}

// Part is a route, or a value of a label.
type Part struct {
	Counts
	Labels map[string]string // those that its name comes from
	// Failures and Rejections divide those of Answers.
	Failures, Rejections map[Status]float64
}

// Status is such as code="500" or exception="Timeout". The zero value is unknown.
type Status struct{ Label, Name string }

// ExceptionLabels returns the labels of a Status that name no code.
func ExceptionLabels() []string { return []string{"exception", "error_type", "error"} }

// Proxy is how the service looks from outside.
type Proxy struct {
	// Answers are those of the busiest proxy or mesh in front.
	Answers Answers
	// Backends has 1 or 0 for each backend, or one number of the healthy ones; empty: no proxy tells.
	Backends []float64
	Err      error
}
