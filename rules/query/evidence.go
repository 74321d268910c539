package query

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/guard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/lessons"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

// evidence is that of a comparison. The value must stay worse than every control, by the margin and beyond the yardstick.
type evidence struct {
	*comparison
	deployedAt       time.Time
	verifiesRollback bool
	ofLimit          rules.Evidence // nil: there is no limit

	control      []rules.Query
	controlKind  rules.ControlGroupKind
	controlName  string
	past         lessons.Queue
	before       []float64
	lastWeek     map[int64]float64 // by the Unix time a week later
	lacksControl bool              // a query for those failed
	skipsDays    bool
	ordinary     *ordinary

	worseSince, worseAt time.Time
	isLimitInQuestion   bool
}

// IsLimitInQuestion reports whether max or min keeps the version from passing.
func (e *evidence) IsLimitInQuestion() bool { return e.isLimitInQuestion }

// AddQueryResultsAndEvaluate implements rules.Evidence.
func (e *evidence) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	compared := e.compare(at, got)
	if e.ofLimit == nil {
		return compared
	}
	limited := e.ofLimit.AddQueryResultsAndEvaluate(at, got[:1])
	e.isLimitInQuestion = limited.Verdict != rules.VerdictHealthy
	// The graver one leads. A limit that was broken before the deployment too allows less, through its cause.
	allowsMore := limited.Verdict != rules.VerdictBreached || limited.Attribution.Cause.MaxPower() < compared.MaxPower
	isComparisonGraver := compared.Verdict == rules.VerdictBreached && allowsMore
	if limited.Verdict == rules.VerdictHealthy || isComparisonGraver {
		return compared
	}
	return limited
}

func (e *evidence) compare(at time.Time, got []rules.QueryResult) rules.Evaluation {
	result := rules.Evaluation{MaxPower: rules.PowerAuto, Unit: string(e.unit), IsLimitMinimum: e.sign < 0, ShownQueryNumber: 1}
	if at.Sub(e.deployedAt) < time.Duration(e.settings.WarmUpDuration) {
		result.Reason = fmt.Sprintf("The first %s don't count.", e.settings.WarmUpDuration)
		return result
	}
	seen, err := threshold.ObservationFromSingleValueQuery(got)
	if err != nil {
		result.Verdict, result.Reason = rules.VerdictForError(err), rules.DescribeQueryError(err)
		return result
	}
	result.MeasuredValue, result.Reason = &seen.Value, "The query returns "+quantity.Format(seen.Value, e.unit)+"."
	_, isTrial := e.past.NextBaselineRequest() // a check that reads no past
	switch controls := e.findControls(at, got[1:]); {
	case len(controls.listKnown()) > 0:
		e.judge(at, &result, controls)
	case e.verifiesRollback:
		result.Verdict = rules.VerdictLowTraffic
	case !isTrial:
		result.Verdict, result.Reason = rules.VerdictNoData, result.Reason+" There is no value to compare it with."
	}
	return result
}

func (e *evidence) judge(at time.Time, result *rules.Evaluation, c controls) {
	worst := math.Inf(-1)
	for _, l := range c.listKnown() {
		worst = max(worst, l.value)
		result.Reason += fmt.Sprintf(" %s: %s.", l.name, quantity.Format(e.sign*l.value, e.unit))
	}
	limit := addMargin(worst, e.margin())
	result.Limit = new(e.sign * limit)
	result.Reason += " Limit: " + quantity.Format(*result.Limit, e.unit) + "."
	value := e.sign * *result.MeasuredValue
	isBeyond, sentence := e.ordinary.add(at, value, worst, e.hoursMatter(c))
	if value > limit {
		if !isBeyond {
			result.Reason += " Such a change is ordinary."
		}
		result.Reason = strings.TrimSpace(result.Reason + " " + sentence)
	}
	if value <= limit || !isBeyond {
		result.Verdict = rules.VerdictHealthy
		return
	}
	if at.Sub(e.worseAt) > time.Duration(e.settings.EvaluationInterval) {
		e.worseSince = at
	}
	e.worseAt = at
	if guard.IsOnHold(guard.Symptom{Lasted: at.Sub(e.worseSince), Patience: e.settings.Patience()}) {
		result.Sign = rules.SignDoubt
		result.Reason += fmt.Sprintf(" This has lasted %s, a breach needs %s.", rules.Duration(at.Sub(e.worseSince)), rules.Duration(e.settings.Patience()))
		return
	}
	result.Verdict, result.Attribution.Cause = rules.VerdictBreached, rules.CauseThisDeployment
	e.findDoubt(c, limit).Limit(result)
}

// hoursMatter is false if the plan says how much worse than a control of the same time is too much.
// That control moves with the hours too, so they excuse nothing.
func (e *evidence) hoursMatter(c controls) bool {
	return e.settings.RegressionMargin.IsZero() || !c.isAtWork() && !c.lastWeek.isKnown
}

func (c *comparison) margin() rules.Margin {
	return cmp.Or(c.settings.RegressionMargin, rules.DefaultRegressionMargin)
}

// findDoubt says why a breach may have an innocent cause, such as more traffic.
func (e *evidence) findDoubt(c controls, limit float64) guard.Doubt {
	wasNegative := e.sign*limit < 0 || slices.ContainsFunc(e.before, func(value float64) bool { return e.sign*value < 0 })
	switch {
	case e.lacksControl, !c.before.isKnown && !c.lastWeek.isKnown:
		return guard.Doubt{Name: guard.NoPast, Reason: "It is unknown what the value was before the deployment."}
	case limit == 0:
		return guard.Doubt{Name: guard.WeakSign, Reason: "The value is usually 0, so any change is beyond worse_by."}
	case wasNegative && e.settings.RegressionMargin.AbsoluteDifference == 0:
		return guard.Doubt{Name: guard.WeakSign, Reason: "The value can be negative, so a factor says little about it."}
	case !e.settings.IsRaised && !c.isAtWork():
		return guard.Doubt{Name: guard.NoControl, Reason: "No older version is at work to compare with."}
	}
	return guard.Doubt{}
}

// addMargin returns the value that is higher by the margin, also below zero. It stays finite, as JSON needs it.
func addMargin(value float64, m rules.Margin) float64 {
	if value < 0 && m.Factor > 0 {
		return value / m.Factor
	}
	return min(m.AddTo(value), math.MaxFloat64)
}
