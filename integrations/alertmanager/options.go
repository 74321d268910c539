package alertmanager

import (
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/internal/paging"
	"github.com/bakewatch/bakewatch/rules"
)

// NewChannelKind returns the kind of channel "alertmanager".
func NewChannelKind() rules.ComponentKind {
	return rules.ComponentKind{
		Name: "alertmanager",
		NewDefaultOptions: func() rules.ComponentOptions {
			return &Options{AutoResolveAfter: rules.Duration(24 * time.Hour), Timeout: rules.Duration(10 * time.Second)}
		},
	}
}

// Options are those of a [channel.NAME] with use = "alertmanager".
type Options struct {
	_ paging.PagerMark

	URL              string               `toml:"url" json:"url,omitempty" doc:"Address of Alertmanager, such as http://alertmanager:9093, with its path prefix but without /api."`
	ExtraLabels      map[string]string    `toml:"labels" json:"labels,omitempty" doc:"Labels to add to every alert, for routing. A value can contain $owner, $service, $environment and $namespace. An alert that has no such value lacks the label."`
	AutoResolveAfter rules.Duration       `toml:"ends_after" json:"ends_after,omitempty" doc:"Time after an alert's last news at which it ends by itself."`
	Username         string               `toml:"username" json:"username,omitempty" doc:"User name for basic auth."`
	PasswordFile     string               `toml:"password_file" json:"password_file,omitempty" doc:"Password for basic auth."`
	PasswordEnv      string               `toml:"password_env" json:"password_env,omitempty" doc:"Password for basic auth."`
	TokenFile        string               `toml:"token_file" json:"token_file,omitempty" doc:"Bearer token."`
	TokenEnv         string               `toml:"token_env" json:"token_env,omitempty" doc:"Bearer token."`
	Timeout          rules.Duration       `toml:"timeout" json:"timeout,omitempty" doc:"How long each call may take."`
	TLS              *outbound.TLSOptions `toml:"tls" json:"tls,omitempty" doc:"Certificates."`
	ProxyURL         string               `toml:"proxy_url" json:"proxy_url,omitempty" doc:"HTTP proxy."`
	AllowLinkLocal   bool                 `toml:"allow_link_local" json:"allow_link_local,omitempty" doc:"Allow link-local and metadata addresses."`
}

// Check returns all problems with the options.
func (o *Options) Check() error {
	return errors.Join(
		o.checkURLAndAutoResolve(), o.checkLabels(), o.checkCredentials(), o.TLS.Check(), outbound.CheckProxyURL(o.ProxyURL), actions.CheckNotifyTimeout(o.Timeout))
}

func (o *Options) checkURLAndAutoResolve() error {
	switch {
	case o.URL == "":
		return &rules.ConfigKeyError{Key: "url", Err: errors.New("missing"), Hint: `such as "http://alertmanager:9093"`}
	case strings.Contains(o.URL, "/api/"):
		return &rules.ConfigKeyError{Key: "url", Err: errors.New("must not contain /api/"), Hint: "Bakewatch adds the API's path"}
	case strings.Contains(o.URL, "?"):
		return &rules.ConfigKeyError{Key: "url", Err: errors.New("must not have a query")}
	case o.AutoResolveAfter < rules.Duration(time.Minute):
		return &rules.ConfigKeyError{Key: "ends_after", Err: errors.New("must be at least 1m")}
	}
	return outbound.CheckOptionalURL("url", o.URL)
}

func (o *Options) checkLabels() error {
	var errs []error
	for name := range o.ExtraLabels {
		if reservedLabels[name] {
			errs = append(errs, &rules.ConfigKeyError{Key: "labels." + name, Err: errors.New("this label is set by Bakewatch"), Hint: "choose another name"})
		}
		if !labelNamePattern.MatchString(name) {
			errs = append(errs, &rules.ConfigKeyError{Key: "labels", Err: fmt.Errorf("%q is not a label name", name), Hint: "use letters, digits and _, and don't begin with a digit"})
		}
	}
	return errors.Join(errs...)
}

func (o *Options) checkCredentials() error {
	basic := o.Username != ""
	err := errors.Join(outbound.CheckSecretFileAndEnvOptions("password", o.PasswordFile, o.PasswordEnv, basic), outbound.CheckSecretFileAndEnvOptions("token", o.TokenFile, o.TokenEnv, false))
	if !basic && o.PasswordFile+o.PasswordEnv != "" {
		err = errors.Join(err, &rules.ConfigKeyError{Key: "username", Err: errors.New("missing, but a password is set")})
	}
	if basic && o.TokenFile+o.TokenEnv != "" {
		err = errors.Join(err, &rules.ConfigKeyError{Key: "username", Err: errors.New("can't be combined with a token"), Hint: "remove one of the two"})
	}
	return err
}

// NewNotifier returns the channel. It reads secrets and certificates.
func (o *Options) NewNotifier(name string, _ *slog.Logger) (actions.Notifier, error) {
	fail := func(err error) (actions.Notifier, error) { return nil, fmt.Errorf("channel %s: %w", name, err) }
	to, err := outbound.ParseEndpointURL(strings.TrimSuffix(o.URL, "/") + "/api/v2/alerts")
	if err != nil {
		return fail(fmt.Errorf("url: %w", err))
	}
	login, secrets, err := o.authorizationHeader()
	if err != nil {
		return fail(err)
	}
	if !login.IsZero() && !to.IsEncryptedOrLocal() {
		return fail(fmt.Errorf("the credentials would be sent to %s unencrypted: use https", to))
	}
	client, err := outbound.NewClient(outbound.Config{
		Timeout: time.Duration(o.Timeout), TLS: o.TLS, ProxyURL: o.ProxyURL, AllowLinkLocal: o.AllowLinkLocal, SecretsToRedact: secrets,
	})
	if err != nil {
		return fail(err)
	}
	return &channel{
		httpClient: client, endpoint: to, authorizationHeader: login, extraLabels: o.ExtraLabels, autoResolveAfter: time.Duration(o.AutoResolveAfter),
	}, nil
}

// authorizationHeader returns the Authorization header, or zero without credentials, and the secrets in it.
func (o *Options) authorizationHeader() (header outbound.Secret, secrets []outbound.Secret, err error) {
	token, err := outbound.ReadSecret("token", o.TokenFile, o.TokenEnv)
	if err != nil {
		return header, nil, err
	}
	password, err := outbound.ReadSecret("password", o.PasswordFile, o.PasswordEnv)
	if err != nil {
		return header, nil, err
	}
	switch {
	case !token.IsZero():
		return outbound.NewSecret("Bearer " + token.Reveal()), []outbound.Secret{token}, nil
	case !password.IsZero():
		pair := outbound.NewSecret(base64.StdEncoding.EncodeToString([]byte(o.Username + ":" + password.Reveal())))
		return outbound.NewSecret("Basic " + pair.Reveal()), []outbound.Secret{pair, password}, nil
	}
	return header, nil, nil
}
