// Package feedback is the rule kind feedback: complaints per session, or a rating.
//
// Start reading at Options.
package feedback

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

// Options are those of a [[rule]] of kind feedback. The first four are for complaints, the others
// for a rating.
type Options struct {
	ComplaintsSelector         string            `json:"complaints,omitempty" toml:"complaints" doc:"Counter of complaints: support_tickets_total. Set this or rating."`
	SessionsSelector           string            `json:"per,omitempty" toml:"per" doc:"What complaints are counted per: sessions_total."`
	MaxComplaintToSessionRatio quantity.Quantity `json:"max,omitzero" toml:"max" doc:"Most complaints allowed per session: 0.5% or 0.005. Default: only compare."`
	MinSessions                int               `json:"min_sessions,omitempty" toml:"min_sessions" doc:"Fewer in the window count as low traffic. Default: 20, or enough that one complaint can't break max."`
	RatingExpr                 string            `json:"rating,omitempty" toml:"rating" doc:"PromQL that returns the rating. Set this or complaints."`
	MinRating                  quantity.Quantity `json:"min,omitzero" toml:"min" doc:"Lowest allowed rating: 4.2 or 80%."`
}

// NewRuleKind returns the kind of rule "feedback".
func NewRuleKind() rules.ComponentKind {
	return rules.ComponentKind{Name: "feedback", NewDefaultOptions: func() rules.ComponentOptions { return &Options{} }}
}

// Check implements rules.ComponentOptions.
func (o *Options) Check() error {
	switch {
	case o.ComplaintsSelector == "" && o.RatingExpr == "":
		return &rules.ConfigKeyError{Key: "complaints", Hint: "set complaints and per, or rating and min", Err: errors.New("complaints or rating is required")}
	case o.ComplaintsSelector != "" && o.RatingExpr != "":
		return &rules.ConfigKeyError{Key: "rating", Hint: "write two rules", Err: errors.New("cannot be combined with complaints")}
	case o.RatingExpr != "":
		return errors.Join(promql.CheckPromQLOptionReturnsNumber("rating", o.RatingExpr), o.checkMinRating(), o.rejectKeysIncompatibleWith("rating", map[string]bool{
			"per": o.SessionsSelector != "", "max": !o.MaxComplaintToSessionRatio.IsZero(), "min_sessions": o.MinSessions != 0,
		}))
	}
	_, errComplaints := promql.ParseRequiredSelectorOption("complaints", o.ComplaintsSelector)
	_, errPer := promql.ParseRequiredSelectorOption("per", o.SessionsSelector)
	return errors.Join(errComplaints, errPer, threshold.CheckMaxRatio("max", o.MaxComplaintToSessionRatio), threshold.CheckMinEvents("min_sessions", o.MinSessions),
		o.rejectKeysIncompatibleWith("complaints", map[string]bool{"min": !o.MinRating.IsZero()}))
}

// rejectKeysIncompatibleWith returns an error if a key is set that has no effect with this one.
func (o *Options) rejectKeysIncompatibleWith(key string, isSet map[string]bool) error {
	for _, other := range []string{"per", "max", "min_sessions", "min"} {
		if isSet[other] {
			return &rules.ConfigKeyError{Key: other, Hint: "remove it", Err: fmt.Errorf("has no effect with %s", key)}
		}
	}
	return nil
}

func (o *Options) checkMinRating() error {
	switch {
	case o.MinRating.IsZero():
		return threshold.NewMissingLimitError("min")
	case o.MinRating.Unit() != quantity.UnitNone && o.MinRating.Unit() != quantity.UnitRatio:
		return &rules.ConfigKeyError{Key: "min", Hint: `write 4.2 or "80%"`, Err: fmt.Errorf("%s is not a rating", o.MinRating)}
	}
	return nil
}

// Lookback implements rules.OptionsWithLookback.
func (o *Options) Lookback(window rules.Duration) rules.Duration {
	return promql.WindowIfUsedInTemplate(o.RatingExpr, window)
}

// Traits implements rules.RuleOptions.
func (o *Options) Traits() rules.EvaluationTraits {
	if o.RatingExpr != "" {
		return rules.EvaluationTraits{IgnoresWindow: !promql.UsesWindowPlaceholder(o.RatingExpr)}
	}
	return rules.EvaluationTraits{UsesComparison: true, CanUseReferenceServices: true, MinEventsOptionName: "min_sessions", MinEvents: threshold.MinEventsForLimit(o.MinSessions, o.MaxComplaintToSessionRatio.Value())}
}

// BuildRule implements rules.RuleOptions.
func (o *Options) BuildRule(setting rules.RuleSettings) (rules.Rule, error) {
	scope, err := promql.NewSeriesScope(setting.SeriesSelection)
	if err != nil {
		return nil, err
	}
	if o.RatingExpr != "" {
		return o.newRatingRule(scope, setting)
	}
	return o.newComplaintsRule(scope, setting)
}

func (o *Options) newRatingRule(scope promql.SeriesScope, setting rules.RuleSettings) (rules.Rule, error) {
	if setting.ControlGroups != nil || !setting.RegressionMargin.IsZero() || !setting.RequiredImprovement.IsZero() {
		return nil, &rules.ConfigKeyError{Key: "rating", Hint: "remove compare_to, worse_by and better_by", Err: errors.New("a rating is only compared with min")}
	}
	template, err := promql.ParsePromQLOptionReturningNumber("rating", o.RatingExpr, promql.DurationPlaceholderValues{Window: setting.Window, EvaluationInterval: setting.EvaluationInterval})
	if err != nil {
		return nil, err
	}
	text, lowest := template.String(), o.MinRating.Value()
	return threshold.NewRule(threshold.Config{
		RuleSettings: setting,
		MeasureKind:  threshold.MeasureCurrentValue,
		Limits:       threshold.Limits{Min: &lowest, Unit: o.MinRating.Unit()},
		DescribeSymptom: func(e rules.Evaluation) string {
			return "The rating is " + quantity.Format(*e.MeasuredValue, o.MinRating.Unit())
		},
		BuildQueries: func(d rules.Deployment) []rules.Query {
			return scope.BuildQueriesFromTemplates(setting.PrometheusName, d, text)
		},
		ReadResults: threshold.ObservationFromSingleValueQuery,
	})
}

func (o *Options) newComplaintsRule(scope promql.SeriesScope, setting rules.RuleSettings) (rules.Rule, error) {
	complaints, errComplaints := promql.ParseRequiredSelectorOption("complaints", o.ComplaintsSelector)
	per, errPer := promql.ParseRequiredSelectorOption("per", o.SessionsSelector)
	if err := errors.Join(errComplaints, errPer); err != nil {
		return nil, err
	}
	counters := compare.CounterPair{Scope: scope, PrometheusName: setting.PrometheusName, Part: complaints, Whole: per}
	return compare.NewTestOrLimitRule(compare.TestOrLimitConfig{
		Config: compare.Config{
			Settings: setting, CountedEventsNoun: "complaints", TotalEventsNoun: "sessions", SymptomVerb: "have complaints", Limit: compare.OptionalLimit(o.MaxComplaintToSessionRatio),
			Scope: scope, Selectors: counters.Selectors(), BuildQueries: counters.BuildQueries, ReadResults: compare.NewBadAndTotalReader("complaints", "sessions"),
			NewInstanceLocator: counters.NewInstanceLocator, Graph: &read.Graph{Scope: scope, Part: complaints, Whole: per},
		},
		MinRequests: o.MinSessions, MinRequestsKey: "min_sessions", LimitKey: "max",
	})
}
