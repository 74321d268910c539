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

func (d *DaemonConfig) requirePasswordForEmbeddedPrometheus(t strict.Table, c ComponentCatalog) {
	if !isReachableFromOtherMachines(d.HTTP.ListenAddress) || d.HTTP.mayHavePasswords(c) {
		return
	}
	for name, server := range d.PrometheusServers {
		if server.IsEmbedded {
			t.AddError("listen", fmt.Sprintf("listen: other machines could query the embedded [prometheus.%s] without a password", strict.ShortenText(name)),
				`use "127.0.0.1:9595", or set web_config_file to a file with basic_auth_users`)
		}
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
