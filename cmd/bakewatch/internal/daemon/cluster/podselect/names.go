package podselect

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

const (
	// maxNames limits the ReplicaSets and single pods of a version. A query repeats them about 20 times.
	maxNames = 1000
	noPod    = "-" // no valid name

	// Kubernetes writes a template's hash as a number of up to ten digits, with these letters for them.
	hashDigit     = "[4-9bcdf]"
	maxHashLength = 10
	randomSuffix  = "[a-z0-9]{5}"
)

// MatchWorkloads matches the pods of all revisions, because baselines are older than those that the cluster remembers.
func MatchWorkloads(owners []workload.ID) string {
	patterns := make([]string, len(owners))
	for i, owner := range owners {
		prefix := owner.Name + "-"
		switch cut := regexp.QuoteMeta(prefix[:min(len(prefix), cluster.MaxPodPrefix)]); {
		case owner.Kind == workload.StatefulSet.Name:
			patterns[i] = regexp.QuoteMeta(prefix) + "[0-9]+"
		case owner.Kind == workload.DaemonSet.Name, len(prefix) >= cluster.MaxPodPrefix:
			patterns[i] = cut + randomSuffix
		case len(prefix)+maxHashLength >= cluster.MaxPodPrefix:
			patterns[i] = cut + hashDigit + "+-?" + randomSuffix
		default:
			patterns[i] = cut + hashDigit + "{5,10}-" + randomSuffix
		}
	}
	return strings.Join(patterns, "|")
}

// listNames returns patterns. A StatefulSet's pod counts two intervals late: until then, samples may be of the last pod with its name.
func listNames(pods cluster.Pods, at time.Time, interval time.Duration) (names []string) {
	for _, name := range pods.ReplicaSets {
		names = append(names, regexp.QuoteMeta(name)+"-"+randomSuffix)
	}
	for _, p := range pods.Named {
		isAlive := at.Sub(p.From) >= 2*interval && (p.To.IsZero() || at.Before(p.To))
		if isAlive || pods.Workload.Kind != workload.StatefulSet.Name {
			names = append(names, regexp.QuoteMeta(p.Name))
		}
	}
	return slices.Compact(names)
}

// matchNames writes the workload's name only once.
func matchNames(workloadName string, names []string) string {
	prefix := regexp.QuoteMeta(workloadName[:min(len(workloadName), cluster.MaxPodPrefix)])
	rests := make([]string, len(names))
	for i, name := range names {
		var hasPrefix bool
		if rests[i], hasPrefix = strings.CutPrefix(name, prefix); !hasPrefix {
			return strings.Join(names, "|")
		}
	}
	return prefix + "(" + strings.Join(rests, "|") + ")"
}
