package configs_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

const (
	errorRateRuleTOML       = "\n[[rule]]\nkind = 'error-rate'\nerrors = 'e_total'\nrequests = 'r_total'\n"
	crashRuleTOML           = "\n[[rule]]\nkind = 'crash'\nrestarts = 'process_restarts_total'\n"
	cohortSelectSectionTOML = "\n[select]\nmatch = { cohort = '$cohort' }\n"
)

func TestComparisonProblems(t *testing.T) {
	for name, test := range map[string]struct{ plan, want string }{
		"unknown control":                            {versionSelectSectionTOML + errorRateRuleTOML + "compare_to = ['canary']", `compare_to[0] must be "previous", "off", "before", "last-week" or "load-test", not "canary"`},
		"duplicate control":                          {versionSelectSectionTOML + errorRateRuleTOML + "compare_to = ['before', 'previous', 'before']", `compare_to: "before" is listed twice`},
		"string instead of a list":                   {versionSelectSectionTOML + errorRateRuleTOML + "compare_to = 'before'", `compare_to must be a list, not a string; write ["before"]`},
		"previous without a version label":           {errorRateRuleTOML + "compare_to = ['before', 'previous']", `compare_to: "previous" needs a way to tell versions apart; set version, join or slots in [select], or compare with before or last-week`},
		"load test without a version label":          {errorRateRuleTOML + "compare_to = ['load-test']", `compare_to: "load-test" needs a way to tell versions apart`},
		"previous with select = none":                {versionSelectSectionTOML + errorRateRuleTOML + "select = 'none'\ncompare_to = ['previous']", `compare_to: "previous" needs a way to tell versions apart`},
		"off without cohorts":                        {versionSelectSectionTOML + errorRateRuleTOML + "compare_to = ['off']", `compare_to: "off" needs a way to tell cohorts apart; use $cohort in a label matcher`},
		"off with an escaped placeholder":            {"\n[select]\nmatch = { cohort = '$$cohort' }\n" + errorRateRuleTOML + "compare_to = ['off']", `compare_to: "off" needs a way to tell cohorts apart`},
		"worse_by below 1":                           {errorRateRuleTOML + "worse_by = '0.5x'", `worse_by: "0.5x" is neither a factor`},
		"worse_by without a unit":                    {errorRateRuleTOML + "worse_by = '1.25'", `worse_by: "1.25" is neither a factor`},
		"worse_by as a number":                       {errorRateRuleTOML + "worse_by = 1.25", "worse_by must be a string, not a number"},
		"worse_by without a control":                 {errorRateRuleTOML + "max = '1%'\ncompare_to = []\nworse_by = '2x'", "worse_by is set, but compare_to is empty"},
		"compare_to with a plain limit":              {thresholdRuleTOML + "compare_to = ['before']", `compare_to has no meaning with judge = "threshold"; remove one of them`},
		"worse_by with a plain limit":                {thresholdRuleTOML + "worse_by = '2x'", `worse_by has no meaning with judge = "threshold"`},
		"compare_to with a kind that never compares": {"\n[[rule]]\nkind = 'up'\ncompare_to = ['before']", `compare_to has no meaning for rules of kind "up"; remove it`},
		"invalid false_alarms":                       {"false_alarms = '0.1%'\n" + errorRateRuleTOML, `false_alarms: "0.1%" is not between`},
		"false_alarms out of range":                  {"false_alarms = '1 in 10000000'\n" + errorRateRuleTOML, `false_alarms: "1 in 10000000" is not between 1 in 10 and 1 in 1000000`},
		"false_alarms as a number":                   {"false_alarms = 0.001\n" + errorRateRuleTOML, "false_alarms must be a string, not a number"},
		"duplicate dependency":                       {"depends_on = ['payments', 'payments']\n" + errorRateRuleTOML, `depends_on: "payments" is listed twice`},
		"dependency on itself":                       {"depends_on = ['checkout']\n" + errorRateRuleTOML, "depends_on must not contain the service itself"},
		"empty dependency":                           {"depends_on = ['']\n" + errorRateRuleTOML, `depends_on: "" is not a valid name`},
		"better_by of 1":                             {errorRateRuleTOML + "better_by = '1x'", "a.toml:8:13: rule \"error-rate\": better_by: 1x is not an improvement"},
		"better_by of 1 with another error":          {errorRateRuleTOML + "window = '1s'\nbetter_by = '1x'", "better_by: 1x is not an improvement"},
		"better_by without a unit":                   {errorRateRuleTOML + "better_by = '2'", `better_by: "2" is neither a factor`},
		"better_by and worse_by":                     {errorRateRuleTOML + "worse_by = '2x'\nbetter_by = '2x'", "a.toml:9:13: rule \"error-rate\": better_by: cannot be combined with worse_by"},
		"better_by without a control":                {errorRateRuleTOML + "max = '1%'\ncompare_to = []\nbetter_by = '2x'", "better_by: there is nothing to compare with: compare_to is empty"},
		"better_by with a plain limit":               {thresholdRuleTOML + "better_by = '2x'", `better_by has no meaning with judge = "threshold"`},
		"better_by with a kind that never compares":  {"\n[[rule]]\nkind = 'up'\nbetter_by = '2x'", `better_by has no meaning for rules of kind "up"`},
		"better_by with a rating":                    {"\n[[rule]]\nkind = 'feedback'\nrating = 'r'\nmin = 4\nbetter_by = '2x'", `better_by has no meaning for rules of kind "feedback"`},
		"worse_by with the limit of a crash rule":    {crashRuleTOML + "max = 2\nworse_by = '2x'", `worse_by has no meaning without compare_to; remove it, or add compare_to`},
		"limit and empty compare_to":                 {crashRuleTOML + "max = 2\ncompare_to = []", `compare_to: there is nothing to compare with`},
		"crash rule without a limit":                 {crashRuleTOML + "judge = 'threshold'", "max: a limit is required"},
		"worse_by in points for a rate":              {crashRuleTOML + "worse_by = '+0.1pp'", `worse_by: +0.1pp is in percentage points`},
		"crash rule without a version label":         {crashRuleTOML + "compare_to = ['previous']", `compare_to: "previous" needs a way to tell versions apart`},
		"crash rule with a load test":                {versionSelectSectionTOML + crashRuleTOML + "compare_to = ['load-test']", `a load test does not count`},
	} {
		t.Run(name, func(t *testing.T) {
			_, problems := loadPlans(t, minimalDaemonTOML, map[string]string{"a.toml": planHeaderTOML + test.plan + "\n" + notifySectionTOML})
			if text := problems.String(); !strings.Contains(text, test.want) || !problems.HasErrors() {
				t.Errorf("got\n%s\nwant %q", text, test.want)
			}
		})
	}
}

func TestValidComparisons(t *testing.T) {
	for name, test := range map[string]struct {
		plan     string
		controls []rules.ControlGroupKind
	}{
		"control of the strategy":          {errorRateRuleTOML, nil},
		"only a limit":                     {errorRateRuleTOML + "max = '1%'\ncompare_to = []", []rules.ControlGroupKind{}},
		"baseline and last week":           {errorRateRuleTOML + "compare_to = ['before', 'last-week']", []rules.ControlGroupKind{rules.ControlBeforeDeployment, rules.ControlLastWeek}},
		"version label":                    {versionSelectSectionTOML + errorRateRuleTOML + "compare_to = ['previous']", []rules.ControlGroupKind{rules.ControlPreviousVersion}},
		"$version in a matcher":            {"\n[select]\nmatch = { v = '$version' }\n" + errorRateRuleTOML + "compare_to = ['previous']", []rules.ControlGroupKind{rules.ControlPreviousVersion}},
		"$version in the rule's selectors": {strings.ReplaceAll(errorRateRuleTOML, "_total'", `_total{v="$version"}'`) + "select = 'none'\ncompare_to = ['previous']", []rules.ControlGroupKind{rules.ControlPreviousVersion}},
		"slots":                            {"[select.slots]\nblue = { instance = 'a' }\ngreen = { instance = 'b' }\n" + errorRateRuleTOML + "compare_to = ['previous']", []rules.ControlGroupKind{rules.ControlPreviousVersion}},
		"$cohort in a matcher":             {cohortSelectSectionTOML + errorRateRuleTOML + "compare_to = ['off']", []rules.ControlGroupKind{rules.ControlToggleOff}},
		"$cohort in the rule's selectors":  {strings.ReplaceAll(errorRateRuleTOML, "_total'", `_total{c="$cohort"}'`) + "compare_to = ['off']", []rules.ControlGroupKind{rules.ControlToggleOff}},
		"several in the plan's order":      {versionSelectSectionTOML + errorRateRuleTOML + "compare_to = ['before', 'previous']", []rules.ControlGroupKind{rules.ControlBeforeDeployment, rules.ControlPreviousVersion}},
	} {
		t.Run(name, func(t *testing.T) {
			p := loadOnePlan(t, minimalDaemonTOML, planHeaderTOML+test.plan+"\n"+notifySectionTOML)
			if got := p.Rules[0].ControlGroups; !slices.Equal(got, test.controls) || (got == nil) != (test.controls == nil) {
				t.Errorf("compares to %q, want %q", got, test.controls)
			}
		})
	}
}

func TestRegressionMargin(t *testing.T) {
	for plan, want := range map[string]rules.Margin{
		errorRateRuleTOML: {}, errorRateRuleTOML + "worse_by = '2x'": {Factor: 2}, errorRateRuleTOML + "worse_by = '+0.1pp'": {AbsoluteDifference: 0.001},
		errorRateRuleTOML + "max = '1%'\ncompare_to = []": {}, thresholdRuleTOML: {}, "\n[[rule]]\nkind = 'up'\n": {},
	} {
		if got := loadOnePlan(t, minimalDaemonTOML, planHeaderTOML+plan+"\n"+notifySectionTOML).Rules[0].RegressionMargin; got != want {
			t.Errorf("the margin is %s, want %s, in%s", got, want, plan)
		}
	}
}

func TestImprovementMargin(t *testing.T) {
	for plan, want := range map[string]rules.Margin{
		errorRateRuleTOML: {}, errorRateRuleTOML + "better_by = '1.1x'": {Factor: 1.1}, errorRateRuleTOML + "better_by = '+0.5pp'": {AbsoluteDifference: 0.005},
		"\n[[rule]]\nkind = 'adoption'\nuses = 'u'\nper = 's'\nmin = '5%'\nbetter_by = '1.5x'": {Factor: 1.5},
		"\n[[rule]]\nkind = 'feedback'\ncomplaints = 'c'\nper = 's'\nbetter_by = '2x'":         {Factor: 2},
		"\n[[rule]]\nkind = 'latency'\nhistogram = 'h'\nbetter_by = '2x'":                      {Factor: 2},
	} {
		if got := loadOnePlan(t, minimalDaemonTOML, planHeaderTOML+plan+"\n"+notifySectionTOML).Rules[0].RequiredImprovement; got != want {
			t.Errorf("the margin is %s, want %s, in%s", got, want, plan)
		}
	}
}

func TestFalseAlarmDefaults(t *testing.T) {
	thousand := loadOnePlan(t, minimalDaemonTOML, planHeaderTOML+errorRateRuleTOML+notifySectionTOML)
	hundred := loadOnePlan(t, minimalDaemonTOML+"[defaults]\nfalse_alarms = '1 in 100'\n", planHeaderTOML+errorRateRuleTOML+notifySectionTOML)
	million := loadOnePlan(t, minimalDaemonTOML+"[defaults]\nfalse_alarms = '1 in 100'\n", planHeaderTOML+"false_alarms = '1 in 1,000,000'\n"+errorRateRuleTOML+notifySectionTOML)
	for want, p := range map[string]rules.Plan{"1 in 1000": thousand, "1 in 100": hundred, "1 in 1000000": million} {
		if got := p.FalseAlarmRate.String(); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
	if thousand.Hash == hundred.Hash {
		t.Error("plans with different false_alarms have the same hash")
	}
}

func TestExplainComparison(t *testing.T) {
	const promise = "At most 1 in 1000 healthy deployments is flagged by chance"
	for name, test := range map[string]struct {
		plan, want string
		not        bool
	}{
		"promise of tests":                 {errorRateRuleTOML, promise + ".\n", false},
		"promise with a plain limit":       {errorRateRuleTOML + "name = 'a test'\n" + thresholdRuleTOML, promise + ", not counting plain limits.\n", false},
		"no promise for plain limits":      {thresholdRuleTOML, "blamed by chance", true},
		"early pass":                       {"bake_min = '5m'\n" + errorRateRuleTOML, "A deployment can pass after 5m, once the tests prove it healthy.\n", false},
		"no early pass without tests":      {thresholdRuleTOML, "can pass after", true},
		"default margin":                   {errorRateRuleTOML, "proven 1.25x worse than", false},
		"margin in points":                 {errorRateRuleTOML + "worse_by = '+0.1pp'", "proven +0.1pp worse than", false},
		"improvement":                      {errorRateRuleTOML + "better_by = '2x'", "proven not to be 2x better than usual.\n", false},
		"dependencies":                     {"depends_on = ['payments', 'db']\n" + errorRateRuleTOML, " depends on payments and db, which may be the cause instead.\n", false},
		"no dependencies":                  {errorRateRuleTOML, "depends on", true},
		"compare_to":                       {versionSelectSectionTOML + errorRateRuleTOML + "compare_to = ['previous', 'last-week']", "than the previous version and than last week", false},
		"control of the strategy":          {versionSelectSectionTOML + errorRateRuleTOML, "than the previous version and than usual", false},
		"feature toggle":                   {"[select]\nmatch = { cohort = '$cohort' }\n" + errorRateRuleTOML, "than with the flag off and than usual", false},
		"version label and feature toggle": {"[select]\nversion = 'v'\nmatch = { cohort = '$cohort' }\n" + errorRateRuleTOML, "than the previous version or than with the flag off and than usual", false},
		"select = none":                    {versionSelectSectionTOML + errorRateRuleTOML + "select = 'none'", "1.25x worse than usual", false},
		"no version label":                 {errorRateRuleTOML, "1.25x worse than usual", false},
	} {
		t.Run(name, func(t *testing.T) {
			text := newCatalogWithFakeIntegrations().ExplainPlan(loadOnePlan(t, minimalDaemonTOML, planHeaderTOML+test.plan+"\n"+notifySectionTOML))
			if strings.Contains(text, test.want) == test.not {
				t.Errorf("contains %q: %v, want %v, in\n%s", test.want, test.not, !test.not, text)
			}
		})
	}
}

func TestAnotherToolsPlaceholderIsAWarning(t *testing.T) {
	const rule = "[[rule]]\nkind = 'query'\nmax = 1\nexpr = 'sum(depth{job=\"{{args.name}}\"})'\n"
	_, problems := loadPlans(t, minimalDaemonTOML, map[string]string{"a.toml": planHeaderTOML + rule + notifySectionTOML})
	if problems.HasErrors() || !strings.Contains(problems.String(), "{{args.name}} is another tool's placeholder") {
		t.Error(problems)
	}
}
