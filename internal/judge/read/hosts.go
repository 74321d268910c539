package read

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

const (
	// hostWindow is how far apart an instance and its host can go down. Later, only hosts that are gone are asked about.
	hostWindow = 5 * time.Minute
	// ordinaryStart is for how long a new instance is down without a question about its host.
	ordinaryStart = time.Minute
)

// hosts finds out whether instances went down with their machines: Kubernetes says so, or all other targets there went too.
type hosts struct {
	tenants map[string]*tenant // by the name of an instance or a backend
	asked   hostQuestion
	upCount int // of the tenants at the last step
}

// tenant is an instance, or a proxy's backend.
type tenant struct {
	hostNames []string // its node, and the host of its address
	pod       string
	isBackend bool

	seenAt, upAt, downSince time.Time
	// upCountBefore is how many were up when it last was. With as many again, it is replaced.
	upCountBefore int
	// hadNeighbor says that a target of something else was up on its host when it went down.
	hadNeighbor, isHostGone bool
}

// hostOf also takes an address without a port, and a URL.
func hostOf(address string) string {
	if _, rest, isURL := strings.Cut(address, "://"); isURL {
		address, _, _ = strings.Cut(rest, "/")
	}
	host := address[:max(0, strings.LastIndex(address, ":"))]
	if strings.Count(address, ":") == 1 || strings.HasSuffix(host, "]") {
		return strings.Trim(host, "[]")
	}
	return address
}

var hostName = regexp.MustCompile(`^[\w.:-]{1,253}$`)

// namesNoHost is true for loopback too, where Prometheus itself runs.
func namesNoHost(name string) bool {
	ip, _ := netip.ParseAddr(name)
	return !hostName.MatchString(name) || strings.EqualFold(name, "localhost") || ip.IsLoopback() || ip.IsUnspecified()
}

// addTenant takes a sample of up, or of a proxy's health checks.
func (s *stream) addTenant(name string, one rules.Sample, isBackend bool) {
	if s.isPast || s.isFixed {
		return
	}
	t := s.hosts.tenants[name]
	if t == nil || t.pod != one.Labels["pod"] {
		t = &tenant{pod: one.Labels["pod"], isBackend: isBackend}
		s.hosts.tenants[name] = t
	}
	if t.seenAt.IsZero() || !t.downSince.IsZero() { // it may come back on another node
		t.hostNames = []string{one.Labels["node"]}
		if t.pod == "" { // a pod's address is its own
			t.hostNames = append(t.hostNames, hostOf(name))
		}
		t.hostNames = slices.DeleteFunc(t.hostNames, namesNoHost)
	}
	t.seenAt = s.at
	if one.Value > 0 {
		t.upAt = s.at
	}
}

// followHosts adds the lost ones to the step, and chooses those to ask about next.
func (s *stream) followHosts() {
	h := &s.hosts
	h.upCount = 0
	for _, t := range h.tenants {
		if t.upAt.Equal(s.at) {
			h.upCount++
		}
	}
	var suspects []*tenant
	for name, t := range h.tenants {
		s.updateTenant(name, t)
		if s.isSuspect(t) {
			suspects = append(suspects, t)
		} else if !t.seenAt.Equal(s.at) {
			delete(h.tenants, name)
			continue
		}
		if t.isHostGone {
			s.now.Fleet.OnLostHosts = append(s.now.Fleet.OnLostHosts, name)
		}
	}
	slices.Sort(s.now.Fleet.OnLostHosts)
	h.asked = newHostQuestion(suspects)
	if err := s.errs[topic{subject: aboutHosts}]; isTransient(err) { // a server that always refuses is like one without node metrics
		s.now.Proxy.Err = err
	}
}

func (s *stream) updateTenant(name string, t *tenant) {
	if t.upAt.Equal(s.at) {
		t.downSince = time.Time{}
		t.upCountBefore = s.hosts.upCount
		t.hadNeighbor, t.isHostGone = false, false
		return
	}
	if t.downSince.IsZero() {
		t.downSince = s.at
	}
	isUntraceable := len(t.hostNames) == 0 && !t.seenAt.Equal(s.at) // an evicted pod no longer names its node
	if isUntraceable || s.errs[topic{subject: aboutHosts}] != nil {
		return
	}
	isUnready, hasTargetUp := s.signsOf(name).isUnready, false
	for _, host := range t.hostNames {
		signs := s.signsOf(host)
		isUnready = isUnready || signs.isUnready
		hasTargetUp = hasTargetUp || signs.hasTargetUp
		t.hadNeighbor = t.hadNeighbor || signs.hadNeighbor
	}
	t.isHostGone = isUnready || t.hadNeighbor && !hasTargetUp && s.hosts.asked.covers(t)
}

// isSuspect takes one that has vanished only if all have, because every rollout ends instances.
func (s *stream) isSuspect(t *tenant) bool {
	isListed, down := t.seenAt.Equal(s.at), s.at.Sub(t.downSince)
	switch {
	case t.downSince.IsZero():
		return false
	case t.isHostGone:
		return isListed || s.hosts.upCount < t.upCountBefore
	case t.upAt.IsZero():
		return isListed && down+s.step >= ordinaryStart && down <= hostWindow
	}
	return (isListed || s.hosts.upCount == 0) && down <= hostWindow
}
