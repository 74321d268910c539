package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheckPrintsNoControlCharactersOfAnyPartOfAPlan(t *testing.T) {
	const escaped, raw = `\u001b[2J\r\u009b\u202e\u2028\n::error::`, "\u009b\u202e\u2028"
	const plan = `service = "shop@"
owner = "team@"
aliases = ["store@"]
environments = ["production@"]
"labels@" = { "a@" = "b@" }
select.match = { job = "shop@" }
notify.chat = ["log@"]
stage = [{ at = "canary@", bake = "10m@" }]
rule = [{ name = "load@", kind = "query@", expr = "max(load{a='@'})@", max = 1 }] # ` + raw + `
rollback = [{ use = "script@", with = { args = ["@"] }, runbook = "https://wiki.example/?@" }]
`
	folder, parts := t.TempDir(), strings.Split(plan, "@")
	files := map[string]string{"bakewatch.toml": "plans = ['plan*']\nprometheus.main.url = 'http://127.0.0.1:9090'\nexecutor.script = { use = 'exec', command = ['/bin/true'] }"}
	for i := range parts {
		text := strings.Join(parts[:i], "") + escaped + strings.Join(parts[i:], "")
		files[fmt.Sprint("plan\x1b\n::error::", raw, i, ".toml")] = strings.Replace(text, "shop", fmt.Sprint("shop", i), 1)
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, flag := range []string{"--explain", "--format=json", "--format=sarif", "--format=github"} {
		var out strings.Builder
		Run(t.Context(), []string{"check", "--offline", "--config", filepath.Join(folder, "bakewatch.toml"), flag}, nil, &out, &out)
		if got := out.String(); strings.ContainsAny(got, raw+"\x1b\r") || strings.Contains(got, "\n::error::") || !strings.Contains(got, "[2J") ||
			flag == "--explain" && !strings.Contains(got, "owned by team\ufffd") {
			t.Errorf("%s: %.2000q", flag, got)
		}
	}
}
