package promql

import (
	"fmt"

	"github.com/prometheus/prometheus/promql/parser"
)

// The parser's time grows with the square of an expression's depth.
const (
	maxExprBytes     = 64 << 10
	maxExprOperators = 500
)

// parseUserTemplate is ParseTemplate with limits. The queries that are built from the text may be larger.
func parseUserTemplate(text string) (*Template, error) {
	const hint = "shorten it, or move a part into a recording rule"
	if len(text) > maxExprBytes {
		return nil, &TemplateError{Length: 1, Hint: hint, Err: fmt.Errorf("is longer than %d KiB", maxExprBytes>>10)}
	}
	if len(text) > maxExprOperators && countOperators(text) > maxExprOperators {
		return nil, &TemplateError{Length: 1, Hint: hint, Err: fmt.Errorf("has more than %d operators and brackets", maxExprOperators)}
	}
	return ParseTemplate(text)
}

func countOperators(text string) (count int) {
	var item parser.Item
	for lexer := parser.Lex(text); item.Typ != parser.EOF && item.Typ != parser.ERROR; lexer.NextItem(&item) {
		if item.Typ.IsOperator() || item.Typ == parser.LEFT_PAREN || item.Typ == parser.LEFT_BRACKET {
			count++
		}
	}
	return count
}
