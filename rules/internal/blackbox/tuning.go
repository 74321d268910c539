package blackbox

import "time"

// Limits.
const (
	// maxProbes are of one service. A selector that has more is probably of several.
	maxProbes = 50
	// maxOthers are the failing probes of other services that are followed.
	maxOthers = 1000
)

// Failures.
const (
	// failuresInARow are more than a lost packet and its retry. A probe that fails now and then needs failuresOfUnsteady.
	failuresInARow, failuresOfUnsteady = 3, 10
	// flappingShare of a steady probe's runs must fail if they don't fail in a row.
	flappingShare = 0.25
	// A failure is over after successesToRecover, and timeToRecover. One of several instances may answer a few times in a row.
	successesToRecover, timeToRecover = 2, time.Minute
	// timeToConfirm is how long a probe must fail after the cutover, beside a rule that has waited for its own trouble.
	timeToConfirm = time.Minute
	// usualGapFactor leaves room for a start that takes a little longer than the earlier ones.
	usualGapFactor = 1.5
)

// Onsets.
const (
	// lateEvent is how long after the cutover its event may come.
	lateEvent = 30 * time.Second
	// likeOnset allows for slow probes, timeouts and caches between a cause and its effect.
	likeOnset = 2 * time.Minute
)

// The past.
const (
	// A steady probe has succeeded minSuccesses times over minWellTime, and has failed at most blipShare of its recent runs, and once more.
	minSuccesses, minWellTime, blipShare = 5, 5 * time.Minute, 0.02
	// maxOutagesOfDay can be bad luck. More are a habit.
	maxOutagesOfDay = 2
	// A probe that has failed for uselessShare of its past says nothing about a version.
	uselessShare = 0.9
	// The last recentPast is read run by run, and the week before it in rows.
	recentPast, week, row = 20 * time.Minute, 7 * 24 * time.Hour, 10 * time.Minute
	// maxHandover is how long an old prober may run beside its replacement.
	maxHandover = 10 * time.Minute
	// longestPause is how far Prometheus looks back for a sample.
	longestPause = 5 * time.Minute
)
