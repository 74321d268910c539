package git

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/integrations/git/internal/forge"
	"github.com/bakewatch/bakewatch/integrations/git/internal/repo"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/rules"
)

// NewStatusChannelKind returns the kind of channel "commit-status". Only the daemon can use it: it takes no messages.
func NewStatusChannelKind() rules.ComponentKind {
	return rules.ComponentKind{Name: "commit-status", NewDefaultOptions: func() rules.ComponentOptions { return &statusOptions{} }}
}

// statusOptions are those of a [channel.NAME] with use = "commit-status".
type statusOptions struct {
	Services  map[string]string    `toml:"services" json:"services" doc:"The URL of each service's repository, by the name of the service. All on one host. Required."`
	FinalIn   []string             `toml:"final_in" json:"final_in,omitempty" doc:"Set only a final pass or failure, only for these environments, and nothing in shadow mode. Default: every state, in every environment."`
	Forge     forgeKind            `toml:"forge" json:"forge,omitempty" doc:"Where statuses are set. Default: known for github.com, gitlab.com and codeberg.org."`
	APIURL    string               `toml:"api_url" json:"api_url,omitempty" doc:"Address of the forge's API. Default: follows from the repository."`
	TokenFile string               `toml:"token_file" json:"token_file,omitempty" doc:"Token for the forge's API. Read again for every use."`
	TokenEnv  string               `toml:"token_env" json:"token_env,omitempty" doc:"Token for the forge's API."`
	GitHubApp *appOptions          `toml:"github_app" json:"github_app,omitempty" doc:"Logs in as a GitHub App, instead of with a token."`
	TLS       *outbound.TLSOptions `toml:"tls" json:"tls,omitempty" doc:"Certificates."`
	ProxyURL  string               `toml:"proxy_url" json:"proxy_url,omitempty" doc:"HTTP proxy."`
}

// ListServices implements commitstatus.Options.
func (o *statusOptions) ListServices() []string { return slices.Sorted(maps.Keys(o.Services)) }

// toExecutorOptions lets the channel log in as the executor does.
func (o *statusOptions) toExecutorOptions() *options {
	return &options{
		Repositories: slices.Collect(maps.Values(o.Services)), Forge: o.Forge, APIURL: o.APIURL,
		TokenFile: o.TokenFile, TokenEnv: o.TokenEnv, GitHubApp: o.GitHubApp, TLS: o.TLS, ProxyURL: o.ProxyURL,
	}
}

// Check checks the options.
func (o *statusOptions) Check() error {
	login := o.toExecutorOptions()
	loginErr := outbound.CheckSecretFileAndEnvOptions("token", o.TokenFile, o.TokenEnv, true)
	if o.GitHubApp != nil {
		loginErr = login.checkLogin()
	}
	return errors.Join(o.checkServices(login), o.checkEnvironments(), loginErr, login.checkURLThatGetsToken("api_url", o.APIURL), o.TLS.Check(), outbound.CheckProxyURL(o.ProxyURL))
}

func (o *statusOptions) checkServices(login *options) error {
	const example = `write it like checkout = "https://github.com/example/checkout"`
	if len(o.Services) == 0 {
		return newKeyError("services", "add a line for each service, and "+example, "is required")
	}
	first := o.Services[o.ListServices()[0]]
	firstHost, _, _ := repo.Identify(first)
	var errs []error
	for _, service := range o.ListServices() {
		key, address := "services."+service, o.Services[service]
		host, path, err := repo.Identify(address)
		switch {
		case !rules.IsValidName(service):
			errs = append(errs, newKeyError(key, "write the name as in the plan, without wildcards", "is not the name of a service"))
		case err != nil || host == "" || !strings.Contains(path, "/"):
			errs = append(errs, newKeyError(key, example, "must be the URL of a repository, without a password"))
		case host != firstHost && firstHost != "":
			errs = append(errs, newKeyError(key, "write one channel for each host", "the credentials would be sent to different hosts"))
		case strings.HasPrefix(strings.ToLower(address), "http:"):
			errs = append(errs, login.checkURLThatGetsToken(key, address))
		}
	}
	knowsForge := o.Forge != "" || o.GitHubApp != nil || forge.GuessKind(first) != ""
	if firstHost != "" && !knowsForge {
		errs = append(errs, newKeyError("forge", `write "github", "gitlab" or "gitea"`, "is required for %s", firstHost))
	}
	return errors.Join(errs...)
}

func (o *statusOptions) checkEnvironments() error {
	isInvalid := func(name string) bool { return !rules.IsValidName(name) }
	isEmpty := o.FinalIn != nil && len(o.FinalIn) == 0
	if isEmpty || slices.ContainsFunc(o.FinalIn, isInvalid) {
		return newKeyError("final_in", `write it like ["production"]`, "must name environments, without wildcards")
	}
	return nil
}
