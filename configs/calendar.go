package configs

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/alertmanager/timeinterval"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

// calendarTOMLSection has the keys of a [calendar.NAME]. The calendar is on if each key that is set has
// a matching value.
type calendarTOMLSection struct {
	Weekdays          []string    `toml:"weekdays" doc:"Days or ranges, such as \"monday:friday\"."`
	Hours             []string    `toml:"hours" doc:"Such as \"09:00-17:00\". \"22:00-06:00\" belongs to the day on which it begins."`
	DaysOfMonth       []string    `toml:"days_of_month" doc:"Such as \"1:5\". \"-1\" is the last day."`
	Months            []string    `toml:"months" doc:"Names or numbers, such as \"november:january\"."`
	Years             []string    `toml:"years" doc:"Such as \"2026:2027\"."`
	DatesActiveAllDay []string    `toml:"holidays" doc:"Days such as \"2026-12-25\". On these, the calendar is on all day, whatever the other keys say."`
	TimeZone          string      `toml:"time_zone" doc:"Such as \"Europe/Berlin\". Default: UTC."`
	MaxPower          rules.Power `toml:"during" doc:"The most that plans may allow while the calendar is on."`
	IsReleaseFreeze   bool        `toml:"freeze" doc:"While the calendar is on, no version is ready for release. Rollbacks are limited only by during."`
}

func calendarSectionDefaults() calendarTOMLSection {
	return calendarTOMLSection{MaxPower: rules.PowerAuto}
}

func (d *DaemonConfig) loadCalendarSections(root strict.Table) {
	d.Calendars = map[string]rules.Calendar{}
	for name, t := range root.TablesByName("calendar") {
		file := calendarSectionDefaults()
		t.Decode(&file)
		d.Calendars[name] = file.toCalendar(t)
		if strings.Contains(strings.ToLower(name), "freeze") && !t.HasKey("freeze") {
			t.AddWarning("", "despite its name, this calendar doesn't stop releases", "add freeze = true, or freeze = false if you mean that")
		}
	}
}

func (f calendarTOMLSection) toCalendar(t strict.Table) rules.Calendar {
	keys := []string{"weekdays", "hours", "days_of_month", "months", "years", "holidays"}
	addErrorIfListEmpty(t, keys...)
	if !slices.ContainsFunc(keys, t.HasKey) {
		t.AddError("", "the calendar has no times", "set "+rules.JoinOr(keys))
	}
	if f.MaxPower == rules.PowerNone {
		t.AddError("during", "during must be "+strict.QuoteAndJoinWords(f.MaxPower.ValidValues()), "")
	}
	calendar := rules.Calendar{DatesActiveAllDay: f.parseHolidays(t), HolidayTimeZone: f.TimeZone, MaxPowerWhileActive: f.MaxPower, IsReleaseFreeze: f.IsReleaseFreeze}
	days := f.parseIntervalExceptHours(t)
	if f.TimeZone != "" {
		days.Location = loadTimeZone(t, f.TimeZone)
	}
	hours, overnight := f.parseHours(t)
	if len(hours) > 0 || isLimitedToCertainDays(days) {
		calendar.ActiveIntervals = []timeinterval.TimeInterval{copyIntervalWithHours(days, hours)}
	}
	if len(overnight) > 0 {
		calendar.AfterMidnightIntervals = []timeinterval.TimeInterval{copyIntervalWithHours(days, overnight)}
	}
	return calendar
}

// parseIntervalExceptHours parses everything except hours and holidays.
func (f calendarTOMLSection) parseIntervalExceptHours(t strict.Table) (i timeinterval.TimeInterval) {
	for at, text := range f.Weekdays {
		for _, r := range parseCyclicRange(t, "weekdays", at, text, weekdayCyclicUnit) {
			i.Weekdays = append(i.Weekdays, timeinterval.WeekdayRange{InclusiveRange: r})
		}
	}
	for at, text := range f.Months {
		for _, r := range parseCyclicRange(t, "months", at, text, monthCyclicUnit) {
			i.Months = append(i.Months, timeinterval.MonthRange{InclusiveRange: r})
		}
	}
	for at, text := range f.DaysOfMonth {
		var r timeinterval.DayOfMonthRange
		if err := parseAlertmanagerTimeRange(text, &r); err != nil {
			t.AddError(fmt.Sprintf("days_of_month.%d", at), fmt.Sprintf("days_of_month: %q is not a day or a range of days", strict.ShortenText(text)), `write it like "1", "1:5" or "-3:-1"`)
			continue
		}
		i.DaysOfMonth = append(i.DaysOfMonth, r)
	}
	for at, text := range f.Years {
		var r timeinterval.YearRange
		if err := parseAlertmanagerTimeRange(text, &r); err != nil || r.Begin < 1970 || r.End > 9999 {
			t.AddError(fmt.Sprintf("years.%d", at), fmt.Sprintf("years: %q is not a year or a range of years", strict.ShortenText(text)), `write it like "2026" or "2026:2027"`)
			continue
		}
		i.Years = append(i.Years, r)
	}
	return i
}

func isLimitedToCertainDays(i timeinterval.TimeInterval) bool {
	return len(i.Weekdays)+len(i.DaysOfMonth)+len(i.Months)+len(i.Years) > 0
}

func copyIntervalWithHours(i timeinterval.TimeInterval, hours []timeinterval.TimeRange) timeinterval.TimeInterval {
	i.Times = hours
	return i
}

// cyclicUnit is a unit such as weekdays, where Monday follows Sunday.
type cyclicUnit struct {
	firstValue, lastValue int
	parseValue            func(text string) (int, error)
	name, exampleHint     string
}

var weekdayCyclicUnit = cyclicUnit{0, 6, func(text string) (int, error) {
	var r timeinterval.WeekdayRange
	err := parseAlertmanagerTimeRange(text, &r)
	return r.Begin, err
}, "weekday", `write it like "monday", "monday:friday" or "friday:monday"`}

var monthCyclicUnit = cyclicUnit{1, 12, func(text string) (int, error) {
	var r timeinterval.MonthRange
	err := parseAlertmanagerTimeRange(text, &r)
	if err == nil && (r.Begin < 1 || r.Begin > 12) {
		err = fmt.Errorf("there is no month %d", r.Begin)
	}
	return r.Begin, err
}, "month", `write it like "december", "12" or "november:january"`}

// parseCyclicRange parses a range. It returns two for ranges such as friday:monday.
func parseCyclicRange(t strict.Table, key string, at int, text string, c cyclicUnit) []timeinterval.InclusiveRange {
	from, to, several := strings.Cut(text, ":")
	if !several {
		to = from
	}
	begin, err := c.parseValue(from)
	end, endErr := c.parseValue(to)
	if err != nil || endErr != nil || strings.Contains(to, ":") {
		hint := c.exampleHint
		if fixed := strings.ReplaceAll(text, "-", ":"); fixed != text {
			hint = fmt.Sprintf("write %q", strict.ShortenText(fixed))
		}
		t.AddError(fmt.Sprintf("%s.%d", key, at), fmt.Sprintf("%s: %q is not a %s or a range of %[1]s", key, strict.ShortenText(text), c.name), hint)
		return nil
	}
	if begin > end {
		return []timeinterval.InclusiveRange{{Begin: begin, End: c.lastValue}, {Begin: c.firstValue, End: end}}
	}
	return []timeinterval.InclusiveRange{{Begin: begin, End: end}}
}

// parseAlertmanagerTimeRange parses text with one of Alertmanager's types.
func parseAlertmanagerTimeRange(text string, into json.Unmarshaler) error {
	quoted, err := json.Marshal(text)
	if err != nil {
		return fmt.Errorf("quote %q: %w", text, err)
	}
	return into.UnmarshalJSON(quoted)
}

// parseHours parses the hours. For ranges that cross midnight, overnight has the part after it.
func (f calendarTOMLSection) parseHours(t strict.Table) (hours, overnight []timeinterval.TimeRange) {
	for at, text := range f.Hours {
		from, to, _ := strings.Cut(text, "-")
		begin, ok := parseMinuteOfDay(from)
		end, endOK := parseMinuteOfDay(to)
		switch {
		case !ok || !endOK || begin == end || begin == endOfDayMinute:
			t.AddError(fmt.Sprintf("hours.%d", at), fmt.Sprintf("hours: %q is not a range of hours", strict.ShortenText(text)), `write it like "09:00-17:00", "22:00-06:00" or "00:00-24:00"`)
		case begin < end:
			hours = append(hours, timeinterval.TimeRange{StartMinute: begin, EndMinute: end})
		default:
			hours = append(hours, timeinterval.TimeRange{StartMinute: begin, EndMinute: endOfDayMinute})
			if end > 0 {
				overnight = append(overnight, timeinterval.TimeRange{StartMinute: 0, EndMinute: end})
			}
		}
	}
	return hours, overnight
}

const endOfDayMinute = 24 * 60

func parseMinuteOfDay(text string) (minute int, ok bool) {
	if text == "24:00" {
		return endOfDayMinute, true
	}
	at, err := time.Parse("15:04", text)
	return at.Hour()*60 + at.Minute(), err == nil && len(text) == len("15:04")
}

func loadTimeZone(t strict.Table, name string) *timeinterval.Location {
	location, err := time.LoadLocation(name)
	if err != nil || name == "Local" { // other machines read the journal, too
		t.AddError("time_zone", fmt.Sprintf("time_zone: %q is not a time zone", strict.ShortenText(name)), `use an IANA name, such as "Europe/Berlin" or "UTC"`)
		return nil
	}
	return &timeinterval.Location{Location: location}
}

func (f calendarTOMLSection) parseHolidays(t strict.Table) []string {
	for i, day := range f.DatesActiveAllDay {
		if _, err := time.Parse(time.DateOnly, day); err != nil {
			t.AddError(fmt.Sprintf("holidays.%d", i), fmt.Sprintf("holidays: %q is not a date", strict.ShortenText(day)), `write it like "2026-12-25"`)
		}
	}
	return f.DatesActiveAllDay
}
