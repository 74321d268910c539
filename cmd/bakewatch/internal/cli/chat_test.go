package cli

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/bakewatch/bakewatch/configs"
)

func TestTeamsStartsNoCountdownUnlessItIsTrusted(t *testing.T) {
	t.Setenv("HOOK", "https://chat.example/hook")
	path := filepath.Join(t.TempDir(), "bakewatch.toml")
	os.WriteFile(path, []byte(`plans = ["plans/*.toml"]
[prometheus.main]
url = "http://127.0.0.1:9090"
[channel]
teams   = { use = "teams", url_env = "HOOK" }
trusted = { use = "teams", url_env = "HOOK", trust_accepted = true }
discord = { use = "discord", url_env = "HOOK" }
`), 0o600)
	config, problems := configs.LoadDaemonConfig(path, NewComponentCatalog())
	if config == nil {
		t.Fatal(problems)
	}
	if names := slices.Sorted(slices.Values(config.LogChannelNames())); !slices.Equal(names, []string{"log", "teams"}) {
		t.Errorf("%v confirm no delivery", names)
	}
}
