package cli

import (
	"fmt"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/alertmanager"
	"github.com/bakewatch/bakewatch/integrations/chat"
	"github.com/bakewatch/bakewatch/integrations/email"
	"github.com/bakewatch/bakewatch/integrations/exec"
	"github.com/bakewatch/bakewatch/integrations/git"
	"github.com/bakewatch/bakewatch/integrations/httpapi"
	"github.com/bakewatch/bakewatch/integrations/kubernetes"
	logchannel "github.com/bakewatch/bakewatch/integrations/log"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/oidc"
	"github.com/bakewatch/bakewatch/integrations/pagerduty"
	"github.com/bakewatch/bakewatch/integrations/slack"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/integrations/webhook"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
)

// NewComponentCatalog lists every rule kind, executor and channel that can be configured. A new one must
// be added here.
func NewComponentCatalog() configs.ComponentCatalog {
	return configs.ComponentCatalog{
		RuleKinds:  kinds.AllRuleKinds(),
		BuildRules: kinds.NewRuleCache().BuildRules,

		NewCommonChannelOptions: func() rules.ComponentOptions { return &actions.CommonChannelOptions{} },

		ExecutorKinds: []rules.ComponentKind{
			exec.NewExecutorKind(), git.NewExecutorKind(), httpapi.NewExecutorKind(), kubernetes.NewExecutorKind(), nats.NewExecutorKind(), httpapi.NewWebhookExecutorKind(),
		},
		ChannelKinds: append([]rules.ComponentKind{
			alertmanager.NewChannelKind(), git.NewStatusChannelKind(), email.NewChannelKind(), logchannel.NewChannelKind(), pagerduty.NewChannelKind(), slack.NewChannelKind(), webhook.NewChannelKind(),
		}, chat.NewChannelKinds()...),
		OnCallProviderKinds: []rules.ComponentKind{pagerduty.NewScheduleKind()},
		NewOIDCOptions:      func() rules.ComponentOptions { return oidc.DefaultOptions() },
		HasPasswordUsers:    web.HasPasswordUsers,

		ExecutorHintsByTool: newExecutorHintsByTool(),
	}
}

func newExecutorHintsByTool() map[string]string {
	hints := map[string]string{
		"argo-rollouts": `write use = "kubernetes", and with = { rollout = "NAME" } in the plan`,
		"helm":          `write use = "kubernetes", or use = "exec" with docs/example/scripts/helm.sh`,
	}
	for _, tool := range []string{"argocd", "flux"} {
		hints[tool] = fmt.Sprintf(`write use = "kubernetes", and with = { hold = %q } in the plan`, tool)
	}
	for _, tool := range []string{"compose", "haproxy", "nginx", "systemd"} {
		hints[tool] = fmt.Sprintf(`write use = "exec" with docs/example/scripts/%s.sh`, tool)
	}
	for _, tool := range httpapi.RecipeName("").ValidValues() {
		hints[tool] = fmt.Sprintf(`write use = "http" and recipe = %q`, tool)
	}
	return hints
}
