package read

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

const (
	// maxHostBytes of names keep a query under 2 kB. They hold about 25 nodes of a cloud, or 70 addresses.
	maxHostBytes = 1300
	// maxHostTargets bounds an answer.
	maxHostTargets = 2000
)

// hostQuestion is zero while no instance is down.
type hostQuestion struct {
	names     string // a regular expression
	isForPods bool
}

// hostSigns are what one step's samples show of a host, or of a pod's.
type hostSigns struct{ hadNeighbor, hasTargetUp, isUnready bool }

func (s *stream) signsOf(name string) *hostSigns {
	if s.hostSigns == nil {
		s.hostSigns = map[string]*hostSigns{}
	}
	if s.hostSigns[name] == nil {
		s.hostSigns[name] = &hostSigns{}
	}
	return s.hostSigns[name]
}

func (s *stream) hostFeeds() (feeds []feed) {
	add := func(expr string, note func(map[string]string)) {
		expr = fmt.Sprintf("topk(%d, %s)", maxHostTargets, expr)
		feeds = append(feeds, feed{topic: topic{subject: aboutHosts}, expr: expr, add: func(one rules.Sample) { note(one.Labels) }})
	}
	ready := selection{metric: "kube_node_status_condition"}.with(pattern("condition", "Ready"), pattern("status", "true"))
	if s.hosts.asked.isForPods {
		onUnreadyNode := "(kube_pod_info and on (node) " + ready.String() + " == 0)"
		add(s.downPodsAmong(onUnreadyNode), func(l map[string]string) { s.signsOf(l["instance"]).isUnready = true })
	}
	names := s.hosts.asked.names
	if names == "" {
		return feeds
	}
	add(aggregate("max", []string{"node"}, ready.with(pattern("node", names)).String())+" == 0", func(l map[string]string) { s.signsOf(l["node"]).isUnready = true })
	for _, m := range (matchers{pattern("node", names), pattern("instance", `\[?(`+names+`)\]?(:\d+)?`)}) {
		up, by := selection{metric: "up"}.with(m), []string{m.Name, "instance", "pod"}
		add(aggregate("max", []string{m.Name}, up.String())+" == 1", func(l map[string]string) { s.signsOf(hostOf(l[m.Name])).hasTargetUp = true })
		add(aggregate("max", by, up.over("max_over_time", hostWindow))+" == 1", func(l map[string]string) {
			if !s.isOwnTarget(l["instance"], l["pod"]) {
				s.signsOf(hostOf(l[m.Name])).hadNeighbor = true
			}
		})
	}
	return feeds
}

// isOwnTarget includes the service's earlier instances, and other ports of its pods.
func (s *stream) isOwnTarget(instance, pod string) bool {
	for name, p := range s.fleet.processes {
		if name == instance || pod != "" && pod == p.pod {
			return true
		}
	}
	for name, t := range s.hosts.tenants {
		if t.isBackend && strings.HasSuffix("/"+strings.TrimSuffix(name, "/"), "/"+instance) {
			return true
		}
	}
	return false
}

func newHostQuestion(suspects []*tenant) (q hostQuestion) {
	names := map[string]bool{}
	for _, t := range suspects {
		q.isForPods = q.isForPods || t.pod != "" && len(t.hostNames) == 0
		for _, name := range t.hostNames {
			names[regexp.QuoteMeta(name)] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if len(q.names)+len(name) < maxHostBytes {
			q.names += "|" + name
		}
	}
	q.names = strings.TrimPrefix(q.names, "|")
	return q
}

// covers reports whether an answer without any target on the tenant's host means that there is none.
func (q hostQuestion) covers(t *tenant) bool {
	return !slices.ContainsFunc(t.hostNames, func(name string) bool { return !strings.Contains("|"+q.names+"|", "|"+regexp.QuoteMeta(name)+"|") })
}
