package rules

import (
	"encoding/json"
	"time"

	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/control"
)

// Rule evaluates one aspect of a deployment. It is immutable, and many watches may share it.
type Rule interface {
	// Queries returns the queries of every evaluation, always in the same order.
	Queries(d Deployment) []Query
	// NewEvidence starts the evidence about this deployment, which counts from d.OccurredAt.
	NewEvidence(d Deployment) Evidence
}

// Evidence is what a rule has seen of one deployment so far. It is not in the journal: after a
// restart, it is rebuilt from the same queries at the same instants.
type Evidence interface {
	// AddQueryResultsAndEvaluate takes the results of Rule.Queries at one instant, and evaluates the deployment. Calls
	// are in order, one for each interval. Only an optional query's result may have an error. An
	// instant is skipped only if its queries can never be answered. The caller may reuse got afterwards.
	AddQueryResultsAndEvaluate(at time.Time, got []QueryResult) Evaluation
}

// Evaluation is a rule's verdict at one instant.
type Evaluation struct {
	RuleName string  `json:"rule"`
	Verdict  Verdict `json:"verdict"`
	// MaxPower is the most that the evidence allows. The rule's mode and severity may allow less.
	MaxPower Power `json:"ceiling"`
	// MaxPowerReason is a sentence if more of the same evidence wouldn't raise MaxPower, or not before AutoRollbackExpectedAt.
	MaxPowerReason string `json:"ceiling_why,omitempty"`
	// AutoRollbackExpectedAt is set while only time limits MaxPower: if the trouble goes on, the evidence allows
	// PowerAuto from then on.
	AutoRollbackExpectedAt time.Time `json:"auto_from,omitzero"`
	// Reason is one or more sentences, the symptom first: "7.4% of requests fail (11 of 149).
	// Limit: 3%."
	Reason string `json:"why"`
	Sign   Sign   `json:"sign,omitempty"`
	// Symptom tells apart the breaches of the rule on pods, such as "crashed" and "can't pull the image".
	Symptom string `json:"symptom,omitempty"`
	// Harm is a sentence if the rule can be the second witness for work that has stopped.
	Harm string `json:"-"`
	// Latency has sentences with the percentile of a latency rule that doubts the version. Rules don't set it.
	Latency string `json:"latency,omitempty"`

	EvaluatedInstant time.Time `json:"at,omitzero"`     // the instant of the queries
	MeasuredValue    *float64  `json:"value,omitempty"` // in the unit of Limit
	Limit            *float64  `json:"limit,omitempty"`
	Unit             string    `json:"unit,omitempty"`   // of MeasuredValue and Limit: a quantity.Unit
	BadEvents        float64   `json:"bad,omitempty"`    // bad events in the window
	GoodEvents       float64   `json:"part,omitempty"`   // events that should not become fewer, such as uses
	TotalEvents      float64   `json:"total,omitempty"`  // all events in the window
	Window           Duration  `json:"window,omitempty"` // the period of the counts
	PromQL           QueryText `json:"query,omitzero"`   // not set by rules: see ShownQueryNumber

	// BakeEndVerdictIfInconclusive replaces VerdictInconclusive when the bake is over. It is VerdictHealthy if
	// a test found no regression, or VerdictLowTraffic if it could not have found one.
	BakeEndVerdictIfInconclusive Verdict `json:"at_end,omitempty"`
	// IsProvenHealthy means that there is enough evidence to end the bake early.
	IsProvenHealthy bool `json:"proved,omitempty"`
	// IsUsuallyIdle means that the service has few requests or none at this time on other days too.
	IsUsuallyIdle bool `json:"usually_idle,omitempty"`
	// TroubleSeenAt is when the target of a rollback last had trouble. Rules don't set it.
	TroubleSeenAt time.Time `json:"-"`
	// IsLimitMinimum is set by a plain limit that the value must not fall below. Only curves store it.
	IsLimitMinimum bool `json:"-"`
	// ShownQueryNumber says which of Rule.Queries becomes PromQL. The first is 1; 0: none.
	ShownQueryNumber uint8 `json:"-"`
	// Startup is how the version started, once it has; nil: not yet, or the rule doesn't count it.
	Startup *StartupRecord `json:"first_minutes,omitempty"`
	// SequentialTest is nil for a rule with a plain limit.
	SequentialTest *SequentialTest `json:"test,omitempty"`
	// Breakdown is nil if the rule judges only the sum.
	Breakdown *Breakdown `json:"breakdown,omitempty"`
	// Comparisons are in the order of the plan.
	Comparisons           []ComparisonResult     `json:"compared,omitempty"`
	ReferenceObservations []ReferenceObservation `json:"reference_services,omitempty"`
	// Attribution is the likely cause of a breach. A rule sets only what its own metrics from before the deployment
	// tell: this deployment if they were fine, ambient if not, and "cannot tell" if they can't be read.
	Attribution BreachAttribution `json:"attribution,omitzero"`
	// Reasoning is not set by rules. It is nil unless a rule has found the version worse.
	Reasoning *Reasoning `json:"reasoning,omitempty"`
	// Acceptable is what people would accept with this breach; empty: they can't. Accepted is what they had so far. Rules set neither.
	Acceptable ceiling.List `json:"acceptable,omitempty"`
	Accepted   ceiling.List `json:"accepted,omitempty"`
	// GraveHarm is not set by rules either, and doesn't depend on the verdict.
	GraveHarm *GraveHarm `json:"grave,omitempty"`
	// Control is about one that Bakewatch starts. The journal has notes of its own for that.
	Control control.Reading `json:"-"`
	// ValueSinceOnset is the figure in Reason, if that counts only a part of the window.
	ValueSinceOnset *float64 `json:"since_onset,omitempty"`
	// Figures are what else the rule has measured. Only curves store them.
	Figures []Figure `json:"-"`
	// Curve is not set by rules: see CurveRecorder. Older journals have another format under the key "curve".
	Curve *Curve `json:"plot,omitempty"`

	formerEvaluationFields
}

// LimitPower lowers MaxPower for a reason that time doesn't take away.
func (e *Evaluation) LimitPower(most Power, reason string) {
	if most <= e.MaxPower {
		e.MaxPower, e.MaxPowerReason, e.AutoRollbackExpectedAt = most, reason, time.Time{}
	}
}

// ComparisonResult compares the version with one control group, or with the limit.
type ComparisonResult struct {
	ControlKind         ControlGroupKind `json:"with,omitempty"` // empty: the rule's limit
	ControlBadEvents    float64          `json:"bad,omitempty"`  // the good events, for a rule that wants more of them
	ControlTotalEvents  float64          `json:"total,omitempty"`
	ControlLevelOrLimit float64          `json:"level"`          // the control's ratio or rate, or the limit
	Unit                string           `json:"unit,omitempty"` // a quantity.Unit; default "ratio"
	// MissingReason says, in a sentence, why there is no comparison; empty: there is one.
	MissingReason string `json:"missing,omitempty"`
	// IsControlAffected means that the control got worse as well, so the version is not the cause.
	IsControlAffected bool `json:"shares,omitempty"`
}

// ComponentOptions are the options of one kind of rule, executor or channel: a pointer to a struct with
// `toml`, `json` and `doc` tags.
type ComponentOptions interface {
	// Check validates the options. It may join several errors. A *ConfigKeyError names the wrong key.
	Check() error
}

// ComponentKind is a kind of rule, executor or channel.
type ComponentKind struct {
	Name              string
	NewDefaultOptions func() ComponentOptions
	// NewRollbackOptions is for executors only: the options that a plan's [[rollback]] sets under
	// `with`. nil: there are none.
	NewRollbackOptions func() ComponentOptions
}

// RollbackSpecChecker is optional for an executor's options, if they decide what a plan must set.
type RollbackSpecChecker interface {
	// CheckRollbackSpec returns errors about keys of the plan's [[rollback]]. It does no IO.
	CheckRollbackSpec(RollbackSpec) error
}

// ConfigKeyError is an error about one key.
type ConfigKeyError struct {
	Key  string // as written in TOML, dotted below tables: "select.join.on"
	Hint string // what to do; optional
	Err  error
	// InvalidValueOffset and InvalidPartLength mark the wrong bytes of a string value, such as invalid
	// PromQL. The length is 0 if the whole value is wrong.
	InvalidValueOffset, InvalidPartLength int
}

func (e *ConfigKeyError) Error() string { return e.Key + ": " + e.Err.Error() }
func (e *ConfigKeyError) Unwrap() error { return e.Err }

// EvaluationTraits tells how a rule evaluates, as far as its own options say.
type EvaluationTraits struct {
	// UsesComparison means that it compares with control groups, unless the plan sets judge =
	// "threshold".
	UsesComparison bool
	// HasPlainLimitBesidesComparison means that it has a plain limit, even if it compares as well.
	HasPlainLimitBesidesComparison bool
	// IgnoresWindow means that it evaluates current values only.
	IgnoresWindow           bool
	CanUseReferenceServices bool
	// MinEvents is how many events a plain limit needs for a verdict, and MinEventsOptionName is the
	// option that sets it; empty: the rule counts no events.
	MinEventsOptionName string
	MinEvents           float64
}

// RuleOptions are the options of a rule kind.
type RuleOptions interface {
	ComponentOptions
	Traits() EvaluationTraits
	// BuildRule builds the rule from options that passed Check. It fails if they don't fit the
	// settings.
	BuildRule(RuleSettings) (Rule, error)
}

// OptionsWithLookback are options of a rule whose queries may look back further than to the last
// evaluation.
type OptionsWithLookback interface {
	// Lookback returns how far back the queries look, for a rule with this window.
	Lookback(window Duration) Duration
}

// RuleSettings are the plan's settings for a rule.
type RuleSettings struct {
	RuleSpec
	EvaluationInterval Duration
	PrometheusName     string
	SeriesSelection    SeriesSelection
	BakeDuration       Duration
	PlanFalseAlarmRate Probability // of all rules of the plan together; 0: the default
	WaitIfUnsure       *Duration   // that of the plan
	// PlanErrors and PlanRequests are the counters of the plan's error rate. Rules of KindWork get them, and error rates the latter.
	PlanErrors, PlanRequests string
}

// PlanSeriesSelectionUse says whether the plan's [select] applies to a rule; empty: it does.
type PlanSeriesSelectionUse string

// IgnorePlanSeriesSelection is for metrics that carry neither the service's labels nor its version.
const IgnorePlanSeriesSelection PlanSeriesSelectionUse = "none"

// ValidValues lists the values as they are written in a plan.
func (PlanSeriesSelectionUse) ValidValues() []string {
	return []string{string(IgnorePlanSeriesSelection)}
}

// RuleSpec is one [[rule]] of a plan.
type RuleSpec struct {
	Name              string          `json:"name" toml:"name" doc:"Name of the rule. Default: its kind."`
	Kind              string          `json:"kind" toml:"kind" doc:"What to measure. Required."`
	Severity          Severity        `json:"severity" toml:"severity" doc:"critical may roll back, warning may ask, info may notify. Default: critical, but warning for alerts and info for resources."`
	EnforcementMode   EnforcementMode `json:"mode" toml:"mode" doc:"Default: the plan's."`
	EvaluationMethod  string          `json:"judge" toml:"judge" doc:"threshold compares the window with a static threshold, which healthy deployments can break by chance. Default: a test for rules that count events, otherwise threshold."`
	Window            Duration        `json:"window" toml:"window" doc:"Sliding window. Default: the plan's."`
	WarmUpDuration    Duration        `json:"warm_up" toml:"warm_up" doc:"Like warm_up in the plan, for this rule. Default: the plan's. For a query with $window, the default is at least the window."`
	MinBreachDuration Duration        `json:"for" toml:"for" doc:"How long the limit must be exceeded without a pause. Default: once is enough, but 2m15s for throughput, instances, pods and queries that compare, 1m for alerts and 5m for resources."`
	OnNoData          NoDataAction    `json:"on_no_data" toml:"on_no_data" doc:"What to do without data. Default: wait."`

	// ControlGroups is nil if the plan does not set it: see DefaultControls.
	ControlGroups       []ControlGroupKind `json:"compare_to" toml:"compare_to" doc:"Any of previous, off, before, last-week, load-test, or [] for none. Default: the strategy's control, then before."`
	RegressionMargin    Margin             `json:"worse_by,omitzero" toml:"worse_by" doc:"Smallest difference that matters, such as 1.25x or +0.1pp. Default: 1.25x."`
	RequiredImprovement Margin             `json:"better_by,omitzero" toml:"better_by" doc:"Instead of worse_by: how much better the version must be, such as 1.1x or +0.5pp. The rule is breached once it's proven not to be."`

	By []string `json:"by,omitempty" toml:"by" doc:"For error-rate and latency: up to 3 labels whose values are judged one by one, besides the routes. A rollback for a finding there needs approval. To let it roll back, set severity to critical. [] judges only the sum."`

	// JudgesRoutes is set when a plan is loaded, unless by is [].
	JudgesRoutes bool `json:"by_route,omitempty"`
	// ForeignPlaceholder is another tool's, in a selector that matches nothing because of it.
	ForeignPlaceholder string `json:"foreign_placeholder,omitempty"`

	// LoadTestSummary holds the results from the file that the option load_test names. Without it, see Plan.WithReportedLoadTest.
	LoadTestSummary *LoadTestSummary `json:"load_test,omitempty"`

	// ReferenceServices are set when a watch begins.
	ReferenceServices []ReferenceService `json:"stations,omitempty"`

	PlanSeriesSelectionUse PlanSeriesSelectionUse `json:"select,omitempty" toml:"select" doc:"none ignores [select], for metrics of other exporters such as kube-state-metrics. Default: the plan's [select]."`

	Origin RuleOrigin `json:"origin,omitempty"`
	// IsRaised means that the plan makes a rule critical by name, so that it needs no second witness or control.
	IsRaised bool `json:"raised,omitempty"`
	// IsLimitOverWindow means that the plan writes a window beside the max of a test. The limit is kept while the value over that is.
	IsLimitOverWindow bool `json:"max_over_window,omitempty"`
	// MaxDecides is set for a rule on errors or latency that has a max. Plans up to 0.6.0 may lack it: a smaller regression is a breach there.
	MaxDecides bool `json:"max_decides,omitempty"`
	// RefusalsRollBack is the plan's refusals_roll_back, for a rule of the kind work.
	RefusalsRollBack bool `json:"refusals_roll_back,omitempty"`
	// MaxFor and MaxMinRequests are the for and min_requests of a test. Only a threshold has those in their usual places.
	MaxFor         Duration `json:"max_for,omitempty"`
	MaxMinRequests int      `json:"max_min_requests,omitempty"`
	// WarmUpSource is empty if the warm-up belongs to the version as a whole.
	WarmUpSource WarmUpSource `json:"warm_up_from,omitempty"`
	// EndsWarmUpEarly is set at the quick pace, unless the plan writes a warm_up.
	EndsWarmUpEarly bool `json:"quick,omitempty"`

	// Canary is set for rules of requests if their preset has a canary label.
	Canary CanaryMark `json:"canary,omitzero"`

	// Options are the options of the kind. Package kinds decodes them.
	Options json.RawMessage `json:"options"`

	formerRuleFields
}
