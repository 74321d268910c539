package configs

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
)

// This file finds out whether two globs can match the same name.

const globWildcards = `*?[{\`

// findCommonName returns a name that both globs match, or "". It takes at most the product of their lengths.
func findCommonName(a, b string) string {
	i, j := strings.IndexAny(a, globWildcards), strings.IndexAny(b, globWildcards)
	switch prefix := max(0, min(i, j)-1); { // "a/**" matches "a"
	case i < 0 && doublestar.MatchUnvalidated(b, a):
		return a
	case j < 0 && doublestar.MatchUnvalidated(a, b):
		return b
	case i < 0 || j < 0 || a[:prefix] != b[:prefix]:
		return ""
	}
	s := globSearch{compileGlob(a), compileGlob(b), map[globState]bool{}}
	return s.findName(uint32(s.a.Start), uint32(s.b.Start), "") //nolint:gosec // indexes
}

var globToken = regexp.MustCompile(`(?s)\\.|\[(\\.|[^\]])+\]|/\*\*$|\*\*/?|.`)

// compileGlob errs on the side of matching more.
func compileGlob(glob string) *syntax.Prog {
	depth := 0
	parsed, err := syntax.Parse(globToken.ReplaceAllStringFunc(glob, func(t string) string {
		switch {
		case t == "{":
			depth++
			return "("
		case t == "}" && depth > 0:
			depth--
			return ")"
		case t == "," && depth > 0:
			return "|"
		case t[0] == '[' && strings.Contains(t, `\`):
			return "."
		case t[0] == '[':
			return strings.Replace(t, "[!", "[^", 1)
		case globExpressions[t] != "":
			return globExpressions[t]
		}
		return regexp.QuoteMeta(strings.TrimPrefix(t, `\`))
	}), syntax.DotNL|syntax.PerlX)
	if err != nil {
		return compileGlob("**")
	}
	program, _ := syntax.Compile(parsed.Simplify()) // it never fails
	return program
}

var globExpressions = map[string]string{"?": "[^/]", "*": "[^/]*", "**": ".*", "**/": "(.*/)?", "/**": "(/.*)?"}

// globSearch runs two automata side by side.
type globSearch struct {
	a, b *syntax.Prog
	seen map[globState]bool
}

type globState struct {
	i, j    uint32
	isEmpty bool
}

func (s globSearch) findName(i, j uint32, name string) string {
	if s.seen[globState{i, j, name == ""}] {
		return ""
	}
	s.seen[globState{i, j, name == ""}] = true
	x, y := &s.a.Inst[i], &s.b.Inst[j]
	if x.Op == syntax.InstMatch && y.Op == syntax.InstMatch {
		return name
	}
	for _, next := range listJumps(x) {
		if found := s.findName(next, j, name); found != "" {
			return found
		}
	}
	for _, next := range listJumps(y) {
		if found := s.findName(i, next, name); found != "" {
			return found
		}
	}
	for _, r := range slices.Concat([]rune{'x'}, x.Rune, y.Rune) { // ranges that overlap share one of their ends
		if x.MatchRune(r) && y.MatchRune(r) {
			return s.findName(x.Out, y.Out, name+string(r))
		}
	}
	return ""
}

// listJumps returns where an instruction leads without reading a character.
func listJumps(i *syntax.Inst) []uint32 {
	switch i.Op {
	case syntax.InstAlt:
		return []uint32{i.Arg, i.Out}
	case syntax.InstCapture, syntax.InstNop:
		return []uint32{i.Out}
	default:
		return nil
	}
}
