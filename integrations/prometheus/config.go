package prometheus

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"time"

	"github.com/prometheus/common/config"

	"github.com/bakewatch/bakewatch/internal/login"
)

// Config configures the connection to a server. Only URL is required.
type Config struct {
	// URL is the server's address without /api/v1. A user and password in it are used for
	// basic auth.
	URL string
	// HTTPClientConfig configures TLS, authentication, headers and the proxy. It is ignored if
	// TransportOverride is set.
	HTTPClientConfig config.HTTPClientConfig
	// CloudLogin is for a managed Prometheus.
	CloudLogin login.Cloud
	// TransportOverride replaces the network, for a server in the same process.
	TransportOverride http.RoundTripper
	// IsArchive means stored samples that only this process reads. Queries are then neither paced nor aligned.
	IsArchive bool

	QueryTimeout         time.Duration // default 10s
	MaxConcurrentQueries int           // default 8
	MaxQueriesPerSecond  float64       // default 500
	MaxResponseBytes     int64         // after decompression; default 32 MiB
	MaxSeriesPerResponse int           // per response; default 50,000
	MaxQueriesPerBatch   int           // how many are merged into one; default 500; 1 merges none
	MaxQueryBytes        int           // of a merged query; default 256 KiB

	// Now is the clock that the server's must agree with; default: time.Now.
	Now func() time.Time

	Log *slog.Logger // default: none
}

// String returns the server's host, without secrets.
func (c Config) String() string {
	address, err := url.Parse(c.URL)
	if err != nil {
		return "prometheus at an invalid URL"
	}
	return "prometheus at " + address.Host
}

func (c *Config) applyDefaultsAndCheck() error {
	c.QueryTimeout = cmp.Or(c.QueryTimeout, 10*time.Second)
	c.MaxConcurrentQueries = cmp.Or(c.MaxConcurrentQueries, 8)
	c.MaxQueriesPerSecond = cmp.Or(c.MaxQueriesPerSecond, 500)
	c.MaxResponseBytes = cmp.Or(c.MaxResponseBytes, 32<<20)
	c.MaxSeriesPerResponse = cmp.Or(c.MaxSeriesPerResponse, 50_000)
	c.MaxQueriesPerBatch = cmp.Or(c.MaxQueriesPerBatch, 500)
	c.MaxQueryBytes = cmp.Or(c.MaxQueryBytes, 256<<10)
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.QueryTimeout < 0 || c.MaxQueriesPerSecond < 0 || c.MaxResponseBytes < 0 || min(c.MaxConcurrentQueries, c.MaxSeriesPerResponse, c.MaxQueriesPerBatch, c.MaxQueryBytes) < 0 {
		return errors.New("timeout and limits must not be negative")
	}
	return c.checkURLAndMoveCredentials()
}

// checkURLAndMoveCredentials checks the URL. It moves the user and password to BasicAuth, so that errors with
// the URL don't contain them.
func (c *Config) checkURLAndMoveCredentials() error {
	address, err := url.Parse(c.URL)
	if err != nil {
		return errors.New("url: not a valid URL") // err could contain the password
	}
	if address.Scheme != "http" && address.Scheme != "https" || address.Host == "" {
		return fmt.Errorf("url: write http://host:port or https://host, not scheme %q with host %q", address.Scheme, address.Host)
	}
	if address.User == nil {
		return nil
	}
	if c.HTTPClientConfig.BasicAuth != nil || c.TransportOverride != nil {
		return errors.New("url: contains a user, but basic_auth has one too; remove one of them")
	}
	password, _ := address.User.Password()
	c.HTTPClientConfig.BasicAuth = &config.BasicAuth{Username: address.User.Username(), Password: config.Secret(password)}
	address.User = nil
	c.URL = address.String()
	return nil
}

// secretsToRedact returns the secrets that a server could send back in an error. Secrets from files
// are not included.
func (c *Config) secretsToRedact() []string {
	h := c.HTTPClientConfig
	all := []config.Secret{h.BearerToken}
	if h.BasicAuth != nil {
		header := base64.StdEncoding.EncodeToString([]byte(h.BasicAuth.Username + ":" + string(h.BasicAuth.Password)))
		all = append(all, h.BasicAuth.Password, config.Secret(header))
	}
	if h.Authorization != nil {
		all = append(all, h.Authorization.Credentials)
	}
	if h.OAuth2 != nil {
		all = append(all, h.OAuth2.ClientSecret)
	}
	if proxy := h.ProxyURL.URL; proxy != nil && proxy.User != nil {
		password, _ := proxy.User.Password()
		all = append(all, config.Secret(password))
	}
	all = append(all, secretsInHeaders(h.HTTPHeaders)...)
	all = append(all, secretsInURLParameters(c.URL)...)

	var secrets []string
	for _, secret := range all {
		if len(secret) >= 4 { // shorter ones also match normal text
			secrets = append(secrets, string(secret))
		}
	}
	return secrets
}

func secretsInHeaders(headers *config.Headers) (all []config.Secret) {
	if headers == nil {
		return nil
	}
	for _, header := range headers.Headers {
		all = append(all, header.Secrets...)
		for _, value := range header.Values {
			all = append(all, config.Secret(value))
		}
	}
	return all
}

func secretsInURLParameters(address string) (all []config.Secret) {
	parsed, err := url.Parse(address)
	if err != nil {
		return nil
	}
	for _, values := range parsed.Query() {
		for _, value := range values {
			all = append(all, config.Secret(value))
		}
	}
	return all
}
