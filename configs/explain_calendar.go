package configs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/prometheus/alertmanager/timeinterval"

	"github.com/bakewatch/bakewatch/rules"
)

func (e *planExplainer) explainCalendarOnce(name string, c rules.Calendar) {
	if slices.Contains(e.describedCalendars, name) {
		return
	}
	e.describedCalendars = append(e.describedCalendars, name)
	text := describeCalendar(name, c)
	if c.IsReleaseFreeze {
		text += " It is a release freeze."
	}
	e.writeLine("%s", text)
}

func describeCalendar(name string, c rules.Calendar) string {
	var on []string
	for i, interval := range c.ActiveIntervals {
		var after []timeinterval.TimeRange
		if i < len(c.AfterMidnightIntervals) {
			after = c.AfterMidnightIntervals[i].Times
		}
		on = append(on, describeCalendarInterval(interval, after))
	}
	if len(c.DatesActiveAllDay) > 0 {
		on = append(on, "all day on "+rules.JoinAnd(c.DatesActiveAllDay))
	}
	zone := c.HolidayTimeZone
	if zone == "" {
		zone = "UTC"
	}
	return fmt.Sprintf("Calendar %s: %s (%s).", name, strings.Join(on, ", and "), zone)
}

// describeCalendarInterval describes an interval. after has the hours of the following day, if it crosses midnight.
func describeCalendarInterval(i timeinterval.TimeInterval, after []timeinterval.TimeRange) string {
	var parts []string
	add := func(text string, values []string) {
		if len(values) > 0 {
			parts = append(parts, fmt.Sprintf(text, rules.JoinAnd(values)))
		}
	}
	add("%s", formatHoursJoinedAtMidnight(i.Times, after))
	add("on %s", formatDayMonthOrYearRanges(i.Weekdays))
	add("on day %s of the month", formatDayMonthOrYearRanges(i.DaysOfMonth))
	add("in month %s", formatDayMonthOrYearRanges(i.Months))
	add("in %s", formatDayMonthOrYearRanges(i.Years))
	return strings.Join(parts, " ")
}

// formatHoursJoinedAtMidnight formats hours like in the file. It joins those that end at
// midnight with the next of after.
func formatHoursJoinedAtMidnight(times, after []timeinterval.TimeRange) (hours []string) {
	for _, t := range times {
		end := t.EndMinute
		if end == 24*60 && len(after) > 0 {
			end, after = after[0].EndMinute, after[1:]
		}
		hours = append(hours, fmt.Sprintf("%02d:%02d-%02d:%02d", t.StartMinute/60, t.StartMinute%60, end/60, end%60))
	}
	return hours
}

// formatDayMonthOrYearRanges formats ranges like in the file.
func formatDayMonthOrYearRanges[R interface{ MarshalText() ([]byte, error) }](ranges []R) (texts []string) {
	for _, r := range ranges {
		if text, err := r.MarshalText(); err == nil {
			texts = append(texts, string(text))
		}
	}
	return texts
}
