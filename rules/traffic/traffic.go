// Package traffic is the rule kind traffic: whether the new version gets its planned share of the
// service's requests.
//
// Start reading at Options.
package traffic

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// Options are those of a [[rule]] of kind traffic.
type Options struct {
	RequestsSelector          string            `json:"requests" toml:"requests" doc:"Counter of all requests of the service."`
	PlannedShare              quantity.Quantity `json:"planned" toml:"planned" doc:"Share of requests that the version should get, such as 5% for a canary."`
	MinFractionOfPlannedShare quantity.Quantity `json:"min" toml:"min" doc:"Part of the planned share that it must get: 90% or 0.9."`
	GracePeriod               rules.Duration    `json:"within" toml:"within" doc:"How long after the deployment it may get less."`
	MinRequests               int               `json:"min_requests,omitempty" toml:"min_requests" doc:"Fewer in the window count as low traffic. Default: 20, or enough that chance alone can't break min (30400 for 90% of 5%)."`
}

// NewRuleKind returns the kind of rule "traffic".
func NewRuleKind() rules.ComponentKind {
	return rules.ComponentKind{
		Name: "traffic",
		NewDefaultOptions: func() rules.ComponentOptions {
			return &Options{PlannedShare: quantity.MustParse("100%"), MinFractionOfPlannedShare: quantity.MustParse("90%"), GracePeriod: rules.Duration(20 * time.Minute)}
		},
	}
}

// Check implements rules.ComponentOptions.
func (o *Options) Check() error {
	_, errRequests := o.parseRequestsSelector()
	return errors.Join(errRequests, checkFraction("planned", o.PlannedShare), checkFraction("min", o.MinFractionOfPlannedShare), o.checkMinToleratesChance(), o.checkGracePeriod(), threshold.CheckMinRequests(o.MinRequests))
}

func (o *Options) parseRequestsSelector() (*promql.Selector, error) {
	requests, err := promql.ParseRequiredSelectorOption("requests", o.RequestsSelector)
	if err == nil && (requests.SelectsPlaceholderValue("version") || requests.SelectsPlaceholderValue("slot")) {
		return nil, &rules.ConfigKeyError{
			Key: "requests", Hint: "remove the version; [select] adds it",
			Err: errors.New("selects one version instead of the whole service"),
		}
	}
	return requests, err
}

func checkFraction(key string, part quantity.Quantity) error {
	known := part.Unit() == quantity.UnitRatio || part.Unit() == quantity.UnitNone
	if part.IsZero() || !known || part.Value() <= 0 || part.Value() > 1 {
		return &rules.ConfigKeyError{Key: key, Hint: `such as "90%" or 0.9`, Err: fmt.Errorf("%q is not above 0%% and at most 100%%", part)}
	}
	return nil
}

func (o *Options) checkMinToleratesChance() error {
	if o.MinFractionOfPlannedShare.Value() == 1 && o.PlannedShare.Value() < 1 {
		return &rules.ConfigKeyError{Key: "min", Hint: `min = "90%"`, Err: fmt.Errorf("100%% is too strict: by chance, a version often gets a little less than %s", o.PlannedShare)}
	}
	return nil
}

func (o *Options) checkGracePeriod() error {
	if o.GracePeriod < 0 {
		return &rules.ConfigKeyError{Key: "within", Err: fmt.Errorf("%s is negative", o.GracePeriod)}
	}
	return nil
}

// Traits implements rules.RuleOptions.
func (o *Options) Traits() rules.EvaluationTraits {
	return rules.EvaluationTraits{MinEventsOptionName: "min_requests", MinEvents: threshold.MinEventsForPlannedShare(o.MinRequests, o.PlannedShare.Value(), o.MinFractionOfPlannedShare.Value())}
}

// BuildRule implements rules.RuleOptions.
func (o *Options) BuildRule(setting rules.RuleSettings) (rules.Rule, error) {
	requests, errRequests := o.parseRequestsSelector()
	scope, errScope := promql.NewSeriesScope(setting.SeriesSelection)
	if err := errors.Join(errRequests, errScope); err != nil {
		return nil, err
	}
	if err := errors.Join(o.checkGracePeriodFitsBake(setting), checkVersionsSeparable(scope, requests, setting.SeriesSelection)); err != nil {
		return nil, err
	}
	// Without this, 4.5% would have a rounding error.
	limit := math.Round(o.PlannedShare.Value()*o.MinFractionOfPlannedShare.Value()*1e12) / 1e12
	return threshold.NewRule(threshold.Config{
		RuleSettings: setting,
		MeasureKind:  threshold.MeasureGoodRatio,
		Limits:       threshold.Limits{Min: &limit, Unit: quantity.UnitRatio},
		DescribeSymptom: func(e rules.Evaluation) string {
			return quantity.Format(*e.MeasuredValue, quantity.UnitRatio) + " of requests reach this version"
		},
		TotalEventsNoun:            "requests",
		MinEvents:                  threshold.MinEventsForPlannedShare(o.MinRequests, o.PlannedShare.Value(), o.MinFractionOfPlannedShare.Value()),
		GracePeriodAfterDeployment: o.GracePeriod,
		BuildQueries:               newQueryBuilder(scope, requests, setting),
		ReadResults:                o.readRequestShare,
		Graph:                      &read.Graph{Scope: scope, Part: requests, Whole: requests, IsShareOfService: true},
	})
}

func (o *Options) checkGracePeriodFitsBake(setting rules.RuleSettings) error {
	if setting.BakeDuration > 0 && o.GracePeriod+setting.MinBreachDuration >= setting.BakeDuration {
		return &rules.ConfigKeyError{
			Key: "within", Hint: "set a shorter within, or a longer bake",
			Err: fmt.Errorf("within (%s) plus for (%s) must be shorter than bake (%s), or the rule never fails", o.GracePeriod, setting.MinBreachDuration, setting.BakeDuration),
		}
	}
	return nil
}

// checkVersionsSeparable returns an error if the version's requests can't be counted separately.
func checkVersionsSeparable(scope promql.SeriesScope, requests *promql.Selector, s rules.SeriesSelection) error {
	switch {
	case scope.NarrowsSelectorToNewVersion(requests):
		return nil
	case s.VersionLabel == "" && s.VersionJoin == nil && len(s.SlotMatchers) == 0 && s.PodLabel == "":
		return &rules.ConfigKeyError{
			Key: "select", Hint: "set version, join or slots in [select], and remove select = \"none\" from the rule",
			Err: errors.New("versions cannot be told apart"),
		}
	}
	return &rules.ConfigKeyError{
		Key: "requests", Hint: "remove the label that holds the version",
		Err: errors.New("selects one version, together with match of [select], instead of the whole service"),
	}
}

func newQueryBuilder(scope promql.SeriesScope, requests *promql.Selector, setting rules.RuleSettings) func(rules.Deployment) []rules.Query {
	return func(d rules.Deployment) []rules.Query {
		all := scope.SeriesOfArm(requests, promql.ComparisonArm{Deployment: d, SelectsAllVersions: true})
		return scope.BuildQueries(setting.PrometheusName, d,
			scope.SeriesOfDeployment(requests, d).SummedIncrease(setting.EvaluationInterval),
			all.SummedIncrease(setting.EvaluationInterval),
			promql.Expr{Template: all.SeriesCountExpr()},
		)
	}
}

func (o *Options) readRequestShare(got []rules.QueryResult) (threshold.Observation, error) {
	taken, all, missing, err := threshold.ReadPartAndTotal(got, "requests of the version", "requests")
	observation := threshold.Observation{GoodEvents: taken, TotalEvents: all, IsMissingCountTakenAsZero: missing}
	switch {
	case missing:
		observation.Note = "There is no series of requests of this version. Is the label right?"
	case o.PlannedShare.Value() < 1:
		observation.Note = "Planned: " + o.PlannedShare.String() + "."
	}
	return observation, err
}
