package configs_test

import (
	"path/filepath"
	"testing"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/paging"
	"github.com/bakewatch/bakewatch/rules"
)

// The real options are above this package. Those of the command's tests have the real keys.
type (
	fakeChatOptions struct {
		Token string `toml:"token_env" doc:"gives it no threads"`
	}
	fakeCommonOptions struct {
		Messages paging.Filter `toml:"messages" doc:"what it gets"`
	}
	fakeClusterRollback struct {
		RestoresConfigMaps bool `toml:"restore_configmaps" doc:"undoes edits"`
	}
)

func (*fakeChatOptions) Check() error     { return nil }
func (*fakeChatOptions) LacksThreads()    {}
func (*fakeCommonOptions) Check() error   { return nil }
func (*fakeClusterRollback) Check() error { return nil }

func filterOf(channel configs.ChannelOrExecutorConfig) paging.Filter {
	if common, has := channel.CommonChannelOptions.(*fakeCommonOptions); has {
		return common.Messages
	}
	return paging.All
}

func newCatalogWithChatAndCluster() configs.ComponentCatalog {
	c := newCatalogWithFakeIntegrations()
	c.ExecutorKinds = append(c.ExecutorKinds, rules.ComponentKind{
		Name: "kubernetes", NewDefaultOptions: func() rules.ComponentOptions { return &emptyOptions{} },
		NewRollbackOptions: func() rules.ComponentOptions { return &fakeClusterRollback{} },
	})
	c.ChannelKinds = append(c.ChannelKinds,
		rules.ComponentKind{Name: "chat", NewDefaultOptions: func() rules.ComponentOptions { return &fakeChatOptions{} }})
	return c
}

func TestOnlyChatsWithoutThreadsGetQuieter(t *testing.T) {
	t.Parallel()
	d, problems := configs.ParseDaemonConfig("bakewatch.toml", []byte(minimalDaemonTOML+`[channel]
plain   = { use = "chat", token_env = "A" }
written = { use = "chat", messages = "problems" }
hook    = { use = "webhook", url = "https://hook.example" }`), newCatalogWithChatAndCluster())
	if d == nil {
		t.Fatal(problems)
	}
	for name, want := range map[string]paging.Filter{"plain": paging.Results, "written": paging.Problems, "hook": "", "log": ""} {
		if got := filterOf(d.Channels[name]); got != want {
			t.Errorf("%s gets %q, want %q", name, got, want)
		}
	}
}

func TestEachChoiceIsOnUnlessItIsWrittenOtherwise(t *testing.T) {
	t.Parallel()
	const cluster = "[events.cluster]\nuse = 'kubernetes'\n[executor.cluster]\nuse = 'kubernetes'\n"
	for value, pace := range map[string]string{"": "", "false": "pace = 'patient'\n"} {
		write := func(keys ...string) (lines string) {
			for _, key := range keys {
				if value != "" {
					lines += key + " = " + value + "\n"
				}
			}
			return lines
		}
		folder := t.TempDir()
		writeFiles(t, folder, map[string]string{
			"bakewatch.toml": minimalDaemonTOML + cluster,
			"plans/a.toml": planHeaderTOML + pace + write("refusals_roll_back", "page_on_harm", "page_once", "watch_configmaps") +
				"preset = 'prometheus-http'\n" + versionSelectSectionTOML + notifySectionTOML +
				"[[rule]]\nkind = 'security-scan'\n" + write("new_only") + "[[rollback]]\nuse = 'cluster'\n" + write("with.restore_configmaps"),
		})
		d, problems := configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), newCatalogWithChatAndCluster())
		if d == nil {
			t.Fatal(problems)
		}
		plans, problems := configs.LoadConfiguredPlans(d, newCatalogWithChatAndCluster())
		if len(plans) != 1 {
			t.Fatal(problems)
		}
		p := plans[0]
		work, _ := p.FindRule(rules.KindWork)
		scan, _ := p.FindRule(rules.KindSecurityScan)
		for key, isOn := range map[string]bool{
			"pace": p.Pace == "quick", "refusals_roll_back": work.RefusalsRollBack, "page_on_harm": p.Paging.OnHarm, "page_once": p.Paging.Once,
			"watch_configmaps": p.WatchesEdits, "new_only": scan.CountsOnlyNewFindings(), "restore_configmaps": p.Rollbacks[0].ExecutorOptions["restore_configmaps"] == true,
		} {
			if isOn != (value == "") {
				t.Errorf("%s is %t, where the plan writes %q", key, isOn, value)
			}
		}
	}
}
