package livecheck

import (
	"slices"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/probe"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// operand is a selector in an expression.
type operand struct {
	probe.Selector
	mustBeCounter bool
	// span is the range of a function that needs two samples; 0: there is none.
	span time.Duration
}

// checkExpression checks PromQL that returns one number. A selector without series may be intended, as in
// "… or vector(0)", so it is only a mistake if it looks like one, or if the whole expression returns nothing.
func (c *ruleCheck) checkExpression(key string) {
	operands := c.parseOperands(key)
	var absent []probe.Selector
	series := 0.0
	for _, o := range operands {
		count := c.countSeries(o.Selector)
		if series += count; count == 0 {
			absent = append(absent, o.Selector)
		}
	}
	if series > maxSeriesPerRule {
		c.report(newFinding(LevelWarning, "cost", key, "every evaluation reads %s series, so the rule was not checked further", quantity.FormatNumber(series)).
			withHint("select fewer: [select] doesn't apply to %s", key))
		return
	}
	isNarrowed := slices.ContainsFunc(operands, func(o operand) bool { return slices.ContainsFunc(o.Matchers, narrowsToService) })
	for _, o := range operands {
		c.findExampleValues(o.Selector)
		c.checkExclusions(o.Selector)
		if o.mustBeCounter {
			c.checkIsCounter(key, o.Selector)
		}
		if !isNarrowed {
			c.checkSelectsOneService(key, o.Selector)
		}
	}
	results, isTried := c.runRuleQueries(key, series)
	returnsNothing := isTried && len(results[0].Samples) == 0
	before := len(c.findings)
	c.checkRanges(key, operands, returnsNothing)
	for _, s := range absent {
		c.explainAbsentOperand(key, s, returnsNothing)
	}
	switch {
	case !isTried, len(c.findings) > before, c.hasError():
	case returnsNothing && len(absent) == 0:
		c.report(newFinding(LevelWarning, "query", key, "the query returns nothing, although all its selectors have series").withHint("check that the labels on both sides of its operators match"))
	default:
		c.reportCurrentValue(key, results)
	}
}

func (c *ruleCheck) explainAbsentOperand(key string, s probe.Selector, returnsNothing bool) {
	if c.hadSeries(s) {
		if returnsNothing {
			c.findSeries(key, s)
		}
		return
	}
	switch cause := c.explainMissingSeries(key, s); {
	case returnsNothing && cause.CheckName == checkUnknownValue && !cause.isTypo:
		cause.Hint += `, or add "or vector(0)" if the series only appears later`
		c.report(cause.Finding)
	case returnsNothing:
		c.report(cause.Finding)
	case cause.isTypo, cause.CheckName != checkUnknownValue:
		cause.Level = LevelWarning
		c.report(cause.Finding)
	}
}

// parseOperands leaves out selectors without one metric name, which may match anything.
func (c *ruleCheck) parseOperands(key string) (operands []operand) {
	template, err := promql.DurationPlaceholderValues{Window: c.spec.Window, EvaluationInterval: c.plan.EvaluationInterval}.ParseTemplate(c.option(key))
	if err != nil {
		c.err = err
		return nil
	}
	expr, err := parser.NewParser(parser.Options{}).ParseExpr(template.String())
	if err != nil {
		c.err = err
		return nil
	}
	parser.Inspect(expr, func(node parser.Node, parents []parser.Node) error {
		vector, isSelector := node.(*parser.VectorSelector)
		if !isSelector || vector.Name == "" {
			return nil
		}
		o := operand{Selector: probe.Selector{Metric: vector.Name, Matchers: bindMatchers(key, vector.LabelMatchers, c.placeholderValues)}}
		o.Selector = o.Keep(func(m probe.Matcher) bool { return m.Name != model.MetricNameLabel })
		if len(parents) >= 2 {
			call, isCall := parents[len(parents)-2].(*parser.Call)
			o.mustBeCounter = isCall && slices.Contains([]string{"rate", "irate", "increase"}, call.Func.Name)
		}
		o.span = findRangeOfTwoSamples(parents)
		operands = append(operands, o)
		return nil
	})
	return operands
}
