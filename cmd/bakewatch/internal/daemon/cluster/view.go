package cluster

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/cluster/podstate"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/rollouts"
	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
	"github.com/bakewatch/bakewatch/rules"
)

var notRead = podstate.Problem{Kind: podstate.Unseen, IsUnread: true, Text: "Bakewatch wasn't reading the cluster at that time."}

// inspect calls read with a view that is valid until it returns.
func (inv *Inventory) inspect(id rules.LaneID, at time.Time, read func(podstate.View)) {
	v := podstate.View{At: at, Lane: id}
	var l lane
	if l, v.Problem = inv.find(id); l.mirror != nil {
		l.mirror.mu.RLock()
		defer l.mirror.mu.RUnlock()
		l.mirror.fill(&v, l.Followed)
	}
	read(v)
}

func (m *mirror) fill(v *podstate.View, f rollouts.Followed) {
	at, namespace := v.At, f.Workload.Namespace
	if v.Problem = cmp.Or(m.problemAt(podResource, namespace, at), m.problemAt(revisionResource(f.Workload), namespace, at)); v.Problem.Kind != "" {
		return
	}
	var parents []workload.ID
	for _, owner := range f.PodOwners {
		v.Warnings = slices.AppendSeq(v.Warnings, m.warnings.at(owner, at))
		for r := range m.revisions.at(owner, at) {
			parents = append(parents, parentOfPods(r))
			v.Revisions = append(v.Revisions, m.viewRevision(f, r, at)...)
		}
	}
	v.Workload, v.Container, v.Others = f.Workload.Name, f.Container, m.podsExcept(parents, at)
	v.Deadline = f.ProgressDeadline
	v.WarningsOf = func(pod string) []podstate.Warning {
		return slices.Collect(m.warnings.at(workload.ID{Kind: kindPod, Namespace: namespace, Name: pod}, at))
	}
	v.Node = func(name string) (podstate.Node, bool) {
		for node := range m.nodes.at(workload.ID{Kind: kindNode, Name: name}, at) {
			return node, true
		}
		return podstate.Node{}, false
	}
}

func revisionResource(w workload.ID) schema.GroupVersionResource {
	if makesPods(w.Kind) {
		return workload.StatefulSet.RevisionResource
	}
	return workload.Deployment.RevisionResource
}

func (m *mirror) problemAt(resource schema.GroupVersionResource, namespace string, at time.Time) podstate.Problem {
	if now := m.now(); now.Sub(at) > memorySpan || m.stalls.contain(at, now) {
		return notRead
	}
	return *cmp.Or(m.problems[feedID{resource, namespace}].at(at), m.problems[feedID{resource: resource}].at(at), &notRead)
}

// viewRevision returns it once for each version that its pods have. The revision's own comes first.
func (m *mirror) viewRevision(f rollouts.Followed, r workload.RevisionID, at time.Time) []podstate.Revision {
	parts := []podstate.Revision{{Version: f.NameRevision(r)}}
	if !makesPods(r.Owner.Kind) {
		parts[0].Warnings = slices.Collect(m.warnings.at(parentOfPods(r), at))
	}
	for p := range m.pods.at(parentOfPods(r), at) {
		if !p.isOf(r) {
			continue
		}
		version := p.findVersion(f, r, parts[0].Version)
		i := slices.IndexFunc(parts, func(part podstate.Revision) bool { return part.Version == version })
		if i < 0 {
			i, parts = len(parts), append(parts, podstate.Revision{Version: version})
		}
		parts[i].Pods = append(parts[i].Pods, p.state)
	}
	return parts
}

func (m *mirror) podsExcept(parents []workload.ID, at time.Time) iter.Seq[podstate.Pod] {
	return func(yield func(podstate.Pod) bool) {
		for parent, pods := range m.pods {
			if slices.Contains(parents, parent) {
				continue
			}
			for _, states := range pods {
				if p := states.at(at); p != nil && !p.isControl && !yield(p.state) {
					return
				}
			}
		}
	}
}
