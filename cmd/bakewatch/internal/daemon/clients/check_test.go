package clients

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/exec"
	"github.com/bakewatch/bakewatch/integrations/kubernetes"
	"github.com/bakewatch/bakewatch/integrations/webhook"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
)

// loadWithFile loads a daemon's file beside one that is named "file".
func loadWithFile(t *testing.T, keys, content string) *configs.DaemonConfig {
	t.Helper()
	folder := t.TempDir()
	for name, text := range map[string]string{"bakewatch.toml": "plans = ['*.plan']\nprometheus.main.url = 'https://127.0.0.1:9'\n" + keys, "file": content} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	file, problems := configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), configs.ComponentCatalog{
		RuleKinds: kinds.AllRuleKinds(), ExecutorKinds: []rules.ComponentKind{exec.NewExecutorKind(), kubernetes.NewExecutorKind()}, ChannelKinds: []rules.ComponentKind{webhook.NewChannelKind()},
	})
	if file == nil {
		t.Fatal(problems)
	}
	return file
}

func TestCheckWarnsOfWhatIsWrongButNotOfWhatIsElsewhere(t *testing.T) {
	t.Parallel()
	const webFile = "http.web_config_file = 'file'"
	for name, c := range map[string]struct {
		keys, content   string
		warnings, notes int
		starts          bool
	}{
		"a good web file":              {keys: webFile, content: "{}", starts: true},
		"a typo in the web file":       {keys: webFile, content: "basic_auth_user: {}", warnings: 1},
		"a password without a hash":    {keys: webFile, content: "basic_auth_users: {ana: x}", warnings: 1},
		"certificates are elsewhere":   {keys: webFile, content: "tls_server_config: {cert_file: a.pem, key_file: a.key}", notes: 1},
		"a typo beside those":          {keys: webFile, content: "tls_server_config: {cert_file: a.pem, key_file: a.key, typo: 1}", warnings: 1},
		"a typo in the scrape file":    {keys: "prometheus.own = { embedded = true, scrape_file = 'file' }", content: "scrape_config: []", warnings: 1},
		"a CA that is none":            {keys: "prometheus.main.tls_config.ca_file = 'file'", content: "x", warnings: 1},
		"a placeholder for a token":    {keys: "events.ci.token_file = 'file'", notes: 1, starts: true},
		"a secret's file is elsewhere": {keys: "channel.a = { use = 'webhook', url_file = 'nowhere' }"},
		"a variable is elsewhere":      {keys: "prometheus.main.authorization.credentials_env = 'BAKEWATCH_TEST_UNSET'"},
		"a script is elsewhere":        {keys: "executor.a = { use = 'exec', command = ['./nowhere'] }", notes: 1, starts: true},
		"the cluster is elsewhere":     {keys: "events.cluster = { use = 'kubernetes', kubeconfig = 'file', context = 'production' }", notes: 1},
	} {
		file := loadWithFile(t, c.keys, c.content)
		warnings, notes := Check(file)
		err := Builder{Log: slog.New(slog.DiscardHandler)}.Build(file).CheckStart()
		if len(warnings) != c.warnings || len(notes) != c.notes || (err == nil) != c.starts {
			t.Errorf("%s: got the warnings %q, the notes %q, and at the start %v", name, warnings, notes, err)
		}
	}
}

func TestChannelIsUnusedIfNothingNamesIt(t *testing.T) {
	t.Parallel()
	var keys strings.Builder
	keys.WriteString("notify.page = ['a']\ndefaults.notify.chat = ['b']\ngroup.oncall = { people = ['ana'], page = ['c'] }\ntemplate.web.notify.stakeholders = ['d']\n")
	for _, name := range []string{"a", "b", "c", "d", "e", "unused"} {
		fmt.Fprintf(&keys, "channel.%s = { use = 'webhook', url = 'http://127.0.0.1:9' }\n", name)
	}
	plans := []rules.Plan{{NotificationChannels: rules.NotificationChannels{ChatChannels: []string{"e"}}}}
	if got := ListUnusedChannels(loadWithFile(t, keys.String(), ""), plans); !slices.Equal(got, []string{"unused"}) {
		t.Errorf("got %q", got)
	}
}
