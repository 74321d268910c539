package strict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/printable"
)

// Problem is an error or a warning about a file.
type Problem struct {
	File string
	// Line and Column count from 1, Column in characters. If Line is 0, the problem is about the whole file.
	Line, Column  int
	SectionName   string // such as `rule "5xx"`; may be empty
	Message       string // what is wrong
	Hint          string // what to do; may be empty
	SourceExcerpt string // the source line with carets below the mistake; may be empty
	IsWarning     bool   // the file can be used anyway
}

// String returns `file:line:column: rule "x": message; hint`, followed by the source excerpt.
func (p Problem) String() string {
	var b strings.Builder
	b.WriteString(p.File)
	if p.Line > 0 {
		fmt.Fprintf(&b, ":%d:%d", p.Line, p.Column)
	}
	if p.IsWarning {
		b.WriteString(": warning")
	}
	if p.SectionName != "" {
		b.WriteString(": " + p.SectionName)
	}
	b.WriteString(": " + p.Message)
	if p.Hint != "" {
		b.WriteString("; " + p.Hint)
	}
	if p.SourceExcerpt != "" {
		return printable.Line(b.String()) + "\n" + printable.Text(p.SourceExcerpt)
	}
	return printable.Line(b.String())
}

// Problems is a list of problems. It is an error if HasErrors is true.
type Problems []Problem

// Error is the same as String.
func (p Problems) Error() string { return p.String() }

// String returns one problem per line, each followed by its source excerpt.
func (p Problems) String() string {
	lines := make([]string, 0, len(p))
	for _, problem := range p {
		lines = append(lines, problem.String())
	}
	return strings.Join(lines, "\n")
}

// HasErrors reports whether any of the problems is an error, not a warning.
func (p Problems) HasErrors() bool {
	return slices.ContainsFunc(p, func(problem Problem) bool { return !problem.IsWarning })
}

// WithoutWarnings returns only the errors.
func (p Problems) WithoutWarnings() Problems {
	return slices.DeleteFunc(slices.Clone(p), func(problem Problem) bool { return problem.IsWarning })
}

// SortedWithoutDuplicates returns the problems sorted by file, line and column, without duplicates.
func (p Problems) SortedWithoutDuplicates() Problems {
	sorted := slices.Clone(p)
	slices.SortStableFunc(sorted, func(a, b Problem) int {
		return cmp.Or(
			cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column),
			cmp.Compare(a.SectionName, b.SectionName), cmp.Compare(a.Message, b.Message),
		)
	})
	return slices.Compact(sorted)
}
