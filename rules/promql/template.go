package promql

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/promql/parser/posrange"
)

// Template is PromQL with placeholders. It is safe for concurrent use.
type Template struct {
	parsedExpr parser.Expr

	parsedExprMu        sync.Mutex // guards the matchers in parsedExpr
	placeholderMatchers []placeholderMatcher
}

// placeholderMatcher is a matcher in the syntax tree that contains a dollar sign.
type placeholderMatcher struct {
	vectorSelector  *parser.VectorSelector
	matcherIndex    int
	originalMatcher *labels.Matcher
}

// ParseTemplate parses a template. The error is a *TemplateError.
func ParseTemplate(text string) (*Template, error) {
	expr, err := parser.NewParser(parser.Options{}).ParseExpr(text)
	if err != nil {
		return nil, newSyntaxError(text, err)
	}
	t := &Template{parsedExpr: expr}
	var wrong []error
	parser.Inspect(expr, func(node parser.Node, _ []parser.Node) error {
		switch n := node.(type) {
		case *parser.VectorSelector:
			wrong = append(wrong, t.checkAndCollectPlaceholderMatchers(text, n))
		case *parser.StringLiteral:
			wrong = append(wrong, checkNoPlaceholderInString(text, n))
		}
		return nil
	})
	if err := firstError(wrong); err != nil {
		return nil, err
	}
	return t, nil
}

func (t *Template) checkAndCollectPlaceholderMatchers(text string, selector *parser.VectorSelector) error {
	for i, m := range selector.LabelMatchers {
		if !strings.Contains(m.Value, "$") {
			continue
		}
		for _, name := range findPlaceholderNames(m.Value) {
			if hint, err := checkMatcherPlaceholderName(name); err != nil && !isPodPattern(m.Value) {
				return newTemplateErrorAt(findPlaceholderPosition(text, selector.PosRange, name), hint, err)
			}
			if isRegexMatcher(m) && placeholderAfterBackslashPattern.MatchString(m.Value) {
				return newTemplateErrorAt(findPlaceholderPosition(text, selector.PosRange, name), "remove the backslash; a dollar sign is $$",
					fmt.Errorf("a backslash before $%s is not allowed", name))
			}
		}
		t.placeholderMatchers = append(t.placeholderMatchers, placeholderMatcher{vectorSelector: selector, matcherIndex: i, originalMatcher: m})
	}
	return nil
}

// checkNoPlaceholderInString returns an error for a placeholder outside of a matcher, because it would not
// be replaced. Dollar signs have another meaning in label_replace.
func checkNoPlaceholderInString(text string, literal *parser.StringLiteral) error {
	for _, name := range findPlaceholderNames(literal.Val) {
		if slices.Contains(MatcherPlaceholderNames(), name) {
			return newTemplateErrorAt(findPlaceholderPosition(text, literal.PosRange, name), "for a capture group, write ${"+name+"}",
				fmt.Errorf("$%s is only allowed in the value of a label matcher", name))
		}
	}
	return nil
}

// findPlaceholderPosition returns the position of $name in a part of the text, or that whole part.
func findPlaceholderPosition(text string, within posrange.PositionRange, name string) posrange.PositionRange {
	part := text[within.Start:within.End]
	for _, match := range placeholderOrDoubleDollarPattern.FindAllStringSubmatchIndex(part, -1) {
		if part[match[2]:match[3]] == name {
			return posrange.PositionRange{Start: within.Start + posrange.Pos(match[0]), End: within.Start + posrange.Pos(match[1])}
		}
	}
	return within
}

func firstError(errs []error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// BindPlaceholders returns the PromQL with all placeholders replaced by their values, escaped as
// needed. A missing or empty value is a *rules.QueryError (QueryPlaceholderUnbound).
func (t *Template) BindPlaceholders(values map[string]string) (string, error) {
	bound := make([]*labels.Matcher, len(t.placeholderMatchers))
	for i, s := range t.placeholderMatchers {
		matcher, err := BindMatcherPlaceholders(s.originalMatcher, values)
		if err != nil {
			return "", err
		}
		bound[i] = matcher
	}
	return t.formatWithBoundMatchers(bound), nil
}

// formatWithBoundMatchers returns the PromQL with these matchers in place of placeholderMatchers.
func (t *Template) formatWithBoundMatchers(bound []*labels.Matcher) string {
	t.parsedExprMu.Lock()
	defer t.parsedExprMu.Unlock()
	for i, s := range t.placeholderMatchers {
		s.vectorSelector.LabelMatchers[s.matcherIndex] = bound[i]
	}
	defer func() {
		for _, s := range t.placeholderMatchers {
			s.vectorSelector.LabelMatchers[s.matcherIndex] = s.originalMatcher
		}
	}()
	return escapeUnicodeReplacementChars(t.parsedExpr.String())
}

// escapeUnicodeReplacementChars escapes U+FFFD, which PromQL's lexer does not accept in strings.
func escapeUnicodeReplacementChars(text string) string {
	return strings.ReplaceAll(text, string(utf8.RuneError), `\ufffd`)
}

// String returns the PromQL with its placeholders.
func (t *Template) String() string {
	t.parsedExprMu.Lock()
	defer t.parsedExprMu.Unlock()
	return escapeUnicodeReplacementChars(t.parsedExpr.String())
}

// DivisorExpr returns what the template divides by, or "" if it isn't a division.
func (t *Template) DivisorExpr() string {
	t.parsedExprMu.Lock()
	defer t.parsedExprMu.Unlock()
	expr := withoutParens(t.parsedExpr)
	if division, is := expr.(*parser.BinaryExpr); is && division.Op == parser.DIV {
		return escapeUnicodeReplacementChars(withoutParens(division.RHS).String())
	}
	return ""
}

func withoutParens(expr parser.Expr) parser.Expr {
	for {
		parens, is := expr.(*parser.ParenExpr)
		if !is {
			return expr
		}
		expr = parens.Expr
	}
}

// UsesPlaceholder reports whether the template contains $name.
func (t *Template) UsesPlaceholder(name string) bool {
	return slices.ContainsFunc(t.placeholderMatchers, func(s placeholderMatcher) bool {
		return slices.Contains(findPlaceholderNames(s.originalMatcher.Value), name)
	})
}
