package cause

import (
	"net/netip"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

// shareOfAffectedOnSharedHosts returns the share of affected instances that run on a host of the others, 0 to 1.
func shareOfAffectedOnSharedHosts(affected, others []rules.InstanceEventCounts) float64 {
	hosts := map[string]bool{}
	for _, i := range others {
		hosts[hostOfInstance(i.Name)] = !isLoopback(hostOfInstance(i.Name))
	}
	bad, on := 0, 0
	for _, i := range affected {
		if i.BadEvents <= 0 {
			continue
		}
		bad++
		if hosts[hostOfInstance(i.Name)] {
			on++
		}
	}
	if bad == 0 {
		return 0
	}
	return float64(on) / float64(bad)
}

// hostOfInstance removes the port.
func hostOfInstance(instance string) string {
	at := strings.LastIndexByte(instance, ':')
	if at < 0 || strings.Contains(instance[:at], ":") && !strings.HasSuffix(instance[:at], "]") {
		return instance // no port; or an IPv6 address without one
	}
	return instance[:at]
}

// isLoopback reports whether the address is local. Every machine has it, so it doesn't identify a
// shared host.
func isLoopback(host string) bool {
	address, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return host == "localhost" || err == nil && address.IsLoopback()
}
