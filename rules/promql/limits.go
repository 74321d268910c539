package promql

import (
	"fmt"
	"regexp/syntax"

	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/util/strutil"
)

// The parser's time grows with the square of an expression's depth.
const (
	maxExprBytes     = 64 << 10
	maxExprOperators = 500
	maxRegexSize     = 100_000
)

// parseUserTemplate is ParseTemplate with limits. The queries that are built from the text may be larger.
func parseUserTemplate(text string) (*Template, error) {
	const hint = "shorten it, or move a part into a recording rule"
	if len(text) > maxExprBytes {
		return nil, &TemplateError{Length: 1, Hint: hint, Err: fmt.Errorf("is longer than %d KiB", maxExprBytes>>10)}
	}
	operators, regexSize := measureExpr(text)
	if regexSize > maxRegexSize {
		return nil, &TemplateError{Length: 1, Hint: "use + or * instead of {n}", Err: fmt.Errorf("its regular expressions repeat to more than %d characters", maxRegexSize)}
	}
	if operators > maxExprOperators {
		return nil, &TemplateError{Length: 1, Hint: hint, Err: fmt.Errorf("has more than %d operators and brackets", maxExprOperators)}
	}
	return ParseTemplate(text)
}

func measureExpr(text string) (operators, regexSize int) {
	var item parser.Item
	for lexer := parser.Lex(text); item.Typ != parser.EOF && item.Typ != parser.ERROR; lexer.NextItem(&item) {
		if item.Typ.IsOperator() || item.Typ == parser.LEFT_PAREN || item.Typ == parser.LEFT_BRACKET {
			operators++
		}
		if item.Typ == parser.STRING {
			value, _ := strutil.Unquote(item.Val) // the parser reports it
			if re, err := syntax.Parse(value, syntax.Perl); err == nil {
				regexSize += measureRegex(re)
			}
		}
	}
	return operators, regexSize
}

// measureRegex counts characters with each {n} written out, as the compiler does.
func measureRegex(re *syntax.Regexp) (size int) {
	if re.Op == syntax.OpLiteral {
		return len(re.Rune)
	}
	for _, part := range re.Sub {
		size += measureRegex(part)
	}
	return max(1, size) * max(1, re.Min, re.Max)
}
