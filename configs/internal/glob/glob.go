// Package glob finds out whether two globs can match the same name.
package glob

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
)

const wildcards = `*?[{\`

// FindCommonName returns a name that both globs match, or "". It takes at most the product of their lengths.
func FindCommonName(a, b string) string {
	i, j := strings.IndexAny(a, wildcards), strings.IndexAny(b, wildcards)
	switch prefix := max(0, min(i, j)-1); { // "a/**" matches "a"
	case i < 0 && doublestar.MatchUnvalidated(b, a):
		return a
	case j < 0 && doublestar.MatchUnvalidated(a, b):
		return b
	case i < 0 || j < 0 || a[:prefix] != b[:prefix]:
		return ""
	}
	s := search{compile(a), compile(b), map[state]bool{}}
	return s.findName(uint32(s.a.Start), uint32(s.b.Start), "") //nolint:gosec // indexes
}

var token = regexp.MustCompile(`(?s)\\.|\[(\\.|[^\]])+\]|/\*\*$|\*\*/?|.`)

// compile errs on the side of matching more.
func compile(glob string) *syntax.Prog {
	depth := 0
	parsed, err := syntax.Parse(token.ReplaceAllStringFunc(glob, func(t string) string {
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
		case expressions[t] != "":
			return expressions[t]
		}
		return regexp.QuoteMeta(strings.TrimPrefix(t, `\`))
	}), syntax.DotNL|syntax.PerlX)
	if err != nil {
		return compile("**")
	}
	program, _ := syntax.Compile(parsed.Simplify()) // it never fails
	return program
}

var expressions = map[string]string{"?": "[^/]", "*": "[^/]*", "**": ".*", "**/": "(.*/)?", "/**": "(/.*)?"}

// search runs two automata side by side.
type search struct {
	a, b *syntax.Prog
	seen map[state]bool
}

type state struct {
	i, j    uint32
	isEmpty bool
}

func (s search) findName(i, j uint32, name string) string {
	if s.seen[state{i, j, name == ""}] {
		return ""
	}
	s.seen[state{i, j, name == ""}] = true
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
