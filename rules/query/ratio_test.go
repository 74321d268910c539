package query

import (
	"testing"

	"github.com/prometheus/prometheus/promql/parser"
)

func FuzzFilledRatioIsValid(f *testing.F) {
	for _, query := range []string{`a / b`, `1 - (a + 2 * b) / on (x) group_left c`, `topk(scalar(a / b), c / d)`, `sum by (x) (a) / sum(b) / c`, `max_over_time((-a / b)[5m:])`} {
		f.Add(query)
	}
	f.Fuzz(func(t *testing.T, query string) {
		expr, err := parser.NewParser(parser.Options{}).ParseExpr(query)
		if err != nil {
			return
		}
		filled := fillEmptyNumerators(expr.String()).promQL
		if _, err := parser.NewParser(parser.Options{}).ParseExpr(filled); err != nil && filled != expr.String() {
			t.Errorf("%s: %v", filled, err)
		}
	})
}
