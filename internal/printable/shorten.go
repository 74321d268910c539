package printable

import (
	"strings"
	"unicode"
)

// SingleLine returns the text on one line, without invalid and unprintable characters.
func SingleLine(text string) string {
	text = strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) {
			return ' '
		}
		if !unicode.IsPrint(r) {
			return -1
		}
		return r
	}, strings.ToValidUTF8(text, ""))
	return strings.TrimSpace(text)
}

// Truncate returns the text with at most limit characters. If it cuts the text, the last one is "…".
func Truncate(text string, limit int) string {
	if runes := []rune(text); len(runes) > limit {
		return string(runes[:limit-1]) + "…"
	}
	return text
}
