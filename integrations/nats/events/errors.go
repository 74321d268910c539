package events

import (
	"cmp"
	"fmt"
	"strings"
	"unicode"
)

// InvalidEventError tells the sender of a message what is wrong with it and how to fix it.
// It becomes the reason of a dead letter.
type InvalidEventError struct {
	Field   string // such as "labels.pci", "context.type" or "header ce-id"; empty: the whole event
	Problem string
	Hint    string // what to write instead, or empty

	SourceName  string // of the [events.NAME], or empty
	Rule        string // the expression that gave the field, or empty
	IsForbidden bool   // the event is valid, but its source may not announce it
}

// Error returns one short line, such as `version: must be a string, not a number`.
func (e *InvalidEventError) Error() string {
	text := cmp.Or(e.Field, "event") + ": " + e.Problem
	if e.Hint != "" {
		text += "; " + e.Hint
	}
	if e.Rule != "" {
		text += " (from " + e.Rule + ")"
	}
	if e.SourceName != "" {
		text = "[events." + e.SourceName + "] " + text
	}
	return text
}

// NothingToWatchError says that a message is valid, but doesn't start or end a watch. It is
// acknowledged and doesn't become a dead letter.
type NothingToWatchError struct {
	Reason string
}

func (e *NothingToWatchError) Error() string { return "nothing to watch: " + e.Reason }

func newNothingToWatchError(format string, args ...any) error {
	return &NothingToWatchError{Reason: sanitizeAndTruncateText(fmt.Sprintf(format, args...), 300)}
}

// newInvalidEventError formats the problem. It shortens all texts and removes control
// characters, because they may contain values from the message and end up in a header.
func newInvalidEventError(field, hint, format string, args ...any) *InvalidEventError {
	return &InvalidEventError{Field: sanitizeAndTruncateText(field, 120), Hint: sanitizeAndTruncateText(hint, 200), Problem: sanitizeAndTruncateText(fmt.Sprintf(format, args...), 400)}
}

// sanitizeAndTruncateText cuts the text to maxBytes and replaces control characters by spaces.
func sanitizeAndTruncateText(text string, maxBytes int) string {
	text = strings.ToValidUTF8(text, "\uFFFD")
	if len(text) > maxBytes {
		text = strings.ToValidUTF8(text[:maxBytes], "") + "…"
	}
	return strings.Map(func(r rune) rune {
		if unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp) || r == '\ufeff' {
			return ' '
		}
		return r
	}, text)
}

func quoteValue(value string) string { return fmt.Sprintf("%q", sanitizeAndTruncateText(value, 60)) }
