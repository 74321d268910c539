package yardstick

import (
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

// Describe is like Meter.Describe, for Excess.
func (y *Yardstick) Describe() string { return y.describe(0) }

// describe is empty if there is too little past.
func (y *Yardstick) describe(window int) string {
	if !y.IsKnown {
		return ""
	}
	m, subject := y.marks[window], "it seldom"
	if m.isLargest {
		subject = "nothing"
	}
	change := y.scale.Say(float64(m.mean), float64(m.usual))
	if m.limit < y.marks[0].limit {
		change += " for so long"
	}
	return fmt.Sprintf("In the last %s, %s %s.", formatSpan(y.span), subject, change)
}

func formatSpan(span time.Duration) string {
	switch days := (span + time.Hour) / picture.Day; {
	case days*picture.Day >= picture.Week:
		return "week"
	case days > 1:
		return fmt.Sprintf("%d days", days)
	case days == 1:
		return "day"
	}
	return rules.Duration(span.Truncate(time.Hour)).String()
}
