package threshold

import (
	"errors"
	"fmt"
	"math"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

const defaultMinEvents = 20

// MinEventsForLimit returns how many events a verdict about a ratio needs: as configured or, by
// default (0), at least 20 and so many that a single bad event does not break the limit.
func MinEventsForLimit(configured int, limit float64) float64 {
	if configured > 0 {
		return float64(configured)
	}
	if limit <= 0 {
		return defaultMinEvents
	}
	return max(defaultMinEvents, math.Ceil(1/limit-1e-9))
}

// minShareMarginInStandardDeviations makes one in about 30,000 windows fall below the minimum by chance.
const minShareMarginInStandardDeviations = 4

// MinEventsForPlannedShare returns how many requests a verdict about a version's share of them
// needs, where the share is planned and must be at least the fraction minimum of that, both in (0,
// 1]. By default (0), the difference between the two is 4 standard deviations √(planned (1 −
// planned) / n) of the binomial share.
func MinEventsForPlannedShare(configured int, planned, minimum float64) float64 {
	if configured > 0 || planned >= 1 {
		return MinEventsForLimit(configured, 1)
	}
	room := 1 - minimum
	return max(defaultMinEvents, math.Ceil(minShareMarginInStandardDeviations*minShareMarginInStandardDeviations*(1-planned)/(planned*room*room)-1e-6))
}

// minGoodEventsForGoal makes one in about 5,700 windows miss a goal by chance if the version has
// twice as many events as the goal (Poisson: fewer than 20 where 40 are expected).
const minGoodEventsForGoal = 20

// MinEventsForGoal returns how many events, such as sessions, a verdict about a goal of wanted
// events for each of them needs. By default (0), the goal is at least 20 wanted events.
func MinEventsForGoal(configured int, goal float64) float64 {
	if configured > 0 {
		return float64(configured)
	}
	return max(defaultMinEvents, math.Ceil(minGoodEventsForGoal/goal-1e-9))
}

// CheckMinRequests checks the option min_requests.
func CheckMinRequests(configured int) error { return CheckMinEvents("min_requests", configured) }

// CheckMinEvents checks an option that sets how many events a verdict needs.
func CheckMinEvents(key string, configured int) error {
	if configured < 0 {
		return &rules.ConfigKeyError{Key: key, Err: fmt.Errorf("%d is negative", configured)}
	}
	return nil
}

// CheckMaxRatio checks an optional option that limits a ratio.
func CheckMaxRatio(key string, ratio quantity.Quantity) error {
	fieldError := func(hint, format string, args ...any) error {
		return &rules.ConfigKeyError{Key: key, Hint: hint, Err: fmt.Errorf(format, args...)}
	}
	switch {
	case ratio.IsZero():
		return nil
	case ratio.Unit() != quantity.UnitRatio && ratio.Unit() != quantity.UnitNone:
		return fieldError(`write "1%" or 0.01`, "%s is not a ratio", ratio)
	case ratio.Value() < 0:
		return fieldError("", "%s is negative", ratio)
	case ratio.Value() >= 1:
		return fieldError(fmt.Sprintf(`write "%g%%" if you mean percent`, ratio.Value()), "%s can never be exceeded", ratio)
	}
	return nil
}

// NewMissingLimitError returns the error for a rule that needs a limit.
func NewMissingLimitError(key string) error {
	return &rules.ConfigKeyError{Key: key, Hint: "set " + key, Err: errors.New("a limit is required")}
}
