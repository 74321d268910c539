package pagerduty

import (
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/internal/paging"
	"github.com/bakewatch/bakewatch/rules"
)

// defaultEventsURL is the Events API of accounts outside the EU.
const defaultEventsURL = "https://events.pagerduty.com/v2/enqueue"

// NewChannelKind returns the kind of channel "pagerduty".
func NewChannelKind() rules.ComponentKind {
	return rules.ComponentKind{
		Name: "pagerduty",
		NewDefaultOptions: func() rules.ComponentOptions {
			return &Options{EventsURL: defaultEventsURL, AlertsOnRollback: true, Timeout: rules.Duration(10 * time.Second)}
		},
	}
}

// Options are those of a [channel.NAME] with use = "pagerduty".
type Options struct {
	_ paging.PagerMark

	RoutingKeyFile    string               `toml:"routing_key_file" json:"routing_key_file,omitempty" doc:"Integration key (Events API v2)."`
	RoutingKeyEnv     string               `toml:"routing_key_env" json:"routing_key_env,omitempty" doc:"Integration key (Events API v2)."`
	EventsURL         string               `toml:"url" json:"url,omitempty" doc:"Events API. In the EU: https://events.eu.pagerduty.com/v2/enqueue."`
	AlertsOnRollback  bool                 `toml:"alert_on_rollback" json:"alert_on_rollback,omitempty" doc:"Open an alert for an automatic rollback, instead of a change event. It is a warning, or critical in a major outage, and resolves with the recovery."`
	WebhookSecretFile string               `toml:"webhook_secret_file" json:"webhook_secret_file,omitempty" doc:"Secret of a v3 webhook subscription, which reports acknowledgements."`
	WebhookSecretEnv  string               `toml:"webhook_secret_env" json:"webhook_secret_env,omitempty" doc:"Secret of a v3 webhook subscription, which reports acknowledgements."`
	Timeout           rules.Duration       `toml:"timeout" json:"timeout,omitempty" doc:"How long each call may take."`
	TLS               *outbound.TLSOptions `toml:"tls" json:"tls,omitempty" doc:"Certificates."`
	ProxyURL          string               `toml:"proxy_url" json:"proxy_url,omitempty" doc:"HTTP proxy."`
}

// Check returns all problems with the options.
func (o *Options) Check() error {
	return errors.Join(
		outbound.CheckSecretFileAndEnvOptions("routing_key", o.RoutingKeyFile, o.RoutingKeyEnv, true),
		outbound.CheckSecretFileAndEnvOptions("webhook_secret", o.WebhookSecretFile, o.WebhookSecretEnv, false),
		checkURLNotEmpty("url", o.EventsURL), outbound.CheckOptionalURL("url", o.EventsURL),
		o.TLS.Check(), outbound.CheckProxyURL(o.ProxyURL), actions.CheckNotifyTimeout(o.Timeout))
}

func checkURLNotEmpty(key, value string) error {
	if value == "" {
		return &rules.ConfigKeyError{Key: key, Err: errors.New("must not be empty"), Hint: "remove the line to use PagerDuty's URL"}
	}
	return nil
}

var routingKeyPattern = regexp.MustCompile(`^[A-Za-z0-9]{32}$`)

const routingKeyHint = `copy it from the "Events API v2" integration of the PagerDuty service`

// NewNotifier returns the channel. It reads the integration key and certificates.
func (o *Options) NewNotifier(name string, _ *slog.Logger) (actions.Notifier, error) {
	fail := func(err error) (actions.Notifier, error) { return nil, fmt.Errorf("channel %s: %w", name, err) }
	key, err := outbound.ReadSecret("routing_key", o.RoutingKeyFile, o.RoutingKeyEnv)
	if err != nil {
		return fail(err)
	}
	if !routingKeyPattern.MatchString(key.Reveal()) {
		return fail(errors.New("routing_key: an integration key has 32 letters and digits; " + routingKeyHint))
	}
	to, err := parseEncryptedOrLocalEndpoint(o.EventsURL)
	if err != nil {
		return fail(err)
	}
	client, err := outbound.NewClient(outbound.Config{
		Timeout: time.Duration(o.Timeout), TLS: o.TLS, ProxyURL: o.ProxyURL, SecretsToRedact: []outbound.Secret{key},
	})
	if err != nil {
		return fail(err)
	}
	changes, err := parseEncryptedOrLocalEndpoint(toChangeEventsURL(o.EventsURL))
	if err != nil {
		return fail(err)
	}
	return &channel{httpClient: client, endpoint: to, changeEndpoint: changes, routingKey: key, alertsOnRollback: o.AlertsOnRollback}, nil
}

// toChangeEventsURL leaves the URL of a relay with another path as it is.
func toChangeEventsURL(eventsURL string) string {
	return strings.Replace(eventsURL, "/v2/enqueue", "/v2/change/enqueue", 1)
}

// parseEncryptedOrLocalEndpoint parses a URL that receives a secret.
func parseEncryptedOrLocalEndpoint(raw string) (outbound.EndpointURL, error) {
	to, err := outbound.ParseEndpointURL(raw)
	if err == nil && !to.IsEncryptedOrLocal() {
		err = fmt.Errorf("a secret would be sent to %s unencrypted: use https", to)
	}
	if err != nil {
		return to, fmt.Errorf("url: %w", err)
	}
	return to, nil
}

// ReadWebhookSecret reads the secret that signs PagerDuty's webhooks. It is zero if none is configured.
func (o *Options) ReadWebhookSecret() (outbound.Secret, error) {
	return outbound.ReadSecret("webhook_secret", o.WebhookSecretFile, o.WebhookSecretEnv)
}
