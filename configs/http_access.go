package configs

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
)

var allowedHostPattern = regexp.MustCompile(`^(\*\.)?[\w-]+(\.[\w-]+)*$`)

func (h HTTPServerConfig) checkHostsAndProxies(t strict.Table) {
	for i, host := range h.AllowedHosts {
		if !allowedHostPattern.MatchString(host) {
			t.AddError(fmt.Sprintf("allowed_hosts.%d", i), fmt.Sprintf("allowed_hosts: %q is not a host name", strict.ShortenText(host)), `write it like "bakewatch.example.com" or "*.example.com", without a port`)
		}
	}
	for i, network := range h.TrustedProxies {
		if _, err := netip.ParsePrefix(network); err != nil {
			t.AddError(fmt.Sprintf("trusted_proxies.%d", i), fmt.Sprintf("trusted_proxies: %q is not a network", strict.ShortenText(network)), `write it like "10.0.0.0/24" or "127.0.0.1/32"`)
		}
	}
}

// HostNames returns the hosts in allowed_hosts, listen and external_url.
func (h HTTPServerConfig) HostNames() []string {
	names := slices.Clone(h.AllowedHosts)
	for _, address := range []string{"//" + h.ListenAddress, h.ExternalURL} {
		if u, err := url.Parse(address); err == nil && u.Hostname() != "" {
			names = append(names, u.Hostname())
		}
	}
	return names
}

// TrustedProxyNetworks returns the networks in trusted_proxies.
func (h HTTPServerConfig) TrustedProxyNetworks() (networks []netip.Prefix) {
	for _, text := range h.TrustedProxies {
		if network, err := netip.ParsePrefix(text); err == nil {
			networks = append(networks, network)
		}
	}
	return networks
}

// IsPublic reports whether others than the users of this machine may reach the daemon. A request from loopback then
// proves nothing, because it may come through a proxy. The caller reads the web config file, which can change at any time.
func (d *DaemonConfig) IsPublic(hasPasswords bool) bool {
	return d.keyThatMakesPublic(hasPasswords) != ""
}

// keyThatMakesPublic returns a key of [http], or "" for a private daemon.
func (d *DaemonConfig) keyThatMakesPublic(hasPasswords bool) string {
	switch h := d.HTTP; {
	case isReachableFromOtherMachines(h.ListenAddress):
		return "listen"
	case isPublicURL(h.ExternalURL):
		return "external_url"
	case len(h.TrustedProxies) > 0:
		return "trusted_proxies"
	case len(h.AllowedHosts) > 0:
		return "allowed_hosts"
	case hasPasswords:
		return "web_config_file"
	case d.OIDCOptions != nil:
		return "oidc"
	case h.IsLoginRequired():
		return "require_login"
	}
	return ""
}

// IsLoginRequired reports whether require_login = true is written.
func (h HTTPServerConfig) IsLoginRequired() bool { return h.RequiresLogin != nil && *h.RequiresLogin }

// AllowsAnonymousReading reports whether require_login = false is written.
func (h HTTPServerConfig) AllowsAnonymousReading() bool {
	return h.RequiresLogin != nil && !*h.RequiresLogin
}

func (d *DaemonConfig) checkBelieveLocal(t strict.Table, c ComponentCatalog) {
	if !d.HTTP.TrustLocalRequests {
		return
	}
	if key := d.keyThatMakesPublic(d.HTTP.mayHavePasswords(c)); key != "" {
		t.AddError("believe_local", "believe_local is not allowed, because "+key+" makes this daemon public, and behind a proxy everyone looks local",
			"remove it, and give people passwords or [http.oidc]; commands on this machine work without it")
	}
}

// mayHavePasswords is true for a web config file that can't be read: check may run on another
// machine, and the daemon doesn't start without the file.
func (h HTTPServerConfig) mayHavePasswords(c ComponentCatalog) bool {
	if c.HasPasswordUsers == nil {
		return h.WebConfigFile != ""
	}
	hasUsers, err := c.HasPasswordUsers(h.WebConfigFile)
	return hasUsers || err != nil
}

func isReachableFromOtherMachines(listen string) bool {
	host, _, err := net.SplitHostPort(listen)
	return err == nil && host != "localhost" && !net.ParseIP(host).IsLoopback()
}
