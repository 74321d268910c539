package compare

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eprocess"
	"github.com/bakewatch/bakewatch/rules/internal/routes"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// NoLoadTestCounts is the Config.ReadLoadTestCounts of a rule that has no summary with the numbers that it needs.
func NoLoadTestCounts(float64) (eprocess.Counts, bool) { return eprocess.Counts{}, false }

// Config is what a kind of rule counts, and how. A cutoff separates bad events from good ones, such as slow requests from
// fast ones. It is 0 unless it is learned or fixed.
type Config struct {
	Settings rules.RuleSettings
	// CountedEventsNoun is such as "errors", and TotalEventsNoun such as "requests".
	CountedEventsNoun, TotalEventsNoun string
	// SymptomVerb says what the bad events do: "fail". If it is empty, reasons begin with CountedEventsNoun.
	SymptomVerb string
	// LimitLabel is as in threshold.Config.
	LimitLabel string
	// FewerIsWorse says that the counted events are wanted, and that Limit is a minimum.
	FewerIsWorse bool
	Limit        *float64 // a share; nil: there is none
	// NoVerificationReason says why the rule doesn't apply to the target of a rollback; empty: it does.
	NoVerificationReason string
	// ReadLoadTestCounts is nil if load tests don't count such events. ok is false if its summary lacks the numbers.
	ReadLoadTestCounts func(cutoff float64) (counts eprocess.Counts, ok bool)
	Rate               *RateConfig // nil: bad events are a share of all events
	// PlainLimitRule applies besides the comparison, to the same queries; nil: there is none.
	PlainLimitRule *threshold.Rule
	Scope          promql.SeriesScope
	Selectors      []*promql.Selector
	// Source and Observe are for the kinds that judge from the service's picture. The others have BuildQueries and ReadResults.
	Source  *read.Source
	Observe func(counts *picture.Counts, cutoff float64) (threshold.Observation, error)
	// BuildQueries returns the queries that count one arm's events over a period, and ReadResults reads their results.
	BuildQueries func(arm promql.ComparisonArm, period rules.Duration) []rules.Query
	ReadResults  func(got []rules.QueryResult, cutoff float64) (threshold.Observation, error)
	// LearnedCutoff is for plans that set none. With AdditionalLearnedCutoff, the same results are judged a second time.
	LearnedCutoff, AdditionalLearnedCutoff LearnedCutoff
	Distribution                           *Distribution // nil: only the events beyond the cutoffs are judged
	// Routes counts events by route; nil: the kind can't.
	Routes *routes.Source
	// Graph is shown to people instead of the first query; nil: there is none.
	Graph *read.Graph
	// NewInstanceLocator counts events by instance; nil: the kind can't.
	NewInstanceLocator func(cutoff float64) rules.AffectedInstanceLocatorFuncs
}

// LearnedCutoff takes the cutoff from the service's history, such as a quantile of its latency. The zero value is none.
type LearnedCutoff struct {
	Quantile        float64                     // of the picture's durations in the last day
	DescribeSymptom func(cutoff float64) string // "take longer than 500ms"
}

// RateConfig is for rare events whose total is a time. Its unit must be so short that two events hardly ever fall into one.
// Then the binomial distribution is as good as Poisson's.
type RateConfig struct {
	Unit quantity.Unit
	// LargeRegressionRate must be ruled out for a version to pass, and the target of a rollback must stay below it.
	LargeRegressionRate float64
	MinHistoryTotal     float64
}

// FixedLoadTestCounts returns a Config.ReadLoadTestCounts for counts that don't depend on a cutoff.
func FixedLoadTestCounts(counts eprocess.Counts) func(cutoff float64) (eprocess.Counts, bool) {
	return func(float64) (eprocess.Counts, bool) { return counts, true }
}

func (c *Config) validate() error {
	s, usesLoadTest := c.Settings, slices.Contains(c.Settings.ControlGroups, rules.ControlLoadTest)
	switch err := s.CheckRequiredImprovement(); {
	case s.EvaluationMethod != "":
		return &rules.ConfigKeyError{Key: "judge", Hint: `remove it, or write "threshold"`, Err: fmt.Errorf("%q is not a judge", s.EvaluationMethod)}
	case s.MinBreachDuration > 0:
		return &rules.ConfigKeyError{Key: "for", Hint: `remove it, or set judge = "threshold"`, Err: errors.New("a statistical test has no fixed duration")}
	case err != nil:
		return err
	case c.Limit == nil && s.ControlGroups != nil && len(s.ControlGroups) == 0:
		return &rules.ConfigKeyError{Key: "compare_to", Hint: "add a control group, or set max", Err: errors.New("there is nothing to compare with")}
	case c.Rate != nil && s.RegressionMargin.AbsoluteDifference > 0:
		return &rules.ConfigKeyError{Key: "worse_by", Hint: `write a factor, such as "2x"`, Err: fmt.Errorf("%s is in percentage points, which %s are not counted in", s.RegressionMargin, c.CountedEventsNoun)}
	case usesLoadTest && c.ReadLoadTestCounts == nil:
		return &rules.ConfigKeyError{Key: "compare_to", Hint: "remove load-test", Err: fmt.Errorf("a load test does not count %s", c.CountedEventsNoun)}
	}
	return nil
}

func (c *Config) requiresImprovement() bool { return !c.Settings.RequiredImprovement.IsZero() }

func (c *Config) learnsCutoff() bool { return c.LearnedCutoff.isSet() }

func (l LearnedCutoff) isSet() bool { return l.Quantile > 0 }

// measure returns what a rule that has a picture counts in it.
func (c *Config) measure() picture.Measure {
	if c.Source != nil && c.Source.Requests == nil {
		return picture.SlowRequests
	}
	return picture.Errors
}

// testsForHigherBadShare is true for the usual rule. It tolerates cold starts; the others skip the warm-up.
func (c *Config) testsForHigherBadShare() bool {
	return !c.FewerIsWorse && c.Rate == nil && !c.requiresImprovement()
}

func (c *Config) addRegressionMargin(share float64) float64 {
	if c.FewerIsWorse {
		return c.Settings.RegressionMargin.SubtractFrom(share)
	}
	return c.Settings.RegressionMargin.AddTo(share)
}

func (c *Config) applyRequiredImprovement(share float64) float64 {
	if c.FewerIsWorse {
		return c.Settings.RequiredImprovement.AddTo(share)
	}
	return c.Settings.RequiredImprovement.SubtractFrom(share)
}

func (c *Config) unit() quantity.Unit {
	if c.Rate != nil {
		return c.Rate.Unit
	}
	return quantity.UnitRatio
}

func (c *Config) evaluationInterval() time.Duration {
	return time.Duration(c.Settings.EvaluationInterval)
}

// minStepDuration is what shorter evaluations are added up to, so that the interval doesn't change the outcome.
const minStepDuration = 15 * time.Second

// shortBakeTimeScale shortens all times of the judge in proportion if the bake takes less than five minutes.
func (c *Config) shortBakeTimeScale() float64 {
	return min(1, time.Duration(c.Settings.BakeDuration).Minutes()/5)
}

func (c *Config) evaluationsPerStep() int {
	return max(1, int(math.Ceil(c.shortBakeTimeScale()*minStepDuration.Seconds()/max(1, c.evaluationInterval().Seconds()))))
}

func (c *Config) stepDuration() time.Duration {
	return time.Duration(c.evaluationsPerStep()) * max(time.Second, c.evaluationInterval())
}

func (c *Config) requiredEValue() float64 {
	return rules.RequiredMeanEValue(c.Settings.PlanFalseAlarmRate)
}

func (c *Config) testSettings() eprocess.TestSettings {
	return eprocess.TestSettings{
		RequiredEValue: c.requiredEValue(),
		StepsPerBake:   int(time.Duration(c.Settings.BakeDuration) / c.stepDuration()),
		SecondsPerStep: c.stepDuration().Seconds() / c.shortBakeTimeScale(),
	}
}
