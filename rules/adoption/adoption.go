// Package adoption is the rule kind adoption: how many uses a feature has per session.
//
// Start reading at Options.
package adoption

import (
	"errors"
	"fmt"

	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/compare"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// Options are those of a [[rule]] of kind adoption.
type Options struct {
	UsesSelector      string            `json:"uses" toml:"uses" doc:"Counter of uses: feature_used_total{feature=\"one_click\"}."`
	SessionsSelector  string            `json:"per" toml:"per" doc:"What uses are counted per: sessions_total."`
	MinUsesPerSession quantity.Quantity `json:"min,omitzero" toml:"min" doc:"Fewest uses per session: 5%. With judge = \"threshold\", any number, such as 1.2. Default: only compare."`
	MinSessions       int               `json:"min_sessions,omitempty" toml:"min_sessions" doc:"Fewer in the window count as low traffic. Default: 20, or enough that min means 20 uses."`
}

// NewRuleKind returns the kind of rule "adoption".
func NewRuleKind() rules.ComponentKind {
	return rules.ComponentKind{Name: "adoption", NewDefaultOptions: func() rules.ComponentOptions { return &Options{} }}
}

// Check implements rules.ComponentOptions.
func (o *Options) Check() error {
	_, errUses := promql.ParseRequiredSelectorOption("uses", o.UsesSelector)
	_, errPer := promql.ParseRequiredSelectorOption("per", o.SessionsSelector)
	return errors.Join(errUses, errPer, o.checkMinUsesPerSession(), threshold.CheckMinEvents("min_sessions", o.MinSessions))
}

func (o *Options) checkMinUsesPerSession() error {
	switch {
	case o.MinUsesPerSession.IsZero():
		return nil
	case o.MinUsesPerSession.Unit() != quantity.UnitRatio && o.MinUsesPerSession.Unit() != quantity.UnitNone:
		return &rules.ConfigKeyError{Key: "min", Hint: `write "5%" or 1.2`, Err: fmt.Errorf("%s is not a number of uses", o.MinUsesPerSession)}
	case o.MinUsesPerSession.Value() <= 0:
		return &rules.ConfigKeyError{Key: "min", Err: fmt.Errorf("%s can never be missed", o.MinUsesPerSession)}
	}
	return nil
}

// Traits implements rules.RuleOptions.
func (o *Options) Traits() rules.EvaluationTraits {
	return rules.EvaluationTraits{UsesComparison: true, MinEventsOptionName: "min_sessions", MinEvents: threshold.MinEventsForGoal(o.MinSessions, o.MinUsesPerSession.Value())}
}

// BuildRule implements rules.RuleOptions.
func (o *Options) BuildRule(setting rules.RuleSettings) (rules.Rule, error) {
	uses, errUses := promql.ParseRequiredSelectorOption("uses", o.UsesSelector)
	per, errPer := promql.ParseRequiredSelectorOption("per", o.SessionsSelector)
	scope, errScope := promql.NewSeriesScope(setting.SeriesSelection)
	if err := errors.Join(errUses, errPer, errScope); err != nil {
		return nil, err
	}
	counters := compare.CounterPair{Scope: scope, PrometheusName: setting.PrometheusName, Part: uses, Whole: per}
	if setting.EvaluationMethod == "threshold" {
		return o.newThresholdOnlyRule(counters, setting)
	}
	goal := compare.OptionalLimit(o.MinUsesPerSession)
	if goal != nil && *goal >= maxTestableGoal {
		return nil, &rules.ConfigKeyError{Key: "min", Hint: `set judge = "threshold"`, Err: fmt.Errorf("a statistical test needs a goal below %s, not %s", quantity.Format(maxTestableGoal, quantity.UnitRatio), o.MinUsesPerSession)}
	}
	return compare.NewTestOrLimitRule(compare.TestOrLimitConfig{
		Config: compare.Config{
			Settings: setting, CountedEventsNoun: "uses", TotalEventsNoun: "sessions", SymptomVerb: "use it", FewerIsWorse: true, Limit: goal, NoVerificationReason: skipVerificationReason,
			Scope: scope, Selectors: counters.Selectors(), BuildQueries: counters.BuildQueries, Graph: &read.Graph{Scope: scope, Part: uses, Whole: per},
			ReadResults: func(got []rules.QueryResult, _ float64) (threshold.Observation, error) {
				observation, err := readUsesAndSessions(got)
				observation.BadEvents = observation.GoodEvents
				return observation, err
			},
		},
		MinRequests: o.MinSessions, MinRequestsKey: "min_sessions", LimitKey: "min",
	})
}

const (
	// maxTestableGoal leaves the test some room below 100%.
	maxTestableGoal        = 0.95
	skipVerificationReason = "The goal is only for the new version."
)

func (o *Options) newThresholdOnlyRule(counters compare.CounterPair, setting rules.RuleSettings) (rules.Rule, error) {
	if o.MinUsesPerSession.IsZero() {
		return nil, threshold.NewMissingLimitError("min")
	}
	goal := o.MinUsesPerSession.Value()
	return threshold.NewRule(threshold.Config{
		RuleSettings: setting,
		MeasureKind:  threshold.MeasureGoodRatio,
		Limits:       threshold.Limits{Min: &goal, Unit: o.MinUsesPerSession.Unit()},
		DescribeSymptom: func(e rules.Evaluation) string {
			if o.MinUsesPerSession.Unit() == quantity.UnitRatio {
				return quantity.Format(*e.MeasuredValue, quantity.UnitRatio) + " of sessions use it"
			}
			return quantity.FormatCountWithNoun(*e.MeasuredValue, "uses") + " per session"
		},
		TotalEventsNoun:                "sessions",
		MinEvents:                      threshold.MinEventsForGoal(o.MinSessions, goal),
		SkipRollbackVerificationReason: skipVerificationReason,
		VersionHasOwnSeries:            counters.Scope.AllSelectorsReadNewVersionOnly(counters.Selectors()...),
		BuildQueries: func(d rules.Deployment) []rules.Query {
			return counters.BuildQueries(promql.DeployedVersionArm(d), setting.EvaluationInterval)
		},
		ReadResults: readUsesAndSessions,
		Graph:       &read.Graph{Scope: counters.Scope, Part: counters.Part, Whole: counters.Whole},
	})
}

func readUsesAndSessions(got []rules.QueryResult) (threshold.Observation, error) {
	used, sessions, missing, err := threshold.ReadPartAndTotal(got, "uses", "sessions")
	observation := threshold.Observation{GoodEvents: used, TotalEvents: sessions, IsMissingCountTakenAsZero: missing}
	if missing {
		observation.Note = "There is no series of uses. Is the selector right?"
	}
	return observation, err
}
