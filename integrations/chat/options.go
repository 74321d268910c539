package chat

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/rules"
)

// NewChannelKinds returns the kind "chat", for a user's recipe, and a kind for each shipped recipe.
func NewChannelKinds() (kinds []rules.ComponentKind) {
	files, _ := shippedRecipes.ReadDir("recipes") // it is embedded
	for _, file := range files {
		name := strings.TrimSuffix(file.Name(), ".toml")
		kinds = append(kinds, rules.ComponentKind{Name: name, NewDefaultOptions: func() rules.ComponentOptions {
			return &options{kind: name, Timeout: rules.Duration(10 * time.Second)}
		}})
	}
	return kinds
}

type options struct {
	URLFile       string               `toml:"url_file" json:"url_file,omitempty" doc:"The webhook's URL. Telegram needs none."`
	URLEnv        string               `toml:"url_env" json:"url_env,omitempty" doc:"The webhook's URL. Telegram needs none."`
	TokenFile     string               `toml:"token_file" json:"token_file,omitempty" doc:"The bot's token, for Telegram."`
	TokenEnv      string               `toml:"token_env" json:"token_env,omitempty" doc:"The bot's token, for Telegram."`
	ChatID        string               `toml:"chat_id" json:"chat_id,omitempty" doc:"Where the bot posts, for Telegram."`
	RecipeFile    string               `toml:"recipe_file" json:"recipe_file,omitempty" doc:"Your own recipe. Its keys replace those of the shipped one."`
	TrustAccepted bool                 `toml:"trust_accepted" json:"trust_accepted,omitempty" doc:"Counts status 202 as a delivery, so that it starts the countdown of an approval request. Teams answers 202 even if its workflow then fails."`
	Timeout       rules.Duration       `toml:"timeout" json:"timeout,omitempty" doc:"How long each call may take."`
	TLS           *outbound.TLSOptions `toml:"tls" json:"tls,omitempty" doc:"Certificates."`
	ProxyURL      string               `toml:"proxy_url" json:"proxy_url,omitempty" doc:"HTTP proxy."`

	kind string
}

// Check checks the options and the recipe.
func (o *options) Check() error {
	errs := []error{actions.CheckNotifyTimeout(o.Timeout), outbound.CheckProxyURL(o.ProxyURL), o.TLS.Check()}
	switch r, err := loadRecipe(o.kind, o.RecipeFile); {
	case errors.Is(err, fs.ErrNotExist): // the loader reports missing files, which may only exist on the daemon's machine
	case err != nil:
		errs = append(errs, &rules.ConfigKeyError{Key: "recipe_file", Err: err, Hint: "write a recipe as integrations/chat/recipes/chat.toml explains"})
	default:
		errs = append(errs,
			outbound.CheckSecretFileAndEnvOptions("url", o.URLFile, o.URLEnv, r.URL == ""),
			outbound.CheckSecretFileAndEnvOptions("token", o.TokenFile, o.TokenEnv, r.uses("$token")))
		if o.ChatID == "" && r.uses("$chat_id", ".ChatID") {
			errs = append(errs, &rules.ConfigKeyError{Key: "chat_id", Err: errors.New("missing"), Hint: `name the chat, such as chat_id = "-1001234567890"`})
		}
		for key, isUnused := range map[string]bool{
			"token_file": o.TokenFile != "" && !r.uses("$token"), "token_env": o.TokenEnv != "" && !r.uses("$token"),
			"chat_id": o.ChatID != "" && !r.uses("$chat_id", ".ChatID"),
		} {
			if isUnused {
				errs = append(errs, &rules.ConfigKeyError{Key: key, Err: errors.New("this service only needs its URL"), Hint: "remove it"})
			}
		}
	}
	return errors.Join(errs...)
}

// ConfirmsDelivery lets `check`, `test` and `replay` know whether this channel can start a countdown.
func (o *options) ConfirmsDelivery() bool {
	r, err := loadRecipe(o.kind, o.RecipeFile)
	return err != nil || r.Receipt != nil || o.TrustAccepted // Check reports the error
}

// NewNotifier reads the recipe, the secrets and the certificates.
func (o *options) NewNotifier(name string, _ *slog.Logger) (actions.Notifier, error) {
	r, recipeErr := loadRecipe(o.kind, o.RecipeFile)
	address, addressErr := outbound.ReadSecret("url", o.URLFile, o.URLEnv)
	token, tokenErr := outbound.ReadSecret("token", o.TokenFile, o.TokenEnv)
	base, urlErr := outbound.ParseEndpointURL(cmp.Or(address.Reveal(), r.URL))
	if urlErr == nil && !token.IsZero() && !base.IsEncryptedOrLocal() {
		urlErr = fmt.Errorf("the token would be sent to %s unencrypted: use https", base)
	}
	client, clientErr := outbound.NewClient(outbound.Config{
		Timeout: time.Duration(o.Timeout), TLS: o.TLS, ProxyURL: o.ProxyURL, SecretsToRedact: []outbound.Secret{token},
	})
	if err := cmp.Or(recipeErr, addressErr, tokenErr, urlErr, clientErr); err != nil {
		return nil, fmt.Errorf("%s %s: %w", o.kind, name, err)
	}
	return &channel{recipe: r, client: client, base: base, token: token, chatID: o.ChatID, trustAccepted: o.TrustAccepted}, nil
}

// LacksThreads implements paging.FlatChat.
func (*options) LacksThreads() {}
