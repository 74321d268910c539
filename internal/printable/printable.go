// Package printable keeps characters that control a terminal or reverse text out of what people read. It works on output,
// so it also covers what older journals hold, and values that scripts and queries need stay as they are.
package printable

import (
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// IsUnsafe is true for C0 and C1 controls, bidi controls and line separators. Joiners, which scripts and emoji need, are safe.
func IsUnsafe(r rune) bool {
	return unicode.IsControl(r) || r > unicode.MaxLatin1 && unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}

func isLayout(r rune) bool { return r == '\n' || r == '\t' }

func replace(r rune) rune {
	switch {
	case !IsUnsafe(r):
		return r
	case unicode.IsSpace(r):
		return ' '
	}
	return unicode.ReplacementChar
}

// Line replaces all unsafe characters.
func Line(text string) string { return strings.Map(replace, text) }

// Text is like Line, but keeps line feeds and tabs.
func Text(text string) string {
	return strings.Map(func(r rune) rune {
		if isLayout(r) {
			return r
		}
		return replace(r)
	}, text)
}

var jsonEscape = regexp.MustCompile(`\\(u....|.)`)

// JSON applies Line to every string of what json.Marshal has written.
func JSON(encoded []byte) []byte {
	return []byte(jsonEscape.ReplaceAllStringFunc(Line(string(encoded)), func(escape string) string {
		if r, _, _, err := strconv.UnquoteChar(escape, '"'); err == nil && IsUnsafe(r) {
			return string(replace(r))
		}
		return escape
	}))
}

// Writer escapes unsafe characters as JSON does, so JSON keeps its meaning. Line feeds and tabs stay. Each write must
// have whole characters.
type Writer struct{ Raw io.Writer }

func (w Writer) Write(text []byte) (int, error) {
	escaped := make([]byte, 0, len(text))
	for _, r := range string(text) {
		if IsUnsafe(r) && !isLayout(r) {
			escaped = fmt.Appendf(escaped, `\u%04x`, r)
		} else {
			escaped = append(escaped, string(r)...)
		}
	}
	if _, err := w.Raw.Write(escaped); err != nil {
		return 0, err
	}
	return len(text), nil
}

// Unwrap returns the writer for a program's own colors, and for data.
func Unwrap(w io.Writer) io.Writer {
	if escaping, ok := w.(Writer); ok {
		return escaping.Raw
	}
	return w
}
