package slack

import (
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/rules"
)

// NewChannelKind returns the kind of channel "slack".
func NewChannelKind() rules.ComponentKind {
	return rules.ComponentKind{
		Name: "slack",
		NewDefaultOptions: func() rules.ComponentOptions {
			return &Options{Timeout: rules.Duration(10 * time.Second), APIURL: "https://slack.com/api"}
		},
	}
}

// Options are those of a [channel.NAME] with use = "slack": of an incoming webhook (url) or an app (token).
type Options struct {
	WebhookURLFile string `toml:"url_file" json:"url_file,omitempty" doc:"URL of an incoming webhook."`
	WebhookURLEnv  string `toml:"url_env" json:"url_env,omitempty" doc:"URL of an incoming webhook."`

	BotTokenFile      string `toml:"token_file" json:"token_file,omitempty" doc:"Instead of a webhook: bot token of an app (xoxb-…), for threads, edits and buttons."`
	BotTokenEnv       string `toml:"token_env" json:"token_env,omitempty" doc:"Instead of a webhook: bot token of an app (xoxb-…), for threads, edits and buttons."`
	ChannelID         string `toml:"channel" json:"channel,omitempty" doc:"Channel ID (C…). Needed with a token."`
	AppTokenFile      string `toml:"app_token_file" json:"app_token_file,omitempty" doc:"App-level token (xapp-…), to receive button clicks by Socket Mode."`
	AppTokenEnv       string `toml:"app_token_env" json:"app_token_env,omitempty" doc:"App-level token (xapp-…), to receive button clicks by Socket Mode."`
	SigningSecretFile string `toml:"signing_secret_file" json:"signing_secret_file,omitempty" doc:"Signing secret of the app, to receive button clicks at /api/v1/slack/actions."`
	SigningSecretEnv  string `toml:"signing_secret_env" json:"signing_secret_env,omitempty" doc:"Signing secret of the app, to receive button clicks at /api/v1/slack/actions."`
	APIURL            string `toml:"api_url" json:"api_url,omitempty" doc:"Slack's Web API."`

	Timeout  rules.Duration       `toml:"timeout" json:"timeout,omitempty" doc:"How long each call may take."`
	TLS      *outbound.TLSOptions `toml:"tls" json:"tls,omitempty" doc:"Certificates."`
	ProxyURL string               `toml:"proxy_url" json:"proxy_url,omitempty" doc:"HTTP proxy."`
}

var channelIDPattern = regexp.MustCompile(`^[CGD][A-Z0-9]{6,30}$`)

const channelIDHint = "copy the id, C…, from the end of the channel's details in Slack"

// Check returns all problems with the options.
func (o *Options) Check() error {
	return errors.Join(o.checkWebhookAndBotOptions(), outbound.CheckSecretFileAndEnvOptions("url", o.WebhookURLFile, o.WebhookURLEnv, false),
		outbound.CheckSecretFileAndEnvOptions("token", o.BotTokenFile, o.BotTokenEnv, false),
		outbound.CheckSecretFileAndEnvOptions("app_token", o.AppTokenFile, o.AppTokenEnv, false),
		outbound.CheckSecretFileAndEnvOptions("signing_secret", o.SigningSecretFile, o.SigningSecretEnv, false),
		outbound.CheckOptionalURL("api_url", o.APIURL), o.TLS.Check(),
		outbound.CheckProxyURL(o.ProxyURL), actions.CheckNotifyTimeout(o.Timeout))
}

func (o *Options) usesWebhook() bool         { return o.WebhookURLFile+o.WebhookURLEnv != "" }
func (o *Options) usesBot() bool             { return o.BotTokenFile+o.BotTokenEnv != "" }
func (o *Options) usesSocketMode() bool      { return o.AppTokenFile+o.AppTokenEnv != "" }
func (o *Options) usesSignedCallbacks() bool { return o.SigningSecretFile+o.SigningSecretEnv != "" }

// checkWebhookAndBotOptions returns an error if the options mix a webhook and an app, or lack
// something that theirs needs.
func (o *Options) checkWebhookAndBotOptions() error {
	wrong := func(key, what, hint string) error {
		return &rules.ConfigKeyError{Key: key, Err: errors.New(what), Hint: hint}
	}
	switch {
	case !o.usesWebhook() && !o.usesBot():
		return wrong("url_file", "missing", "set url_file or url_env for an incoming webhook, or token_file or token_env for an app")
	case o.usesWebhook() && o.usesBot():
		return wrong("token_file", "can't be combined with an incoming webhook", "remove the token or the URL")
	case o.usesWebhook() && (o.ChannelID != "" || o.usesSocketMode() || o.usesSignedCallbacks()):
		return wrong("channel", "an incoming webhook has a fixed channel and no buttons", "set token_file instead of url_file")
	case o.usesBot() && o.ChannelID == "":
		return wrong("channel", "missing", channelIDHint)
	case o.usesBot() && !channelIDPattern.MatchString(o.ChannelID):
		return wrong("channel", fmt.Sprintf("%q is not the id of a channel", o.ChannelID), channelIDHint)
	case o.usesSocketMode() && o.usesSignedCallbacks():
		return wrong("signing_secret_file", "can't be combined with an app_token, because with Socket Mode Slack sends no requests", "remove one of the two")
	}
	return nil
}

// NewNotifier returns the channel. It reads the secrets and certificates.
func (o *Options) NewNotifier(name string, log *slog.Logger) (actions.Notifier, error) {
	begin := o.newIncomingWebhookNotifier
	if o.usesBot() {
		begin = o.newBotNotifier
	}
	notifier, err := begin(log)
	if err != nil {
		return nil, fmt.Errorf("channel %s: %w", name, err)
	}
	return notifier, nil
}

func (o *Options) newIncomingWebhookNotifier(*slog.Logger) (actions.Notifier, error) {
	address, err := outbound.ReadSecret("url", o.WebhookURLFile, o.WebhookURLEnv)
	if err != nil {
		return nil, err
	}
	to, err := outbound.ParseEndpointURL(address.Reveal())
	if err != nil {
		return nil, fmt.Errorf("url: %w", err)
	}
	if !to.IsEncryptedOrLocal() {
		return nil, fmt.Errorf("url: it would be sent to %s unencrypted, and it is a secret: use https", to)
	}
	client, err := o.newOutboundClient()
	if err != nil {
		return nil, err
	}
	return &incomingWebhookNotifier{httpClient: client, endpoint: to}, nil
}

func (o *Options) newBotNotifier(log *slog.Logger) (actions.Notifier, error) {
	token, err := readToken("token", o.BotTokenFile, o.BotTokenEnv, "xoxb-")
	app, appErr := readToken("app_token", o.AppTokenFile, o.AppTokenEnv, "xapp-")
	signing, signErr := outbound.ReadSecret("signing_secret", o.SigningSecretFile, o.SigningSecretEnv)
	if err := errors.Join(err, appErr, signErr); err != nil {
		return nil, err
	}
	to, err := outbound.ParseEndpointURL(o.APIURL)
	if err != nil {
		return nil, fmt.Errorf("api_url: %w", err)
	}
	if !to.IsEncryptedOrLocal() {
		return nil, fmt.Errorf("api_url: the token would be sent to %s unencrypted: use https", to)
	}
	base, err := url.Parse(o.APIURL)
	if err != nil {
		return nil, fmt.Errorf("api_url: %w", err)
	}
	client, err := o.newOutboundClient(token, app, signing)
	if err != nil {
		return nil, err
	}
	b := &botNotifier{botTokenClient: &apiClient{client, base, token}, signingSecret: signing, channelID: o.ChannelID, log: log}
	if !app.IsZero() {
		b.appTokenClient = &apiClient{client, base, app}
	}
	return b, nil
}

func (o *Options) newOutboundClient(secrets ...outbound.Secret) (*outbound.Client, error) {
	return outbound.NewClient(outbound.Config{Timeout: time.Duration(o.Timeout), TLS: o.TLS, ProxyURL: o.ProxyURL, SecretsToRedact: secrets})
}

// readToken reads a token and checks its type, which is its prefix.
func readToken(key, file, env, prefix string) (outbound.Secret, error) {
	token, err := outbound.ReadSecret(key, file, env)
	if err == nil && !token.IsZero() && !strings.HasPrefix(token.Reveal(), prefix) {
		return outbound.Secret{}, fmt.Errorf("%s: the token in %s has the wrong type: it must begin with %s", key, file+env, prefix)
	}
	return token, err
}
