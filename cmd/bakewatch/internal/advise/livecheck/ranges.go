package livecheck

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// shortestUsualRange holds two samples if they are 15s apart, as most are.
const shortestUsualRange = 30 * time.Second

// findRangeOfTwoSamples takes the parents of a selector. It returns 0 unless a function compares the samples of a range.
func findRangeOfTwoSamples(parents []parser.Node) time.Duration {
	if len(parents) < 2 {
		return 0
	}
	span, isRange := parents[len(parents)-1].(*parser.MatrixSelector)
	call, isCall := parents[len(parents)-2].(*parser.Call)
	if !isRange || !isCall || !slices.Contains([]string{"rate", "irate", "increase", "delta", "idelta", "deriv", "predict_linear"}, call.Func.Name) {
		return 0
	}
	return span.Range
}

// checkRanges only makes a note of a query that returns something, because such a plan may work.
func (c *ruleCheck) checkRanges(key string, operands []operand, returnsNothing bool) {
	level := LevelNote
	if returnsNothing {
		level = LevelWarning
	}
	for _, o := range operands {
		if o.span == 0 {
			continue
		}
		for _, newest := range c.queryAt(c.at, "topk(1, timestamp(%s))", o.Selector) {
			scrape, isKnown := c.measureScrapeInterval(o.Metric, newest)
			if isKnown && o.span < 2*scrape {
				c.report(newFinding(level, "query", key, "the range [%s] is too short for two samples of %s, which is scraped every %s", rules.Duration(o.span), o.Metric, rules.Duration(scrape)).
					withHint("write [%s] or more, or [$window]", rules.Duration(4*scrape)))
				return
			}
		}
	}
}

// findShortRange returns 0 unless a query has a range that few servers have two samples in.
func findShortRange(p rules.Plan, s rules.RuleSpec) (short time.Duration) {
	var options struct {
		Expr string `json:"expr"`
	}
	_ = json.Unmarshal(s.Options, &options) // the loader has encoded them
	template, err := promql.DurationPlaceholderValues{Window: s.Window, EvaluationInterval: p.EvaluationInterval}.ParseTemplate(options.Expr)
	if err != nil {
		return 0
	}
	expr, _ := parser.NewParser(parser.Options{}).ParseExpr(template.String()) // it has just been parsed
	parser.Inspect(expr, func(_ parser.Node, parents []parser.Node) error {
		if span := findRangeOfTwoSamples(parents); span > 0 && span < min(shortestUsualRange, 2*time.Duration(p.EvaluationInterval)) {
			short = span
		}
		return nil
	})
	return short
}
