package ready

import (
	"maps"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

func (r release) checkFreeze() finding {
	var findings []finding
	for _, name := range slices.Sorted(maps.Keys(r.Plan.Calendars)) {
		if c := r.Plan.Calendars[name]; c.IsReleaseFreeze && c.IsActiveAt(r.Now) {
			findings = append(findings, newNotMet("The freeze %q is on.%s", name, r.suggestTime(func(at time.Time) bool { return !c.IsActiveAt(at) })))
		}
	}
	return joinWorstFindings(append(findings, newMet("No freeze is on.")))
}

func (r release) checkWindow() finding {
	return r.checkCalendars(r.required.WindowCalendarSets, 0, "It is inside the release window (%s).", "It is outside the release window (%s).%s")
}

func (r release) checkWorkingHours() finding {
	if r.MissingPlanReason != "" && len(r.required.WorkingHoursCalendarSets) > 0 {
		return newUnknown("This needs a plan.")
	}
	return r.checkCalendars(r.required.WorkingHoursCalendarSets, time.Duration(r.Plan.BakeDuration),
		"The bake would end in working hours (%s).", "The bake would end outside working hours (%s).%s")
}

// checkCalendars wants one calendar of each set to be on after the delay.
func (r release) checkCalendars(sets [][]string, delay time.Duration, metFormat, notMetFormat string) finding {
	var findings []finding
	for _, names := range sets {
		isOn := func(at time.Time) bool { return r.Plan.IsAnyCalendarActive(names, at.Add(delay)) }
		switch missing := slices.IndexFunc(names, func(name string) bool { _, exists := r.Plan.Calendars[name]; return !exists }); {
		case isOn(r.Now):
			findings = append(findings, newMet(metFormat, rules.JoinOr(names)))
		case missing >= 0:
			findings = append(findings, newUnknown("The config file has no [calendar.%s].", names[missing]))
		default:
			findings = append(findings, newNotMet(notMetFormat, rules.JoinOr(names), r.suggestTime(isOn)))
		}
	}
	return joinWorstFindings(findings)
}

// Calendars can only be asked about an instant, so suggestTime searches.
const searchStep, searchedPeriod = 30 * time.Minute, 7 * 24 * time.Hour

// suggestTime returns a sentence after a space, or "" if no time of the next week is good.
func (r release) suggestTime(isGood func(time.Time) bool) string {
	for at := r.Now.Truncate(searchStep).Add(searchStep); at.Sub(r.Now) <= searchedPeriod; at = at.Add(searchStep) {
		if isGood(at) {
			return " Ask again on " + at.UTC().Format("Monday, 2006-01-02, at 15:04 MST") + "."
		}
	}
	return ""
}
