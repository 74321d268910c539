package promql

import (
	"errors"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

// DurationPlaceholderValues are the values of $window and $interval. They are replaced before parsing,
// because they may be anywhere that PromQL expects a duration.
type DurationPlaceholderValues struct {
	Window             rules.Duration
	EvaluationInterval rules.Duration
}

// UsesWindowPlaceholder reports whether the text contains $window.
func UsesWindowPlaceholder(text string) bool {
	return slices.Contains(findPlaceholderNames(text), "window")
}

// WindowIfUsedInTemplate returns the window if the text contains $window, otherwise 0.
func WindowIfUsedInTemplate(text string, window rules.Duration) rules.Duration {
	if UsesWindowPlaceholder(text) {
		return window
	}
	return 0
}

// ParseTemplate parses a template that may contain these placeholders. The error is a
// *TemplateError about the original text.
func (d DurationPlaceholderValues) ParseTemplate(text string) (*Template, error) {
	expanded, places := d.expandDurations(text)
	t, err := parseUserTemplate(expanded)
	if wrong, ok := errors.AsType[*TemplateError](err); ok {
		start, end := places.originalOffset(wrong.Offset), places.originalOffset(wrong.Offset+wrong.Length)
		wrong.Offset, wrong.Length = start, end-start
		wrong.clampToText(len(text))
	}
	return t, err
}

func (d DurationPlaceholderValues) expandDurations(text string) (string, expandedPlaceholders) {
	var out strings.Builder
	var places expandedPlaceholders
	last := 0
	for _, match := range placeholderOrDoubleDollarPattern.FindAllStringSubmatchIndex(text, -1) {
		var value rules.Duration
		switch text[match[2]:match[3]] {
		case "window":
			value = d.Window
		case "interval":
			value = d.EvaluationInterval
		}
		if value == 0 {
			continue
		}
		out.WriteString(text[last:match[0]])
		places = append(places, expandedPlaceholder{expandedOffset: out.Len(), expandedLength: len(value.String()), originalStart: match[0], originalEnd: match[1]})
		out.WriteString(value.String())
		last = match[1]
	}
	out.WriteString(text[last:])
	return out.String(), places
}

type expandedPlaceholders []expandedPlaceholder

type expandedPlaceholder struct{ expandedOffset, expandedLength, originalStart, originalEnd int }

// originalOffset returns the offset in the original text for one in the expanded text.
func (t expandedPlaceholders) originalOffset(offset int) int {
	shift := 0
	for _, r := range t {
		switch {
		case offset <= r.expandedOffset:
			return offset + shift
		case offset < r.expandedOffset+r.expandedLength:
			return r.originalStart
		}
		shift = r.originalEnd - (r.expandedOffset + r.expandedLength)
	}
	return offset + shift
}
