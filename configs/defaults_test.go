package configs_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/pace"
	"github.com/bakewatch/bakewatch/internal/paging"
	"github.com/bakewatch/bakewatch/rules"
)

const edition2026, edition2027 = "edition = '2026'\n", "edition = '2027'\n"

// formerDefaults are what a file without an edition means, for ever.
var formerDefaults = map[string]string{
	"pace": `"patient"`, "merge_rules": "false", "max_decides": "false", "new_only": "false", "ask_without_old_scan": "false", "guard_ready": "false",
	"page_on_harm": "false", "page_once": "false", "messages": `"all"`, "alert_on_rollback": "false", "name_by_severity": "false", "keep_outage_critical": "false",
	"wait_for_instances": "false", "watch_from_start": "false", "refusals_roll_back": "false", "watch_configmaps": "false", "restore_configmaps": "false",
}

// editionFiles has a place for the key of each row.
type editionFiles map[string]string

func (f editionFiles) with(row configs.EditionRow, value string) editionFiles {
	f[row.Place] += row.Key + " = " + value + "\n"
	return f
}

// load returns all values that an edition can change.
func (f editionFiles) load(t *testing.T, edition string) string {
	t.Helper()
	folder := t.TempDir()
	writeFiles(t, folder, map[string]string{
		"bakewatch.toml": edition + minimalDaemonTOML + "[http]\n" + f["http"] + "[channel.a]\nuse = 'chat'\n" + f["chat without threads"] +
			"[channel.b]\nuse = 'pagerduty'\n" + f["pagerduty"] + "[channel.c]\nuse = 'alertmanager'\n" + f["alertmanager"] +
			"[events.ci]\nsubject = 'ci.>'\n" + f["events"] + "[events.cluster]\nuse = 'kubernetes'\n[executor.cluster]\nuse = 'kubernetes'\n",
		"plans/a.toml": planHeaderTOML + f[""] + "preset = 'prometheus-http'\n" + versionSelectSectionTOML + notifySectionTOML +
			"[[rule]]\nkind = 'error-rate'\nmax = '2%'\n[[rule]]\nkind = 'security-scan'\n" + f["security-scan"] +
			"[[rollback]]\nuse = 'cluster'\n[rollback.with]\n" + f["kubernetes"],
	})
	d, problems := configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), newCatalogWithEditionChannels())
	if d == nil {
		t.Fatal(problems)
	}
	plans, problems := configs.LoadConfiguredPlans(d, newCatalogWithEditionChannels())
	if len(plans) != 1 {
		t.Fatal(problems)
	}
	if with := plans[0].Rollbacks[0].ExecutorOptions; with["restore_configmaps"] == false { // it is stored as it is written
		delete(with, "restore_configmaps")
	}
	plans[0].File, plans[0].Hash = "", ""
	plans[0].Pace = cmp.Or(plans[0].Pace, pace.Patient)
	stored, err := json.Marshal(plans[0])
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%s %+v %s %+v %+v %v", stored, d.HTTP, cmp.Or(filterOf(d.Channels["a"]), paging.All), d.Channels["b"].Options, d.Channels["c"].Options,
		d.Events.Sources[0].WatchesFromStart)
}

// The real options are above this package. Those of the command's tests have the real keys.
type (
	fakeChatOptions struct {
		Token string `toml:"token_env" doc:"gives it no threads"`
	}
	fakeCommonOptions struct {
		Messages paging.Filter `toml:"messages" doc:"what it gets"`
	}
	fakeClusterRollback struct {
		RestoresConfigMaps bool `toml:"restore_configmaps" doc:"a row"`
	}
	fakePagerOptions struct {
		AlertsOnRollback    bool `toml:"alert_on_rollback" doc:"a row"`
		NamesBySeverity     bool `toml:"name_by_severity" doc:"a row"`
		KeepsOutageCritical bool `toml:"keep_outage_critical" doc:"a row"`
	}
)

func (*fakeChatOptions) Check() error     { return nil }
func (*fakeChatOptions) LacksThreads()    {}
func (*fakeCommonOptions) Check() error   { return nil }
func (*fakeClusterRollback) Check() error { return nil }
func (*fakePagerOptions) Check() error    { return nil }

func filterOf(channel configs.ChannelOrExecutorConfig) paging.Filter {
	if common, has := channel.CommonChannelOptions.(*fakeCommonOptions); has {
		return common.Messages
	}
	return paging.All
}

func newCatalogWithEditionChannels() configs.ComponentCatalog {
	c, newPager := newCatalogWithFakeIntegrations(), func() rules.ComponentOptions { return &fakePagerOptions{} }
	c.NewCommonChannelOptions = func() rules.ComponentOptions { return &fakeCommonOptions{} }
	c.ExecutorKinds = append(c.ExecutorKinds, rules.ComponentKind{
		Name: "kubernetes", NewDefaultOptions: func() rules.ComponentOptions { return &emptyOptions{} },
		NewRollbackOptions: func() rules.ComponentOptions { return &fakeClusterRollback{} },
	})
	c.ChannelKinds = append(c.ChannelKinds,
		rules.ComponentKind{Name: "chat", NewDefaultOptions: func() rules.ComponentOptions { return &fakeChatOptions{} }},
		rules.ComponentKind{Name: "pagerduty", NewDefaultOptions: newPager}, rules.ComponentKind{Name: "alertmanager", NewDefaultOptions: newPager})
	return c
}

func TestOnlyChatsWithoutThreadsGetQuieter(t *testing.T) {
	t.Parallel()
	d, problems := configs.ParseDaemonConfig("bakewatch.toml", []byte(edition2027+minimalDaemonTOML+`[channel]
plain   = { use = "chat", token_env = "A" }
written = { use = "chat", messages = "problems" }
hook    = { use = "webhook", url = "https://hook.example" }`), newCatalogWithEditionChannels())
	if d == nil {
		t.Fatal(problems)
	}
	for name, want := range map[string]paging.Filter{"plain": paging.Results, "written": paging.Problems, "hook": "", "log": ""} {
		if got := filterOf(d.Channels[name]); got != want {
			t.Errorf("%s gets %q, want %q", name, got, want)
		}
	}
}

func TestAnEditionIsNothingButItsKeys(t *testing.T) {
	t.Parallel()
	written, undone := editionFiles{}, editionFiles{}
	without, with := editionFiles{}.load(t, ""), editionFiles{}.load(t, edition2027)
	for _, row := range configs.ListEditionRows() {
		former, isKnown := formerDefaults[row.Key]
		if !isKnown {
			t.Fatalf("add the former default of %s to this test", row.Key)
		}
		if (editionFiles{}).with(row, former).load(t, edition2027) == with {
			t.Errorf("%s = %s doesn't undo its row", row.Key, former)
		}
		written.with(row, fmt.Sprintf("%#v", row.Value))
		undone.with(row, former)
	}
	for name, pair := range map[string][2]string{
		"its keys, written":        {written.load(t, ""), with},
		"all former keys, written": {undone.load(t, edition2027), without},
		"the first edition":        {editionFiles{}.load(t, edition2026), without},
	} {
		if pair[0] != pair[1] {
			t.Errorf("%s:\ngot  %s\nwant %s", name, pair[0], pair[1])
		}
	}
}

func TestTheReferenceHasEachRowOfTheEdition(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../docs/reference/editions.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range configs.ListEditionRows() {
		isRow := func(line string) bool {
			return strings.HasPrefix(line, "| `"+row.Key+"` |") && strings.Contains(line, fmt.Sprintf("| `%#v` | `%s` |", row.Value, formerDefaults[row.Key]))
		}
		if !slices.ContainsFunc(strings.Split(string(page), "\n"), isRow) {
			t.Errorf("%s is missing, or has other values", row.Key)
		}
	}
}

func TestWrittenKeysAndNearerEditionsWin(t *testing.T) {
	t.Parallel()
	const template = "template.old.edition = '2026'\n"
	for name, c := range map[string]struct {
		daemon, plan string
		isQuick      bool
	}{
		"the config file's":             {edition2027, "", true},
		"the plan's":                    {"", edition2027, true},
		"a plan that stays":             {edition2027, edition2026, false},
		"a template that stays":         {edition2027 + template, "extends = 'old'\n", false},
		"a plan ahead of its template":  {template, edition2027 + "extends = 'old'\n", true},
		"a key in the plan":             {edition2027, "pace = 'patient'\n", false},
		"a default beside a plan's one": {"defaults.pace = 'patient'\n", edition2027, false},
	} {
		p := loadOnePlan(t, c.daemon+minimalDaemonTOML, planHeaderTOML+c.plan+thresholdRuleTOML+notifySectionTOML)
		if (p.Pace == pace.Quick) != c.isQuick {
			t.Errorf("%s: the pace is %q", name, p.Pace)
		}
	}
}

// Release 0.5.0 refuses a stored rule with options that it doesn't know, and a test with for or min_requests.
func TestOlderBuildsCanContinueAWatchOfTheEdition(t *testing.T) {
	t.Parallel()
	p := loadOnePlan(t, edition2027+minimalDaemonTOML, planHeaderTOML+"preset = 'prometheus-http'\n"+
		"rule = [{ kind = 'error-rate', max = '2%', for = '2m', min_requests = 50 }, { kind = 'security-scan' }]"+versionSelectSectionTOML+notifySectionTOML)
	for name, want := range map[string]string{
		"error-rate":    `{"errors":"http_requests_total{code=~\"5..\"}","requests":"http_requests_total","max":"2%"}`,
		"security-scan": `{"findings":"","severities":["critical","high"],"max":"0","new_only":true}`,
	} {
		spec, _ := p.FindRule(name)
		if string(spec.Options) != want || spec.MinBreachDuration != rules.Duration(0) {
			t.Errorf("%s has the options %s, and for = %s", name, spec.Options, spec.MinBreachDuration)
		}
	}
}
