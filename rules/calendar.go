package rules

import (
	"slices"
	"time"

	"github.com/prometheus/alertmanager/timeinterval"
)

// Calendar is one [calendar.NAME] of the daemon's file. It is active during its intervals and all
// day on its holidays.
type Calendar struct {
	ActiveIntervals []timeinterval.TimeInterval `json:"intervals,omitempty"`
	// AfterMidnightIntervals are the parts after midnight of intervals that begin on the day before.
	// Their weekdays, days and months are those of the day before.
	AfterMidnightIntervals []timeinterval.TimeInterval `json:"overnight,omitempty"`
	DatesActiveAllDay      []string                    `json:"holidays,omitempty"` // as 2006-01-02
	HolidayTimeZone        string                      `json:"zone,omitempty"`     // IANA name; default UTC
	// MaxPowerWhileActive limits every plan while the calendar is active.
	MaxPowerWhileActive Power `json:"during"`
	// IsReleaseFreeze means that no version is ready while the calendar is active.
	IsReleaseFreeze bool `json:"freeze,omitempty"`
}

// IsActiveAt reports whether the calendar is active. An unknown time zone counts as UTC, but the
// daemon checks zones when it loads the file.
func (c Calendar) IsActiveAt(at time.Time) bool {
	zone, err := time.LoadLocation(c.HolidayTimeZone)
	if err != nil {
		zone = time.UTC
	}
	if slices.Contains(c.DatesActiveAllDay, at.In(zone).Format(time.DateOnly)) {
		return true
	}
	return slices.ContainsFunc(c.ActiveIntervals, func(i timeinterval.TimeInterval) bool { return i.ContainsTime(at.UTC()) }) ||
		slices.ContainsFunc(c.AfterMidnightIntervals, func(i timeinterval.TimeInterval) bool { return isInAfterMidnightInterval(i, at, zone) })
}

// IsAnyCalendarActive reports whether one of the named calendars is active. Without names, any time will do.
func (p Plan) IsAnyCalendarActive(names []string, at time.Time) bool {
	return len(names) == 0 || slices.ContainsFunc(names, func(name string) bool {
		calendar, isKnown := p.Calendars[name]
		return isKnown && calendar.IsActiveAt(at)
	})
}

// isInAfterMidnightInterval checks the time of day today, and everything else for the day before.
func isInAfterMidnightInterval(i timeinterval.TimeInterval, at time.Time, zone *time.Location) bool {
	hours := timeinterval.TimeInterval{Times: i.Times, Location: i.Location}
	i.Times = nil
	year, month, day := at.In(zone).Date()
	// Noon exists on every day.
	return hours.ContainsTime(at.UTC()) && i.ContainsTime(time.Date(year, month, day-1, 12, 0, 0, 0, zone))
}
