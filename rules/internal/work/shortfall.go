package work

import "time"

// Fewer expected requests than these may be missing by chance.
const (
	minExpectedToDoubt  = 8
	minExpectedToBreach = 25
)

// recoveredShare ends a proven shortfall. It is more than began it, because a dip in what is expected is no recovery.
const recoveredShare = 2 * collapsedShare

// shortfall is the time, up to now, in which less than collapsedShare of the expected requests were served.
type shortfall struct {
	duration         time.Duration
	served, expected float64
	isProven         bool
}

func (s *shortfall) add(interval time.Duration, served, expected float64) {
	s.duration += interval
	s.served += served
	s.expected += expected
	enough := collapsedShare
	if s.isProven {
		enough = recoveredShare
	}
	isBackToNormal := served >= max(5, (1-collapsedShare)*expected)
	if isBackToNormal || s.served >= enough*s.expected {
		*s = shortfall{}
	}
}

// Users don't come like clockwork, but probes do. That shows them where no label has the route.
const (
	steadyEvaluations = 10
	steadySpread      = 2
)

// steadyRun is the last evaluations with nearly the same count.
type steadyRun struct {
	evaluations     int
	lowest, highest float64
}

func (r *steadyRun) add(count float64) {
	if *r = (steadyRun{r.evaluations + 1, min(r.lowest, count), max(r.highest, count)}); r.highest-r.lowest > steadySpread {
		*r = steadyRun{1, count, count}
	}
}

// isLikeProbes needs counts that are large enough to vary, and below the usual ones.
func (r *steadyRun) isLikeProbes(below float64) bool {
	return r.evaluations >= steadyEvaluations && r.lowest >= 4*steadySpread && r.highest < below
}
