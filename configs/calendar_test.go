package configs_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

func TestCalendarProblems(t *testing.T) {
	for name, test := range map[string]struct{ text, problem string }{
		"no times":                {"time_zone = 'Europe/Berlin'", `calendar "c": the calendar has no times; set weekdays, hours`},
		"empty list":              {"hours = []", "hours must not be empty"},
		"unknown weekday":         {"weekdays = ['sunday', 'mondy']", `:6:23: calendar "c": weekdays: "mondy" is not a weekday or a range of weekdays; write it like "monday"`},
		"range with a dash":       {"weekdays = ['monday-friday']", `weekdays: "monday-friday" is not a weekday or a range of weekdays; write "monday:friday"`},
		"range with three days":   {"weekdays = ['monday:tuesday:friday']", `"monday:tuesday:friday" is not a weekday`},
		"range without end":       {"weekdays = ['monday:']", `"monday:" is not a weekday`},
		"empty weekday":           {"weekdays = ['']", `weekdays: "" is not a weekday`},
		"weekday as a number":     {"weekdays = [1]", "weekdays[0] must be a string"},
		"month 13":                {"months = ['13']", `months: "13" is not a month or a range of months; write it like "december", "12"`},
		"month 0":                 {"months = ['0']", `months: "0" is not a month`},
		"day 32":                  {"days_of_month = ['32']", `days_of_month: "32" is not a day or a range of days; write it like "1"`},
		"day 0":                   {"days_of_month = ['0']", `days_of_month: "0"`},
		"reversed range of days":  {"days_of_month = ['5:1']", `days_of_month: "5:1"`},
		"reversed range of years": {"years = ['2027:2026']", `years: "2027:2026" is not a year or a range of years`},
		"year with two digits":    {"years = ['26']", `years: "26"`},
		"minute 60":               {"hours = ['09:00-17:60']", `:6:10: calendar "c": hours: "09:00-17:60" is not a range of hours; write it like "09:00-17:00"`},
		"hours without minutes":   {"hours = ['9-17']", `hours: "9-17"`},
		"hour with one digit":     {"hours = ['9:00-17:00']", `hours: "9:00-17:00"`},
		"hours without end":       {"hours = ['09:00']", `hours: "09:00"`},
		"hours with equal ends":   {"hours = ['09:00-09:00']", `hours: "09:00-09:00"`},
		"hours starting at 24:00": {"hours = ['24:00-06:00']", `hours: "24:00-06:00"`},
		"hours with spaces":       {"hours = ['09:00 - 17:00']", `hours: "09:00 - 17:00"`},
		"unknown time zone":       {"hours = ['09:00-17:00']\ntime_zone = 'Berlin'", `:7:13: calendar "c": time_zone: "Berlin" is not a time zone; use an IANA name`},
		"local time zone":         {"hours = ['09:00-17:00']\ntime_zone = 'Local'", `time_zone: "Local" is not a time zone`},
		"path as time zone":       {"hours = ['09:00-17:00']\ntime_zone = '../../etc/passwd'", `is not a time zone`},
		"holiday on February 30":  {"holidays = ['2026-02-30']", `holidays: "2026-02-30" is not a date; write it like "2026-12-25"`},
		"holiday as a TOML date":  {"holidays = [2026-12-25]", "holidays[0] must be a string, not a date or time"},
		"unknown power":           {"hours = ['09:00-17:00']\nduring = 'aks'", `during must be "notify", "ask", "veto" or "auto", not "aks"; did you mean "ask"?`},
		"power none":              {"hours = ['09:00-17:00']\nduring = 'none'", `during must be "notify", "ask", "veto" or "auto"`},
		"freeze as a string":      {"hours = ['09:00-17:00']\nfreeze = 'yes'", `freeze must be true or false`},
		"unknown key":             {"hour = ['09:00-17:00']", `did you mean "hours"?`},
		"all keys": {"weekdays = ['Monday:friday', 'sunday']\nhours = ['09:00-12:00', '22:00-06:00']\ndays_of_month = ['1:5', '-1']\nmonths = ['november:january', '7']\nyears = ['2026', '2028:2030']\n" +
			"holidays = ['2026-12-25']\ntime_zone = 'America/New_York'\nduring = 'ask'", ""},
	} {
		t.Run(name, func(t *testing.T) {
			expectDaemonConfigProblem(t, minimalDaemonTOML+"[calendar.c]\n"+test.text, test.problem, false)
		})
	}
}

func TestCalendarIsActiveAt(t *testing.T) {
	for name, test := range map[string]struct {
		text    string
		on, off []string
	}{
		"office hours":                    {"weekdays = ['monday:friday']\nhours = ['09:00-17:00']", []string{"Mon 2026-11-23 09:00", "Fri 2026-11-27 16:59"}, []string{"Mon 2026-11-23 08:59", "Fri 2026-11-27 17:00", "Sat 2026-11-28 12:00"}},
		"nights":                          {"hours = ['22:00-06:00']", []string{"Mon 2026-11-23 22:00", "Tue 2026-11-24 05:59", "Tue 2026-11-24 00:00"}, []string{"Mon 2026-11-23 21:59", "Tue 2026-11-24 06:00"}},
		"nights of weekdays":              {"weekdays = ['monday:friday']\nhours = ['22:00-06:00']", []string{"Fri 2026-11-27 22:00", "Sat 2026-11-28 05:59"}, []string{"Mon 2026-11-23 05:59", "Sat 2026-11-28 22:00", "Sun 2026-11-29 03:00"}},
		"hours until midnight":            {"hours = ['22:00-00:00']", []string{"Mon 2026-11-23 23:59"}, []string{"Tue 2026-11-24 00:00"}},
		"all day":                         {"weekdays = ['monday']\nhours = ['00:00-24:00']", []string{"Mon 2026-11-23 00:00", "Mon 2026-11-23 23:59"}, []string{"Tue 2026-11-24 00:00"}},
		"two ranges of hours":             {"hours = ['12:00-13:00', '23:00-01:00']", []string{"Mon 2026-11-23 12:30", "Mon 2026-11-23 00:30", "Mon 2026-11-23 23:30"}, []string{"Mon 2026-11-23 13:00", "Mon 2026-11-23 01:00"}},
		"range of weekdays across Sunday": {"weekdays = ['friday:monday']", []string{"Fri 2026-11-27 12:00", "Sat 2026-11-28 12:00", "Sun 2026-11-29 12:00", "Mon 2026-11-23 12:00"}, []string{"Tue 2026-11-24 12:00", "Thu 2026-11-26 12:00"}},
		"range of months across the year": {"months = ['december:january']", []string{"Tue 2026-12-01 12:00", "Fri 2027-01-01 12:00"}, []string{"Mon 2026-11-30 12:00", "Mon 2027-02-01 12:00"}},
		"last day of the month":           {"days_of_month = ['-1']", []string{"Mon 2026-11-30 12:00", "Sun 2027-02-28 12:00"}, []string{"Sun 2026-11-29 12:00"}},
		"last night of the year": {
			"months = ['december']\ndays_of_month = ['31']\nhours = ['20:00-08:00']",
			[]string{"Thu 2026-12-31 20:00", "Fri 2027-01-01 07:59"},
			[]string{"Thu 2026-12-31 07:59", "Fri 2027-01-01 20:00"},
		},
		"one year":                            {"years = ['2026']", []string{"Mon 2026-11-23 12:00"}, []string{"Fri 2027-01-01 12:00"}},
		"only holidays":                       {"holidays = ['2026-12-25']", []string{"Fri 2026-12-25 00:00", "Fri 2026-12-25 23:59"}, []string{"Thu 2026-12-24 23:59", "Sat 2026-12-26 00:00"}},
		"holidays and nights":                 {"weekdays = ['monday:friday']\nhours = ['17:00-09:00']\nholidays = ['2026-12-25']", []string{"Fri 2026-12-25 12:00", "Mon 2026-11-23 18:00"}, []string{"Mon 2026-11-23 12:00"}},
		"time zone with daylight saving time": {"hours = ['02:00-03:00']\ntime_zone = 'Europe/Berlin'", []string{"Mon 2026-11-23 01:30", "Wed 2026-07-01 00:30"}, []string{"Mon 2026-11-23 00:30", "Wed 2026-07-01 01:30"}},
	} {
		t.Run(name, func(t *testing.T) {
			d, problems := loadDaemonConfig(t, minimalDaemonTOML+"[calendar.c]\n"+test.text)
			if d == nil || len(problems) > 0 {
				t.Fatal(problems)
			}
			calendar := d.Calendars["c"]
			if calendar.MaxPowerWhileActive != rules.PowerAuto {
				t.Errorf("the default power is %s, want auto", calendar.MaxPowerWhileActive)
			}
			for want, times := range map[bool][]string{true: test.on, false: test.off} {
				for _, text := range times {
					at, err := time.Parse("Mon 2006-01-02 15:04", text)
					if err != nil || at.Format("Mon") != text[:3] {
						t.Fatal(text, err)
					}
					if calendar.IsActiveAt(at) != want {
						t.Errorf("%s: active is %t", text, !want)
					}
				}
			}
		})
	}
}

func TestPolicyProblems(t *testing.T) {
	const daemonTOML = minimalDaemonTOML + "[group.oncall]\npeople = ['ana', 'ben', 'cem']\n[calendar.night]\nhours = ['22:00-06:00']\n"
	for name, test := range map[string]struct{ text, problem string }{
		"all keys":     {assignCheckoutTOML + "[[policy]]\nname = 'x'\nservices = ['a']\nplans = ['a/**']\nstrategies = ['canary']\ntier = [1, 2]\nlabels = { pci = 'true' }\ncalendar = ['night']\nmost = 'ask'\nneeds = { oncall = 2 }", ""},
		"most = none":  {"[[policy]]\nmost = 'none'", ""},
		"missing most": {"[[policy]]\nname = 'pci'", `:9:3: policy "pci": most is required; set the most that plans may allow: "none"`},
		"unknown power": {
			"[[policy]]\nmost = 'aks'", `policy 1: most must be "notify", "ask", "veto" or "auto", not "aks"`,
		},
		"needs with auto":                {"[[policy]]\nmost = 'auto'\nneeds = { oncall = 1 }", `:10:8: policy 1: needs has no meaning with most = "auto"; set most = "ask", or remove needs`},
		"needs with notify":              {"[[policy]]\nmost = 'notify'\nneeds = { oncall = 1 }", `needs has no meaning with most = "notify"`},
		"unknown group":                  {"[[policy]]\nmost = 'ask'\nneeds = { onkall = 1 }", `:11:20: policy 1: needs: there is no [group.onkall] in the config file; did you mean "oncall"?`},
		"too few people":                 {"[[policy]]\nmost = 'ask'\nneeds = { oncall = 4 }", "needs: 4 people are needed, but [group.oncall] has 3"},
		"needs of 0":                     {"[[policy]]\nmost = 'ask'\nneeds = { oncall = 0 }", "needs.oncall must be 1 or more, not 0"},
		"unknown calendar":               {"[[policy]]\nmost = 'ask'\ncalendar = ['nigt']", `calendar: there is no [calendar.nigt] in the config file; did you mean "night"?`},
		"unknown tier":                   {"[[policy]]\nmost = 'ask'\ntier = [5]", "tier must be 1 (most critical) to 4, not 5"},
		"unknown assigned tier":          {"[[assign]]\ntier = 5", "tier must be 1 (most critical) to 4, not 5"},
		"nothing assigned":               {"[[assign]]\nservices = ['a']", "nothing is assigned"},
		"invalid glob":                   {"[[policy]]\nmost = 'ask'\nservices = ['a[']", "is not a valid glob"},
		"unknown strategy":               {"[[policy]]\nmost = 'ask'\nstrategies = ['canari']", `did you mean "canary"?`},
		"empty list of services":         {"[[policy]]\nmost = 'ask'\nservices = []", "services must not be empty"},
		"duplicate name":                 {"[[policy]]\nname = 'x'\nmost = 'ask'\n[[policy]]\nname = 'x'\nmost = 'ask'", `:13:8: policy "x": name: another policy is also named "x"`},
		"name equal to another's number": {"[[policy]]\nname = '2'\nmost = 'ask'\n[[policy]]\nmost = 'ask'", `policy 2: name: another policy is also named "2"`},
		"table instead of a list":        {"[policy]\nmost = 'ask'", "policy must be a list of tables"},
		"key that only authorities have": {"[[policy]]\nmost = 'ask'\nrules = ['x']", `unknown key "rules"`},
	} {
		t.Run(name, func(t *testing.T) { expectDaemonConfigProblem(t, daemonTOML+test.text, test.problem, false) })
	}
}

func TestWarningAboutPolicyForServiceWithoutPlan(t *testing.T) {
	const daemonTOML = minimalDaemonTOML + "[[policy]]\nservices = ['checkout', 'serch']\nmost = 'ask'\n"
	const warning = `:6:12: warning: policy 1: services: there is no plan for "serch"`
	expectWarning := func(plans map[string]string, want string) {
		t.Helper()
		_, problems := loadPlans(t, daemonTOML, plans)
		problems = slices.DeleteFunc(problems, func(p configs.Problem) bool { return p.SectionName != "policy 1" })
		if got := problems.String(); !strings.HasSuffix(got, want) || (want == "") != (got == "") {
			t.Errorf("%s\nwant %q", got, want)
		}
	}
	expectWarning(map[string]string{"a.toml": planHeaderTOML + thresholdRuleTOML + notifySectionTOML}, warning)
	expectWarning(map[string]string{"a.toml": planHeaderTOML + thresholdRuleTOML + notifySectionTOML, "b.toml": "service = 'serch'\nowner = 'x'\n" + thresholdRuleTOML + notifySectionTOML}, "")
	expectWarning(map[string]string{"a.toml": planHeaderTOML + thresholdRuleTOML + notifySectionTOML, "b.toml": "broken"}, "")
}
