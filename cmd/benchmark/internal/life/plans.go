package life

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/exec"
	"github.com/bakewatch/bakewatch/integrations/webhook"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
)

// The simulation calls none of these addresses and commands.
const daemonFile = `plans = ["*.toml"]
prometheus.main.url = "http://127.0.0.1:9"
executor.deployer   = { use = "exec", command = ["/usr/local/bin/rollback"] }
channel.pager       = { use = "webhook", url = "http://127.0.0.1:9/pager" }
channel.chat        = { use = "webhook", url = "http://127.0.0.1:9/chat" }
group.oncall.people = ["ana", "ben"]
notify              = { page = ["pager"], chat = ["chat"] }
`

const planFile = `service = %q
owner     = "team"
preset    = "prometheus-http"
mode      = "enforce"
rollback  = [{ use = "deployer", reversible = true }]
authority = [{ decide = "auto" }, { decide = "ask" }]
`

// loadPlans goes through files, so that the plans get whatever is the default today.
func loadPlans(s service) ([]rules.Plan, error) {
	folder, err := os.MkdirTemp("", "bakewatch-plans-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(folder) //nolint:errcheck // it is temporary
	for _, name := range append([]string{watched}, s.neighborNames()...) {
		text := fmt.Appendf(nil, planFile, name)
		if s.alertFlaps {
			text = fmt.Appendln(text, `alerts = ["Backlog"]`)
		}
		if s.layout == smallTenant {
			text = fmt.Appendln(text, `rule = [{ kind = "error-rate", by = ["tenant"] }, { kind = "latency" }]`)
		}
		if !s.lacksVersions {
			text = append(text, `select.version = "version"`...)
		}
		if err := os.WriteFile(filepath.Join(folder, name+".toml"), text, 0o600); err != nil {
			return nil, err
		}
	}
	catalog := configs.ComponentCatalog{
		RuleKinds: kinds.AllRuleKinds(), BuildRules: kinds.BuildRules,
		ExecutorKinds: []rules.ComponentKind{exec.NewExecutorKind()}, ChannelKinds: []rules.ComponentKind{webhook.NewChannelKind()},
	}
	daemon, problems := configs.ParseDaemonConfig(filepath.Join(folder, "bakewatch.toml"), []byte(daemonFile), catalog)
	if daemon == nil {
		return nil, problems
	}
	plans, problems := configs.LoadConfiguredPlans(daemon, catalog)
	if problems.HasErrors() {
		return nil, problems
	}
	return plans, nil
}
