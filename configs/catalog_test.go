package configs_test

import (
	"errors"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
)

// newCatalogWithFakeIntegrations has the real kinds of rules, but fake integrations, because this package
// must not import real ones.
func newCatalogWithFakeIntegrations() configs.ComponentCatalog {
	return configs.ComponentCatalog{
		RuleKinds: kinds.AllRuleKinds(), BuildRules: kinds.BuildRules,
		ExecutorKinds: []rules.ComponentKind{
			{Name: "exec", NewDefaultOptions: func() rules.ComponentOptions { return &fakeExecOptions{} }, NewRollbackOptions: func() rules.ComponentOptions { return &fakeExecRollbackOptions{} }},
			{Name: "webhook", NewDefaultOptions: func() rules.ComponentOptions { return &fakeWebhookOptions{} }, NewRollbackOptions: func() rules.ComponentOptions { return &fakeWebhookRollbackOptions{} }},
			{Name: "needy", NewDefaultOptions: func() rules.ComponentOptions { return &emptyOptions{} }, NewRollbackOptions: func() rules.ComponentOptions { return &rollbackOptionsWithRequiredKey{} }},
		},
		ChannelKinds: []rules.ComponentKind{
			{Name: "log", NewDefaultOptions: func() rules.ComponentOptions { return &emptyOptions{} }},
			{Name: "webhook", NewDefaultOptions: func() rules.ComponentOptions { return &fakeWebhookOptions{} }},
			{Name: "hidden", NewDefaultOptions: func() rules.ComponentOptions { return &secretURLOptions{} }},
			{Name: "slack", NewDefaultOptions: func() rules.ComponentOptions { return &fakeWebhookOptions{} }},
		},
		OnCallProviderKinds:     []rules.ComponentKind{{Name: "pagerduty", NewDefaultOptions: func() rules.ComponentOptions { return &fakeWebhookOptions{URL: "https://api.example.com"} }}},
		NewCommonChannelOptions: func() rules.ComponentOptions { return &fakeCommonOptions{} },
		NewOIDCOptions:          func() rules.ComponentOptions { return &fakeOIDCOptions{Claim: "sub"} },
	}
}

type fakeOIDCOptions struct {
	Issuer           string `json:"issuer" toml:"issuer" doc:"where people log in"`
	Claim            string `json:"claim" toml:"claim" doc:"how they are named"`
	ClientSecretFile string `json:"client_secret_file" toml:"client_secret_file" doc:"a secret"`
}

func (o *fakeOIDCOptions) Check() error         { return requiredKeyErrorUnlessSet("issuer", o.Issuer != "") }
func (o *fakeOIDCOptions) UsesEmailClaim() bool { return o.Claim == "email" }

type fakeExecOptions struct {
	Command []string          `json:"command" toml:"command" doc:"the program and its arguments"`
	Env     map[string]string `json:"env" toml:"env" doc:"its environment"`
}

func (o *fakeExecOptions) Check() error {
	return requiredKeyErrorUnlessSet("command", len(o.Command) > 0)
}

type fakeExecRollbackOptions struct {
	Args []string `json:"args" toml:"args" doc:"more arguments"`
}

func (*fakeExecRollbackOptions) Check() error { return nil }

type emptyOptions struct{}

func (*emptyOptions) Check() error { return nil }

type fakeWebhookRollbackOptions struct {
	Parameters map[string]any `json:"parameters" toml:"parameters" doc:"more in the body"`
}

func (*fakeWebhookRollbackOptions) Check() error { return nil }

// rollbackOptionsWithRequiredKey needs an option in the plan.
type rollbackOptionsWithRequiredKey struct {
	Workload string `json:"workload" toml:"workload" doc:"what is rolled back"`
}

func (w *rollbackOptionsWithRequiredKey) Check() error {
	return requiredKeyErrorUnlessSet("workload", w.Workload != "")
}

type fakeWebhookOptions struct {
	URL        string            `json:"url" toml:"url" doc:"the address"`
	URLFile    string            `json:"url_file" toml:"url_file" doc:"the file that holds the address"`
	SecretFile string            `json:"secret_file" toml:"secret_file" doc:"the file that holds the signing secret"`
	TokenFile  string            `json:"token_file" toml:"token_file" doc:"the file that holds the token"`
	TokenEnv   string            `json:"token_env" toml:"token_env" doc:"the variable that holds the token"`
	Headers    map[string]string `json:"headers" toml:"headers" doc:"more headers"`
}

func (o *fakeWebhookOptions) Check() error {
	return requiredKeyErrorUnlessSet("url_file", o.URL+o.URLFile != "")
}

// secretURLOptions has a URL that is secret.
type secretURLOptions struct {
	URLFile string `json:"url_file" toml:"url_file" doc:"the file that holds the address"`
	URLEnv  string `json:"url_env" toml:"url_env" doc:"the variable that holds the address"`
}

func (o *secretURLOptions) Check() error {
	return requiredKeyErrorUnlessSet("url_file", o.URLFile+o.URLEnv != "")
}

func requiredKeyErrorUnlessSet(key string, isSet bool) error {
	if isSet {
		return nil
	}
	return &rules.ConfigKeyError{Key: key, Err: errors.New("is required")}
}
