package query

import (
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/bakewatch/bakewatch/rules/promql"
)

// ratios is an expression in which an empty numerator over a divisor with data is 0. A counter of errors has no series
// before its first error.
type ratios struct {
	promQL string
	// hasOwnMetric says that a numerator reads a metric that its divisor doesn't. That may be missing for other reasons.
	hasOwnMetric bool
}

func fillEmptyNumerators(promQL string) ratios {
	expr, err := parser.NewParser(parser.Options{}).ParseExpr(promQL)
	if err != nil {
		return ratios{promQL: promQL}
	}
	var r ratios
	var edits []promql.Edit
	parser.Inspect(expr, func(node parser.Node, parents []parser.Node) error {
		division, isBinary := node.(*parser.BinaryExpr)
		if !isBinary || !isRatio(division) || slices.ContainsFunc(parents, decidesOnAbsence) {
			return nil
		}
		for _, term := range listTerms(division.LHS) {
			at := term.PositionRange()
			filled := fmt.Sprintf("(%s or on () 0 * (%s))", term, division.RHS)
			edits = append(edits, promql.Edit{Start: int(at.Start), End: int(at.End), Text: filled})
			r.hasOwnMetric = r.hasOwnMetric || !slices.Equal(listMetrics(term), listMetrics(division.RHS))
		}
		return nil
	})
	r.promQL = promql.ApplyEdits(promQL, edits)
	return r
}

func isRatio(b *parser.BinaryExpr) bool {
	return b.Op == parser.DIV && b.LHS.Type() == parser.ValueTypeVector && b.RHS.Type() == parser.ValueTypeVector
}

// decidesOnAbsence is true where the author has said what an empty result means, and inside a ratio that is filled already.
func decidesOnAbsence(node parser.Node) bool {
	switch n := node.(type) {
	case *parser.BinaryExpr:
		return n.Op.IsSetOperator() || isRatio(n)
	case *parser.Call:
		return n.Func.Name == "absent"
	}
	return false
}

// listTerms returns the vectors that a numerator adds up. Each is 0 by itself, so that "all - errors" is all.
func listTerms(expr parser.Expr) []parser.Expr {
	switch e := expr.(type) {
	case *parser.ParenExpr:
		return listTerms(e.Expr)
	case *parser.BinaryExpr:
		hasNumber := e.LHS.Type() != e.RHS.Type()
		if e.Op == parser.ADD || e.Op == parser.SUB || hasNumber && (e.Op == parser.MUL || e.Op == parser.DIV) {
			return append(listTerms(e.LHS), listTerms(e.RHS)...)
		}
	}
	if expr.Type() != parser.ValueTypeVector || decidesOnAbsence(expr) || hasDifference(expr) {
		return nil
	}
	return []parser.Expr{expr}
}

// hasDifference is true for such as sum(all - errors), which is empty without being 0.
func hasDifference(expr parser.Expr) (isFound bool) {
	parser.Inspect(expr, func(node parser.Node, _ []parser.Node) error {
		b, isBinary := node.(*parser.BinaryExpr)
		isFound = isFound || isBinary && (b.Op == parser.SUB || b.Op == parser.ADD)
		return nil
	})
	return isFound
}

func listMetrics(expr parser.Expr) (names []string) {
	parser.Inspect(expr, func(node parser.Node, _ []parser.Node) error {
		if selector, is := node.(*parser.VectorSelector); is {
			names = append(names, selector.Name)
		}
		return nil
	})
	slices.Sort(names)
	return slices.Compact(names)
}
