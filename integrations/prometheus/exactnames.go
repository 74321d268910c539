package prometheus

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
)

// This file rewrites PromQL for servers on which each selector must name one metric. It never changes what
// a query measures: what has no equivalent stays as it is, for the server to refuse.

const maxExactNames = 200

// errTooManyNames means that the rewritten query would be too large.
var errTooManyNames = fmt.Errorf("this server needs exact metric names, and the query matches more than %d; name fewer metrics", maxExactNames)

// rewriteWithExactNames replaces each pattern for metric names with the union of the metrics that match.
func rewriteWithExactNames(query string, listMetrics func() ([]string, error)) (string, error) {
	for count := 0; ; {
		selector, operand := findPattern(query)
		if selector == nil {
			return query, nil
		}
		names, err := listMetrics()
		if err != nil {
			return "", err
		}
		names = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
			return slices.ContainsFunc(selector.LabelMatchers, func(m *labels.Matcher) bool { return isForName(m) && !m.Matches(name) })
		})
		if len(names) == 0 {
			names = []string{"bakewatch_no_such_metric"}
		}
		if count += len(names); count > maxExactNames {
			return "", errTooManyNames
		}
		others := slices.DeleteFunc(selector.LabelMatchers, isForName)
		for i, name := range names { // "or" ignores names, so a temporary label keeps the metrics apart
			selector.LabelMatchers = append(slices.Clip(others), labels.MustNewMatcher(labels.MatchEqual, model.MetricNameLabel, name))
			names[i] = fmt.Sprintf(`label_replace(%s, "bakewatch_metric", "%d", "", "")`, operand, i)
		}
		at := operand.PositionRange()
		query = fmt.Sprintf(`%slabel_replace(%s, "bakewatch_metric", "", "", "")%s`, query[:at.Start], strings.Join(names, " or "), query[at.End:])
	}
}

func isForName(m *labels.Matcher) bool { return m.Name == model.MetricNameLabel }

// findPattern returns a selector with a pattern, and the smallest instant vector that contains it.
func findPattern(query string) (found *parser.VectorSelector, operand parser.Node) {
	expr, err := parser.NewParser(parser.Options{}).ParseExpr(query)
	if err != nil {
		return nil, nil
	}
	parser.Inspect(expr, func(node parser.Node, path []parser.Node) error {
		s, is := node.(*parser.VectorSelector)
		if !is || !slices.ContainsFunc(s.LabelMatchers, func(m *labels.Matcher) bool { return isForName(m) && m.Type != labels.MatchEqual }) {
			return nil
		}
		if around := findOperand(s, path); around != nil {
			found, operand = cmp.Or(found, s), cmp.Or(operand, around)
		}
		return nil
	})
	return found, operand
}

func findOperand(operand parser.Node, path []parser.Node) parser.Node {
	for _, parent := range slices.Backward(path) {
		switch parent := parent.(type) {
		case *parser.ParenExpr:
			continue
		case *parser.MatrixSelector:
			operand = nil
			continue
		case *parser.Call:
			if strings.HasPrefix(parent.Func.Name, "absent") {
				return nil
			}
			if operand == nil || parent.Func.Name == "timestamp" {
				return parent
			}
		}
		break
	}
	return operand
}
