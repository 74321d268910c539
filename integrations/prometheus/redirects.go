package prometheus

import (
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/prometheus/common/config"
)

// maxRedirects is the limit of net/http, which a CheckRedirect replaces.
const maxRedirects = 10

// KeepCredentialsAtServer stops a client with credentials from following a redirect to another server. By itself, it
// would take its headers everywhere, and its password or token to other ports, to subdomains and from https to http.
func KeepCredentialsAtServer(client *http.Client, c config.HTTPClientConfig) {
	hasCredentials := c.BasicAuth != nil || c.Authorization != nil || c.OAuth2 != nil || c.HTTPHeaders != nil
	if !hasCredentials || !c.FollowRedirects {
		return
	}
	client.CheckRedirect = func(next *http.Request, via []*http.Request) error {
		switch {
		case !isSameServer(via[len(via)-1].URL, next.URL):
			return http.ErrUseLastResponse
		case len(via) >= maxRedirects:
			return errors.New("too many redirects")
		}
		return nil
	}
}

// isSameServer allows the step from http to https, unless a port is named and changes.
func isSameServer(from, to *url.URL) bool {
	return strings.EqualFold(from.Host, to.Host) && (from.Scheme == to.Scheme || to.Scheme == "https")
}
