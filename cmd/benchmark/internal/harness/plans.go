package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/exec"
	"github.com/bakewatch/bakewatch/integrations/webhook"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
	"github.com/bakewatch/bakewatch/rules/kinds"
)

// The simulation calls none of these addresses and commands.
const daemonFile = `plans = ["*.toml"]
prometheus.main.url = "http://127.0.0.1:9"
executor.deployer   = { use = "exec", command = ["/usr/local/bin/rollback"] }
executor.starter    = { use = "exec", command = ["/usr/local/bin/rollback"], start_control = ["/usr/local/bin/start"], stop_control = ["/usr/local/bin/stop"] }
channel.pager       = { use = "webhook", url = "http://127.0.0.1:9/pager" }
channel.chat        = { use = "webhook", url = "http://127.0.0.1:9/chat" }
group.oncall.people = ["ana", "ben"]
notify              = { page = ["pager"], chat = ["chat"] }
`

const planFile = `service = %q
owner     = "team"
`

// usualKeys are for a plan that doesn't write them.
var usualKeys = []struct{ key, value string }{
	{"preset", `"prometheus-http"`},
	{"rollback", `[{ use = "deployer", reversible = true, strategies = ["feature-toggle"] }, { use = "deployer", reversible = true }]`},
	{"authority", `[{ decide = "auto" }, { decide = "ask" }]`},
	{"mode", `"enforce"`},
}

// calendarLine belongs in the config file.
var calendarLine = regexp.MustCompile(`(?m)^calendar\..*\n`)

// loaded saves time: thousands of deployments have a handful of plans.
var loaded = struct {
	sync.Mutex
	plans map[string][]rules.Plan
}{plans: map[string][]rules.Plan{}}

// LoadPlans returns a plan for each service, with these lines of TOML added. They page the channel "pager".
// Those inCluster get the rule pods.
func LoadPlans(linesByService map[string]string, inCluster ...string) (_ []rules.Plan, err error) {
	loaded.Lock()
	defer loaded.Unlock()
	key := fmt.Sprint(linesByService, inCluster)
	if loaded.plans[key] == nil {
		loaded.plans[key], err = loadFromFiles(linesByService, inCluster)
	}
	return loaded.plans[key], err
}

// loadFromFiles gives the plans whatever is the default today.
func loadFromFiles(linesByService map[string]string, inCluster []string) ([]rules.Plan, error) {
	folder, err := os.MkdirTemp("", "bakewatch-plans-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(folder) //nolint:errcheck // it is temporary
	daemonText := daemonFile
	for name, lines := range linesByService {
		daemonText += strings.Join(calendarLine.FindAllString(lines, -1), "")
		lines = calendarLine.ReplaceAllString(lines, "")
		for _, usual := range usualKeys {
			if !regexp.MustCompile(usual.key + " += ").MatchString(lines) {
				lines = usual.key + " = " + usual.value + "\n" + lines
			}
		}
		text := append(fmt.Appendf(nil, planFile, name), lines...)
		if err := os.WriteFile(filepath.Join(folder, name+".toml"), text, 0o600); err != nil {
			return nil, err
		}
	}
	catalog := configs.ComponentCatalog{
		RuleKinds: kinds.AllRuleKinds(), BuildRules: kinds.BuildRules,
		ExecutorKinds: []rules.ComponentKind{exec.NewExecutorKind()}, ChannelKinds: []rules.ComponentKind{webhook.NewChannelKind()},
	}
	daemon, problems := configs.ParseDaemonConfig(filepath.Join(folder, "bakewatch.toml"), []byte(daemonText), catalog)
	if daemon == nil {
		return nil, problems
	}
	if len(inCluster) > 0 {
		daemon.Events.ClusterSources = []*eventsource.Source{{Services: inCluster}}
	}
	plans, problems := configs.LoadConfiguredPlans(daemon, catalog)
	if problems.HasErrors() {
		return nil, problems
	}
	return plans, nil
}
