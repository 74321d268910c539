package web

import (
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
)

// privateHostPatterns are names that can't be registered in the public DNS.
var privateHostPatterns = []string{"*.localhost", "*.internal", "*.svc", "*.cluster.local"}

// listAllowedHosts is against DNS rebinding, where a web page points its own host name at this server and then reads from it.
func listAllowedHosts(configured []string) []string {
	allowed := slices.Concat(privateHostPatterns, configured)
	if machine, err := os.Hostname(); err == nil {
		allowed = append(allowed, machine)
	}
	return allowed
}

// isHostAllowed also accepts IP addresses and names without a dot, which no other site can have.
func isHostAllowed(host string, patterns []string) bool {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	if _, err := netip.ParseAddr(host); err == nil || !strings.Contains(host, ".") {
		return true
	}
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		name, isWildcard := strings.CutPrefix(strings.ToLower(pattern), "*")
		return host == name || isWildcard && strings.HasSuffix(host, name)
	})
}

// HasPasswordUsers reports whether a web config file has users. The name may be empty.
func HasPasswordUsers(webConfigFile string) (bool, error) {
	users, err := readPasswordUsers(webConfigFile)
	return len(users) > 0, err
}

// clientNetwork returns the client's IPv4 address or its IPv6 network, in which it can choose any
// address. It reads X-Forwarded-For from the end, because the client can write the beginning.
func clientNetwork(r *http.Request, trustedProxies []netip.Prefix) netip.Prefix {
	hops := strings.Split(strings.Join(r.Header.Values("X-Forwarded-For"), ","), ",")
	var client netip.Addr
	for _, hop := range slices.Backward(append(hops, r.RemoteAddr)) {
		addr, err := netip.ParseAddr(stripPort(strings.TrimSpace(hop)))
		if err != nil {
			break
		}
		client = addr.Unmap()
		if !slices.ContainsFunc(trustedProxies, func(p netip.Prefix) bool { return p.Contains(client) }) {
			break
		}
	}
	return netip.PrefixFrom(client, min(client.BitLen(), 64)).Masked()
}
