package configs_test

import (
	"encoding/json"
	"strings"
	"testing"
)

const readyDaemonTOML = minimalDaemonTOML + `
[group.team]
people = ['ana', 'ben']
[group.qa]
people = ['cleo']
[calendar.office]
hours = ['09:00-17:00']
[template.gated.ready]
block = ['way-back', 'evidence']
evidence = ['functional']
`

// newReadyPlanTOML returns a plan whose own lines begin at line 3.
func newReadyPlanTOML(text string) string {
	return planHeaderTOML + text + versionSelectSectionTOML + thresholdRuleTOML + notifySectionTOML
}

func encodeAsJSON(t *testing.T, value any) string {
	t.Helper()
	text, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(text), `"`, "")
}

func TestReadySectionIsResolved(t *testing.T) {
	const waterfall = "{process:waterfall,block:[reversible,plan,on-call,freeze,window,working-hours,evidence,approvals,notes,known-issues],"
	for name, test := range map[string]struct{ text, want string }{
		"nothing":                       {"", "null"},
		"a name wins over its group":    {"ready = { block = ['eyes', 'on-call'], warn = ['health', 'people'] }", "{block:[plan,data,error-budget,on-call]}"},
		"a group can't waive a default": {"ready.warn = ['time', 'way-back']", "{}"},
		"a name waives a default":       {"ready.warn = ['freeze']", "{warn:[freeze]}"},
		"all keys": {
			"[ready]\nwarn = ['evidence', 'approvals', 'time']\nevidence = ['security']\napprovals.qa = 1\nwindow = ['office']\nworking_hours = ['office']\noverride.team = 2",
			"{phases:[{name:release,evidence:[security],approvals:{qa:1}}],window:[office],working_hours:[office],override:{team:2}}",
		},
		"agile doesn't wait for people": {"process = 'agile'\nready.approvals.qa = 1", "{process:agile,block:[plan,window,working-hours,evidence],phases:[{name:release,approvals:{qa:1}}]}"},
		"a group wins over the process": {"process = 'agile'\nready.warn = ['time']", "{process:agile,block:[plan,evidence]}"},
		"waterfall asks the owner": {
			"process = 'waterfall'",
			waterfall + "phases:[{name:test,evidence:[functional,performance,security],approvals:{team:1}},{name:acceptance,evidence:[user-experience],approvals:{team:1}}],tell_before:true,tell_at_release:true}",
		},
		"waterfall with own evidence": {
			"process = 'waterfall'\nready = { evidence = ['functional'], approvals.qa = 1, tell_stakeholders = [] }", waterfall + "phases:[{name:release,evidence:[functional],approvals:{qa:1}}]}",
		},
		"a template's keys merge": {
			"extends = 'gated'\nready.warn = ['artifact']", "{block:[target,executor,reversible,quarantine,evidence],phases:[{name:release,evidence:[functional]}]}",
		},
		"phases replace a template's evidence": {
			"extends = 'gated'\nready.phase = [{ name = 'a', evidence = ['security'] }]", "{block:[target,artifact,executor,reversible,quarantine,evidence],phases:[{name:a,evidence:[security]}]}",
		},
	} {
		t.Run(name, func(t *testing.T) {
			plans, problems := loadPlans(t, readyDaemonTOML, map[string]string{"a.toml": newReadyPlanTOML(test.text)})
			if len(problems) > 0 {
				t.Fatal(problems)
			}
			if got := encodeAsJSON(t, plans[0].Ready); got != test.want {
				t.Errorf("\n got %s\nwant %s", got, test.want)
			}
		})
	}
}

func TestReadySectionProblems(t *testing.T) {
	const phase = "[[ready.phase]]\nname = 'a'\nevidence = ['security']\n"
	for text, want := range map[string]string{
		"process = 'agil'":                                `:3:11: process must be "agile" or "waterfall", not "agil"; did you mean "agile"?`,
		"ready = true":                                    `:3:9: ready must be a table`,
		"[ready]\nblok = []":                              `:4:1: ready: unknown key "blok"; did you mean "block"?`,
		"[ready]\nblock = ['eyes', 'way_back']":           `did you mean "way-back"?`,
		"[ready]\nblock = ['eyes']\nwarn = ['eyes']":      `:5:9: ready: warn: "eyes" is also in block`,
		"[ready]\nevidence = ['securty']":                 `did you mean "security"?`,
		"[ready]\napprovals = { qa = 2 }":                 `:4:20: ready: approvals: 2 people are needed, but [group.qa] has 1`,
		"[ready]\noverride = { tean = 1 }":                `override: there is no [group.tean] in the config file; did you mean "team"?`,
		"[ready]\noverride = { team = 0 }":                `override.team must be 1 or more`,
		"[ready]\nworking_hours = ['ofice']":              `:4:18: ready: working_hours: there is no [calendar.ofice]`,
		"[ready]\nevidence = ['security']\n" + phase:      `evidence is not allowed beside [[ready.phase]]; move it into a phase`,
		phase + phase:                                     `:7:8: phase 2: name: another phase is also named "a"`,
		"[[ready.phase]]\nname = 'a'":                     `the phase asks for nothing`,
		"[[ready.phase]]\napprovals.qa = 1":               `name is required`,
		"[[ready.phase]]\nname = 'a'\napprovals.nope = 1": `there is no [group.nope]`,
		"[ready]\napprovals.qa = 1":                       `warning: ready: a version is ready even if the condition "approvals" isn't met; add "approvals" to block`,
		phase:                                             `warning: ready: a version is ready even if the condition "evidence" isn't met`,
		"[ready]\nblock = ['window']":                     `:4:10: warning: ready: block: "window" has nothing to check here; set window`,
		"[ready]\ntell_stakeholders = ['before']":         `warning: tell_stakeholders has no effect`,
	} {
		plans, problems := loadPlans(t, readyDaemonTOML, map[string]string{"a.toml": newReadyPlanTOML(text)})
		if len(problems) != 1 || !strings.Contains(problems.String(), want) || (len(plans) == 1) != strings.Contains(want, "warning") {
			t.Errorf("%s\n got %s\nwant %s", text, problems, want)
		}
	}
	_, problems := loadPlans(t, minimalDaemonTOML, map[string]string{"a.toml": newReadyPlanTOML("process = 'waterfall'")})
	if !strings.Contains(problems.String(), "needs people who approve") {
		t.Errorf("without a group: %s", problems)
	}
}

func TestReadyProblemsInTheDaemonsFile(t *testing.T) {
	for text, want := range map[string]string{
		"[[policy]]\nready.block = ['way-back']":                 "",
		"[[policy]]\nready.fail_open = false":                    "",
		"[[policy]]\nready = {}":                                 "ready demands nothing",
		"[[policy]]\nready.block = ['eyes']\nneeds.qa = 1":       "most is required",
		"[[policy]]\nready.warn = ['eyes']":                      `unknown key "warn"`,
		"[[policy]]\nready.approvals.nope = 1":                   "policy 1: approvals: there is no [group.nope]",
		"[[policy]]\nready.block = ['approvals']":                `warning: policy 1: block: "approvals" has nothing to check here`,
		"[template.t.ready]\nwindow = ['nope']":                  `template "t": window: there is no [calendar.nope]`,
		"[calendar.code-freeze]\nmonths = ['12']":                `warning: calendar "code-freeze": despite its name, this calendar doesn't stop releases`,
		"[calendar.code-freeze]\nmonths = ['12']\nfreeze = true": "",
	} {
		expectDaemonConfigProblem(t, readyDaemonTOML+text, want, strings.Contains(want, "warning"))
	}
}

func TestPlanGetsAndExplainsWhatReadyNames(t *testing.T) {
	p := loadOnePlan(t, readyDaemonTOML+`
		[calendar.december]
		months = ['12']
		freeze = true
		[calendar.unused]
		months = ['1']
		[[policy]]
		name = 'audit'
		ready = { block = ['notes'], approvals.qa = 1, window = ['office'], fail_open = false }
	`, newReadyPlanTOML("extends = 'gated'\nready.override.team = 2"))
	if got := encodeAsJSON(t, p.PeopleByGroup); got != "{qa:[cleo],team:[ana,ben]}" || len(p.Calendars) != 2 {
		t.Errorf("groups %s, calendars %v", got, p.Calendars)
	}
	const want = `Before a release, these conditions block, and the others warn: target, artifact, executor, reversible, quarantine, evidence and freeze.
    Phase "release" needs functional tests.
    A no can be overridden by 2 of team.
Policy "audit": releases need notes, approvals and window.
    Phase "release" needs approval by 1 of qa.
    The release window is calendar office.
    A no can't be overridden.
    No deployment may go ahead without an answer.
Calendar december: in month 12 (UTC). It is a release freeze.
Calendar office: 09:00-17:00 (UTC).
`
	if got := newCatalogWithFakeIntegrations().ExplainPlan(p); !strings.Contains(got, want) {
		t.Errorf("explained as\n%s", got)
	}
}

func TestMistakesInWavesAreFoundAtLoad(t *testing.T) {
	const known, blocks = "environments = ['eu', 'us']\n", "ready.block = ['waves', 'elsewhere']\n"
	for want, test := range map[string]struct{ daemon, eu string }{
		"":                         {known, "ready.waves = [['eu'], ['us']]"},
		`"eu" is listed twice`:     {known, "ready.waves = [['eu'], ['us'], ['eu']]"},
		`did you mean "us"?`:       {known, "ready.waves = [['uss']]"},
		`"uss", which no plan`:     {"", "ready.waves = [['eu']]\nready.elsewhere = ['uss']"},
		"only the plan's own":      {known, "ready.waves = [['eu']]\nready.elsewhere = ['eu']"},
		"form a cycle":             {known, "ready.waves = [['us']]"},
		"waits for itself":         {known + "policy = [{ ready.waves = [['us']] }]\n", "ready.waves = [['eu']]"},
		"no meaning without waves": {known, "ready.soak = '1h'"},
		"must be a list":           {known, "ready.waves = ['eu', 'us']"},
	} {
		_, problems := loadPlans(t, test.daemon+readyDaemonTOML, map[string]string{
			"eu.toml": newReadyPlanTOML("environments = ['eu']\n" + blocks + test.eu),
			"us.toml": newReadyPlanTOML("environments = ['us']\n" + blocks + "ready.waves = [['eu']]"),
		})
		if (len(problems) == 0) != (want == "") || !strings.Contains(problems.String(), want) {
			t.Errorf("got %s\nwant %s", problems, want)
		}
	}
}
