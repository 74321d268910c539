package configs_test

import (
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nkeys"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	externalNATSTOML    = minimalDaemonTOML + "[nats]\nurl = 'nats://n:4222'\n"
	signingOptionalTOML = "[trust]\nrequired = false\n"
	signingRequiredTOML = "[trust]\nrequired = true\n[trust.announcer.ci]\nnkeys = ['" + testPublicNKey + "']\nservices = ['*']\n"
)

// newUserPublicNKey returns the public key of a new user.
func newUserPublicNKey(t *testing.T) string {
	t.Helper()
	pair, err := nkeys.CreateUser()
	if err != nil {
		t.Fatal(err)
	}
	key, err := pair.PublicKey()
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// loadDaemonConfig loads a daemon's file without plans.
func loadDaemonConfig(t *testing.T, text string) (*configs.DaemonConfig, configs.Problems) {
	t.Helper()
	folder := t.TempDir()
	writeFiles(t, folder, map[string]string{"bakewatch.toml": text})
	return configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), newCatalogWithFakeIntegrations())
}

// expectDaemonConfigProblem expects a problem that contains the text, or none if it is empty.
func expectDaemonConfigProblem(t *testing.T, text, problem string, warning bool) {
	t.Helper()
	d, problems := loadDaemonConfig(t, text)
	if (problem == "") != (len(problems) == 0) || !strings.Contains(problems.String(), problem) || (d == nil) != (problem != "" && !warning) {
		t.Errorf("%v\nwant %q", problems, problem)
	}
	if strings.Contains(problems.String(), "SUAC") {
		t.Error("problems show a secret key")
	}
}

func TestGroupAndPersonProblems(t *testing.T) {
	const oncall = "[group.oncall]\npeople = ['ana', 'ben']\n"
	const scheduleAccess = "[schedule.pagerduty]\ntoken_env = 'HOME'\n"
	anasKey, bensKey := newUserPublicNKey(t), newUserPublicNKey(t)
	const persons = "[person.ana]\nslack = 'U024BE7LH'\n[person.ben]\nlocal = true\n"
	for name, test := range map[string]struct {
		text, problem string
		warning       bool
	}{
		"people with identities":             {oncall + persons, "", false},
		"schedule with fallback":             {oncall + "[group.duty]\nschedule = 'pagerduty:PABC123'\nfallback = 'oncall'\npage = ['log']\n" + scheduleAccess, "", false},
		"schedule without access":            {oncall + "[group.duty]\nschedule = 'pagerduty:PABC123'\nfallback = 'oncall'\n", `:8:12: group "duty": schedule needs [schedule.pagerduty]; add [schedule.pagerduty] with token_file = …`, false},
		"unknown schedule provider":          {"[schedule.opsgenie]\ntoken_env = 'HOME'\n", `schedule "opsgenie": unknown provider`, false},
		"schedule provider without options":  {"[schedule.pagerduty]\nurl = ''\n", `schedule "pagerduty": url_file: is required`, false},
		"schedule token in the file":         {"[schedule.pagerduty]\ntoken = 'abc'\n", "token: secrets must not be in this file; use token_file or token_env", false},
		"unknown key of a schedule provider": {"[schedule.pagerduty]\ntokn_file = 'x'\n", `did you mean "token_file"?`, false},
		"duplicate person":                   {"[group.oncall]\npeople = ['ana', 'Ana']\n", `:6:18: group "oncall": people: "Ana" is empty or listed twice`, false},
		"empty name":                         {"[group.oncall]\npeople = [' ']\n", `people: " " is empty or listed twice`, false},
		"people and a schedule":              {oncall + "schedule = 'pagerduty:P1'\nfallback = 'oncall'\n", "only one of people and schedule is allowed", false},
		"unsupported schedule":               {oncall + "[group.duty]\nschedule = 'opsgenie:P1'\nfallback = 'oncall'\n", `:8:12: group "duty": schedule: "opsgenie:P1" is not a schedule; write it like "pagerduty:PABC123"`, false},
		"schedule without ID":                {oncall + "[group.duty]\nschedule = 'pagerduty:'\nfallback = 'oncall'\n", `schedule: "pagerduty:" is not a schedule`, false},
		"schedule without fallback":          {scheduleAccess + "[group.duty]\nschedule = 'pagerduty:P1'\n", "a schedule needs a fallback", false},
		"unknown fallback":                   {oncall + "[group.duty]\nschedule = 'pagerduty:P1'\nfallback = 'onkall'\n", `there is no [group.onkall]; did you mean "oncall"?`, false},
		"fallback with a schedule":           {"[group.a]\nschedule = 'pagerduty:P1'\nfallback = 'a'\n", "fallback: [group.a] also has a schedule", false},
		"fallback without schedule":          {oncall + "fallback = 'oncall'\n", "fallback is only for groups with a schedule", false},
		"unknown channel":                    {oncall + "page = ['pagr']\n", "there is no [channel.pagr]", false},
		"empty page":                         {oncall + "page = []\n", "page must not be empty", false},
		"person without identity":            {oncall + "[person.ana]\n", `person "ana": there is no way to identify this person; set nkeys`, false},
		"person in no group":                 {oncall + "[person.eve]\nlocal = true\n", `person "eve": this person is in no group`, true},
		"person who can be on call":          {oncall + "[group.duty]\nschedule = 'pagerduty:P1'\nfallback = 'oncall'\n[person.eve]\npagerduty = 'PEVE123'\n" + scheduleAccess, "", false},
		"PagerDuty user without a schedule":  {oncall + "[person.eve]\npagerduty = 'PEVE123'\n", `person "eve": this person is in no group`, true},
		"Slack ID of two people":             {oncall + persons + "slack = 'U024BE7LH'\n", `person "ben": slack: this already identifies ana; use it for one of them`, false},
		"OIDC login of two people":           {oncall + externalURLTOML + oidcSectionTOML + "[person.ana]\noidc = '4711'\n[person.ben]\noidc = '4711'\n", `person "ben": oidc: this already identifies ana`, false},
		"OIDC logins that differ in case":    {oncall + externalURLTOML + oidcSectionTOML + "[person.ana]\noidc = 'abc'\n[person.ben]\noidc = 'ABC'\n", "", false},
		"oidc without [http.oidc]":           {oncall + "[person.ana]\noidc = '4711'\n", "oidc has no effect without [http.oidc]", true},
		"OIDC login by email":                {oncall + externalURLTOML + oidcSectionTOML + "claim = 'email'\n[person.ana]\noidc = 'ana@example.com'\n", "", false},
		"email in upper case":                {oncall + externalURLTOML + oidcSectionTOML + "claim = 'email'\n[person.ana]\noidc = 'Ana@example.com'\n", `oidc must be an email address in lower case, not "Ana@example.com"`, false},
		"invalid email":                      {oncall + externalURLTOML + oidcSectionTOML + "claim = 'email'\n[person.ana]\noidc = '4711'\n", `email address in lower case, not "4711"`, false},
		"email instead of sub":               {oncall + externalURLTOML + oidcSectionTOML + "[person.ana]\noidc = 'ana@example.com'\n", "oidc looks like an email address, but [http.oidc] has claim", true},
		"OIDC on localhost without https":    {oncall + "[http]\nexternal_url = 'http://127.0.0.1:9595'\n" + oidcSectionTOML + "[person.ana]\noidc = '4711'\n", "", false},
		"NKey of two people":                 {oncall + "[person.ana]\nnkeys = ['" + anasKey + "']\n[person.ben]\nnkeys = ['" + bensKey + "', '" + anasKey + "']\n", `person "ben": nkeys: this already identifies ana`, false},
		"same ID at Slack and PagerDuty":     {oncall + "[person.ana]\nslack = 'UANA123'\n[person.ben]\npagerduty = 'UANA123'\n", "", false},
		"two keys":                           {oncall + "[person.ana]\nnkeys = ['" + anasKey + "', '" + bensKey + "']\n", "", false},
		"invalid key":                        {oncall + "[person.ana]\nnkeys = ['UABC']\n", `:8:10: person "ana": nkeys: this is not the public NKey of a user`, false},
		"secret key":                         {oncall + "[person.ana]\nnkeys = ['SUACSSL3UAHUDXKFSNVUZRF5UHPMWZ6BFDTJ7M6USDXIEDNPPQYYYCU3VY']\n", "nkeys: this is the secret key", false},
		"name instead of an ID":              {oncall + "[person.ana]\nslack = '@ana'\n", `slack: "@ana" is not a user ID; use the ID instead of the name`, false},
		"basic without web_config_file":      {oncall + "[person.ana]\nbasic = 'ana'\n", "basic has no effect without web_config_file", true},
		"unknown key":                        {oncall + "[person.ana]\nslak = 'U1'\n", `did you mean "slack"?`, false},
	} {
		t.Run(name, func(t *testing.T) {
			expectDaemonConfigProblem(t, minimalDaemonTOML+test.text, test.problem, test.warning)
		})
	}
}

func TestSignedVotesNeedIdentities(t *testing.T) {
	const oncall = "[group.oncall]\npeople = ['ana', 'ben']\n[person.ana]\nlink = true\n"
	for name, test := range map[string]struct{ trust, problem string }{
		"unset":                    {"", ""},
		"signatures optional":      {signingOptionalTOML, ""},
		"person without identity":  {signingRequiredTOML, `group "oncall": people: "ben" can't vote without [person.ben], because votes must be signed; add it with a way to identify them`},
		"everyone has an identity": {signingRequiredTOML + "[person.ben]\nlink = true\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			expectDaemonConfigProblem(t, minimalDaemonTOML+oncall+test.trust, test.problem, false)
		})
	}
	d, problems := loadDaemonConfig(t, externalNATSTOML+signingRequiredTOML)
	if d == nil || !d.SignatureRequirements.RequiresSignatures() {
		t.Error(problems)
	}
}

func TestAutomaticRollbacksOnExternalNATSNeedTrust(t *testing.T) {
	const votes = "needs = { oncall = 1 }\nwithin = '5m'\n"
	const oncall = "[group.oncall]\npeople = ['ana', 'ben']\n[person.ana]\nlink = true\n[person.ben]\nlink = true\n"
	for decide, open := range map[string]bool{"auto'\n": false, "veto'\n" + votes: false, "ask'\nsilence = 'keep'\n" + votes: true, "notify'\n": true} {
		plan := map[string]string{"a.toml": planHeaderTOML + thresholdRuleTOML + "[[authority]]\ndecide = '" + decide + notifySectionTOML}
		for trust, good := range map[string]bool{"": open, signingOptionalTOML: true, signingRequiredTOML: true} {
			_, problems := loadPlans(t, externalNATSTOML+oncall+trust, plan)
			if problems.HasErrors() == good || !good && !strings.Contains(problems.String(), "set [trust] required = true in the config file, or required = false") {
				t.Errorf("%s with %q: %v", decide, trust, problems)
			}
		}
	}
}

func TestRollbackBudgets(t *testing.T) {
	d, problems := loadDaemonConfig(t, minimalDaemonTOML+"[budget]\nlane = '2 in 24h'\nall = '5 in 1h'\n")
	if d == nil || d.UnattendedRollbackBudgets.PerLane.String() != "2 in 1d" || d.UnattendedRollbackBudgets.AllLanes.String() != "5 in 1h" {
		t.Fatalf("%+v, %v", d, problems)
	}
	for text, problem := range map[string]string{
		"lane = '2'":       `:6:8: budget: lane: "2" is neither a budget such as "2 in 24h" nor "none"`,
		"lane = '0 in 1h'": `budget: lane: "0 in 1h" is neither a budget`,
		"all = '2 in 0s'":  `budget: all: "2 in 0s" is neither a budget`,
		"all = 2":          "budget: all must be a string, not an integer",
		"rollbacks = 3":    `unknown key "rollbacks"`,
	} {
		expectDaemonConfigProblem(t, minimalDaemonTOML+"[budget]\n"+text, problem, false)
	}
}

func TestRollbackBudgetHasDefaultsThatFilesCanChange(t *testing.T) {
	budget := func(b *rules.UnattendedRollbackBudget) string {
		if b == nil {
			return "no limit"
		}
		return b.String()
	}
	for name, c := range map[string]struct{ daemon, plan, wantLane, wantAll string }{
		"defaults":                      {"", "", "2 in 1d", "3 in 1h"},
		"only lane is set":              {"[budget]\nlane = '9 in 1h'\n", "", "9 in 1h", "3 in 1h"},
		"no limits":                     {"[budget]\nlane = 'none'\nall = 'none'\n", "", "no limit", "no limit"},
		"the plan raises its own":       {"[budget]\nlane = '1 in 24h'\n", "budget = '5 in 24h'\n", "5 in 1d", "3 in 1h"},
		"the plan wants no limit":       {"", "budget = 'none'\n", "no limit", "3 in 1h"},
		"the plan limits itself though": {"[budget]\nlane = 'none'\n", "budget = '1 in 1h'\n", "1 in 1h", "3 in 1h"},
	} {
		t.Run(name, func(t *testing.T) {
			d, _ := loadDaemonConfig(t, minimalDaemonTOML+c.daemon)
			plans, problems := loadPlans(t, minimalDaemonTOML+c.daemon, map[string]string{"a.toml": planHeaderTOML + c.plan + thresholdRuleTOML + notifySectionTOML})
			if d == nil || len(plans) != 1 {
				t.Fatal(problems)
			}
			if lane, all := budget(plans[0].UnattendedRollbackBudget), budget(d.UnattendedRollbackBudgets.AllLanes); lane != c.wantLane || all != c.wantAll {
				t.Errorf("lane: %s, all: %s; want %s and %s", lane, all, c.wantLane, c.wantAll)
			}
		})
	}
}

func TestPlanContainsDaemonSettings(t *testing.T) {
	const daemonTOML = minimalDaemonTOML + `
[schedule.pagerduty]
token_env = "HOME"
[group.oncall]
people = ["ana", "ben"]
page = ["log"]
[group.duty]
schedule = "pagerduty:P1"
fallback = "oncall"
[group.owners]
people = ["cem"]
[group.security]
people = ["sue", "tom"]
[group.others]
people = ["zoe", "yan"]
[calendar.night]
hours = ["22:00-06:00"]
[calendar.freeze]
freeze = false
holidays = ["2026-12-25"]
during = "ask"
[calendar.weekend]
weekdays = ["saturday:sunday"]
[calendar.lunch]
hours = ["12:00-13:00"]
[budget]
lane = "2 in 24h"
[[assign]]
labels = { pci = "false" }
[[policy]]
name = "pci"
services = ["check*"]
labels = { pci = "true" }
calendar = ["weekend"]
most = "ask"
needs = { security = 1 }
[[policy]]
services = ["search"]
most = "ask"
needs = { others = 1 }
`
	const authority = "[[authority]]\ncalendar = ['night']\ndecide = 'ask'\nneeds = { duty = 1 }\nwithin = '5m'\nescalate = [{ to = 'oncall', within = '5m' }]\nsilence = 'keep'\n"
	plans, problems := loadPlans(t, daemonTOML, map[string]string{"a.toml": planHeaderTOML + thresholdRuleTOML + authority + notifySectionTOML, "b.toml": strings.Replace(planHeaderTOML, "checkout", "search", 1) + "labels = { pci = 'false' }\n" + thresholdRuleTOML + notifySectionTOML})
	if len(plans) != 2 || problems.HasErrors() {
		t.Fatal(problems)
	}
	p := plans[0]
	keys := func(m map[string]rules.Calendar) (names []string) {
		for name := range m {
			names = append(names, name)
		}
		slices.Sort(names)
		return names
	}
	for what, pair := range map[string][2]any{
		"groups":      {p.PeopleByGroup, map[string][]string{"duty": {"ana", "ben"}, "oncall": {"ana", "ben"}, "security": {"sue", "tom"}}},
		"schedules":   {p.OnCallScheduleByGroup, map[string]string{"duty": "pagerduty:P1"}},
		"pages":       {p.PagingChannelsByGroup, map[string][]string{"oncall": {"log"}}},
		"calendars":   {keys(p.Calendars), []string{"freeze", "night", "weekend"}},
		"policies":    {p.PowerLimitPolicies, []rules.PowerLimitPolicy{{Name: "pci", Labels: map[string]string{"pci": "true"}, CalendarNames: []string{"weekend"}, MaxPower: rules.PowerAsk, MinVotesPerQuestionByGroup: map[string]int{"security": 1}}}},
		"budget":      {p.UnattendedRollbackBudget.String(), "2 in 1d"},
		"escalation":  {p.Authorities[0].Escalations, []rules.EscalationStep{{AddedGroup: "oncall", RequiredVotes: 1, VoteTimeout: minutesToDuration(5)}}},
		"withdraw":    {p.Authorities[0].WithdrawQuestionOnRecovery, true},
		"snooze":      {p.Authorities[0].SnoozeDurationAfterKeep, minutesToDuration(30)},
		"other plan":  {len(plans[1].PowerLimitPolicies), 1},
		"its groups":  {plans[1].PeopleByGroup, map[string][]string{"others": {"zoe", "yan"}}},
		"calendars 2": {keys(plans[1].Calendars), []string{"freeze"}},
	} {
		if !reflect.DeepEqual(pair[0], pair[1]) {
			t.Errorf("%s: %+v, want %+v", what, pair[0], pair[1])
		}
	}
}

func TestWarningAboutCountdownWithoutChannel(t *testing.T) {
	const daemonTOML = minimalDaemonTOML + "[channel.hook]\nuse = 'webhook'\nurl_file = 'x'\n[group.oncall]\npeople = ['ana', 'ben']\n[group.woken]\npeople = ['ana', 'ben']\npage = ['hook']\n"
	const warning = "so countdowns never begin"
	const veto, silent = "decide = 'veto'\n", "decide = 'ask'\nsilence = 'roll-back'\n"
	for name, test := range map[string]struct {
		authority, group, chat string
		warned                 bool
	}{
		"veto with the log":                {veto, "oncall", "log", true},
		"veto with a channel":              {veto, "oncall", "hook", false},
		"veto with a group that is paged":  {veto, "woken", "log", false},
		"rollback on silence with the log": {silent, "oncall", "log", true},
		"no rollback on silence":           {strings.Replace(silent, "roll-back", "keep", 1), "oncall", "log", false},
	} {
		t.Run(name, func(t *testing.T) {
			plan := planHeaderTOML + versionSelectSectionTOML + thresholdRuleTOML + "[[rollback]]\nuse = 'e'\n[[authority]]\nwithin = '5m'\nneeds = { " + test.group + " = 1 }\n" + test.authority + strings.Replace(notifySectionTOML, "log", test.chat, 1)
			_, problems := loadPlans(t, daemonTOML+"[executor.e]\nuse = 'exec'\ncommand = ['/x']\n", map[string]string{"a.toml": plan})
			if problems.HasErrors() || strings.Contains(problems.String(), warning) != test.warned {
				t.Error(problems)
			}
		})
	}
}

func TestWarningAboutTooFewVoters(t *testing.T) {
	const daemonTOML = minimalDaemonTOML + "[executor.e]\nuse = 'exec'\ncommand = ['/x']\n[group.oncall]\npeople = ['ana', 'ben']\n[group.lead]\npeople = ['ana']\n[group.cto]\npeople = ['cem']\n[group.duty]\nschedule = 'pagerduty:P1'\nfallback = 'lead'\n[schedule.pagerduty]\ntoken_env = 'HOME'\n"
	const policy = "[[policy]]\nname = 'four eyes'\nmost = 'ask'\nneeds = { oncall = 2 }\n"
	const ask, veto = "decide = 'ask'\nsilence = 'keep'\n", "decide = 'veto'\n"
	for name, test := range map[string]struct{ daemon, authority, want string }{
		"enough":                         {daemonTOML, ask + "needs = { oncall = 1 }\n", ""},
		"everyone in a group":            {daemonTOML, ask + "needs = { oncall = 2 }\n", "so too few people are left to keep a version if ana or ben deployed it"},
		"everyone in two groups":         {daemonTOML, ask + "needs = { oncall = 1, lead = 1 }\n", "if ana or ben deployed"},
		"fallback with one person":       {daemonTOML, ask + "needs = { duty = 1 }\n", "if ana deployed"},
		"escalation to another group":    {daemonTOML, ask + "needs = { lead = 1 }\nescalate = [{ to = 'cto', within = '5m' }]\n", ""},
		"escalation to the same people":  {daemonTOML, ask + "needs = { oncall = 2 }\nescalate = [{ to = 'lead', within = '5m' }]\n", "if ana deployed"},
		"escalation with a lower number": {daemonTOML, ask + "needs = { oncall = 2 }\nescalate = [{ to = 'oncall', within = '5m' }]\n", ""},
		"veto":                           {daemonTOML, veto + "needs = { oncall = 1 }\n", ""},
		"veto by one person":             {daemonTOML, veto + "needs = { lead = 1, duty = 1 }\n", "if ana deployed"},
		"veto by two groups":             {daemonTOML, veto + "needs = { lead = 1, cto = 1 }\n", ""},
		"policy with the same people":    {daemonTOML + policy, ask + "needs = { oncall = 1 }\n", ""},
		"policy with more people":        {daemonTOML + policy, ask + "needs = { lead = 1 }\n", `together with policy "four eyes", more different people are needed`},
	} {
		t.Run(name, func(t *testing.T) {
			plan := planHeaderTOML + versionSelectSectionTOML + thresholdRuleTOML + "[[rollback]]\nuse = 'e'\n[[authority]]\nwithin = '5m'\n" + test.authority + strings.Replace(notifySectionTOML, "log", "hook", 1)
			_, problems := loadPlans(t, test.daemon+"[channel.hook]\nuse = 'webhook'\nurl_file = 'x'\n", map[string]string{"a.toml": plan})
			var warnings []string
			for _, p := range problems {
				if p.SectionName == "authority 1" {
					warnings = append(warnings, p.String())
				}
			}
			if problems.HasErrors() || (test.want == "") != (len(warnings) == 0) || !strings.Contains(strings.Join(warnings, "\n"), test.want) {
				t.Errorf("%v\nwant %q", problems, test.want)
			}
		})
	}
}

func TestLoginsAndAddressesLeadToOnePerson(t *testing.T) {
	const daemon = minimalDaemonTOML + "[group.qa]\npeople = ['ana', 'ben']\n[person.ana]\nlogins = ['ana-gh']\nemails = ['ana@example.com']\nbasic = 'a1'\n"
	p := loadOnePlan(t, daemon, checkoutPlanTOML("ready.approvals.qa = 1"))
	if people, hasUnknown := p.IdentifyPeople([]string{"ANA-gh", "ana@example.com", "a1", "Ben"}); strings.Join(people, " ") != "ana ben" || hasUnknown {
		t.Error(people, hasUnknown)
	}
	expectDaemonConfigProblem(t, daemon+"[person.ben]\nlogins = ['Ana']", "another person", false)
}
