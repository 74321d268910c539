package authority

import (
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

const calendarPowerLimitName = "calendar"

// listCalendarChanges returns the minutes before the watch's end at which a calendar begins or ends.
func (c RulingInput) listCalendarChanges() (changes []time.Time) {
	for _, calendar := range c.Plan.Calendars {
		wasActive := calendar.IsActiveAt(c.Now)
		for at := c.Now.Truncate(time.Minute).Add(time.Minute); at.Before(c.WatchEndsAt); at = at.Add(time.Minute) {
			if calendar.IsActiveAt(at) != wasActive {
				changes, wasActive = append(changes, at), !wasActive
			}
		}
	}
	return changes
}

// liftsInTime reports whether the limit is that of calendars which allow a rollback again before the watch ends.
func (c RulingInput) liftsInTime(l PowerLimit) bool {
	if l.Name != calendarPowerLimitName || c.WatchEndsAt.IsZero() {
		return false
	}
	end := findEndOfLimit(c, rules.PowerAsk)
	return !end.IsZero() && end.Before(c.WatchEndsAt)
}

// addEndsOfCalendars tells people how long each calendar's limit lasts.
func (r *Ruling) addEndsOfCalendars(c RulingInput) {
	for i, limit := range r.PowerLimits {
		if limit.Name != calendarPowerLimitName {
			continue
		}
		end := findEndOfLimit(c, limit.MaxPower)
		switch {
		case end.IsZero():
		case end.Sub(c.Now) < 12*time.Hour:
			r.PowerLimits[i].Reason += " That limit ends at " + FormatTimeInUTC(end) + "."
		default:
			r.PowerLimits[i].Reason += " That limit ends on " + end.UTC().Format("2 Jan") + " at " + FormatTimeInUTC(end) + "."
		}
	}
}

const (
	// calendarHorizon covers a weekend with holidays. A longer limit isn't worth waiting for.
	calendarHorizon = 7 * 24 * time.Hour
	// calendarStep keeps the search cheap. It may miss a shorter gap between two calendars.
	calendarStep = 15 * time.Minute
)

// findEndOfLimit returns when no calendar keeps the power this low anymore, or zero.
func findEndOfLimit(c RulingInput, power rules.Power) time.Time {
	calendars := slices.Collect(maps.Values(c.Plan.Calendars))
	isLimited := func(at time.Time) bool {
		return slices.ContainsFunc(calendars, func(l rules.Calendar) bool { return l.MaxPowerWhileActive <= power && l.IsActiveAt(at) })
	}
	end := c.Now.Truncate(time.Minute)
	for isLimited(end) {
		end = end.Add(calendarStep)
		if end.Sub(c.Now) > calendarHorizon {
			return time.Time{}
		}
	}
	for end.After(c.Now) && !isLimited(end.Add(-time.Minute)) {
		end = end.Add(-time.Minute)
	}
	return end
}
