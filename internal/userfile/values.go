package userfile

import (
	"regexp"
	"strings"
	"time"
	"unicode"
)

// terminalCodes are colours, cursor movements, titles and links (ECMA-48).
var terminalCodes = regexp.MustCompile(`(\x1b\[|\x{9b})[0-?]*[ -/]*[@-~]|\x1b\][^\a\x1b]*(\a|\x1b\\)|\x1b\(B`)

// CleanText removes terminal codes, control characters and those that reverse text. Line breaks and tabs stay.
func CleanText(text string) string {
	if strings.ContainsAny(text, "\x1b\u009b") {
		text = terminalCodes.ReplaceAllString(text, "")
	}
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\t':
		case strings.ContainsRune("\n\r\v\f\u0085\u2028\u2029", r):
			return '\n'
		case unicode.IsControl(r), unicode.Is(unicode.Bidi_Control, r), r == '\ufeff':
			return -1
		}
		return r
	}, strings.ReplaceAll(text, "\r\n", "\n"))
}

// timeLayouts all have an offset, because a guess could be wrong by hours.
var timeLayouts = []string{
	time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05Z07", "2006-01-02T15:04Z07:00", "20060102T150405Z0700",
	"2006-01-02T15:04:05 Z07:00", "2006-01-02T15:04:05 Z0700", "2006-01-02T15:04:05 Z0700 MST",
	"Mon, 2 Jan 2006 15:04:05 Z0700", "Mon Jan _2 15:04:05 2006 Z0700", "Mon Jan _2 15:04:05 Z0700 2006",
}

// ParseTime reads a time with a zone, as date, Git, Python, PowerShell and databases write it.
func ParseTime(text string) (time.Time, bool) {
	text = strings.ToUpper(text)
	if len(text) > 10 && text[4] == '-' && text[10] == ' ' {
		text = text[:10] + "T" + text[11:]
	}
	for _, text := range []string{text, strings.Replace(text, "UTC", "Z", 1), strings.Replace(text, "GMT", "Z", 1)} {
		for _, layout := range timeLayouts {
			if at, err := time.Parse(layout, text); err == nil {
				return at.UTC(), true
			}
		}
	}
	return time.Time{}, false
}
