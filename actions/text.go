package actions

import (
	"github.com/bakewatch/bakewatch/internal/printable"
)

// ToPrintableSingleLine returns the text on one line, without invalid and unprintable characters.
func ToPrintableSingleLine(text string) string { return printable.SingleLine(text) }

// TruncateText returns the text with at most limit characters. If it cuts the text, the last one is "…".
func TruncateText(text string, limit int) string { return printable.Truncate(text, limit) }
