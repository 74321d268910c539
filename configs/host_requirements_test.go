package configs_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/configs"
)

func TestMissingHostRequirements(t *testing.T) {
	t.Setenv("BAKEWATCH_TEST_SET", "x")
	for name, test := range map[string]struct{ lines, want string }{
		"CA file":                      {"tls_config = { ca_file = 'hunter2' }", `5:26: warning: prometheus "main": ca_file: cannot be read: no such file or directory`},
		"folder instead of a file":     {"tls_config = { ca_file = '.' }", "ca_file: cannot be read: it is a folder"},
		"password file":                {"basic_auth = { username = 'u', password_file = 'hunter2' }", "password_file: cannot be read"},
		"password variable":            {"basic_auth = { username = 'u', password_env = 'hunter2' }", "password_env: the environment variable is not set"},
		"header file":                  {"http_headers = { X-A = { files = ['hunter2'] } }", "http_headers.X-A.files[0]: cannot be read"},
		"header variable":              {"http_headers = { X-A = { env = 'hunter2' } }", "http_headers.X-A.env: the environment variable is not set"},
		"web config file":              {"[http]\nweb_config_file = 'hunter2'", "6:19: warning: http: web_config_file: cannot be read"},
		"NATS credentials":             {"[nats]\nurl = 'nats://x'\ncreds_file = 'hunter2'\n[trust]\nrequired = false", "creds_file: cannot be read"},
		"channel secret":               {"[channel.c]\nuse = 'webhook'\nurl_file = 'bakewatch.toml'\nsecret_file = 'hunter2'", `8:15: warning: channel "c": secret_file: cannot be read`},
		"executor token variable":      {"[executor.e]\nuse = 'webhook'\nurl_file = 'bakewatch.toml'\ntoken_env = 'hunter2'", "token_env: the environment variable is not set"},
		"existing files and variables": {"basic_auth = { username = 'u', password_env = 'BAKEWATCH_TEST_SET' }\ntls_config = { ca_file = 'bakewatch.toml' }", ""},
		"missing program":              {"[executor.e]\nuse = 'exec'\ncommand = ['/no/hunter2']", `7:12: warning: executor "e": command[0]: cannot be run: no such file`},
		"file that isn't executable":   {"[executor.e]\nuse = 'exec'\ncommand = ['/etc/passwd']", "command[0]: cannot be run: it is not executable"},
		"existing program":             {"[executor.e]\nuse = 'exec'\ncommand = ['/bin/sh']", ""},
	} {
		t.Run(name, func(t *testing.T) {
			folder := t.TempDir()
			writeFiles(t, folder, map[string]string{"bakewatch.toml": minimalDaemonTOML + test.lines, "plans/a.toml": planHeaderTOML + versionSelectSectionTOML + thresholdRuleTOML + notifySectionTOML})
			d, problems := configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), newCatalogWithFakeIntegrations())
			if len(problems) > 0 {
				t.Fatal(problems)
			}
			_, checked := configs.LoadConfiguredPlans(d, newCatalogWithFakeIntegrations())
			run := configs.LoadPlansOrLastGoodAndStoreNew(t.Context(), d, newCatalogWithFakeIntegrations(), configs.LoadedConfig{}, nil).Problems
			for who, problems := range map[string]configs.Problems{"check": checked, "run": run} {
				if who == "check" && strings.Contains(test.lines, "'exec'") {
					if len(problems) > 0 {
						t.Errorf("check must not look for programs: %v", problems)
					}
					continue
				}
				text := problems.String()
				if problems.HasErrors() || !strings.Contains(text, test.want) || strings.Contains(text, "hunter2") || (text == "") != (test.want == "") {
					t.Errorf("%s: %v", who, problems)
				}
			}
		})
	}
}
