package configs_test

import (
	"strings"
	"testing"
)

func TestExplainPlan(t *testing.T) {
	for name, test := range map[string]struct{ plan, want string }{
		"default min_requests":       {thresholdRuleTOML, "min_requests = 100\n"},
		"min_requests of a quantile": {"[[rule]]\nkind = 'latency'\njudge = 'threshold'\nmax = '1s'\nhistogram = 'h'\nquantile = 0.999\n", "min_requests = 1000\n"},
		"limit of a level":           {"[[rule]]\nkind = 'up'\n", "as soon as its limit is exceeded.\n"},
		"query without window":       {"[[rule]]\nkind = 'query'\nexpr = 'x'\nmax = 1\n", "as soon as its limit is exceeded.\n"},
		"query with window":          {"[[rule]]\nkind = 'query'\nexpr = 'rate(x[$window])'\nmax = 1\n", "as soon as its limit is exceeded, measured over 5m.\n"},
		"saturation without window":  {"[[rule]]\nkind = 'saturation'\nexpr = 'x'\n", "as soon as its limit is exceeded.\n"},
		"rating with window":         {"[[rule]]\nkind = 'feedback'\nrating = 'avg_over_time(x[$window])'\nmin = 4\n", "as soon as its limit is exceeded, measured over 5m.\n"},
		"min_sessions of complaints": {"[[rule]]\nkind = 'feedback'\njudge = 'threshold'\ncomplaints = 'x'\nper = 'y'\nmax = '0.5%'\n", "measured over 5m.\n    complaints = \"x\"\n    max = \"0.5%\"\n    min_sessions = 200\n"},
		"compared complaints":        {"[[rule]]\nkind = 'feedback'\ncomplaints = 'x'\nper = 'y'\n", "proven 1.25x worse than usual.\n"},
		"min_sessions of a goal":     {"[[rule]]\nkind = 'adoption'\njudge = 'threshold'\nuses = 'x'\nper = 'y'\nmin = '5%'\n", "min_sessions = 400\n"},
		"compared adoption":          {"[[rule]]\nkind = 'adoption'\nuses = 'x'\nper = 'y'\nmin = '5%'\n", "proven 1.25x worse than usual, or below min.\n"},
		"min_requests of a canary":   {versionSelectSectionTOML + "[[rule]]\nkind = 'traffic'\nrequests = 'x'\nplanned = '5%'\n", "min_requests = 30400\n"},
		"executor options":           {thresholdRuleTOML + "[[rollback]]\nuse = 'e'\nwith = { args = ['shop'] }\n", `with = {"args":["shop"]}`},
		"verification":               {thresholdRuleTOML + "[[rollback]]\nuse = 'e'\n", "if rules are still breached after 10m."},
		"otherwise":                  {thresholdRuleTOML + "[[rollback]]\nuse = 'e'\notherwise = 'stop'\n", `Bakewatch asks whether to run "stop" instead.`},
		"calendar that is named":     {thresholdRuleTOML + "[[authority]]\ncalendar = ['night']\ndecide = 'auto'\n", "\nCalendar night: 09:00-10:00 and 22:00-06:00 on monday:friday and sunday on day -1 of the month in month 11:12 and 1 in 2026:2027, and all day on 2026-12-25 (Europe/Berlin).\n"},
		"calendar that limits power": {thresholdRuleTOML + "[[authority]]\ndecide = 'auto'\n", "\nCalendar freeze: on saturday (UTC).\n"},
		"slots":                      {"[select.slots]\nblue = { instance = 'a' }\ngreen = { instance = 'b' }\n" + thresholdRuleTOML, "blue (instance=a) and green (instance=b)"},
		"no version label":           {thresholdRuleTOML, "Nothing tells versions apart, so rules judge the old and the new version together."},
	} {
		t.Run(name, func(t *testing.T) {
			daemon := minimalDaemonTOML + "[executor.e]\nuse = 'exec'\ncommand = ['/x']\n[executor.stop]\nuse = 'exec'\ncommand = ['/x']\n" +
				"[calendar.night]\nhours = ['09:00-10:00', '22:00-06:00']\nweekdays = ['monday:friday', 'sunday']\ndays_of_month = ['-1']\nmonths = ['november:january']\nyears = ['2026:2027']\nholidays = ['2026-12-25']\ntime_zone = 'Europe/Berlin'\n" +
				"[calendar.freeze]\nweekdays = ['saturday']\nduring = 'ask'\nfreeze = false\n"
			if text := newCatalogWithFakeIntegrations().ExplainPlan(loadOnePlan(t, daemon, planHeaderTOML+test.plan+notifySectionTOML)); !strings.Contains(text, test.want) {
				t.Errorf("want %q in\n%s", test.want, text)
			}
		})
	}
}
