package prometheus

import (
	"strings"
	"time"

	"github.com/prometheus/prometheus/promql/parser"
)

// This file rewrites a query so that it gives the same results at later instants. Then a range can start on a
// multiple of its step, which query frontends would otherwise round it to.

// delayQuery returns a query whose result at t+by is that of query at t, or false if it knows none. by is whole milliseconds.
func delayQuery(query string, by time.Duration) (string, bool) {
	expr, err := parser.NewParser(parser.Options{}).ParseExpr(query)
	if err != nil || !canDelay(expr) {
		return "", false
	}
	// The parser refuses this character unless it is escaped.
	return strings.ReplaceAll(delayExpr(expr, by).String(), "\ufffd", `\ufffd`), true
}

// canDelay is false for computed offsets, and for @, which servers combine with offsets in different ways.
func canDelay(node parser.Node) bool {
	switch n := node.(type) {
	case *parser.VectorSelector:
		return n.Timestamp == nil && n.StartOrEnd == 0 && n.OriginalOffsetExpr == nil
	case *parser.SubqueryExpr:
		return n.Timestamp == nil && n.StartOrEnd == 0 && n.OriginalOffsetExpr == nil && canDelay(n.Expr)
	}
	for child := range parser.ChildrenIter(node) {
		if !canDelay(child) {
			return false
		}
	}
	return true
}

func delayExpr(expr parser.Expr, by time.Duration) parser.Expr {
	switch e := expr.(type) {
	case *parser.VectorSelector:
		e.OriginalOffset += by
	case *parser.SubqueryExpr:
		e.OriginalOffset += by // its inner instants stay where they were
	case *parser.MatrixSelector:
		e.VectorSelector = delayExpr(e.VectorSelector, by)
	case *parser.ParenExpr:
		e.Expr = delayExpr(e.Expr, by)
	case *parser.UnaryExpr:
		e.Expr = delayExpr(e.Expr, by)
	case *parser.BinaryExpr:
		e.LHS, e.RHS = delayExpr(e.LHS, by), delayExpr(e.RHS, by)
	case *parser.AggregateExpr:
		e.Expr, e.Param = delayExpr(e.Expr, by), delayExpr(e.Param, by)
	case *parser.Call:
		return delayCall(e, by)
	}
	return expr
}

// delayCall corrects the functions that read the time of the evaluation.
func delayCall(call *parser.Call, by time.Duration) parser.Expr {
	for i, arg := range call.Args {
		call.Args[i] = delayExpr(arg, by)
	}
	switch call.Func.Name {
	case "time":
		return subtract(call, by)
	case "timestamp":
		if !isSelector(call.Args[0]) { // only a selector keeps the time of its sample
			return subtract(call, by)
		}
	case "predict_linear":
		call.Args[1] = subtract(&parser.ParenExpr{Expr: call.Args[1]}, by)
	case "minute", "hour", "day_of_week", "day_of_month", "day_of_year", "days_in_month", "month", "year":
		if len(call.Args) == 0 {
			call.Args = parser.Expressions{newCall("vector", subtract(newCall("time"), by))}
		}
	}
	return call
}

func isSelector(expr parser.Expr) bool {
	if paren, isParen := expr.(*parser.ParenExpr); isParen {
		return isSelector(paren.Expr)
	}
	_, is := expr.(*parser.VectorSelector)
	return is
}

func newCall(name string, args ...parser.Expr) *parser.Call {
	return &parser.Call{Func: parser.Functions[name], Args: args}
}

func subtract(seconds parser.Expr, d time.Duration) parser.Expr {
	return &parser.ParenExpr{Expr: &parser.BinaryExpr{Op: parser.SUB, LHS: seconds, RHS: &parser.NumberLiteral{Val: d.Seconds()}}}
}
